-- A shop runs this again and again. A sale gives its customer a point. A revert undoes what the reverted event gave.
DO $$
DECLARE
    e record;
BEGIN
    LOOP
        SELECT * INTO e FROM gundb.consume_next('points');
        EXIT WHEN NOT FOUND;
        INSERT INTO loyalty (id, type, key, data)
        SELECT gundb.derived_id(e.id, 'point'), 'Given', customer, jsonb_build_object('points', points)
          FROM (SELECT e.data->>'customer', 1 WHERE e.data ? 'customer'
                 UNION
                SELECT key, -(data->>'points')::int FROM loyalty
                 WHERE id = (SELECT gundb.derived_id(reverted::uuid, 'point') FROM jsonb_array_elements_text(e.meta->'reverts') AS reverted)
               ) AS given (customer, points)
            ON CONFLICT DO NOTHING;
    END LOOP;
END $$;
