-- The lines of each ticket.
SELECT gundb.define_view('ticket_lines', $$
    SELECT key AS ticket, n,
           gundb.last(line->>'sku' ORDER BY hlc) AS sku,
           sum((line->>'qty')::numeric * (line->>'price')::numeric) AS amount
      FROM tickets, jsonb_array_elements(data->'lines') WITH ORDINALITY AS lines (line, n)
     WHERE type = 'Sold' GROUP BY 1, 2 $$);

-- The month is that of the till's own time.
SELECT gundb.define_view('takings', $$
    SELECT data->>'shop' AS shop, date_trunc('month', (data->>'at')::date)::date AS month,
           sum((line->>'qty')::numeric * (line->>'price')::numeric) AS total
      FROM tickets, jsonb_array_elements(data->'lines') AS line
     WHERE type = 'Sold' GROUP BY 1, 2 $$);

SELECT gundb.define_view('stock', $$
    SELECT data->>'shop' AS shop, line->>'sku' AS sku,
           sum((line->>'qty')::int * CASE type WHEN 'Received' THEN 1 ELSE -1 END) AS on_hand
      FROM tickets, jsonb_array_elements(data->'lines') AS line
     WHERE type IN ('Received', 'Sold') GROUP BY 1, 2 $$);

SELECT gundb.define_view('points', $$
    SELECT key AS customer, sum((data->>'points')::int) AS points FROM loyalty GROUP BY key $$);
