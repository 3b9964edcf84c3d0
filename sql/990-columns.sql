-- ====================================================================================================================
-- gundb: columns of the views that people read
--
-- Comments only: an upgrade script includes this file whole.
-- ====================================================================================================================

COMMENT ON COLUMN gundb.conflict.kind IS
    'lww: two authors wrote the same column of a row. delete: one author deleted a row, and another changed it. id: '
    'two events with different content have the same id. In tracked tables also deleted: a write to a row that '
    'another author deleted; clash: a write gave way to a row that had its unique value first; same: two authors '
    'changed a number to the same value, so one of two increments may be lost (make the column a sum); twice: two '
    'authors inserted one key, and its sum has both amounts; orphan: a row has no parent, or refers to a value that '
    'clashed; overlap: an act may count twice, or only in part; dropped: a write to a column that was dropped here.';
COMMENT ON COLUMN gundb.conflict.stream IS 'Stream of the events.';
COMMENT ON COLUMN gundb.conflict.view IS 'View or tracked table that shows the conflict; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict.key IS
    'Key of the row, its values separated by a comma and a space; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict."column" IS 'Column with the conflict; NULL if it concerns the whole row.';
COMMENT ON COLUMN gundb.conflict.winner IS
    'For kind lww: event whose value the view shows. For kind delete: last event of the row, which stays. For kinds '
    'deleted and clash: the event to revert, to bring the write back.';
COMMENT ON COLUMN gundb.conflict.winner_value IS 'Value that the view shows, for kinds lww, clash, same and twice.';
COMMENT ON COLUMN gundb.conflict.other IS
    'Event whose value lost, although its author had not seen the winner. For kind delete: the delete.';
COMMENT ON COLUMN gundb.conflict.other_value IS
    'Value that lost. For kind twice: amount of the earlier insert. For kind orphan: value by which the row refers to its parent.';
COMMENT ON COLUMN gundb.conflict.id IS 'Id that the events share; only for kind id.';
COMMENT ON COLUMN gundb.conflict.dots IS 'Events with this id, of which the first one counts; only for kind id.';
COMMENT ON COLUMN gundb.conflict.winner_id IS 'Id of the event that won.';
COMMENT ON COLUMN gundb.conflict.winner_site IS 'Name of the site that wrote it.';
COMMENT ON COLUMN gundb.conflict.other_id IS 'Id of the other event.';
COMMENT ON COLUMN gundb.conflict.other_site IS 'Name of the site that wrote it.';

COMMENT ON COLUMN gundb.consumer.name IS 'Name of the consumer.';
COMMENT ON COLUMN gundb.consumer.stream IS 'Stream that it reads; NULL for all streams.';
COMMENT ON COLUMN gundb.consumer.types IS 'Event types that it reads; NULL for all types.';
COMMENT ON COLUMN gundb.consumer.position IS 'Clock up to which it has read.';
COMMENT ON COLUMN gundb.consumer.owner IS 'Role that created it and may use it.';
COMMENT ON COLUMN gundb.consumer.lag IS
    'Number of events after its position, including types that it does not read. NULL while another session locks a '
    'stream; gundb.stream says which session.';
COMMENT ON COLUMN gundb.consumer.moved IS 'When its position last moved; NULL if never.';
COMMENT ON COLUMN gundb.consumer.reverted IS
    'Whether it gets reverted events (include) or not (skip). gundb.set_consumer changes it.';

COMMENT ON COLUMN gundb.event_type.stream IS 'Stream in which the type is defined.';
COMMENT ON COLUMN gundb.event_type.type IS 'Name of the event type.';
COMMENT ON COLUMN gundb.event_type.version IS 'Newest version.';
COMMENT ON COLUMN gundb.event_type.schema IS 'JSON Schema that the data of new events must satisfy; NULL for any data.';
COMMENT ON COLUMN gundb.event_type.defined IS 'When this version was defined, by the clock of the site that did it.';

