-- Keys, codes and revocations at one site: results and bad input. tests/clusters/tests/trust.rs has several sites.

SELECT gundb.set_site_name('hub');
SELECT gundb.site_key() AS key, gundb.recovery_code() AS recovery \gset
SELECT length(:'key') AS digits, length(fingerprint) AS fingerprint FROM gundb.site WHERE own;
SELECT status, message FROM gundb.health WHERE "check" = 'keys';

-- A code replaces the earlier one for its name, and the table has nothing of its text.
SELECT gundb.invite('till', 'grpc://hub.example', pull => '{prices}') ~ '^([0-9A-Z]{5}-)+[0-9A-Z]+$' AS is_code;
SELECT gundb.invite('till', 'grpc://hub.example', valid => '1 h') AS code \gset
SELECT gundb.invite('ship', 'file:///media/stick', push => '{log}') <> '' AS is_code;
SELECT name, push, pull, accept, round(extract(epoch FROM expires - now()) / 3600) AS hours FROM gundb.invitation ORDER BY name;
-- The peer keeps its rights when it is invited again.
SELECT gundb.invite('ship') <> '' AS is_code;
SELECT name, url, push, pull, accept FROM gundb.peer;

SELECT gundb.invite(NULL);
SELECT gundb.invite('a/b');
SELECT gundb.invite('till', 'ftp://hub.example');
SELECT gundb.invite('till', 'grpc://hub.example?tokenfile=/etc/passwd');
SELECT gundb.invite('till', accept => 'some');
SELECT gundb.invite('till', valid => '0 s');
SELECT gundb.invite(repeat('x', 60), 'postgres://hub.example/shop');

SELECT gundb.join('');
SELECT gundb.join(left(:'code', 40));
SELECT gundb.join(:'code' || :'code');
SELECT gundb.join('ÄÖÜ');
SELECT gundb.join(:'code');
SELECT gundb.join(lower(replace(:'recovery', '-', ' ')));
SELECT gundb.site_key() = :'key' AS is_same;

SELECT gundb.revoke_site('nobody');
SELECT gundb.revoke_site('hub');
SELECT gundb.revoked_events('hub');
SELECT gundb.export_sealed_bundle('nobody');
SELECT gundb.import_sealed_bundle(:'key', '\x00');
SELECT gundb.alter_peer('ship', options => '{"key": "short"}');

-- A new key makes the earlier recovery code useless.
SELECT gundb.join(gundb.invite('hub'));
SELECT gundb.site_key() = :'key' AS is_same;
SELECT gundb.join(:'recovery');
