-- A program written for gundb 0.5.0: calls each function by the names of its arguments, and reads each column of each
-- relation by its name. tests/lifecycle.sh runs it on the present version, in new and in upgraded databases, and compares
-- it with what 0.5.0 installed, so that nothing is left out. What stands here is never changed: it has been promised.
\set ON_ERROR_STOP on
\set QUIET on
SET client_min_messages = error;
CREATE SCHEMA program;
SET search_path = program, public;
CREATE ROLE program_peer;

-- Streams and events
SELECT gundb.check_loading();
SELECT gundb.set_site_name(name => 'program');
SELECT gundb.create_stream(name => 'program_moves', as_table => 'program.moves', closed => false);
SELECT gundb.define_event(stream => 'program_moves', type => 'Moved', schema => '{"required": ["qty"]}', version => 1, upcast => NULL);
SELECT dot, id, hlc, version, duplicate
  FROM gundb.append(stream => 'program_moves', type => 'Moved', data => '{"qty": 1, "place": "a"}', key => 'k', meta => '{"by": "x"}',
                    id => '00000000-0000-0000-0000-000000000001', expected_version => 0, depends_on => '{}');
SELECT count(dot) FROM gundb.append_batch(stream => 'program_moves', events => '[{"type": "Moved", "key": "k", "data": {"qty": 2}}]', depends_on => NULL);
INSERT INTO program.moves (type, key, data, meta, id) VALUES ('Moved', 'j', '{"qty": 3}', '{}', '00000000-0000-0000-0000-000000000002');
SELECT stream, dot, hlc, xact, id, type, key, data, meta, next
  FROM gundb.read(stream => 'program_moves', after => '{}', max => 10, types => '{Moved}', key => 'k');
SELECT dot, hlc, id, type, data, meta FROM gundb.history(stream => 'program_moves', key => 'k');
SELECT stream, site, lane, seq, problem FROM gundb.verify(stream => 'program_moves');
SELECT gundb.digest(stream => 'program_moves', clock => gundb.site_clock());
SELECT gundb.stream_id(name => 'program_moves'), gundb.stream_regclass(stream => 'program_moves'), gundb.stream_rows(stream => 'program_moves'),
       gundb.stream_rows_since(stream => 'program_moves', since => gundb.hlc('2001-01-01Z'::timestamptz)), gundb.events_after(stream => 'program_moves', clock => '{}');
SELECT id, dots FROM gundb.id_conflicts(stream => 'program_moves');
SELECT hlc, site, lane, seq, type, key, data FROM gundb.definitions();

-- Causality
SELECT gundb.site_id(), gundb.site_name(), gundb.site_clock(), gundb.hlc_now(), gundb.replica();
SELECT site, run, previous, started FROM gundb.runs();
SELECT gundb.clock_at(at => now()), gundb.moment_at(at => now()), gundb.clock_digest(clock => gundb.site_clock());
SELECT site, stream, lane, seq FROM gundb.clock_entries(clock => gundb.site_clock());
SELECT lanes, runs, copies FROM gundb.clock_figures();
SELECT gundb.wait_for(clock => '{}', peer => NULL, timeout => '1 s');
CREATE TEMP TABLE dots AS SELECT gundb.dot(site => m.site, stream => gundb.stream_id('program_moves'), lane => m.lane, seq => m.seq) AS dot FROM program.moves m;
SELECT gundb.context(event => m), gundb.concurrent(a => m, b => m), gundb.happened_before(a => m, b => m) FROM program.moves m;
SELECT gundb.context(event => dot), gundb.site_of(dot => dot), gundb.stream_of(dot => dot), gundb.lane_of(dot => dot), gundb.seq_of(dot => dot),
       gundb.dot_named(name => gundb.dot_name(dot => dot)) = dot, gundb.clock_covers(gundb.site_clock(), dot), gundb.site_clock() @> dot FROM dots;
SELECT gundb.concurrent(a => gundb.site_clock(), b => '{}'), gundb.clock_join(gundb.site_clock(), '{}'), gundb.clock_meet(gundb.site_clock(), '{}'),
       gundb.clock_difference(gundb.site_clock(), '{}'), gundb.site_clock() || '{}';
SELECT place, dot FROM gundb.causal_sort(dots => (SELECT array_agg(dot) FROM dots), contexts => NULL);
SELECT gundb.clock_of(dot), max(gundb.hlc_now()), min(gundb.hlc_now()) FROM dots;
SELECT gundb.max_hlc(h, h), gundb.min_hlc(h, h), gundb.timestamptz(h), h::timestamptz, h::text::gundb.hlc = h FROM gundb.hlc_now() h;

