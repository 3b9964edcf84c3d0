//! The clauses of a `SELECT` that no view can have.

use sqlparser::ast::{self, SetExpr};

use super::syntax::{Result, SEE_MANUAL, START, Syntax, refuse};

pub(super) const UNITE_VIEWS: &str = "Define a view for each part, and combine them in an ordinary view: CREATE VIEW report AS TABLE a UNION ALL TABLE b.";
pub(super) const WINDOW_OVER_VIEW: &str = "Define the view without the window, and add it in an ordinary view: CREATE VIEW \
                                           report AS SELECT *, sum(total) OVER (ORDER BY day) FROM a.";

/// Returns the `SELECT`, and refuses all clauses outside the subset. Each field is named, so that the compiler shows
/// those that a new version of the parser adds.
pub(super) fn select<'a>(syntax: &Syntax, query: &'a ast::Query) -> Result<&'a ast::Select> {
    let ast::Query {
        with,
        body,
        order_by: _,
        limit_clause,
        fetch,
        locks,
        for_clause,
        settings,
        format_clause,
        pipe_operators,
    } = query;
    let SetExpr::Select(select) = &**body else {
        let at =
            if let SetExpr::SetOperation { op, .. } = &**body { syntax.position_of(&op.to_string()) } else { START };
        return refuse(at, "a view must be one SELECT", UNITE_VIEWS);
    };
    let ast::Select {
        select_token: _,
        projection: _,
        from: _,
        selection: _,
        group_by: _,
        top_before_distinct: _,
        window_before_qualify: _,
        optimizer_hints: _,
        distinct: _,
        select_modifiers,
        top,
        exclude,
        into,
        lateral_views,
        prewhere,
        connect_by,
        cluster_by,
        distribute_by,
        sort_by,
        having: _,
        named_window,
        qualify,
        value_table_mode,
        flavor,
    } = &**select;
    let when_read = "Leave it to an ordinary view: CREATE VIEW report AS SELECT * FROM a ORDER BY total DESC LIMIT 10.";
    let clauses = [
        (with.as_ref().is_some_and(|with| with.recursive), "RECURSIVE", "Use it in an ordinary query on the view."),
        (into.is_some(), "INTO", "Remove it."),
        (!named_window.is_empty(), "WINDOW", WINDOW_OVER_VIEW),
        (limit_clause.is_some(), "LIMIT", when_read),
        (fetch.is_some(), "FETCH", when_read),
        (!locks.is_empty() || for_clause.is_some(), "FOR", "Remove the clause."),
    ];
    if let Some((_, clause, hint)) = clauses.into_iter().find(|(is_there, ..)| *is_there) {
        let at = syntax.position_of(clause);
        return refuse(at, format!("a view cannot use {clause}"), hint);
    }
    let of_other_dialects = [
        settings.is_some() || format_clause.is_some() || select_modifiers.is_some() || top.is_some(),
        exclude.is_some() || prewhere.is_some() || qualify.is_some() || value_table_mode.is_some(),
        pipe_operators.len() + lateral_views.len() + connect_by.len() > 0,
        cluster_by.len() + distribute_by.len() + sort_by.len() > 0,
        *flavor != ast::SelectFlavor::Standard,
    ];
    if of_other_dialects.contains(&true) {
        return refuse(START, "the query has a clause that PostgreSQL does not know", SEE_MANUAL);
    }
    Ok(select)
}
