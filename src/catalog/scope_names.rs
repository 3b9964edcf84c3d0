//! Tells the names of scopes from those of other streams.

/// The declarations of scopes that count: those of a definer, or of a site whose table this one has joined.
pub(super) const SCOPED: &str = "
    SELECT d.data->>'stream' AS key, d.data, d.site FROM gundb.definition d
     WHERE d.key = 'scoped/' AND d.type = 'ScopesListed' AND (
               d.site IN (SELECT site FROM gundb.own_run UNION ALL SELECT site FROM gundb.definer)
               OR EXISTS (SELECT FROM gundb.definition t WHERE t.key = d.data->>'stream' AND t.type = 'TableTracked'
                             AND t.data->>'origin' = d.site::text AND t.site IN (SELECT site FROM gundb.own_run)))";

/// Returns the condition that the text of an expression names a scope.
pub(super) fn names_scope(name: &str) -> String {
    format!("({name} ~ '^[^/]+/[^/]*$' AND split_part({name}, '/', 1) IN (SELECT data->>'group' FROM ({SCOPED}) g))")
}

/// Returns the first half of a name that could be a scope's.
pub fn group_of(stream: &str) -> Option<&str> {
    stream.split_once('/').filter(|(_, value)| !value.contains('/')).map(|(group, _)| group)
}
