-- For instructions.sh: a view with a time zone and HAVING, and a row trigger that gives the same table.

SELECT gundb.create_stream('measured');
SELECT gundb.define_view('daily', $$
    SELECT key, ((data->>'at')::timestamptz AT TIME ZONE 'Europe/Paris')::date AS day,
           sum((data->>'quantity')::numeric) AS total, count(*) AS moves
      FROM measured GROUP BY 1, 2 HAVING count(*) > 1 $$);

-- The rival keeps all rows in one table, and leaves HAVING to an ordinary view.
SELECT bench.make_twin('hot', 'plain_measured');
CREATE TABLE all_days (key text, day date, total numeric, moves bigint, UNIQUE NULLS NOT DISTINCT (key, day)) WITH (fillfactor = 80);
CREATE VIEW daily_by_hand AS SELECT * FROM all_days WHERE moves > 1;
CREATE FUNCTION bench.add_to_day() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO all_days AS d
    VALUES (NEW.key, ((NEW.data->>'at')::timestamptz AT TIME ZONE 'Europe/Paris')::date, (NEW.data->>'quantity')::numeric, 1)
        ON CONFLICT (key, day) DO UPDATE SET total = d.total + excluded.total, moves = d.moves + 1;
    RETURN NULL;
END
$$;
CREATE TRIGGER add_to_day AFTER INSERT ON plain_measured FOR EACH ROW EXECUTE FUNCTION bench.add_to_day();
