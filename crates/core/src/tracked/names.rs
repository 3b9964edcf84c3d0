//! Guesses from the names of tables and columns.
//!
//! Invariant: every guess reads a name by its [`words`], so `OrderStatus`, `orderStatus` and `order_status` are alike.

/// Returns the words of a name, in lower case. `HTTPStatus2` has `http` and `status2`, and `userIDs` has `user` and
/// `ids`.
pub fn words(name: &str) -> Vec<String> {
    let mut words = Vec::new();
    for part in name.split(|c: char| !c.is_alphanumeric()).filter(|part| !part.is_empty()) {
        let (letters, mut word) = (Vec::from_iter(part.chars()), String::new());
        for (at, letter) in letters.iter().enumerate() {
            let (before, rest) =
                (at.checked_sub(1).and_then(|at| letters.get(at)), letters.get(at + 1..).unwrap_or_default());
            let ends_capitals = rest.first().is_some_and(|next| next.is_lowercase()) && rest != ['s'];
            if letter.is_uppercase() && before.is_some_and(|before| !before.is_uppercase() || ends_capitals) {
                words.push(std::mem::take(&mut word));
            }
            word.extend(letter.to_lowercase());
        }
        words.push(word);
    }
    words
}

/// Returns the words of a name, with `_` between them.
pub fn snake_case(name: &str) -> String {
    words(name).join("_")
}

/// Returns true if a name has one of these words.
pub fn has_word(name: &str, wanted: &[&str]) -> bool {
    words(name).iter().any(|word| wanted.contains(&word.as_str()))
}

/// Returns true if the name of a numeric column suggests that programs add to it.
pub fn is_counter(column: &str) -> bool {
    const NAMES: [&str; 8] = ["balance", "hits", "lock_version", "num_in_stock", "on_hand", "stock", "views", "votes"];
    let column = snake_case(column);
    NAMES.contains(&column.as_str()) || column.ends_with("_count") || column.ends_with("_counter")
}

/// Returns true for names such as `number_next` and `max_index`.
pub fn is_next_number(column: &str) -> bool {
    has_word(column, &["next", "last", "max"])
        && has_word(column, &["number", "no", "nr", "index", "seq", "val", "value"])
}

/// Returns what a table's name suggests that it holds, if that would belong to one installation.
pub fn local_content(table: &str) -> Option<&'static str> {
    let table = snake_case(table);
    let name = table.strip_suffix('s').unwrap_or(&table);
    let last_word = name.rsplit('_').next().unwrap_or(name);
    let is_version = table == "version"
        || ["schema_version", "db_version", "schema_info", "updatelog", "update_log"].contains(&name);
    match last_word {
        _ if is_version || last_word == "migration" => Some("the version of the schema"),
        "job" | "queue" | "cron" => Some("jobs, which would run at every site"),
        "session" => Some("login sessions"),
        "lock" => Some("locks"),
        _ => name.contains("cache").then_some("a cache"),
    }
}

/// Returns the two of a table's columns that give a row's place in a tree relative to its neighbours, as numbered paths
/// and nested sets do.
pub fn tree_columns<'a>(columns: impl IntoIterator<Item = &'a str>) -> Option<[&'a str; 2]> {
    const PAIRS: [[&str; 2]; 3] = [["path", "numchild"], ["lft", "rght"], ["lft", "rgt"]];
    let columns = Vec::from_iter(columns.into_iter().map(|name| (words(name).concat(), name)));
    let find = |wanted: &str| columns.iter().find(|(joined, _)| joined == wanted).map(|(_, name)| *name);
    let has_parent = find("parent").or_else(|| find("parentid")).is_some();
    let mut pairs = PAIRS.into_iter().chain(has_parent.then_some(["left", "right"]));
    pairs.find_map(|[one, other]| Some([find(one)?, find(other)?]))
}

/// Returns true if a column is named like a reference to something, as `label_id` and `labelId` are. Many applications
/// declare no foreign keys, and another number in such a column would refer to another thing.
pub fn is_named_like_reference(column: &str) -> bool {
    let column = snake_case(column);
    // Also uid, gid and the like.
    column.ends_with("id") && column.len() <= "uid".len() && column != "bid"
        || column.starts_with("id_")
        || column.ends_with("_id")
        || column.ends_with("_fk")
        // An unquoted labelId is folded to this.
        || column.ends_with("id") && column.len() > "paid".len()
}

/// Returns true if a column is named like a running number of its table, as `position`, `line_no` and, in `invoices`,
/// `invoice_number` are. `user_no` is not: it is the number of something else.
pub fn is_named_like_number(table: &str, column: &str) -> bool {
    const NUMBERS: [&str; 16] = [
        "no", "nr", "num", "number", "position", "pos", "seq", "sequence", "serial", "line", "rank", "index", "idx",
        "ordinal", "revision", "version",
    ];
    const ORDERS: [&str; 4] = ["sort", "sortorder", "displayorder", "ordering"];
    let squeezed = |name: &str| words(name).concat();
    let (table, column) = (squeezed(table), squeezed(column));
    let is_own = |thing: &str| {
        ["", "row", "sort", "receipt"].contains(&thing)
            || NUMBERS.contains(&thing)
            || ["", "s", "es"].iter().any(|plural| table.strip_suffix(plural) == Some(thing))
            || table.strip_suffix("ies").is_some_and(|stem| thing.strip_suffix('y') == Some(stem))
    };
    ORDERS.contains(&column.as_str()) || NUMBERS.iter().any(|word| column.strip_suffix(word).is_some_and(is_own))
}

/// Returns true if a column is named like a number that is set rather than added to.
pub fn is_named_like_choice(column: &str) -> bool {
    const CHOSEN: [&str; 33] = [
        "status", "state", "type", "kind", "level", "priority", "position", "order", "sort", "rank", "mode", "flag",
        "flags", "price", "rate", "rating", "ratio", "percent", "lft", "rgt", "rght", "left", "right", "depth", "year",
        "len", "size", "is", "time", "date", "unix", "stage", "weight",
    ];
    has_word(column, &CHOSEN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_spelling_has_the_same_words() {
        for name in ["order_status", "orderStatus", "OrderStatus", "ORDER_STATUS", "Order Status", "_order-status"] {
            assert_eq!(words(name), ["order", "status"], "{name}");
        }
        assert_eq!(
            ["HTTPStatus2", "userIDs", "ÄnderungsZähler", "", "ID"].map(snake_case),
            ["http_status2", "user_ids", "änderungs_zähler", "", "id"]
        );
    }

    #[test]
    fn each_guess_takes_each_spelling() {
        assert!(is_counter("viewCount") && is_counter("OnHand") && !is_counter("Discount"));
        assert!(is_next_number("NextNumber") && is_named_like_reference("LabelFk"));
        assert_eq!(local_content("BackgroundJobs"), local_content("background_jobs"));
        assert_eq!(tree_columns(["Id", "Rgt", "Lft"]), Some(["Lft", "Rgt"]));
        assert_eq!(tree_columns(["Path", "NumChild"]), Some(["Path", "NumChild"]));
        assert_eq!(tree_columns(["left", "right"]), None);
    }
}
