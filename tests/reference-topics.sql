-- The topics of the SQL reference, for tests/reference.sql. Each function and each readable relation has exactly one.
-- Topics and names are printed in the order of this file. The names of relations begin with "gundb.".
--
-- Page 1 (docs/reference.md) is for users, and has at most 130 functions. Page 2 (docs/reference-internal.md) has what
-- few users need, what gundb calls itself, and old names.

-- These open the first page.
CREATE TEMP TABLE opening (position serial, purpose text, names text[]);
INSERT INTO opening (purpose, names) VALUES
    ('write and read events', '{create_stream, append, read, create_consumer, consume}'),
    ('see the current and earlier state', '{create_view, view_at, view_history, revert}'),
    ('keep your own tables', '{track_table}'),
    ('connect sites', '{invite, join, sync_now, revoke_site}'),
    ('erase data', '{forget}'),
    ('see what is wrong', '{gundb.health, gundb.site_status, gundb.pending, gundb.conflict}');

CREATE TEMP TABLE topic (position serial, page integer, title text, introduction text, names text[]);
INSERT INTO topic (page, title, introduction, names) VALUES
    (1, 'Streams and events', 'A stream is a table of events. INSERT appends to it too.',
     '{create_stream, append, append_batch, revert, define_event, define_upcast, upcast, upcasts, detach_stream,
       drop_stream, gundb.stream, gundb.stream_table, gundb.event, gundb.event_type}'),
    (1, 'Reading and consumers', '[Reading](reading.md) has the rules and examples.',
     '{read, history, version, create_consumer, consume, consume_next, set_consumer, seek_consumer, drop_consumer,
       gundb.consumer}'),
    (1, 'Views', 'A view is a table with the current state of each key. [Views and folds](folds.md) lists the folds.',
     '{create_view, create_reducer_view, alter_view, set_view_begin, drop_view, view_at, moment_at, view_history,
       conflicts, rebuild_view, outdated_views, gundb.view, gundb.conflict}'),
    (1, 'Tracked tables', 'Ordinary tables whose changes are events. [Their rules](tracked-tables.md).',
     '{track_table, track_table_with, track_schema, why_local, untrack_table, once, table_conflicts, close_conflicts,
       orphans, gundb.tracked_table, gundb.key_block}'),
    (1, 'Peers', 'A peer is a site with which this one exchanges events. [Replication](replication.md) has the rules.',
     '{add_peer, set_peer_secret, alter_peer, pause_peer, resume_peer, drop_peer, grant_peer, revoke_peer, sync_now,
       wait_for, wait_for_flush, gundb.peer_status, gundb.lag}'),
    (1, 'Sites and keys', '[Invite, join, revoke](how-to/devices.md) shows the steps.',
     '{set_site_name, site_name, site_id, invite, join, site_key, recovery_code, revoke_site, revoked_events,
       restore_revoked, retire_site, gundb.site, gundb.revocation}'),
    (1, 'Bundles', 'Events in files, for [sites without a network](how-to/offline-site.md).',
     '{export_bundle, import_bundle, export_sealed_bundle, import_sealed_bundle, inspect_bundle}'),
    (1, 'Forgetting', '[Forget a person](how-to/forget.md) shows the steps.',
     '{forget, forget_preview, forget_all, forget_receipt, stop_forgetting, approve_forgetting, restore_forgotten,
       acknowledge, gundb.forgotten}'),
    (1, 'Clocks and causality', 'Who wrote an event, and which events its author had seen.',
     '{site_clock, clock_at, context, happened_before, concurrent, causal_sort, site_of, author_of}'),
    (1, 'CRDT values', 'Counters, sets, flags, registers and maps that merge. [CRDT values](crdt.md) has examples.',
     '{value, merge, add, subtract, sum, remaining, transfer, replica, put, remove, contains, set, clear, enable,
       disable, reissue, inspect}'),
    (1, 'Monitoring and checks', '[Monitor](how-to/monitor.md) says what to watch.',
     '{expect_contact, status, standing, clock_stats, compare, digest, view_digest, verify, check_view, self_check,
       gundb.health, gundb.site_status, gundb.pending, gundb.difference}'),
    (1, 'Repair and restore', 'After a [restore](backup.md), a [wrong clock](how-to/wrong-clock.md), or damage.',
     '{mend, retry_pending, accept_pending, accept_pending_until, dismiss_pending, restamp, new_identity, take_over,
       take_back_events, give_up_events, begin_restore, end_restore}'),
    (1, 'Administration', 'Privileges, test suites, and [removing gundb](how-to/uninstall.md).',
     '{grant_admin, grant_gateway, reset, uninstall}'),

    (2, 'Dots, clocks and timestamps', 'Functions for the values that identify and order events.',
     '{dot, dot_name, dot_named, id_of, stream_of, lane_of, seq_of, stream_id, stream_regclass, clock_of, clock_covers,
       clock_join, clock_meet, clock_difference, clock_digest, clock_entries, events_after, hlc_now, hlc_bound, min,
       max, min_hlc, max_hlc}'),
    (2, 'Functions of casts', 'Write a [cast](reference.md#casts) instead.',
     '{hlc, timestamptz, int8, jsonb, text_array}'),
    (2, 'Sources of views', 'Query the views of the first page instead, such as `gundb.pending` and `gundb.conflict`.',
     '{adoptions, consumer_options, consumers, declared_streams, definitions, delete_conflicts, differences,
       forgotten_rows, id_conflicts, is_view_locked, known_peers, known_sites, lag_figures, name_if_known, peer_lag,
       peer_states, pending_events, pending_rows, revocations, runs, site_states, stream_figures, stream_rows,
       stream_rows_since, suspect_views, ignored_events, tracked_tables, view_begins, view_counts, view_definitions, view_microseconds,
       view_reducer, view_rows}'),
    (2, 'Parts of the health checks', 'Query [`gundb.health`](reference.md#gundbhealth) instead.',
     '{check_health, health_checks, judge_health, judge_keys, judge_members, judge_self_check, judge_sites,
       table_problems}'),
    (2, 'Steps of other functions', 'gundb runs these when they are needed.',
     '{check_loading, clashed_values, orphans_by, restamp_events, review_conflicts, setval, table_foreign_keys,
       table_sequences}'),
    (2, 'Sessions and couriers', 'Peers and `gundb run` call these to speak the [protocol](protocol.md).',
     '{session_start, session_offer, session_accept, session_hello, session_admit, session_other_run, session_push,
       session_pull, session_compare, courier_addressing, courier_export, courier_import, courier_seal, courier_open,
       courier_reopen, served_peers, known_streams, report_peer_status}'),
    (2, 'Old names', 'These keep working. Each new name calls the old one, so privileges are granted on the old name.',
     '{available, clock_figures, grant_daemon, note_peer, session_greet}');
