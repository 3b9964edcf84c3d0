//! Tells the names of scopes from those of other streams.

use crate::catalog;

/// Returns a query for the declarations of scopes that count: those of a definer, or of the table's origin.
pub(in crate::catalog) fn scoped() -> String {
    format!(
        "SELECT d.data->>'stream' AS key, d.data, d.site FROM gundb.definition d
          WHERE d.key = 'scoped/' AND d.type = 'ScopesListed' AND ({}
                OR EXISTS (SELECT FROM gundb.definition t WHERE t.key = d.data->>'stream' AND t.type = 'TableTracked'
                              AND t.data->>'origin' = d.site::text AND t.site IN (SELECT site FROM gundb.own_run)))",
        catalog::names_trusted("d.site")
    )
}

/// Returns the condition that the text of an expression names a scope.
pub(in crate::catalog) fn names_scope(name: &str) -> String {
    format!(
        "({name} ~ '^[^/]+/[^/]*$' AND split_part({name}, '/', 1) IN (SELECT data->>'group' FROM ({}) g))",
        scoped()
    )
}
