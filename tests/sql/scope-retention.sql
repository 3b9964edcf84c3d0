-- A closing and a retention cover a table's group. Cuts themselves are in tests/clusters.
\pset format unaligned
\pset tuples_only on
SELECT gundb.set_site_name('hub');
CREATE TABLE sale (id int PRIMARY KEY, shop text);
CREATE TABLE line (id int PRIMARY KEY, sale int REFERENCES sale);
CREATE TABLE price (id int PRIMARY KEY, shop text);
INSERT INTO sale VALUES (1, 'north'), (2, NULL);
INSERT INTO price VALUES (1, 'north');
-- This retention comes before the table's scopes.
SELECT gundb.set_retention('sale', '5 days');
SELECT count(*) FROM gundb.track_schema(options => '{"*": {"scope": "shop"}, "price": {"scope": "shop", "group": "prices"}}');
SELECT message, what_to_do FROM gundb.check_health('retention');
\set shown 'SELECT stream, keep, closed_after, held_up_by FROM gundb.retention ORDER BY stream COLLATE "C"'

SELECT gundb.set_retention('sale', '9 days');
SELECT gundb.close_history('line', '7 days');
SELECT gundb.define_view('events', 'SELECT count(*) AS n FROM tracked."scope/north"');
SELECT gundb.set_retention('sale', '9 days');
SELECT gundb.set_retention('sale', '9 days', shrink_views => true);
INSERT INTO sale VALUES (3, 'west');
SELECT gundb.set_retention('scope/north', NULL);
:shown;
SELECT gundb.set_retention('scope/*', '9 days', shrink_views => true);
:shown;
SELECT gundb.approve_deletion('line');
SELECT status, message FROM gundb.check_health('retention');

-- Other groups, other patterns and other roles.
SELECT gundb.set_retention('price', '9 days');
SELECT gundb.set_retention('*/*', '9 days');
SELECT gundb.create_stream('visits/north');
SELECT gundb.set_retention('visits/*', '9 days');
CREATE ROLE scope_retention_admin;
SELECT gundb.grant_admin('scope_retention_admin');
SET ROLE scope_retention_admin;
\set VERBOSITY sqlstate
SELECT gundb.set_retention('scope/*', '1 day');
SELECT gundb.set_retention('scope/later', '1 day');
SELECT gundb.close_history('sale', '1 day');
RESET ROLE;
DROP OWNED BY scope_retention_admin;
DROP ROLE scope_retention_admin;