-- Consumers
SELECT gundb.create_consumer(name => 'program', stream => 'program_moves', types => '{Moved}', start => 'beginning', after => NULL);
SELECT stream, dot, hlc, xact, id, type, key, data, meta, next FROM gundb.consume(name => 'program', max => 1, wait => '0 s');
SELECT gundb.seek_consumer(name => 'program', start => 'end', after => NULL);
SELECT name, stream, types, "position", owner, lag, moved FROM gundb.consumers();

-- Views
CREATE FUNCTION program.reduce(state jsonb, event gundb.event) RETURNS jsonb LANGUAGE sql IMMUTABLE AS 'SELECT event.data';
SELECT gundb.create_view(name => 'program.stock', stream => 'program_moves',
                         columns => '{"n": {"fold": "sum", "value": "qty"}, "place": {"fold": "lww", "value": "place"}, "first": {"fold": "fww", "value": "place", "by": "place"}}',
                         key => '@key', types => '{Moved}', filter => '@meta.test is null', delete => '{Gone}', strict => false);
SELECT gundb.create_reducer_view(name => 'program.reduced', stream => 'program_moves', reducer => 'program.reduce(jsonb, gundb.event)', initial => '{}', key => '@key');
SELECT gundb.alter_view(view => 'program.stock', add => '{"c": {"fold": "count"}}', change => '{"n": {"fold": "count"}}', drop => '{first}');
SELECT key, problem FROM gundb.check_view(view => 'program.stock');
SELECT gundb.rebuild_view(view => 'program.stock'), gundb.retry_pending(view => 'program.stock'), gundb.accept_pending(dot => NULL);
SELECT key, n, place, c FROM gundb.view_at(view => NULL::program.stock, at => now(), clock => NULL, key => 'k');
SELECT dot, hlc, type, id, "row" FROM gundb.view_history(view => 'program.stock', key => 'k');
SELECT key, "column", winner, winner_value, other, other_value FROM gundb.conflicts(view => 'program.stock', key => NULL);
SELECT key, event, "delete" FROM gundb.delete_conflicts(view => 'program.stock', key => NULL);
SELECT gundb.accept_pending_until(until => now());
SELECT dismissed, remaining FROM gundb.dismiss_pending(site => '00000000-0000-0000-0000-000000000003', force => false);
SELECT gundb.view_digest(view => 'program.stock'), gundb.view_rows(view => 'program.stock'), gundb.view_microseconds(view => 'program.stock'),
       gundb.view_reducer(view => 'program.reduced');
SELECT gundb.revert(event => m) FROM program.moves m WHERE id = '00000000-0000-0000-0000-000000000001';
SELECT dot, id, reverts FROM gundb.revert(stream => 'program_moves', ids => '{00000000-0000-0000-0000-000000000002}');

-- Values that merge
SELECT v.kind, i.kind, i.bytes, i.replicas, i.ranges, i.entries FROM (VALUES ('gcounter')) v(kind), gundb.inspect(value => '{}'::gundb.gcounter) i;
DO $$
DECLARE
    kind text;
