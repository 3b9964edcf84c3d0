//! Generator of events: id, type, key and data, as the columns of the views read them.
//!
//! Invariant: there are few keys, values and ids, so that events of different sites concern the same rows.

use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::{Hlc, Limits, canonical_text};
use uuid::Uuid;

use crate::random::Random;

/// The type of events that delete their key's row.
pub const DELETED: &str = "Deleted";

/// Content of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Content {
    pub id: Uuid,
    pub kind: &'static str,
    pub key: Option<String>,
    pub data: String,
    pub meta: String,
}

impl Content {
    /// Draws new content with about so many bytes of text.
    pub fn draw(random: &mut Random, id: Uuid, bytes: usize) -> Content {
        // Numbers that a double cannot represent, among others.
        const NUMBERS: [&str; 6] =
            ["0.1", "-0.3", "7", "-1000000", "12345678901234567890.123456789", "0.00000000000000000001"];
        let mut members = vec![format!("\"text\": \"{:.<1$}\"", "", bytes)];
        let mut say = |random: &mut Random, name: &str, value: &dyn Fn(&mut Random) -> String| {
            if random.percent(50) {
                members.push(format!("\"{name}\": {}", value(random)));
            }
        };
        let letter = |random: &mut Random| random.pick(&["\"a\"", "\"b\"", "null"]).to_string();
        say(random, "n", &|random| random.pick(&NUMBERS).to_string());
        for name in ["s", "add", "remove", "put", "drop"] {
            say(random, name, &letter);
        }
        say(random, "on", &|random| random.percent(60).to_string());
        // CRDT values as replicas have changed them. One operation of a replica is the same in every value that
        // contains it.
        let act = |random: &mut Random| {
            let number = random.between(1, 9);
            (format!("\"{}/0000000000000001\"", Uuid::from_u128(u128::from(number % 3))), number)
        };
        say(random, "ticks", &|random| {
            let (replica, number) = act(random);
            format!("{{\"gcounter\": {{{replica}: {number}}}}}")
        });
        say(random, "elements", &|random| {
            let (replica, number) = act(random);
            let live = format!("[\"{}\", {replica}, {number}]", number % 4);
            format!("{{\"set\": {{\"live\": [{live}], \"seen\": {{{replica}: [[1, {number}]]}}}}}}")
        });
        say(random, "register", &|random| {
            let (replica, number) = act(random);
            let stamp = Hlc::new(number, 0).unwrap_or(Hlc::MIN);
            format!("{{\"lww\": {{\"at\": \"{stamp}\", \"by\": {replica}, \"value\": {number}}}}}")
        });
        members.push(format!("\"lines\": [{}]", lines(id).join(", ")));
        let kind = if random.percent(6) { DELETED } else { "Happened" };
        Content { id, kind, key: Some(key(random)), data: canonical(&members), meta: "{}".to_owned() }
    }

    /// Returns a revert of an event, or of a revert.
    pub fn revert(of: &Content) -> Content {
        let (id, meta) = (revert_id(&of.id), canonical(&[format!("\"reverts\": [\"{}\"]", of.id)]));
        Content { id, kind: REVERTED, key: of.key.clone(), data: "{}".to_owned(), meta }
    }

    /// Returns the same content under another key, as when one id is used twice.
    pub fn of_another_key(&self, random: &mut Random) -> Content {
        Content { key: Some(key(random)), ..self.clone() }
    }

    /// Returns the declaration of a stream.
    pub fn declaration(id: Uuid, name: &str) -> Content {
        Content { id, kind: "Declared", key: Some(name.to_owned()), data: "{}".to_owned(), meta: "{}".to_owned() }
    }
}

/// Returns up to three lines of a ticket, of which one in sixteen cannot be read.
fn lines(id: Uuid) -> Vec<String> {
    let [count, .., a, b, c] = *id.as_bytes();
    let line = |bits: u8| match bits >> 4 {
        0 => format!(r#"{{"sku": {}, "qty": "x"}}"#, bits % 3),
        qty => format!(r#"{{"sku": {}, "qty": {}}}"#, bits % 3, qty % 4),
    };
    [a, b, c].into_iter().take(usize::from(count % 4)).map(line).collect()
}

fn key(random: &mut Random) -> String {
    random.pick(&["A", "B"]).to_string()
}

fn canonical(members: &[String]) -> String {
    let text = format!("{{{}}}", members.join(", "));
    canonical_text(&text, Limits { depth: 10, bytes: 1 << 20 }).expect("it is JSON")
}