COMMENT ON COLUMN gundb.health."check" IS 'Name of the check.';
COMMENT ON COLUMN gundb.health.status IS
    'OK: nothing to do. WARNING: act soon. CRITICAL: act now. UNKNOWN: the check is not possible at present, and '
    'message says why.';
COMMENT ON COLUMN gundb.health.message IS 'Result of the check.';
COMMENT ON COLUMN gundb.health.what_to_do IS 'What to do about it; NULL if nothing.';

COMMENT ON COLUMN gundb.lag.peer IS 'Name of the peer, as in gundb.peer_status.';
COMMENT ON COLUMN gundb.lag.site IS 'UUID of the site that wrote the events.';
COMMENT ON COLUMN gundb.lag.site_name IS 'Name of that site.';
COMMENT ON COLUMN gundb.lag.events IS 'Number of its events that this site has to send to the peer.';
COMMENT ON COLUMN gundb.lag.age IS 'How long ago the oldest of them was appended.';
COMMENT ON COLUMN gundb.lag.behind IS 'Number of its events that the peer has and this site lacks.';
COMMENT ON COLUMN gundb.lag.problem IS 'Why figures are NULL: the session that locks a table.';

COMMENT ON COLUMN gundb.peer_status.peer IS
    'Name of the peer; for one that connects to this site, the name of its site.';
COMMENT ON COLUMN gundb.peer_status.role IS 'Role as which the peer connects to this site; NULL if this site dials it.';
COMMENT ON COLUMN gundb.peer_status.site IS 'UUID of its site; NULL before the first contact.';
COMMENT ON COLUMN gundb.peer_status.url IS
    'URL at which this site dials it; NULL for a peer that connects to this site.';
COMMENT ON COLUMN gundb.peer_status.state IS
    'connected: a session is open. connecting: is being dialled. waiting: will be dialled again after a pause. new: '
    'was not tried yet. paused: by hand, because it sent invalid data, or by gundb.dial_peers. gone: the process that '
    'served it has ended. unknown: another session locks one of gundb''s tables.';
COMMENT ON COLUMN gundb.peer_status.since IS
    'When the state last changed. For a peer that this site dials and cannot reach: when the last session ended.';
COMMENT ON COLUMN gundb.peer_status.last_contact IS
    'The peer''s last sign of life: its last message in a session, or when it wrote the last hello that a courier brought.';
COMMENT ON COLUMN gundb.peer_status.last_error IS
    'What is wrong at present, or why the peer is paused; NULL if all is well.';
COMMENT ON COLUMN gundb.peer_status.last_error_at IS 'When the last error happened, even if it is over.';
COMMENT ON COLUMN gundb.peer_status.events_sent IS
    'Number of events sent to the peer since it was added, or since the server''s last crash.';
COMMENT ON COLUMN gundb.peer_status.bytes_sent IS 'Size of the bundles that contained them, in bytes.';
COMMENT ON COLUMN gundb.peer_status.events_received IS 'Number of events received from the peer in the same time.';
COMMENT ON COLUMN gundb.peer_status.bytes_received IS 'Size of the bundles that contained them, in bytes.';
COMMENT ON COLUMN gundb.peer_status.to_send IS 'Number of events that the peer still has to get from this site.';
COMMENT ON COLUMN gundb.peer_status.oldest_to_send IS 'How long ago the oldest of them was appended.';
COMMENT ON COLUMN gundb.peer_status.to_receive IS
    'Number of events that this site still has to get from the peer; NULL while the peer is paused.';
COMMENT ON COLUMN gundb.peer_status.round_trip IS 'Duration of the last call to the peer and back.';
COMMENT ON COLUMN gundb.peer_status.skew IS 'How far the peer''s system clock is ahead of this site''s.';
COMMENT ON COLUMN gundb.peer_status.push IS 'Streams that are sent to the peer, as patterns.';
COMMENT ON COLUMN gundb.peer_status.pull IS 'Streams that are taken from the peer, as patterns.';
COMMENT ON COLUMN gundb.peer_status.accept IS
    'Whose events are taken from the peer: only those that it wrote itself (own), or all (any).';
