-- Writes the two pages of the SQL reference: the extension's objects with their comments and the roles that may use
-- them, by the topics of reference-topics.sql. tests/docs.sh runs this script with psql -At, and gives it the names of
-- three files: first_page, second_page and problems. It fails if a page differs from that in docs/, or if there is a
-- problem. Sorting is bytewise, so that the order of the install scripts does not matter.

\ir reference-topics.sql
\ir reference-examples.sql

CREATE TEMP VIEW ours AS
    SELECT d.classid, d.objid FROM pg_depend d JOIN pg_extension e ON e.oid = d.refobjid AND e.extname = 'gundb'
     WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e';

-- Format text for a paragraph, and for the cell of a table. Names of objects and arguments become code, names of
-- documents become links.
CREATE FUNCTION pg_temp.prose(text text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$
DECLARE
    title text;
    page text;
BEGIN
    text := replace(replace(replace(text, '<', '&lt;'), '*', '\*'), E'\n', ' ');
    text := regexp_replace(text, '\m(gundb\.[a-z]\w*(\([^()]*\))?)', '`\1`', 'g');
    text := regexp_replace(text, '(^|[.;] )(\w+), (\w+): ', '\1`\2`, `\3`: ', 'g');
    text := regexp_replace(text, '(^|[.;] )(\w+): ', '\1`\2`: ', 'g');
    FOR title, page IN VALUES ('Views and folds', 'folds'), ('Formats', 'format'), ('Replication', 'replication'), ('Protocol', 'protocol'), ('Errors', 'errors'),
                              ('Views in SQL', 'queries'), ('Change the form of events', 'how-to/upcasts') LOOP
        text := replace(text, format('"%s" in the manual', title), format('[%s](%s.md)', title, page));
    END LOOP;
    RETURN text;
END
$$;
CREATE FUNCTION pg_temp.cell(text text) RETURNS text IMMUTABLE LANGUAGE sql RETURN replace(pg_temp.prose($1), '|', '\|');

-- Describes who has a privilege.
CREATE FUNCTION pg_temp.who(acl aclitem[], owner oid, privilege text, by_default text) RETURNS text STABLE LANGUAGE sql
    RETURN CASE WHEN $1 IS NULL THEN $4
                ELSE (SELECT CASE WHEN bool_or(a.grantee = 0) THEN 'everybody'
                                  ELSE 'the extension''s owner' || coalesce(string_agg(', members of ' || r.rolname, '' ORDER BY r.rolname), '') END
                        FROM (SELECT DISTINCT grantee FROM aclexplode($1) WHERE privilege_type = $3 AND grantee <> $2) a
                        LEFT JOIN pg_roles r ON r.oid = a.grantee) END;

-- Prints a function with its arguments and result, wrapped at 120 columns, without the types of defaults.
CREATE FUNCTION pg_temp.signature(function oid) RETURNS text STABLE LANGUAGE sql
    RETURN (SELECT CASE WHEN length(line) > 120 THEN regexp_replace(line, '(.{70,115},) ', E'\\1\n    ', 'g') ELSE line END
              FROM (SELECT replace(format('%s.%s(%s) → %s', n.nspname, p.proname, regexp_replace(arguments, '(, )?OUT .*', ''),
                                  coalesce('(' || replace(substring(arguments FROM 'OUT .*'), 'OUT ', '') || ')', pg_get_function_result(p.oid))), 'timestamp with time zone', 'timestamptz') AS line
                      FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace,
                           regexp_replace(pg_get_function_arguments(p.oid), '(DEFAULT (''[^'']*''|NULL))::[a-z. ]+(\[\])?', '\1', 'g') AS arguments
                     WHERE p.oid = $1) AS f);

CREATE TEMP VIEW routine AS
    SELECT p.oid, p.proname AS name, p.prokind AS kind, obj_description(p.oid, 'pg_proc') AS comment,
           pg_temp.signature(p.oid) AS signature,
           pg_temp.who(p.proacl, p.proowner, 'EXECUTE', 'everybody') AS who,
           -- Functions that implement types, operators, indexes, aggregates and triggers.
           p.prorettype = 'trigger'::regtype OR 'internal'::regtype = ANY (p.proargtypes) OR p.prorettype = 'internal'::regtype
           OR p.oid IN (SELECT unnest(ARRAY[typinput, typoutput, typreceive, typsend]) FROM pg_type)
           OR p.oid IN (SELECT amproc FROM pg_amproc)
           OR p.oid IN (SELECT unnest(ARRAY[aggtransfn, aggfinalfn, aggcombinefn, aggserialfn, aggdeserialfn]) FROM pg_aggregate)
              AND p.proname NOT IN ('merge', 'min_hlc', 'max_hlc')
           OR p.oid IN (SELECT oprcode FROM pg_operator) AND p.proname ~ '_(eq|ne|lt|le|gt|ge)$' AS internal
      FROM pg_proc p JOIN ours o ON o.classid = 'pg_proc'::regclass AND o.objid = p.oid;

CREATE TEMP VIEW relation AS
    SELECT c.oid, c.relname AS name, c.relkind AS kind, obj_description(c.oid, 'pg_class') AS comment,
           pg_temp.who(c.relacl, c.relowner, 'SELECT', 'the extension''s owner') AS who
      FROM pg_class c JOIN ours o ON o.classid = 'pg_class'::regclass AND o.objid = c.oid WHERE c.relkind IN ('r', 'v', 'S');

-- Tables that users read have a comment on every column, like the views.
CREATE TEMP VIEW columns AS
    SELECT attrelid AS relation, attnum AS number, attname AS name, col_description(attrelid, attnum) AS comment,
           replace(format_type(atttypid, atttypmod), 'timestamp with time zone', 'timestamptz') AS type
      FROM pg_attribute WHERE attrelid IN (SELECT oid FROM relation WHERE kind <> 'S') AND attnum > 0 AND NOT attisdropped;
CREATE TEMP VIEW readable AS
    SELECT relation FROM columns GROUP BY relation HAVING count(*) = count(comment);

-- The text of each function and readable relation. Variants of a function that have the same comment share a paragraph.
-- A new name calls the old one, whose privileges therefore count.
CREATE TEMP TABLE entry AS
    WITH variants AS (
        SELECT r.name, r.kind, r.comment, coalesce(old.who, r.who) AS who,
               string_agg(r.signature, E'\n' ORDER BY r.signature COLLATE "C") AS signatures
          FROM routine r LEFT JOIN routine old ON old.comment = 'Old name of gundb.' || r.name || '.'
         WHERE NOT r.internal GROUP BY 1, 2, 3, 4
    )
    SELECT name::text,
           string_agg(E'```text\n' || signatures || E'\n```\n\n' || CASE kind WHEN 'a' THEN 'Aggregate. ' ELSE '' END
                      || pg_temp.prose(coalesce(comment, '')) || ' *Access: ' || who || '.*', E'\n\n' ORDER BY kind DESC, signatures COLLATE "C") AS body
      FROM variants GROUP BY name
    UNION ALL
    SELECT 'gundb.' || name,
           pg_temp.prose(comment) || ' *Access: ' || who || E'.*\n\n| column | type | |\n|---|---|---|\n'
           || (SELECT string_agg('| `' || c.name || '` | ' || c.type || ' | ' || pg_temp.cell(c.comment) || ' |', E'\n' ORDER BY c.number)
                 FROM columns c WHERE c.relation = r.oid)
      FROM relation r WHERE oid IN (SELECT relation FROM readable);

UPDATE entry
   SET body = body || format(E'\n\n<!-- site: %s -->\n\nExample, at %1$s:\n\n```sql%s```', site, statements)
                   || coalesce(E'\n\n```text' || output || '```', '')
  FROM example WHERE example.name = entry.name;

-- Prints links to these entries.
CREATE FUNCTION pg_temp.links(names text[]) RETURNS text STABLE LANGUAGE sql
    RETURN (SELECT string_agg(format('[`%s`](#%s)', name, replace(name, '.', '')), ', ' ORDER BY position)
              FROM unnest($1) WITH ORDINALITY AS n (name, position));

-- Prints these entries, except some.
CREATE FUNCTION pg_temp.entries(names text[], except_names text[] DEFAULT '{}') RETURNS text STABLE LANGUAGE sql
    RETURN (SELECT string_agg('### ' || name || E'\n\n' || body, E'\n\n' ORDER BY array_position($1, name))
              FROM entry WHERE name = ANY ($1) AND name <> ALL ($2));

-- Prints the table of contents of a page.
CREATE FUNCTION pg_temp.contents(page integer) RETURNS text STABLE LANGUAGE sql
    RETURN (SELECT E'\n| topic | |\n|---|---|\n'
                   || string_agg(format('| [%s](#%s) | %s |', title, translate(lower(title), ' ,', '-'), pg_temp.links(names)), E'\n' ORDER BY position)
              FROM topic WHERE page = $1);

-- Prints the topics of a page. For the entries that open the first page, a topic has only links.
CREATE FUNCTION pg_temp.topics(page integer) RETURNS text STABLE LANGUAGE sql
    RETURN (SELECT string_agg(E'\n## ' || title || E'\n\n' || introduction || coalesce(' See above for ' || pg_temp.links(above) || '.', '')
                              || E'\n\n' || pg_temp.entries(names, above), E'\n' ORDER BY position)
              FROM topic, LATERAL (SELECT ARRAY(SELECT name FROM unnest(names) AS name WHERE name IN (SELECT unnest(o.names) FROM opening o)
                                                 ORDER BY array_position(names, name)) AS above) AS a
             WHERE page = $1);

\o :first_page
SELECT '# SQL reference

The functions, views, types and operators of the extension, all in the schema `gundb`. Most applications need only these:

| to | use |
|---|---|
' || string_agg(format('| %s | %s |', purpose, pg_temp.links(names)), E'\n' ORDER BY position) || '

Names that begin with `gundb.` are views and tables that you query. Your database has the same descriptions: `\df+ gundb.append`, `\d+ gundb.health`.
Other pages have [internal functions and old names](reference-internal.md), [settings](settings.md), [errors](errors.md), and [what is stable](compatibility.md).

*Access* is who may call a function or read a table. Some functions need more privileges, which their description names. Superusers and the extension''s owner may use everything;
`gundb.grant_admin`, `gundb.grant_gateway` and `GRANT` let others use parts of it.'
  FROM opening;
SELECT pg_temp.contents(1) || E'\n\nAt the end: [types](#types), [operators](#operators), [casts](#casts) and [indexes](#indexes).';
SELECT E'\n## Start here\n\nThe examples build on each other, at two sites named paris and tokyo.\n\n' || string_agg(pg_temp.entries(names), E'\n\n' ORDER BY position) FROM opening;
SELECT pg_temp.topics(1);

SELECT E'\n## Types\n\n| type | |\n|---|---|\n'
       || string_agg('| `' || format_type(t.oid, NULL) || '` | ' || pg_temp.cell(coalesce(obj_description(t.oid, 'pg_type'), obj_description(t.typrelid, 'pg_class'), '')) || ' |', E'\n' ORDER BY t.typname COLLATE "C")
  FROM pg_type t JOIN ours o ON o.classid = 'pg_type'::regclass AND o.objid = t.oid
  LEFT JOIN pg_class c ON c.oid = t.typrelid WHERE t.typelem = 0 AND coalesce(c.relkind, 'c') = 'c';

SELECT E'\n## Operators\n\nAll types have the comparison operators `=`, `<>`, `<`, `<=`, `>` and `>=`.\n\n| operator | result | |\n|---|---|---|\n'
       || string_agg('| `' || coalesce(nullif(p.oprleft, 0)::regtype || ' ', '') || replace(p.oprname, '|', '\|') || ' ' || p.oprright::regtype || '` | ' || p.oprresult::regtype || ' | '
                     || pg_temp.cell(regexp_replace(obj_description(p.oprcode, 'pg_proc'), ' Same as [^ ]+\.', '')) || ' |', E'\n'
                     ORDER BY p.oprleft::regtype::text COLLATE "C", p.oprname COLLATE "C", p.oprright::regtype::text COLLATE "C")
  FROM pg_operator p JOIN ours o ON o.classid = 'pg_operator'::regclass AND o.objid = p.oid
 WHERE obj_description(p.oprcode, 'pg_proc') NOT LIKE 'Implements %';

SELECT E'\n## Casts\n\n| from | to | |\n|---|---|---|\n'
       || string_agg('| `' || replace(c.castsource::regtype || '` | `' || c.casttarget::regtype, 'timestamp with time zone', 'timestamptz') || '` | ' || CASE c.castcontext WHEN 'e' THEN 'explicit' WHEN 'a' THEN 'in assignments' ELSE 'implicit' END || ' |', E'\n'
                     ORDER BY c.castsource::regtype::text COLLATE "C", c.casttarget::regtype::text COLLATE "C")
  FROM pg_cast c JOIN ours o ON o.classid = 'pg_cast'::regclass AND o.objid = c.oid;

SELECT E'\n## Indexes\n\n| types | indexes |\n|---|---|\n' || string_agg(format('| %s | %s |', types, methods), E'\n' ORDER BY methods)
  FROM (SELECT methods, string_agg('`' || type::regtype || '`', ', ' ORDER BY type::regtype::text COLLATE "C") AS types
          FROM (SELECT c.opcintype AS type, string_agg(m.amname, ', ' ORDER BY m.amname) AS methods
                  FROM pg_opclass c JOIN pg_am m ON m.oid = c.opcmethod JOIN ours o ON o.classid = 'pg_opclass'::regclass AND o.objid = c.oid
                 WHERE c.opcdefault GROUP BY 1) AS t
         GROUP BY 1) AS t;

\o :second_page
SELECT '# Internal functions and old names

Applications seldom need this page: it has low-level functions, those that gundb calls itself, and its [internal tables](#internal-tables).
Begin with the [SQL reference](reference.md), which also explains *Access*. Released functions [keep working](compatibility.md), on both pages.';
SELECT pg_temp.contents(2);
SELECT pg_temp.topics(2);

SELECT E'\n## Internal tables\n\nThe extension stores its own data in these tables and sequences. Use the views and functions instead: they stay compatible in later versions.\n\n'
       || E'| table | access | |\n|---|---|---|\n'
       || string_agg('| `gundb.' || name || '` | ' || who || ' | ' || pg_temp.cell(coalesce(comment, ''))
                     || coalesce((SELECT string_agg(' `' || c.name || '`: ' || pg_temp.cell(CASE WHEN c.comment ~ '^[A-Z][a-z]' THEN lower(left(c.comment, 1)) || substr(c.comment, 2) ELSE c.comment END),
                                                     '' ORDER BY c.number)
                                    FROM columns c WHERE c.relation = r.oid), '') || ' |',
                     E'\n' ORDER BY name COLLATE "C")
  FROM relation r WHERE oid NOT IN (SELECT relation FROM readable);

\o :problems
WITH uncommented (object) AS (
    SELECT 'function ' || oid::regprocedure FROM routine WHERE comment IS NULL
    UNION ALL
    SELECT 'relation ' || oid::regclass FROM relation WHERE comment IS NULL
    UNION ALL
    SELECT 'column ' || r.oid::regclass || '.' || attname FROM relation r JOIN pg_attribute ON attrelid = r.oid
     WHERE r.kind = 'v' AND attnum > 0 AND col_description(r.oid, attnum) IS NULL
    UNION ALL
    SELECT 'type ' || t.oid::regtype FROM pg_type t JOIN ours o ON o.classid = 'pg_type'::regclass AND o.objid = t.oid
     WHERE t.typelem = 0 AND t.typrelid = 0 AND obj_description(t.oid, 'pg_type') IS NULL
), listed AS (
    SELECT page, unnest(names) AS name FROM topic
)
SELECT object || ' has no comment: give it one in sql/' FROM uncommented
UNION ALL
SELECT name || ' has no topic: add it to tests/reference-topics.sql' FROM entry WHERE name NOT IN (SELECT name FROM listed)
UNION ALL
SELECT name || ' does not exist: remove it from tests/reference-topics.sql' FROM listed WHERE name NOT IN (SELECT name FROM entry)
UNION ALL
SELECT name || ' is listed more than once in tests/reference-topics.sql' FROM listed GROUP BY name HAVING count(*) > 1
UNION ALL
SELECT name || ' opens the first page, but has no topic there' FROM opening, unnest(names) AS name
 WHERE name NOT IN (SELECT name FROM listed WHERE page = 1)
UNION ALL
SELECT name || ' opens the first page, but has no example in tests/reference-examples.sql' FROM opening, unnest(names) AS name
 WHERE name NOT LIKE 'gundb.%' AND name NOT IN (SELECT name FROM example)
UNION ALL
SELECT format('the first page has %s functions, and may have 130: move some to the second in tests/reference-topics.sql', count(*))
  FROM listed WHERE page = 1 AND name NOT LIKE 'gundb.%' HAVING count(*) > 130
 ORDER BY 1;
