-- Errors in PostgreSQL, which must not have an answer here. One query on each line.
SELECT total_tokens / 0 FROM cost_records
SELECT total_cost / 0 FROM cost_records
SELECT total_cost % 0 FROM cost_records
SELECT total_tokens::float8 / 0 FROM cost_records
SELECT 1e308::float8 * 10
SELECT 9223372036854775807 + 1
SELECT abs(-9223372036854775808)
SELECT 2147483648::int
SELECT 32768::smallint
SELECT 999.995::numeric(5, 2)
SELECT 1000::numeric(5, 2)
SELECT '1.5'::int
SELECT 'maybe'::boolean
SELECT sqrt(-1)
SELECT ln(0)
SELECT log(-1.0)
SELECT power(0, -1)
SELECT power(-8.0, 0.5)
SELECT DATE '2026-02-30'
SELECT to_date('2026-13-01', 'YYYY-MM-DD')
SELECT now() AT TIME ZONE 'Mars/Olympus'
SELECT substr('abc', 1, -1)
SELECT split_part('a,b', ',', 0)
SELECT count(*) FROM cost_records WHERE tags ->> 'ticket' > 5
SELECT count(*) FROM cost_records WHERE total_tokens LIKE '1%'
SELECT coalesce(team, 0) FROM cost_records
SELECT team FROM cost_records UNION SELECT 1
SELECT team, count(*) FROM cost_records
SELECT user_id FROM cost_records, grants
SELECT DISTINCT team FROM cost_records ORDER BY total_cost
SELECT (SELECT role FROM grants)
SELECT (SELECT role FROM grants g WHERE g.user_id = c.user_id) FROM cost_records c
SELECT sum(count(*)) FROM grants
SELECT 1 FROM grants WHERE count(*) > 1
SELECT upper(DISTINCT role) FROM grants
SELECT TOP 1 role FROM grants
SELECT role FROM grants LIMIT -1
SELECT '{'::jsonb
SELECT now() + 1
SELECT 1 FROM grants GROUP BY CUBE (id, id, id, id, id, id, id), CUBE (id, id, id, id, id, id)
SELECT * FROM generate_series(1, 3, 0)
SELECT * FROM generate_series(now(), now(), '0 days')
SELECT * FROM jsonb_each_text('[1]')
SELECT * FROM jsonb_array_elements('{}')
SELECT decode('4g', 'hex')
SELECT role[1] FROM grants
SELECT id FROM grants WHERE generate_series(1, 2) = 1
SELECT sum(generate_series(1, 2))