BEGIN
    FOREACH kind IN ARRAY '{bcounter,dw_flag,flag,gcounter,gset,lww,map,mv,pncounter,rw_set,set}'::text[] LOOP
        EXECUTE format('SELECT gundb.merge(a => v, b => v), gundb.merge(v), gundb.value(value => v), gundb.jsonb(value => v), gundb.reissue(value => v),
                               v || v, v = v, v <> v, v < v, v > v, v <= v, v >= v, v::jsonb, v::text::gundb.%1$I, (gundb.inspect(value => v)).kind
                          FROM (SELECT ''{}''::gundb.%1$I AS v) x GROUP BY v', kind);
    END LOOP;
END
$$;
SELECT gundb.add(counter => '{}'::gundb.gcounter, amount => 1), gundb.add(counter => '{}'::gundb.pncounter, amount => 1),
       gundb.subtract(counter => '{}'::gundb.pncounter, amount => 1), '{}'::gundb.gcounter + 1, '{}'::gundb.pncounter - 1,
       gundb.int8(value => '{}'::gundb.gcounter), gundb.int8(value => '{}'::gundb.pncounter), gundb.int8(value => '{}'::gundb.bcounter);
SELECT gundb.available(counter => c, replica => NULL), gundb.subtract(counter => c, amount => 1), gundb.transfer(counter => c, recipient => gundb.replica(), amount => 1)
  FROM gundb.add(counter => '{}'::gundb.bcounter, amount => 2) c;
SELECT sum(gundb.add('{}'::gundb.gcounter, 1)), sum(gundb.add('{}'::gundb.pncounter, 1)), sum(gundb.add('{}'::gundb.bcounter, 1));
SELECT gundb.contains(set => gundb.add(set => '{}'::gundb.gset, element => 'a'), element => 'a'),
       gundb.contains(set => gundb.remove(set => gundb.add(set => '{}'::gundb.set, element => 'a'), element => 'a'), element => 'a'),
       gundb.contains(set => gundb.remove(set => gundb.add(set => '{}'::gundb.rw_set, element => 'a'), element => 'a'), element => 'a'),
       gundb.add('{}'::gundb.gset, 'a') @> 'a'::text;
SELECT gundb.value(gundb.enable(flag => '{}'::gundb.flag)), gundb.value(gundb.disable(flag => '{}'::gundb.flag)),
       gundb.value(gundb.enable(flag => '{}'::gundb.dw_flag)), gundb.value(gundb.disable(flag => '{}'::gundb.dw_flag));
SELECT gundb.set(register => '{}'::gundb.lww, value => 'a'::text), gundb.set(register => '{}'::gundb.lww, value => '1'::jsonb),
       gundb.text_array(register => gundb.set(register => '{}'::gundb.mv, value => 'a'::text)), gundb.clear(register => gundb.set(register => '{}'::gundb.mv, value => '1'::jsonb));
SELECT gundb.remove(map => gundb.put(map => '{}'::gundb.map, key => 'a', value => '1'), key => 'a');

-- Peers: of a kind that no worker dials
SELECT gundb.add_peer(name => 'program', url => 'file:///nowhere', push => '{program_moves}', pull => '{}', accept => 'own', options => '{}');
SELECT gundb.alter_peer(name => 'program', url => NULL, push => '{*}', pull => NULL, accept => NULL, options => NULL);
SELECT gundb.pause_peer(name => 'program', reason => 'why'), gundb.resume_peer(name => 'program');
SELECT gundb.set_peer_secret(name => 'program', secret => NULL);
SELECT gundb.grant_peer(role => 'program_peer', push => '{*}', pull => '{*}', accept => 'own'), gundb.grant_admin(role => 'program_peer'), gundb.grant_daemon(role => 'program_peer');
SELECT name, url, push, pull, accept, options FROM gundb.served_peers();
SELECT length(gundb.session_greet(peer => 'program')) > 0;
SELECT gundb.note_peer(peer => 'program', state => 'connected', error => NULL, synced => false, bytes_sent => 0, bytes_received => 0, round_trip_ms => 1, hello => NULL);
SELECT gundb.known_streams();
SELECT name, role, site, missing, oldest, behind FROM gundb.peer_lag();
SELECT name, role, site, run, site_name, software, state, since, last_contact, last_error, last_error_at, events_sent, bytes_sent, events_received, bytes_received,
       round_trip_ms, skew_ms, holds, synced, pid, lost, their_push, their_pull, their_accept, offences, offended, paused_since, paused_reason FROM gundb.peer_states();
SELECT count(*) FROM gundb.courier_export(peer => 'program', hello => NULL, since => '{}', bundle_bytes => 1000000);
CREATE TEMP TABLE bundles AS SELECT b FROM gundb.export_bundle(streams => '{program_moves}', since => '{}') b;
SELECT gundb.inspect_bundle(bundle => b), new, known, pending FROM bundles, gundb.import_bundle(bundle => b);
SELECT new, known, pending, refused, reason FROM bundles, gundb.courier_import(peer => 'program', bundle => b);
SELECT count(*) FROM (SELECT gundb.sync_now(name => 'program', timeout => '1 ms')) s;

-- Relations
SELECT "check", status, message, what_to_do FROM gundb.health_checks() name, LATERAL (SELECT name AS "check", h.* FROM gundb.check_health(name => name) h) h;
SELECT name, closed, problem FROM gundb.declared_streams();
SELECT gundb.is_view_locked(view => 'program.stock'), gundb.name_if_known(site => gundb.site_id());
SELECT peer, role, url, push, pull, accept, paused_since, paused_reason, added, state_name, state_role, site, site_name, software, state, since, lost,
       last_contact, last_error, last_error_at, events_sent, bytes_sent, events_received, bytes_received, round_trip_ms, skew_ms, pid, problem FROM gundb.known_peers();
SELECT name, role, site, missing, oldest, behind, problem FROM gundb.lag_figures();
SELECT kind, view, key, dot, reason, sqlstate, since, tries FROM gundb.pending_rows();
SELECT state, peer FROM gundb.standing();
SELECT f.rows, f.today, f.bytes, f.problem FROM gundb.stream_figures(name => 'program_moves', relation => 'program.moves') f;
SELECT f.skipped, f.pending, f.problem FROM gundb.view_counts(view => 'program.stock', number => 1) f;
SELECT count(*) FROM gundb.adoptions();
SELECT count(*) FROM gundb.suspect_views();
SELECT count(*) FROM gundb.view_definitions();
SELECT kind, stream, view, key, "column", winner, winner_value, other, other_value, id, dots FROM gundb.conflict;
SELECT name, stream, types, "position", owner, lag, moved FROM gundb.consumer;
SELECT stream, type, version, schema, defined FROM gundb.event_type;
SELECT "check", status, message, what_to_do FROM gundb.health;
SELECT peer, site, site_name, events, age, behind, problem FROM gundb.lag;
SELECT worker, library_version, run, hlc, drift_ms, lane_floor, restoring FROM gundb.status();
SELECT site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta FROM gundb.event;
SELECT kind, view, key, dot, reason, sqlstate, since, tries FROM gundb.pending;
SELECT site, name, own, runs, since FROM gundb.site;
SELECT name, stream, "table", closed, rows, bytes, bytes_a_day, problem FROM gundb.stream;
SELECT name, relid FROM gundb.stream_table;
SELECT view, stream, key, columns, types, filter, delete, strict, rows, skipped, pending, microseconds, reducer, initial, problem, begin FROM gundb.view;
SELECT gundb.set_view_begin(view => 'program.stock', begin => '{}');
SELECT view, types FROM gundb.view_begins();
SELECT site, xact, hlc, stream, events FROM gundb.span;
SELECT peer, role, site, url, state, since, last_contact, last_error, last_error_at, events_sent, bytes_sent, events_received, bytes_received,
       to_send, oldest_to_send, to_receive, round_trip, skew, push, pull, accept, software, problem FROM gundb.peer_status;

-- Settings
SELECT current_setting('gundb.max_databases'), current_setting('gundb.max_event_size'), current_setting('gundb.max_time_drift'), current_setting('gundb.stream_schema'),
       current_setting('gundb.stamp_actor'), current_setting('gundb.dial_peers'), current_setting('gundb.reconnect_max'), current_setting('gundb.keep_alive');

-- Calls that need a peer in session, or a database without events: they are known, and refuse for that reason.
DO $$
DECLARE
    statement text;
BEGIN
    FOREACH statement IN ARRAY ARRAY[
        'SELECT gundb.session_hello(hello => '''')', 'SELECT gundb.session_push(bundle => '''')', 'SELECT gundb.session_pull(receipt => NULL)',
        'SELECT gundb.session_compare(question => '''')',
        'SELECT gundb.session_other_run(question => '''')', 'SELECT gundb.take_over()', 'SELECT events, waiting FROM gundb.restamp(force => false)',
        'SELECT events, waiting FROM gundb.restamp_events()', 'SELECT gundb.reset()', 'SELECT gundb.begin_restore()', 'SELECT gundb.end_restore()',
        'SELECT kind, name, result, differs_at, common, only_here, only_there, first_only_here, first_only_there, digest_here, digest_there, detail
           FROM gundb.compare(peer => ''program'', timeout => ''1 ms'')'] LOOP
        BEGIN
            EXECUTE statement;
        EXCEPTION
            WHEN undefined_function OR undefined_column OR syntax_error OR ambiguous_function THEN RAISE;
            WHEN OTHERS THEN NULL;
        END;
    END LOOP;
END
$$;

-- Consumers that skip reverted events, events by id, plainer names
SELECT gundb.set_consumer(name => 'program', reverted => 'skip');
SELECT name, reverted FROM gundb.consumer_options();
SELECT reverted FROM gundb.consumer;
SELECT gundb.id_of(dot => p.dot), gundb.author_of(dot => p.dot) FROM gundb.pending_events() p;
SELECT kind, view, key, dot, reason, sqlstate, since, tries, id FROM gundb.pending_events();
SELECT event_stream, event_id, event_site FROM gundb.pending;
SELECT winner_id, winner_site, other_id, other_site FROM gundb.conflict;
SELECT status, message, what_to_do FROM gundb.judge_health(facts => '{"clock": {"ahead_ms": 0, "ahead_max_ms": 1000}}');
SELECT gundb.remaining(counter => '{}', replica => NULL);
SELECT lanes, runs, copies FROM gundb.clock_stats();
SELECT gundb.grant_gateway(role => 'program_peer');
SELECT length(gundb.session_start(peer => 'program')) > 0;
SELECT gundb.report_peer_status(peer => 'program', state => 'connected', error => NULL, synced => false, bytes_sent => 0, bytes_received => 0,
                                round_trip_ms => 1, hello => NULL);

-- Tracked tables
CREATE TABLE program.product (id serial PRIMARY KEY, price integer);
SELECT gundb.track_table("table" => 'program.product', stream => 'program_product');
INSERT INTO program.product (price) VALUES (40);
UPDATE program.product SET price = 35;
SELECT dot, hlc, type, id, "row" FROM gundb.view_history('program.product', '1');
SELECT id, price FROM gundb.view_at(NULL::program.product, at => now());
SELECT gundb.revert(e) FROM tracked.program_product e WHERE type = 'Updated';
SELECT gundb.track_table_with("table" => 'program.product', sum => NULL, exclude => NULL, theirs => false, stream => 'program_product');
SELECT gundb.once(name => 'program', statement => 'UPDATE program.product SET price = 30');
SELECT "table", stream, sum, exclude, begun_at FROM gundb.tracked_table;
SELECT "table", stream, sum, exclude, begun_at FROM gundb.tracked_tables();
SELECT sequence, first_key, last_key, keys_left FROM gundb.key_block;
SELECT "column", sequence FROM gundb.table_sequences("table" => 'program.product');
SELECT kind, key, "column", winner, winner_value, other, other_value FROM gundb.table_conflicts("table" => 'program.product', key => '1');
SELECT gundb.table_foreign_keys("table" => 'program.product');
SELECT child, key, "constraint", columns, parent, parent_key FROM gundb.orphans("table" => 'program.product');
SELECT status, message, what_to_do FROM gundb.table_problems();
SELECT gundb.untrack_table("table" => 'program.product');
SELECT gundb.drop_stream('program_product');

-- Upcasts and forgetting
SELECT gundb.create_stream('program_members', 'program.persons');
SELECT gundb.define_event('program_members', 'Met', '{"required": ["name"]}');
SELECT gundb.append('program_members', 'Met', '{"name": "a"}', 'k');
SELECT id AS forgotten, events FROM gundb.forget(stream => 'program_members', key => 'k', keep => '{}', ids => NULL) \gset
SELECT gundb.stop_forgetting(id => :'forgotten');
SELECT gundb.restore_forgotten(id => :'forgotten');
SELECT id, stream, key, keep, ordered, ordered_by, site, state, reason, acknowledged FROM gundb.forgotten;
SELECT id, stream, key, keep, ordered, ordered_by, site, state, reason, acknowledged FROM gundb.forgotten_rows();
SELECT gundb.acknowledge();
SELECT status, message, what_to_do FROM gundb.judge_members(name => 'history');
SELECT gundb.define_event('program_members', 'Met', '{"required": ["called"]}');
SELECT gundb.define_upcast(stream => 'program_members', type => 'Met', version => 2, mapping => '[{"rename": "name", "to": "called"}]');
SELECT type, version, mapping FROM gundb.upcasts(stream => 'program_members');
SELECT gundb.upcast(stream => 'program_members', type => 'Met', data => '{"name": "a"}'), (SELECT count(*) FROM gundb.outdated_views());
SELECT gundb.drop_stream('program_members');

-- Keys
SELECT gundb.site_key(), gundb.recovery_code();
SELECT site, name, fingerprint FROM gundb.known_sites();
SELECT fingerprint FROM gundb.site;
SELECT site, name, revoked_by, revoked, counts, not_heard FROM gundb.revocation;
SELECT site, name, revoked_by, revoked, counts, not_heard FROM gundb.revocations();
SELECT status, message, what_to_do FROM gundb.judge_keys();
BEGIN;
SELECT gundb.invite(name => 'tablet', address => 'grpc://hub.invalid:7470', push => '{*}', pull => '{*}', accept => 'own', valid => '1 day');
ROLLBACK;

-- Calls that need another site: they are known, and refuse for that reason.
DO $$
DECLARE
    statement text;
BEGIN
    FOREACH statement IN ARRAY ARRAY[
        'SELECT gundb.approve_forgetting(id => gen_random_uuid())', 'SELECT gundb.retire_site(name => ''nobody'')',
        'SELECT gundb.join(code => '''', address => NULL)', 'SELECT gundb.revoke_site(name => ''nobody'', undo => false)',
        'SELECT stream, id, hlc, type, key, data, reverted FROM gundb.revoked_events(name => ''nobody'')',
        'SELECT gundb.restore_revoked(name => ''nobody'', before => NULL, ids => NULL)',
        'SELECT gundb.export_sealed_bundle(receiver => ''nobody'', streams => NULL, since => ''{}'')',
        'SELECT new, known, pending FROM gundb.import_sealed_bundle(sender => ''nobody'', bundle => '''')',
        'SELECT gundb.session_offer(peer => ''nobody'')', 'SELECT gundb.session_accept(hello => '''')', 'SELECT gundb.session_admit(hello => '''')',
        'SELECT result, state, denial FROM gundb.courier_addressing(peer => ''nobody'')',
        'SELECT result, state, denial FROM gundb.courier_seal(peer => ''nobody'', message => '''')',
        'SELECT result, state, denial FROM gundb.courier_open(peer => ''nobody'', parcel => '''')',
        'SELECT result, state, denial FROM gundb.courier_reopen(peer => ''nobody'', parcel => '''')'] LOOP
        BEGIN
            EXECUTE statement;
        EXCEPTION
            WHEN undefined_function OR undefined_column OR syntax_error OR ambiguous_function THEN RAISE;
            WHEN OTHERS THEN NULL;
        END;
    END LOOP;
END
$$;

-- Everything is taken away again
SELECT gundb.revoke_peer(role => 'program_peer'), gundb.drop_peer(name => 'program');
SELECT gundb.drop_consumer(name => 'program');
SELECT gundb.drop_view(view => 'program.reduced');
SELECT gundb.drop_view(view => 'program.stock');
SELECT gundb.detach_stream(name => 'program_moves');
SELECT gundb.create_stream('program_more', 'program.more');
SELECT gundb.drop_stream(name => 'program_more');
DROP OWNED BY program_peer;
DROP ROLE program_peer;
DROP SCHEMA program CASCADE;

-- What ends the use of gundb here is undone.
BEGIN;
SELECT gundb.new_identity(name => 'another');
ROLLBACK;
BEGIN;
SELECT gundb.uninstall(keep_tables => true);
ROLLBACK;

-- Sites behind hubs, and contested keys
SELECT name, site, through, status, state, reason, problems, since, last_contact, reported, lacks, software, disk_free FROM gundb.site_status;
SELECT name, site, through, status, state, reason, problems, since, last_contact, reported, lacks, software, disk_free FROM gundb.site_states();
SELECT gundb.review_conflicts();

-- Views in SQL, parked events, schemas, the self-check and retention. All of it is undone.
SELECT gundb.wait_for_flush(clock => '{}', peer => NULL, timeout => '1 s');
BEGIN;
CREATE SCHEMA program;
SELECT gundb.create_stream('program_sales', 'program.program_sales');
SELECT gundb.define_view(name => 'program_totals', query => 'SELECT key, count(*) AS n FROM program_sales GROUP BY key', version => 1,
                         strict => false, shared => false);
SELECT gundb.share_view(view => 'program_totals', version => 1);
SELECT name, version, stream, view, state, problem FROM gundb.shared_views();
SELECT view, begin, query FROM gundb.view;
SELECT gundb.withdraw_view(name => 'program_totals');
SELECT id AS sale FROM gundb.append('program_sales', 'Sold', key => 'k', id => gundb.derived_id(cause => gen_random_uuid(), name => 'sale')) \gset
SELECT gundb.version(stream => 'program_sales', key => 'k'), gundb.first(key), gundb.last(key) FROM program_sales;
SELECT gundb.hlc_bound("time" => now(), is_included => true),
       gundb.hlc_timestamptz_eq(h => hlc, t => now()), gundb.timestamptz_hlc_eq(t => now(), h => hlc),
       gundb.hlc_timestamptz_ne(h => hlc, t => now()), gundb.timestamptz_hlc_ne(t => now(), h => hlc),
       gundb.hlc_timestamptz_lt(h => hlc, t => now()), gundb.timestamptz_hlc_lt(t => now(), h => hlc),
       gundb.hlc_timestamptz_le(h => hlc, t => now()), gundb.timestamptz_hlc_le(t => now(), h => hlc),
       gundb.hlc_timestamptz_gt(h => hlc, t => now()), gundb.timestamptz_hlc_gt(t => now(), h => hlc),
       gundb.hlc_timestamptz_ge(h => hlc, t => now()), gundb.timestamptz_hlc_ge(t => now(), h => hlc)
  FROM program_sales;
SELECT gundb.create_consumer('program', 'program_sales');
SELECT gundb.watch_consumer(name => 'program', overdue => '1 h');
SELECT stream, dot, hlc, xact, id, type, key, data, meta, next, at, tries FROM gundb.consume_next(name => 'program', max => 1, wait => '0');
SELECT gundb.park(name => 'program', stream => 'program_sales', id => :'sale', reason => 'later', retry_in => '1 h');
SELECT consumer, stream, id, reason, tries, since, retry_at, behind FROM gundb.parked;
SELECT consumer, stream, id, reason, tries, since, retry_at, behind FROM gundb.parked_events();
SELECT name, overdue_after, lag, overdue, parked, stuck FROM gundb.consumer_backlogs();
SELECT gundb.unpark(name => 'program', id => :'sale', discard => true);
CREATE TABLE program.article (id serial PRIMARY KEY, code text UNIQUE, stock integer NOT NULL);
SELECT gundb.why_local("table" => 'article', columns => '{id}');
SELECT "table", result, why, fix FROM gundb.track_schema(schema => 'program', skip => '{}', dry_run => false, strict => true, begins => true,
                                                         theirs => false, tables => '{article}', options => '{"article": {"sum": ["stock"]}}');
SELECT gundb.setval(sequence => 'program.article_id_seq', value => 5, is_called => true);
SELECT gundb.clashed_values("table" => 'program.article', columns => '{code}');
SELECT gundb.close_conflicts("table" => 'program.article', key => NULL);
SELECT relation, key, problem, "column", value_here, value_by_events FROM gundb.difference;
SELECT relation, key, problem, "column", value_here, value_by_events FROM gundb.differences();
SELECT count(*), gundb.disk_free() FROM gundb.ignored_events();
SELECT stream, keep, kept_by, since, held_up_by, closed_after, closed_by, last_cut FROM gundb.retention;
SELECT stream, keep_ms, kept_by, since, held_up_by, after_ms, closed_by, last_cut FROM gundb.retention_rows();
SELECT status, message, what_to_do FROM gundb.judge_retention();
SELECT status, message, what_to_do FROM gundb.judge_self_check();
SELECT status, message, what_to_do FROM gundb.judge_sites("check" => 'peers');
SELECT stream, "table", row_key, events, action, reason FROM gundb.forget_preview(key => 'k', streams => '{program_sales}');
SELECT id, part_of FROM gundb.forget_parts();
ROLLBACK;

-- These need other sites or committed data, so only their signatures are checked.
EXPLAIN SELECT gundb.accept_gap(stream => ''), gundb.accept_key(name => '', key => ''), gundb.give_up_events(), gundb.take_back_events(name => ''),
               gundb.expect_contact(name => '', within => '1 h'), gundb.close_history("table" => 'pg_class', after => '1 day'),
               gundb.mend("table" => 'pg_class', theirs => false), gundb.session_sign(content => ''),
               gundb.set_retention(stream => '', keep => '1 day', kept_by => NULL, shrink_views => false);
EXPLAIN SELECT relation, keys, differing, agrees_with, differs_from FROM gundb.self_check("table" => NULL);
EXPLAIN SELECT id, events, rows FROM gundb.forget_all(key => '', streams => NULL, keep => '{}');
EXPLAIN SELECT site, state, events, destroyed, reason, restored, site_id FROM gundb.forget_receipt(id => gen_random_uuid());
EXPLAIN SELECT child, key, "constraint", columns, parent, parent_key FROM gundb.orphans_by(foreign_key => 0, of_clashes => false);
EXPLAIN SELECT offer, hello, key FROM gundb.session_handshake(peer => '', client_hello => '');

-- Kept views, problems, and the settings since 0.3.0. All of it is undone.
SELECT "check", code, status, subject, message, steps, figures, evidence FROM gundb.problem;
SELECT code, status, message, subjects, steps FROM gundb.server_problems(name => 'worker');
SELECT gundb.health_finding(name => 'clock');
SELECT site, xact, hlc, stream, events FROM gundb.transaction_span;
SELECT current_setting('gundb.address'), current_setting('gundb.away'), current_setting('gundb.context'), current_setting('gundb.forget_after'),
       current_setting('gundb.require_signatures'), current_setting('gundb.row_wait'), current_setting('gundb.rule_timeout'),
       current_setting('gundb.self_check_interval'), current_setting('gundb.share_ddl'), current_setting('gundb.stream_owner');
BEGIN;
CREATE SCHEMA program;
SELECT gundb.create_stream('program_readings', 'program.program_readings');
SELECT dot AS reading FROM gundb.append('program_readings', 'Read', '{"at": "2027-01-04T10:00:00Z", "celsius": 4}', 'fridge') \gset
SELECT gundb.define_view('program_daily', $$
    SELECT key, ((data->>'at')::timestamptz AT TIME ZONE 'Europe/Paris')::date AS day, max((data->>'celsius')::numeric) + 1 AS highest
      FROM program_readings GROUP BY 1, 2 HAVING count(*) > 0 $$);
SELECT gundb.keep_view(view => 'program_daily');
SELECT gundb.view_is_kept(view => 'program_daily'), gundb.view_key_columns(view => 'program_daily'), gundb.partial_before(view => 'program_daily');
SELECT kept, key_columns, partial_before, rules FROM gundb.view;
SELECT count(*) FROM gundb.kept_keys(view => 'program_daily');
SELECT gundb.discard_kept_state(view => 'program_daily');
SELECT gundb.dropped_events(stream => 'program_readings', key => 'fridge'), gundb.open_table("table" => 'program_readings');
SELECT site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta FROM gundb.transaction_of(dot => :'reading');
SELECT gundb.add_peer('program', 'postgres://program@hub.invalid/shop', options => '{"gather": 5}');
SELECT gundb.sign_of_life(name => 'program', role => NULL, pid => NULL), gundb.sync_obstacle(peer => 'program');
ROLLBACK;

-- Scopes, the options of tables, and steps of the schema. All of it is undone.
BEGIN;
CREATE SCHEMA program;
CREATE TABLE program.program_sale (id serial PRIMARY KEY, shop text NOT NULL);
CREATE TABLE program.program_line (id serial PRIMARY KEY, sale integer);
CREATE TABLE program.program_invoice (id serial PRIMARY KEY, code integer UNIQUE, state text, reason text, counter integer, total integer NOT NULL,
                                      seen integer, cached text, previous integer);
CREATE TABLE program.program_visit (day integer PRIMARY KEY) PARTITION BY RANGE (day);
CREATE TABLE program.program_visit_1 PARTITION OF program.program_visit FOR VALUES FROM (0) TO (100);
CREATE SEQUENCE program.receipt_no;
SELECT "table", result FROM gundb.track_schema('program', strict => true, begins => true, options => '{
    "*": {"keys": "interleaved", "sites": 8, "sequences": ["receipt_*"], "range": 100000, "history": "%_events"},
    "program_sale": {"scope": "shop", "group": "program_shops"},
    "program_line": {"parent": "program_sale", "by": "sale"},
    "program_visit": {"scope": false},
    "program_invoice": {"scope": false, "sum": ["total"], "exclude": ["cached"], "tied": [["state", "reason"]], "quiet": ["seen"], "series": ["counter"],
                        "clash": "renumber", "home": {"by": "id"}, "home_columns": ["previous"], "references": {"previous": "program_invoice"},
                        "unique": [["reason"]], "check": {"totals": "SELECT id FROM program_invoice WHERE total < 0"}}}');
INSERT INTO program.program_sale (id, shop) VALUES (1, 'north');
INSERT INTO program.program_line (id, sale) VALUES (1, 1);
SELECT gundb_scope FROM program.program_line;
SELECT gundb.table_options("table" => 'program_invoice'), gundb.hidden_ranges(stream => 'program_visit');
SELECT hidden FROM gundb.tracked_table;
SELECT key, columns, parent, parent_key FROM gundb.strays("table" => 'program_line');
SELECT stream, tables, events, sent_to, taken_from FROM gundb.scope;
SELECT stream, tables, events, sent_to, taken_from FROM gundb.scope_states();
SELECT gundb.migrate(script => 'ALTER TABLE program.program_sale ADD note text', replaces => NULL);
SELECT site, is_local, follows, step, state, problem, as_of FROM gundb.schema_status;
SELECT site, is_local, follows, step, state, problem, as_of FROM gundb.schema_states();
SELECT step, script, site, state, problem, as_of FROM gundb.migration;
SELECT step, script, site, state, problem, as_of FROM gundb.migration_states();
ROLLBACK;

-- These need other sites or dropped events, so only their signatures are checked.
EXPLAIN SELECT gundb.follow_schema(site => '', owner => NULL, until => NULL, options => NULL), gundb.publish_schema(dump => '', step => 0),
               gundb.approve_deletion(stream => ''), gundb.accept_kept_state(view => 'pg_class', problem => ''),
               gundb.discard_kept_row(view => 'pg_class', key => '');
