-- append() and read() run no statement where it would make no difference. Each block adds something that does.
SELECT gundb.create_stream('moves');
CREATE ROLE regress_clerk;
CREATE FUNCTION append(key text DEFAULT 'k', id uuid DEFAULT NULL) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    RETURN 'seq ' || gundb.seq_of((gundb.append('moves', 'Moved', key => key, id => id)).dot);
EXCEPTION WHEN OTHERS THEN
    RETURN SQLERRM;
END $$;
CREATE FUNCTION events() RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    RETURN (SELECT count(*) FROM gundb.read('moves'));
EXCEPTION WHEN OTHERS THEN
    RETURN SQLERRM;
END $$;

-- Every index has the events, with and without an id, also if they are stored out of line.
SELECT append(), append(NULL), append('j', '00000000-0000-0000-0000-000000000001');
SELECT duplicate
  FROM generate_series(1, 2) AS attempt,
       gundb.append('moves', 'Moved', (SELECT jsonb_agg(md5(n::text)) FROM generate_series(1, 2000) AS n WHERE attempt > 0), 'j',
                    id => '00000000-0000-0000-0000-000000000002');
SET enable_seqscan = off;
SELECT (SELECT count(*) FROM moves WHERE key = 'j') AS by_key,
       (SELECT count(*) FROM moves WHERE hlc > '2020-01-01T00:00:00Z') AS by_hlc,
       (SELECT jsonb_array_length(data) FROM moves WHERE id = '00000000-0000-0000-0000-000000000002') AS by_id;
RESET enable_seqscan;
SELECT gundb.seq_of(dot) AS seq, length(data::text) FROM gundb.read('moves', types => '{Other,Moved}', key => 'j');

-- A statement does not see what it appends.
SELECT count(append()) FROM moves;

-- Privileges: none, on columns, on the table, on its schema.
SET ROLE regress_clerk;
SELECT append(), events();
RESET ROLE;
GRANT INSERT (type, key, data, meta, id) ON moves TO regress_clerk;
SET ROLE regress_clerk;
SELECT append();
RESET ROLE;
GRANT INSERT, SELECT ON moves TO regress_clerk;
CREATE SCHEMA hidden;
ALTER TABLE moves SET SCHEMA hidden;
SET ROLE regress_clerk;
SELECT append(), events();
RESET ROLE;
ALTER TABLE hidden.moves SET SCHEMA public;

-- Row security.
BEGIN;
ALTER TABLE moves ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON moves USING (key = 'j');
SET ROLE regress_clerk;
SELECT append('j'), append('k'), events();
ROLLBACK;

BEGIN READ ONLY;
SELECT append();
ROLLBACK;

-- Changes of the table.
BEGIN;
ALTER TABLE moves ALTER seq SET DEFAULT 1;
SELECT append();
ROLLBACK;
SELECT gundb.reset();
BEGIN;
ALTER TABLE moves ALTER key SET NOT NULL;
SELECT append(), append(NULL);
ROLLBACK;
BEGIN;
CREATE UNIQUE INDEX one_of_key ON moves (key);
SELECT append(), append();
ROLLBACK;
BEGIN;
CREATE FUNCTION say() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'fired'; RETURN NULL; END $$;
CREATE TRIGGER say AFTER INSERT ON moves FOR EACH STATEMENT EXECUTE FUNCTION say();
SELECT append();
ROLLBACK;

SELECT count(*) AS damaged FROM gundb.verify('moves');
DROP OWNED BY regress_clerk;
DROP ROLE regress_clerk;
