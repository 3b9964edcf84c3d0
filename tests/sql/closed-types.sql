-- A view or consumer that names a type which its closed stream does not accept gets a notice.
SELECT gundb.create_stream('bills', closed => true), gundb.define_event('bills', 'Paid', NULL), gundb.create_stream('notes');
SELECT gundb.create_consumer('mail', 'bills', types => '{Payed, Paid, gundb.Reverted}');
SELECT gundb.create_view('sums', 'bills', '{"eur": {"fold": "sum", "value": {"Paid": "eur", "Refunded": "eur"}}}', types => '{Paid, Refunded}', delete => '{Voided}');
SELECT gundb.create_view('counts', 'bills', '{"n": {"fold": "count"}}');
SELECT gundb.alter_view('counts', add => '{"tags": {"fold": "set", "add": {"Paid": "tag"}, "remove": {"paid": "tag"}}}');
SELECT gundb.set_view_begin('counts', '{Opened}');
-- An open stream may get any type.
SELECT gundb.create_consumer('all', 'notes', types => '{Payed}'), gundb.create_view('noted', 'notes', '{"n": {"fold": "count"}}', types => '{Payed}');
