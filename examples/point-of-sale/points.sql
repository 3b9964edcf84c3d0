SELECT gundb.create_consumer('points', 'tickets', types => '{Sold, gundb.Reverted}');
SELECT gundb.set_consumer('points', reverted => 'skip');

-- A shop runs this again and again. A ticket that is voided after it got its point takes the point back.
INSERT INTO loyalty (id, type, key, data)
SELECT gundb.derived_id(e.id, 'point'), 'Given', sale.data->>'customer', jsonb_build_object('points', CASE e.type WHEN 'Sold' THEN 1 ELSE -1 END)
  FROM gundb.consume_next('points', max => 100) e,
       LATERAL (SELECT data FROM tickets WHERE id = coalesce((e.meta->'reverts'->>0)::uuid, e.id) LIMIT 1) sale
 WHERE sale.data ? 'customer'
    ON CONFLICT DO NOTHING;
