-- PostgreSQL answers these. Here each is an error that names the difference and an alternative.
SELECT count(*) FROM cost_records TABLESAMPLE BERNOULLI (10)
WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 3) SELECT * FROM r
WITH r AS (SELECT random() AS x) SELECT a.x = b.x FROM r a, r b
SELECT 12.5::money
SELECT 'NaN'::numeric
SELECT 1e-41
SELECT sum(total_cost / 3)::text FROM cost_records
SELECT DATE '01/02/2026'
SELECT DATE '9999-12-31' + 1
SELECT TIMESTAMP 'yesterday'
SELECT INTERVAL 'P1D'
SELECT INTERVAL '1-2' YEAR TO MONTH
SELECT make_interval(days => 3)
SELECT now() AT TIME ZONE 'IST'
SELECT to_char(12, 'RN')
SELECT to_date('2026-10', 'IYYY-IW')
SELECT substring(tool_name FROM '__(.*)') FROM calls
SELECT 'a b' ~ '\bb'
SELECT 'aa' ~ '(a)\1'
SELECT 'ab' ~ 'a(?=b)'
SELECT tags || '{"a": 1}' FROM cost_records
SELECT json_build_object('a', 1)::text
SELECT role FROM grants ORDER BY role USING >
SELECT lag(id, length(role)) OVER (ORDER BY id) FROM grants
SELECT (SELECT max(g.role)) FROM grants g
SELECT g.id, last.timestamp FROM grants g LEFT JOIN LATERAL (SELECT timestamp FROM calls c WHERE c.role = g.role ORDER BY timestamp DESC LIMIT 2) last ON true
SELECT id, doubled FROM cost_records, LATERAL (SELECT total_cost * 2 AS doubled) v
SELECT id, (SELECT sum(total_cost) FROM cost_records b WHERE b.timestamp <= a.timestamp) FROM cost_records a
SELECT a.id, b.id FROM grants a LEFT JOIN grants b ON b.id = (SELECT max(id) FROM grants c WHERE c.user_id = a.user_id)
SELECT INTERVAL '3' days
SELECT id FROM grants g WHERE EXISTS (SELECT 1 FROM calls c WHERE c.role = g.role AND EXISTS (SELECT 1 FROM cost_records r WHERE r.call_id = c.call_id AND r.user_id = g.user_id))
SELECT id FROM grants g WHERE EXISTS (SELECT 1 FROM grants h WHERE h.user_id = g.user_id OFFSET 1)
SELECT id FROM grants g WHERE EXISTS (SELECT 1 FROM grants h WHERE h.id > g.id GROUP BY role HAVING count(*) > 2)
SELECT id, (SELECT count(*) FROM cost_records b WHERE NOT (b.timestamp::date <> a.timestamp::date)) FROM cost_records a
SELECT id, (SELECT count(*) FROM cost_records b WHERE b.timestamp::date BETWEEN a.timestamp::date AND a.timestamp::date) FROM cost_records a
SELECT x FROM (VALUES ((SELECT count(*) FROM grants)), (2)) v (x)
SELECT timestamp AT TIME ZONE 'UTC' AT TIME ZONE 'Europe/Berlin' FROM calls
SELECT extract(hour FROM timestamp AT TIME ZONE 'UTC' AT TIME ZONE 'Europe/Berlin') FROM calls
SELECT to_char(timestamp AT TIME ZONE 'Europe/Berlin', '%H %z') FROM calls
SELECT regexp_replace('ab', 'a|ab', '')
SELECT regexp_replace('a12', '.*?\d+', '')
SELECT regexp_match('abc', '(a|ab)(.*)')
SELECT regexp_like(role, 'a', 'x') FROM grants
SELECT count(v.*) FROM grants LEFT JOIN (SELECT NULL) v ON true
SELECT regexp_match('babbab', '^c*?(a?[ab]+?)[ab]+$')
SELECT * FROM generate_series(1, 1000001)
SELECT (ARRAY[1, 2])[1:1]
SELECT jsonb_each_text('{"a": 1}')
SELECT id FROM cost_records WHERE EXISTS (SELECT 1 FROM jsonb_each_text(tags) WHERE key = 'ticket')
SELECT id, key FROM cost_records LEFT JOIN jsonb_each_text(tags) ON key = 'ticket'
SELECT unnest(ARRAY[unnest(ARRAY[1, 2])])
SELECT 'a\\b'::bytea
SELECT * FROM regexp_split_to_table('a b', ' ')