COMMENT ON COLUMN gundb.peer_status.software IS 'Program and version that the peer runs.';
COMMENT ON COLUMN gundb.peer_status.problem IS 'Why figures are NULL: the session that locks a table.';

COMMENT ON COLUMN gundb.pending.kind IS
    'event: a view cannot use the event, or its table rejects the row. key: the event is still missing from a row of '
    'a view, because another transaction holds the row, or the view''s table rejects it. row: the same for a tracked '
    'table. history: a tracked table lacks old events, and the cut that stands for them. '
    'result: a query cannot compute a row from its aggregates. '
    'forget: the event is not hidden yet, or it is shortened and its order has not come. The other kinds are '
    'transactions of other sites, each shown by its first event. time: its events are in the future. stream: its '
    'stream does not exist here. table: a constraint, index or trigger of yours on the stream''s table rejects it. '
    'behind: it waits for one of these. bundle: a part of something whose rest has not arrived. fork, malformed: it '
    'was refused, because the event contradicts what is stored here or is invalid. unknown: another session locks one '
    'of gundb''s tables, and reason says which session. What waits is tried again at least once a minute.';
COMMENT ON COLUMN gundb.pending.view IS 'View or tracked table that lacks the event; NULL for transactions of other sites.';
COMMENT ON COLUMN gundb.pending.key IS
    'Key of the row that lacks the event, its values separated by a comma and a space; NULL if there is none, if it '
    'cannot be read, or for a member of pg_monitor that neither owns the view nor may read the whole stream.';
COMMENT ON COLUMN gundb.pending.dot IS 'The event.';
COMMENT ON COLUMN gundb.pending.reason IS
    'Why it waits or was refused: the error of the last try. An error that may quote values is hidden from the same '
    'roles as key.';
COMMENT ON COLUMN gundb.pending.sqlstate IS 'SQLSTATE of that error ("Errors" in the manual).';
COMMENT ON COLUMN gundb.pending.since IS 'When it was first tried.';
COMMENT ON COLUMN gundb.pending.tries IS 'How often it was tried.';
COMMENT ON COLUMN gundb.pending.event_stream IS 'Stream of the event; NULL if it does not exist here.';
COMMENT ON COLUMN gundb.pending.event_id IS 'Id of the event; NULL for a waiting transaction that is larger than a bundle.';
COMMENT ON COLUMN gundb.pending.event_site IS 'Name of the site that wrote the event.';

COMMENT ON COLUMN gundb.stream.name IS 'Name of the stream, the same at every site.';
COMMENT ON COLUMN gundb.stream.stream IS 'UUID of the stream, derived from its name.';
COMMENT ON COLUMN gundb.stream."table" IS 'Table of the stream in this database.';
COMMENT ON COLUMN gundb.stream.closed IS 'Whether it accepts only defined event types.';
COMMENT ON COLUMN gundb.stream.rows IS 'Exact number of events.';
COMMENT ON COLUMN gundb.stream.bytes IS 'Size of the table with its indexes, in bytes.';
COMMENT ON COLUMN gundb.stream.bytes_a_day IS
    'Estimated growth in bytes a day: the events of the last 24 hours, at the stream''s average size.';
COMMENT ON COLUMN gundb.stream.problem IS 'Why figures are NULL: the session that locks the table.';
COMMENT ON COLUMN gundb.stream.unsent IS 'Number of this site''s events that no peer has confirmed; NULL if unknown.';
COMMENT ON COLUMN gundb.stream.oldest_unsent IS 'Age of the oldest of those.';

COMMENT ON COLUMN gundb.stream_table.name IS 'Name of the stream.';
COMMENT ON COLUMN gundb.stream_table.relid IS 'Oid of its table.';
