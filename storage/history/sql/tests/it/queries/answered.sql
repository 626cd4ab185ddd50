-- Queries that get PostgreSQL's answer, over the sample data. One query on each line.

-- Rates, shares and averages
SELECT sum(total_tokens / 1000000.0 * 15) FROM cost_records
SELECT team, sum(total_tokens) / (SELECT sum(total_tokens) FROM cost_records) * 250000 FROM cost_records GROUP BY 1
SELECT team, round(100 * sum(total_cost) / sum(sum(total_cost)) OVER (), 2) FROM cost_records GROUP BY 1
SELECT model_name, (sum(total_cost) / sum(total_tokens) * 1e6)::text FROM cost_records GROUP BY 1
SELECT avg(total_cost)::text, avg(total_tokens)::text, avg(length(team))::text FROM cost_records
SELECT avg(DISTINCT total_tokens), sum(DISTINCT total_tokens), count(DISTINCT user_id) FROM cost_records
SELECT 100 * count(*) FILTER (WHERE team = 'ads') / count(*) FROM cost_records
SELECT 100.0 * count(project_id) / count(*) FROM cost_records
SELECT sum(CASE WHEN team = 'ads' THEN 1 ELSE 0 END) / count(*) FROM cost_records
SELECT avg((team = 'ads')::int), avg(CASE WHEN team = 'ads' THEN 1.0 ELSE 0 END) FROM cost_records
SELECT id, output_tokens::float / nullif(input_tokens, 0) FROM cost_records
SELECT id, output_tokens::numeric / nullif(input_tokens, 0) FROM cost_records
SELECT total_tokens / 100 * 100 AS bucket, count(*) FROM cost_records GROUP BY bucket ORDER BY bucket
SELECT width_bucket(total_cost, 0, 0.01, 5), count(*) FROM cost_records GROUP BY 1
SELECT sum(total_cost) / extract(day FROM now()) * 31 FROM cost_records WHERE timestamp >= date_trunc('month', now())
SELECT sum(total_cost * 1.19 * 0.92 * 1.035), sum(total_cost * total_cost * total_cost) FROM cost_records
SELECT avg(cost), max(cost) / min(cost) FROM (SELECT sum(total_cost) AS cost FROM cost_records GROUP BY user_id) people
SELECT sum(total_cost) * power(1.05, 12), sum(total_cost) * 1.1 ^ -2 FROM cost_records
SELECT exp(avg(ln(total_cost))) FROM cost_records WHERE total_cost > 0
SELECT floor(log(total_tokens)), count(*) FROM cost_records WHERE total_tokens > 0 GROUP BY 1
SELECT sum(total_cost), avg(total_cost), count(*), max(team), string_agg(team, ',') FROM cost_records WHERE false
SELECT (1 / 3.0)::text, (1 / 3.0 * 3)::text, (2 / 3.0)::text, (10 / 4.0)::text, (1e-12 / 7e9)::text
SELECT 7 / 2, -7 / 2, 7 % -3, -7 % 3, 7.5 % 2, mod(-7.5, 2), div(7.5, 2)
SELECT 2 ^ 3, 2 ^ 3 ^ 2, -2 ^ 2, 2 * 3 ^ 2, 2 ^ -1, power(2, 3) / 3, 2 ^ 0.5
SELECT 1 + 2 * 3 - 4 / 2, 1 << 2 + 1, 5 # 3, 5 | 2 & 3, 'a' || 1 + 2, NOT 1 = 2, 1 = 1 IS TRUE
SELECT round(2.5), round(-2.5), round(2.5::float8), round(3.5::float8), round(1234.5, -2), round(5) / 2, round(5, 1) / 2
SELECT trunc(-1.99), trunc(1.999, 2), ceil(-0.5), ceiling(0.001), floor(-0.001), sign(-3) / 2
SELECT log(1000), log(1000.0), log(2, 8), log10(0.01), ln(1.0000001), exp(1), sqrt(2.0)::text, cbrt(27)
SELECT sin(1), cos(1), tan(1), cot(1), asin(0.5), acos(0.5), atan(2), atan2(1, 2), degrees(pi()), radians(90)
SELECT sinh(1), cosh(1), tanh(1), asinh(1), acosh(2), atanh(0.5), gcd(12, -18), lcm(4, 6), factorial(5) / 7
SELECT 0.1 + 0.2 = 0.3, 0.1::float8 + 0.2 = 0.3, 0.1::real = 0.1, -0.0::float8 = 0, 9007199254740993 = 9007199254740992.0, 1e-40

-- Casts
SELECT 95.99::int, 0.5::int, (-0.5)::int, 2.5::float8::int, 3.5::float8::bigint, 2147483647::int, 32767::smallint
SELECT id, (total_cost * 1000)::int, total_cost::numeric(10, 4), total_cost::numeric, total_cost::float8 FROM cost_records
SELECT id, total_cost::text, timestamp::text, unpriced::text, tags::text, total_tokens::varchar FROM cost_records
SELECT team, '$' || round(sum(total_cost), 2), coalesce(sum(total_cost), 0)::text FROM cost_records GROUP BY 1
SELECT 1.005::numeric(5, 2), 999.994::numeric(5, 2), 12.5::numeric(4), '1.50'::numeric::text, 5::numeric(6, 2)::text, '1.005'::decimal(4, 2)
SELECT 1e15::float8::text, 1e14::float8::text, 0.00001::float8::text, 5::float8::text, 0.1::real::text, (1::real / 3::real)::text
SELECT 'abcdef'::varchar(3), CAST(12345 AS varchar(2)), ' 12 '::int, '1e3'::numeric, trim_scale(1.500)::text
SELECT 'yes'::boolean, 'off'::bool, 2::boolean, true::int, true || 'x', concat(true, 1.50, NULL)
SELECT x::text FROM (VALUES (1), (2.5), (3.250)) v (x)
SELECT count(*) FROM cost_records WHERE total_tokens > '900' AND total_cost < '0.0095' AND unpriced = 'f'
SELECT count(*) FROM cost_records WHERE total_tokens > 900.5 OR total_tokens IN (1.5, 2)
SELECT '10' < '9', '10' < 9, '1' + 2, 1.5 * '2.25', coalesce(NULL, '5', 3) + 1
SELECT '2026-03-01 10:00+02'::timestamp, '2026-03-01 10:00+02'::timestamptz, '2026-03-01T23:00:00-0530'::date
SELECT '2026-07-01 10:00 Europe/Berlin'::timestamptz, '20260701'::date, '2026-7-1'::date, DATE '9999-12-31', DATE '0001-01-01'
SELECT now()::timestamp(0), now()::time, now()::date, date(now()), TIMESTAMP WITH TIME ZONE '2026-01-01 00:00:00Z'

-- Dates and times
SELECT ceil(extract(month FROM timestamp) / 3), count(*) FROM cost_records GROUP BY 1
SELECT extract(dow FROM timestamp), extract(isodow FROM timestamp), sum(total_cost) FROM cost_records GROUP BY 1, 2
SELECT extract(isoyear FROM timestamp), extract(week FROM timestamp), count(*) FROM cost_records GROUP BY 1, 2
SELECT date_part('hour', timestamp) / 6, count(*) FROM cost_records GROUP BY 1
SELECT id, extract(second FROM timestamp), extract(epoch FROM timestamp)::text, extract(milliseconds FROM timestamp) FROM cost_records
SELECT extract(year FROM timestamp) || '-Q' || extract(quarter FROM timestamp), count(*) FROM cost_records GROUP BY 1
SELECT count(*) FROM cost_records WHERE extract(year FROM timestamp) = 2026 AND extract(dow FROM timestamp) IN (0, 6)
SELECT user_id, extract(epoch FROM max(timestamp) - min(timestamp)) / 3600 FROM cost_records GROUP BY 1
SELECT user_id, now() - max(timestamp), extract(day FROM now() - min(timestamp)) FROM cost_records GROUP BY 1 ORDER BY 2
SELECT user_id, current_date - min(timestamp)::date, age(now(), min(timestamp)) FROM cost_records GROUP BY 1
SELECT count(*) FROM cost_records WHERE now() - timestamp < INTERVAL '100 hours'
SELECT count(*) FROM cost_records WHERE now() - timestamp > '1 month'
SELECT count(*) FROM cost_records WHERE timestamp >= current_date - 7
SELECT count(*) FROM cost_records WHERE timestamp > now() - 3 * INTERVAL '1 day'
SELECT count(*) FROM cost_records WHERE timestamp > now() - (12 || ' days')::interval
SELECT count(*) FROM cost_records WHERE timestamp BETWEEN '2026-12-01' AND '2026-12-31'
SELECT count(*) FROM cost_records WHERE timestamp::date BETWEEN '2026-12-01' AND '2026-12-31'
SELECT count(*) FROM cost_records WHERE timestamp::date = '2026-12-24' OR timestamp <= DATE '2026-11-12'
SELECT count(*) FROM cost_records WHERE timestamp::date >= now() - INTERVAL '3 days'
SELECT count(*) FROM cost_records WHERE timestamp::time NOT BETWEEN '08:00' AND '18:00'
SELECT count(*) FROM grants WHERE coalesce(expires_at, '9999-12-31') > now()
SELECT date_trunc('week', timestamp)::date, sum(total_cost) FROM cost_records GROUP BY 1 ORDER BY 1
SELECT date_trunc('QUARTER', timestamp), date_trunc('year', timestamp), count(*) FROM cost_records GROUP BY 1, 2
SELECT count(*) FROM cost_records WHERE date_trunc('month', timestamp) >= '2026-12-15' OR date_trunc('day', timestamp) = '2026-11-10 01:00'
SELECT date_bin('7 days', timestamp, '2026-01-05'), count(*) FROM cost_records GROUP BY 1
SELECT (date_trunc('month', now()) + INTERVAL '1 month' - INTERVAL '1 day')::date, date_trunc('century', now())
SELECT DATE '2026-01-31' + INTERVAL '1 month', DATE '2026-01-31' + INTERVAL '36 hours', DATE '2026-03-01' - DATE '2026-02-01', DATE '2026-01-01' + TIME '10:30'
SELECT INTERVAL '1.5 months', INTERVAL '90 minutes', INTERVAL '1 day' / 3, INTERVAL '2' HOUR, INTERVAL '1 week ago', INTERVAL '1h30m', INTERVAL '90'
SELECT INTERVAL '1 day' = INTERVAL '24 hours', INTERVAL '1 month' < INTERVAL '31 days', extract(epoch FROM INTERVAL '1 year'), date_trunc('hour', INTERVAL '1 day 02:30')
SELECT span, count(*) FROM (VALUES (INTERVAL '1 day'), ('24 hours'), ('1 hour')) v (span) GROUP BY 1
SELECT avg(gap), max(gap), sum(gap), percentile_cont(0.5) WITHIN GROUP (ORDER BY gap) FROM (SELECT timestamp - lag(timestamp) OVER (PARTITION BY user_id ORDER BY timestamp) AS gap FROM calls) gaps
SELECT make_date(2026, 2, 28), make_time(1, 2, 3.5), make_timestamp(2026, 1, 2, 3, 4, 5), to_timestamp(1799932830.5)
SELECT to_date('31.12.2026', 'DD.MM.YYYY'), to_date('202611', 'YYYYMM'), to_date('5 March 26', 'DD Month YY'), to_timestamp('2026-01-02 03:04 PM', 'YYYY-MM-DD HH12:MI AM')

-- Time zones
SELECT (timestamp AT TIME ZONE 'Europe/Berlin')::date, count(*) FROM cost_records GROUP BY 1
SELECT extract(hour FROM timestamp AT TIME ZONE 'America/New_York'), count(*) FROM cost_records GROUP BY 1
SELECT count(*) FROM audit_log WHERE timestamp >= TIMESTAMP '2027-01-14 20:00' AT TIME ZONE 'Asia/Tokyo'
SELECT date_trunc('day', timestamp, 'Asia/Kolkata'), sum(total_cost) FROM cost_records GROUP BY 1
SELECT date_trunc('day', now() AT TIME ZONE 'Asia/Tokyo') AT TIME ZONE 'Asia/Tokyo', timezone('europe/paris', now())
SELECT now() AT TIME ZONE '+02:00', now() AT TIME ZONE 'UTC+2', now() AT TIME ZONE INTERVAL '2 hours', now() AT TIME ZONE '-3'
SELECT TIMESTAMP '2026-03-29 02:30' AT TIME ZONE 'Europe/Berlin', TIMESTAMP '2026-10-25 02:30' AT TIME ZONE 'Europe/Berlin'
SELECT zone, TIMESTAMPTZ '2026-07-01 12:00Z' AT TIME ZONE zone FROM (VALUES ('CET'), ('EET'), ('EST'), ('PDT'), ('BST'), ('Japan'), ('EST5EDT')) v (zone)
SELECT (TIMESTAMP '2026-11-30 23:30' AT TIME ZONE 'UTC' AT TIME ZONE 'Europe/Berlin')::date, '2026-01-01 10:00' AT TIME ZONE 'Asia/Tokyo'

-- Formatting
SELECT to_char(timestamp, 'YYYY-MM'), sum(total_cost) FROM cost_records GROUP BY 1 ORDER BY 1
SELECT to_char(timestamp, 'IYYY-"W"IW'), to_char(timestamp, 'YYYY "Q"Q'), count(*) FROM cost_records GROUP BY 1, 2
SELECT id, to_char(timestamp, 'Day, FMDDth Month YYYY HH12:MI:SS.MS am TZ') FROM cost_records
SELECT to_char(current_date, 'dd/mm/yyyy hh24:mi'), to_char(now(), 'YYYY-MM-DD"T"HH24:MI:SSOF'), to_char(now(), ''), to_char(INTERVAL '100 minutes', 'HH24:MI')
SELECT team, to_char(sum(total_cost), 'FM$999,990.00'), to_char(sum(total_tokens), '999G999G999') FROM cost_records GROUP BY 1
SELECT to_char(0.5, '9.99'), to_char(-0.001, '0.00'), to_char(1234, '99'), to_char(5, 'FM9.99'), to_char(7, '000'), to_char(12.345::float8, '990.0%')
SELECT format('%s spent %s (100%%)', user_id, round(sum(total_cost), 3)) FROM cost_records GROUP BY user_id

-- Text and JSON
SELECT split_part(tool_name, '__', 1), split_part(tool_name, '__', -1), count(*) FROM calls GROUP BY 1, 2
SELECT DISTINCT team || '/' || project_id, concat(team, '/', project_id), concat_ws('/', team, project_id) FROM cost_records
SELECT DISTINCT substring(tool_name FROM position('__' IN tool_name) + 2), initcap(tool_name) FROM calls
SELECT substr('abcdef', 0, 3), substr('abcdef', -2), substring('abcdef' FOR 2), left('abc', -1), right('abc', -1), overlay('abcdef' PLACING 'X' FROM 2 FOR 3)
SELECT trim(BOTH 'x' FROM 'xax'), trim(LEADING '0' FROM '007'), ltrim('  a'), btrim(E'\ta '), lpad('7', 3, '0'), rpad('abc', 2), replace('abc', '', 'x')
SELECT upper('straße'), lower('ÉΣ'), length('né'), octet_length('né'), bit_length('a'), chr(228), to_hex(-1), to_hex(255::bigint), reverse('né')
SELECT count(*) FROM calls WHERE tool_name LIKE 'llm\_\_a%' OR tool_name ILIKE '%EMBED'
SELECT 'a%' LIKE 'a!%' ESCAPE '!', 'a\b' LIKE 'a\\b', 'ab' LIKE 'a\b', E'a\nb' LIKE 'a_b', E'a\nb' ~ 'a.b', 'a' ~~ 'A', 'ab' ^@ 'a'
SELECT DISTINCT tool_name, tool_name SIMILAR TO '%(ask|chat)', tool_name SIMILAR TO 'ask', tool_name ~* '^LLM_{2}[a-d]' FROM calls
SELECT DISTINCT project_id, project_id !~ '.*', project_id NOT LIKE '%', project_id ~ '' FROM cost_records
SELECT tags ->> 'ticket', sum(total_cost) FROM cost_records GROUP BY tags ->> 'ticket'
SELECT tags, tags -> 'ticket', tags ? 'ticket', jsonb_typeof(tags), count(*) FROM cost_records GROUP BY tags
SELECT count(*) FROM cost_records WHERE tags = '{ "ticket" : "t1" }'
SELECT count(*) FROM cost_records WHERE tags::text LIKE '%"ticket": "t2"%'
SELECT '{"a": {"bb": [1, 2.50], "c": null}}'::jsonb ->> 'a', '[1, 2]'::jsonb ->> -1, '{"a": 1}'::json ->> 'a', ('{"a": 1.5}'::jsonb -> 'a')::int, jsonb_array_length('[1]')
SELECT jsonb_build_object('b', 1.50, 'a', current_date, 'b', 2.50)::text, jsonb_build_array(1, 'a', NULL), to_jsonb(now())
SELECT team, jsonb_agg(DISTINCT user_id), jsonb_agg(total_tokens ORDER BY timestamp DESC) FROM cost_records GROUP BY 1
SELECT jsonb_object_agg(team, cost) FROM (SELECT team, sum(total_cost) AS cost FROM cost_records GROUP BY 1) teams

-- Aggregates and grouping
SELECT team, string_agg(DISTINCT user_id, ', '), string_agg(project_id, '' ORDER BY timestamp) FROM cost_records GROUP BY 1
SELECT string_agg(user_id, ' > ') FROM (SELECT user_id FROM cost_records GROUP BY 1 ORDER BY sum(total_cost) DESC) ranked
SELECT array_agg(DISTINCT project_id)::text, array_to_string(array_agg(DISTINCT total_tokens), ' '), cardinality(array_agg(team)) FROM cost_records
SELECT percentile_cont(0.95) WITHIN GROUP (ORDER BY total_tokens), percentile_cont(0.3333333) WITHIN GROUP (ORDER BY total_cost DESC) FROM cost_records
SELECT team, percentile_disc(0.5) WITHIN GROUP (ORDER BY total_cost), mode() WITHIN GROUP (ORDER BY user_id) FROM cost_records GROUP BY 1
SELECT stddev(total_cost), variance(total_tokens)::text, stddev_pop(total_tokens)::text, var_pop(total_cost::float8) FROM cost_records
SELECT corr(total_cost, total_tokens), covar_samp(input_tokens, output_tokens), regr_slope(total_cost, total_tokens), regr_intercept(total_cost, total_tokens), regr_r2(total_cost, total_tokens) FROM cost_records
SELECT stddev(x), var_pop(x), corr(x, x), covar_pop(x, x), covar_samp(x, x), regr_count(x, x), regr_sxx(x, x), regr_avgx(x, x), regr_r2(x, x) FROM (VALUES (1::float8)) v (x)
SELECT corr(y, x), regr_r2(y, x), regr_slope(x, y), regr_sxy(y, x), regr_syy(y, x), regr_avgy(y, x) FROM (VALUES (1, 5), (2, 5)) v (x, y)
SELECT team, bool_or(unpriced), every(total_cost > 0), bit_or(total_tokens), bit_and(total_tokens), bit_xor(total_tokens) FROM cost_records GROUP BY 1
SELECT count(DISTINCT (team, project_id)) FROM cost_records
SELECT team, project_id, sum(total_cost), grouping(team, project_id) FROM cost_records GROUP BY ROLLUP (team, project_id) ORDER BY 4, 1, 2
SELECT coalesce(team, 'all'), upper(model_name), count(*), string_agg(DISTINCT user_id, ',') FROM cost_records GROUP BY CUBE (team, upper(model_name))
SELECT team, user_id, avg(total_cost) FROM cost_records GROUP BY GROUPING SETS ((team), (user_id), ())
SELECT team, count(*) FROM cost_records WHERE team = 'none' GROUP BY ROLLUP (1)
SELECT left(user_id, 0) AS user_id, count(*) FROM cost_records GROUP BY user_id
SELECT 'all' AS scope, count(*) FROM cost_records WHERE team = 'none' GROUP BY 1
SELECT user_id FROM cost_records GROUP BY 1 HAVING sum(total_cost) > 0.1 AND count(*) > 25
SELECT 1 FROM cost_records HAVING count(*) > 1
SELECT CASE WHEN total_cost < 0.003 THEN 'low' WHEN total_cost < 0.007 THEN 'middle' ELSE 'high' END AS band, count(*) FROM cost_records GROUP BY band
SELECT id, CASE WHEN total_tokens = 0 THEN 0 ELSE total_cost / total_tokens END, CASE project_id WHEN 'alpha' THEN 1 WHEN NULL THEN 2 END FROM cost_records
SELECT count(*) FROM cost_records WHERE total_tokens % 5 <> 0 AND total_cost / (total_tokens % 5) > 0.001
SELECT sum(total_cost / (total_tokens % 5)) FILTER (WHERE total_tokens % 5 > 0) FROM cost_records
SELECT team, sum(total_cost / (total_tokens % 5)) FILTER (WHERE total_tokens % 5 > 0) FROM cost_records GROUP BY 1
SELECT greatest(1, NULL, 2.5), least('b', 'a'), nullif(1, 1.0), coalesce(1, 1 / 0), CASE WHEN false THEN 1 / 0 END

-- Order and limits
SELECT DISTINCT project_id FROM cost_records ORDER BY 1 DESC
SELECT DISTINCT project_id, cost_center FROM cost_records ORDER BY project_id NULLS FIRST, cost_center DESC NULLS LAST
SELECT user_id, count(*) FROM cost_records GROUP BY 1 ORDER BY count DESC, user_id COLLATE "C"
SELECT -total_tokens AS total_tokens FROM cost_records ORDER BY total_tokens + 0 LIMIT 5
SELECT user_id, sum(total_cost) AS total_cost FROM cost_records GROUP BY 1 ORDER BY sum(total_cost) DESC
SELECT id FROM cost_records ORDER BY total_cost DESC OFFSET 2 ROWS FETCH FIRST 3 ROWS ONLY
SELECT team FROM cost_records ORDER BY team FETCH FIRST 2 ROWS WITH TIES
SELECT id FROM grants ORDER BY id LIMIT ALL OFFSET 7
SELECT id FROM grants ORDER BY id LIMIT NULL
SELECT * FROM (SELECT id, total_cost FROM cost_records ORDER BY total_cost DESC) dearest LIMIT 3
SELECT * FROM (SELECT id, team FROM cost_records ORDER BY timestamp DESC LIMIT 9) latest WHERE team = 'ads'
SELECT DISTINCT ON (user_id) user_id, timestamp, project_id FROM cost_records ORDER BY user_id, timestamp DESC
SELECT DISTINCT ON (team) team, user_id, sum(total_cost) FROM cost_records GROUP BY 1, 2 ORDER BY 1, 3 DESC
SELECT count(*) FROM (SELECT random() AS r FROM cost_records) v WHERE r <> r

-- Windows
SELECT timestamp::date, sum(sum(total_cost)) OVER (ORDER BY timestamp::date) FROM cost_records GROUP BY 1
SELECT id, avg(total_tokens) OVER (ORDER BY timestamp ROWS BETWEEN 6 PRECEDING AND CURRENT ROW) FROM cost_records
SELECT id, sum(total_cost) OVER (PARTITION BY team ORDER BY timestamp RANGE BETWEEN INTERVAL '7 days' PRECEDING AND CURRENT ROW) FROM cost_records
SELECT id, count(*) OVER (ORDER BY total_cost RANGE BETWEEN 0.001 PRECEDING AND 0.001 FOLLOWING) FROM cost_records
SELECT id, count(*) OVER (ORDER BY timestamp::date RANGE '36 hours' PRECEDING) FROM cost_records
SELECT date_trunc('month', timestamp), sum(total_cost) / lag(sum(total_cost)) OVER (ORDER BY date_trunc('month', timestamp)) - 1 FROM cost_records GROUP BY 1
SELECT * FROM (SELECT team, id, row_number() OVER (PARTITION BY team ORDER BY total_cost DESC) AS place FROM cost_records) ranked WHERE place <= 3
SELECT id, rank() OVER w - 100, dense_rank() OVER w / 2, percent_rank() OVER w, cume_dist() OVER w FROM cost_records WINDOW w AS (ORDER BY user_id)
SELECT id, ntile(7) OVER (ORDER BY timestamp), lag(total_tokens, 1, 0.5) OVER (ORDER BY timestamp), lead(team, -1, user_id) OVER (ORDER BY timestamp) FROM cost_records
SELECT id, sum(total_cost) OVER (w ORDER BY timestamp), count(*) OVER w FROM cost_records WINDOW w AS (PARTITION BY team)
SELECT id, first_value(project_id) OVER w, last_value(project_id) OVER w, nth_value(id, 3) OVER w FROM cost_records WINDOW w AS (PARTITION BY team ORDER BY timestamp)
SELECT id, count(*) FILTER (WHERE team = 'ads') OVER (ORDER BY timestamp), string_agg(project_id, ',') OVER (ORDER BY timestamp ROWS 2 PRECEDING) FROM cost_records
SELECT id, (total_cost - avg(total_cost) OVER ()) / stddev(total_cost) OVER () FROM cost_records
SELECT row_number() OVER (), user_id FROM (SELECT DISTINCT user_id FROM calls ORDER BY 1 DESC) people
SELECT id, count(*) OVER (), lead(id, 2) OVER (ORDER BY timestamp) FROM cost_records ORDER BY timestamp LIMIT 3
SELECT count(DISTINCT day - place::int) FROM (SELECT timestamp::date AS day, dense_rank() OVER (ORDER BY timestamp::date) AS place FROM calls) days

-- Joins
SELECT team, earlier, later FROM (VALUES ('search', 5)) a (team, earlier) FULL JOIN (VALUES ('search', 6), ('ads', 9)) b (team, later) USING (team)
SELECT * FROM (SELECT role, count(*) AS calls FROM calls GROUP BY 1) used RIGHT JOIN grants USING (role)
SELECT * FROM (SELECT DISTINCT user_id, role FROM calls) used NATURAL FULL JOIN (SELECT role, user_id, id FROM grants) held
SELECT role, count(call_id) FROM calls FULL JOIN grants USING (user_id, role) WHERE role LIKE 'a%' GROUP BY role ORDER BY role
SELECT c.role, sum(total_cost) FROM cost_records JOIN calls c USING (call_id) GROUP BY 1
SELECT g.id FROM grants g LEFT JOIN calls c ON (c.user_id, c.role) = (g.user_id, g.role) WHERE c.call_id IS NULL
SELECT a.id, b.id FROM grants a, grants b WHERE a.user_id = b.user_id AND a.id < b.id
SELECT count(*) FROM cost_records a JOIN cost_records b ON a.project_id IS NOT DISTINCT FROM b.project_id AND a.team = b.team
SELECT band, count(id) FROM (VALUES ('small', 0, 500), ('large', 500, 5000), ('huge', 5000, 9999)) v (band, low, high) LEFT JOIN cost_records ON total_tokens >= low AND total_tokens < high GROUP BY 1
WITH months AS (SELECT date_trunc('month', timestamp) AS month, sum(total_cost) AS cost FROM cost_records GROUP BY 1) SELECT a.month, a.cost - b.cost FROM months a LEFT JOIN months b ON b.month = a.month - INTERVAL '1 month'
WITH grants AS (SELECT user_id FROM grants WHERE role = 'analyst'), total (n) AS MATERIALIZED (SELECT count(*) FROM grants) SELECT * FROM grants CROSS JOIN total
SELECT count(*) FROM grants a LEFT JOIN (grants b JOIN calls c USING (role)) ON a.id = b.id
SELECT g.id, spent.* FROM grants g, LATERAL (SELECT count(*), sum(total_cost) FROM cost_records c WHERE c.user_id = g.user_id) spent
SELECT user_id, role, last_access FROM user_access_summary WHERE period = 'last_7_days'

-- Subqueries and set operations
SELECT count(*) FROM cost_records WHERE project_id NOT IN ('alpha', NULL)
SELECT count(*) FROM grants WHERE role NOT IN (SELECT project_id FROM cost_records)
SELECT id, role IN (SELECT role FROM calls), role IN (SELECT project_id FROM cost_records) FROM grants
SELECT id FROM grants WHERE (user_id, role) NOT IN (SELECT user_id, role FROM calls)
SELECT id FROM grants g WHERE NOT EXISTS (SELECT 1 FROM calls c WHERE c.role = g.role)
SELECT id FROM cost_records WHERE total_cost >= ALL (SELECT total_cost FROM cost_records WHERE team = 'ads')
SELECT count(*) FROM cost_records WHERE team = ANY (ARRAY['ads', 'web']) AND total_tokens < ANY (SELECT input_tokens FROM cost_records)
SELECT id FROM cost_records c WHERE total_cost > 1.5 * (SELECT avg(total_cost) FROM cost_records WHERE team = c.team)
SELECT id, (SELECT count(*) FROM calls c WHERE c.role = g.role) FROM grants g ORDER BY 2, 1
SELECT id, (SELECT role FROM calls c WHERE c.call_id = r.call_id) FROM cost_records r
SELECT id, (SELECT tool_name FROM calls c WHERE c.role = g.role ORDER BY timestamp DESC LIMIT 1) FROM grants g
SELECT user_id, count(*) / (SELECT count(*) FROM grants g WHERE g.user_id = c.user_id) FROM calls c GROUP BY user_id
SELECT user_id FROM cost_records GROUP BY 1 HAVING sum(total_cost) > (SELECT sum(total_cost) / 5 FROM cost_records)
SELECT user_id IN (SELECT user_id FROM grants WHERE role = 'analyst'), count(*) FROM calls GROUP BY 1
SELECT id FROM grants g WHERE EXISTS (SELECT 1 FROM calls c WHERE c.role = g.role GROUP BY tool_name HAVING count(*) > 35)
SELECT team, sum(total_cost) FROM cost_records GROUP BY 1 UNION ALL SELECT 'total', sum(total_cost) FROM cost_records ORDER BY 2
SELECT NULL, '1' UNION SELECT 2.5, 1 UNION SELECT 2.50, 1
SELECT user_id FROM calls EXCEPT ALL SELECT user_id FROM grants
SELECT user_id FROM calls INTERSECT ALL SELECT user_id FROM grants
SELECT project_id FROM cost_records EXCEPT SELECT NULL
SELECT 1 UNION SELECT 2 INTERSECT SELECT 3
(SELECT id FROM cost_records ORDER BY total_cost LIMIT 2) UNION ALL (SELECT id FROM cost_records ORDER BY total_cost DESC LIMIT 2)
VALUES (2, 'b'), (1, NULL) ORDER BY column1

-- Corners of the parser and the optimizer
SELECT 1 IS DISTINCT FROM 2 AND false, 1 IS NOT DISTINCT FROM 2 OR true, NOT NULL IS NULL
SELECT 'a' LIKE 'b' IS NULL, 'ab' LIKE 'a' || '%', 1 = 2 IS NULL, 1 + 1 BETWEEN 1 AND 1 + 1
SELECT project_id ISNULL FROM cost_records
SELECT project_id NOTNULL FROM cost_records
SELECT count(*) FROM grants a JOIN grants b LEFT JOIN calls c ON c.role = b.role ON a.id = b.id
SELECT count(*) FROM grants a LEFT JOIN grants b JOIN calls c ON c.role = b.role ON a.id = b.id
SELECT count(*) FROM grants a CROSS JOIN grants b RIGHT JOIN calls c ON c.role = b.id
SELECT count(*) FROM grants a NATURAL JOIN grants b RIGHT JOIN calls c ON c.role = b.id
SELECT INTERVAL '1 day' * 2 + INTERVAL '1 hour', -INTERVAL '1 day', INTERVAL '1 day'::text, INTERVAL '-1 day +2 hours', INTERVAL '1:30', INTERVAL '1.5 years', INTERVAL '0'
SELECT now() - '1 day'::interval, now() + '1 day', now() - '2027-01-01', current_date - '2027-01-01'
SELECT 1e3 / 7, 1. / 3, .5, 5 / 2., 5*-2, 5 - -2, 7 % 2.5, 10 / -2 / 5, 8 / -2 * 2
SELECT round(avg(total_tokens)), round(stddev(total_cost), 6), round(percentile_cont(0.5) WITHIN GROUP (ORDER BY total_cost)::numeric, 4) FROM cost_records
SELECT avg(total_tokens / 3.0), sum(total_cost / 7) * 7, stddev(total_cost / 3), round(sum(total_cost / 3) / sum(total_tokens / 7.0), 10) FROM cost_records
SELECT 'Infinity'::float8
SELECT to_char(1234.5, '9,999.99 EUR'), to_char(0, 'FM999.99'), to_char(0, '999'), to_char(0.1, 'FM0.9'), to_char(12, 'FM990D00"%"'), to_char(-5, '$999'), to_char(1, '#,##0.00'), to_char(5,'x'), to_char(5,'')
SELECT to_char(now(), 'Mon-YY'), to_char(now(), 'yyyy-MM-dd HH:mm:ss'), to_char(now(), 'YYYY-Qq'), to_char(now(), 'TMMonth FMDay FMHH12 FMMI FMYY'), to_char(now(), 'MMM d, EEEE')
SELECT to_date('2026-1-5', 'YYYY-MM-DD'), to_date('26-01-05', 'YYYY-MM-DD'), to_date('2026-11', 'YYYY-MM'), to_timestamp('2026-01-02T03:04:05Z', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')
SELECT team, count(*) FROM cost_records GROUP BY GROUPING SETS (team, ())
SELECT count(*) FROM cost_records GROUP BY ()
SELECT team, grouping(team) FROM cost_records GROUP BY team
SELECT upper(team), team, count(*), max(team) FROM cost_records GROUP BY ROLLUP (upper(team), team)
SELECT team, count(*), sum(total_cost) FROM cost_records GROUP BY ROLLUP (team)
SELECT total_cost / 3 AS x, (total_cost / 3)::text FROM cost_records GROUP BY 1
SELECT DISTINCT 'a', NULL, team FROM cost_records ORDER BY 1, 3
SELECT DISTINCT total_tokens / 500 / 2.0 FROM cost_records ORDER BY 1
SELECT x, count(*) FROM (SELECT 'a' AS x FROM grants UNION ALL SELECT 'b' FROM grants) v GROUP BY 1 ORDER BY 1 DESC
SELECT id FROM grants g WHERE 3 IN (SELECT row_number() OVER (ORDER BY id) FROM grants h WHERE h.user_id = g.user_id)
SELECT id, (SELECT count(DISTINCT role) FROM calls c WHERE c.user_id = g.user_id), (SELECT string_agg(h.role, ',' ORDER BY h.id) FROM grants h WHERE h.user_id = g.user_id) FROM grants g
SELECT id, (SELECT count(*) FROM (SELECT DISTINCT user_id FROM calls c WHERE c.role = g.role) d) FROM grants g
SELECT id, (SELECT count(*) FROM cost_records b WHERE b.timestamp::date = a.timestamp::date) FROM cost_records a
SELECT id, (SELECT count(*) FROM cost_records b WHERE lower(b.team) = lower(a.team)) FROM cost_records a
SELECT id, (SELECT count(*) FROM cost_records b WHERE b.user_id = a.user_id) FROM grants a
SELECT user_id, max(total_cost) FROM cost_records GROUP BY 1 ORDER BY 2 DESC LIMIT 2
SELECT user_id, max(expires_at) FROM grants GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 2
SELECT max(project_id) FROM cost_records GROUP BY id ORDER BY 1 DESC LIMIT 2
SELECT DISTINCT project_id FROM cost_records ORDER BY 1 DESC LIMIT 1
SELECT max(x), min(x) FROM (VALUES (1::float8), (-1e308::float8)) v(x) GROUP BY x > 0
SELECT CAST(1 AS float) / 3, 1::decimal / 3, '1'::int4, int '5', text 'a', numeric '1.5'
SELECT stddev(x), variance(x) FROM (VALUES (0.1::float8), (0.1), (0.1)) v (x)
SELECT repeat('a', -1), left('abc', -9), translate('aab', 'aa', 'xy'), strpos('a', ''), ascii('')
SELECT count(*) FROM cost_records WHERE project_id NOT IN ('alpha','a','b','c') OR project_id NOT IN ('beta','d','e','f')
SELECT count(*) FROM cost_records WHERE NOT (project_id = 'alpha' AND project_id = 'beta')
SELECT count(*) FROM cost_records WHERE NOT (project_id IN ('alpha','x') AND project_id IN ('beta','y'))
SELECT tags @> '{"ticket": "t1"}', '[1.0, [2]]'::jsonb @> '1', '[[2]]'::jsonb @> '[2]' FROM cost_records
SELECT id FROM grants g WHERE EXISTS (SELECT 1 FROM calls c WHERE c.role = g.role HAVING count(*) < 3)
SELECT id, (SELECT avg(length(tool_name)) FROM calls c WHERE c.role = g.role HAVING count(*) < 1) FROM grants g
SELECT (TIMESTAMPTZ '2026-01-01 10:00Z' AT TIME ZONE 'UTC') AT TIME ZONE 'Asia/Tokyo'
SELECT sum(total_cost) FILTER (WHERE user_id IN (SELECT user_id FROM grants WHERE role = 'analyst')) FROM cost_records
SELECT id, (SELECT count(*) FROM cost_records b WHERE b.timestamp::date = a.timestamp::date - 1 AND b.team = a.team) FROM cost_records a
SELECT id FROM cost_records a WHERE EXISTS (SELECT 1 FROM cost_records b WHERE b.user_id = a.user_id AND b.timestamp > a.timestamp AND b.timestamp < a.timestamp + INTERVAL '1 day' LIMIT 1)
SELECT id FROM grants g WHERE role IN (SELECT DISTINCT role FROM grants h WHERE h.id <> g.id)
SELECT id FROM grants g WHERE EXISTS (SELECT DISTINCT role FROM grants h WHERE h.id > g.id)
SELECT id FROM grants g WHERE EXISTS (SELECT 1 FROM (SELECT * FROM grants ORDER BY id LIMIT 2) x WHERE x.user_id = g.user_id)
SELECT id FROM grants g WHERE (user_id, role) IN (SELECT user_id, role FROM grants ORDER BY id LIMIT 2)
SELECT id FROM cost_records WHERE (team, total_cost) IN (SELECT team, max(total_cost) FROM cost_records GROUP BY 1)
SELECT id, (SELECT max(n) FROM (SELECT count(*) n FROM calls c WHERE c.role = g.role GROUP BY user_id) x) FROM grants g
SELECT id, (SELECT coalesce(sum(total_cost), 0) FROM cost_records c WHERE c.user_id = g.role), (SELECT 'x' FROM calls c WHERE c.role = g.role LIMIT 1) FROM grants g
SELECT id, (SELECT concat('n', max(role)) FROM calls c WHERE c.role = g.role), (SELECT regr_count(1, 2) FROM calls c WHERE c.role = g.role) FROM grants g
SELECT id, v.* FROM grants g LEFT JOIN LATERAL (SELECT 1 AS one, count(*) AS n, max(role) IS NULL AS z FROM calls c WHERE c.role = g.role) v ON n = 0
SELECT id, (SELECT id FROM grants LIMIT 0), (SELECT 1 WHERE false) IS NULL, coalesce((SELECT count(*) FROM grants HAVING false), 7) FROM grants
SELECT user_id, max(total_cost) FROM cost_records c GROUP BY 1 HAVING count(*) > 10 * (SELECT count(*) FROM grants g WHERE g.user_id = c.user_id)
SELECT 'x', team, count(*) FROM cost_records GROUP BY 1, ROLLUP (team)
SELECT team, rank() OVER (ORDER BY sum(total_cost)), grouping(team) FROM cost_records GROUP BY ROLLUP (team) HAVING grouping(team) < 2
SELECT DISTINCT team FROM (SELECT team, project_id FROM cost_records GROUP BY ROLLUP (team, project_id)) x
SELECT DISTINCT project_id FROM (SELECT project_id FROM cost_records GROUP BY ROLLUP (project_id)) x
SELECT DISTINCT a.role FROM (SELECT DISTINCT role FROM grants) a JOIN grants b USING (role)
SELECT a.role, count(*) FROM (SELECT role, count(*) n FROM grants GROUP BY 1) a, grants b GROUP BY a.role, b.user_id
SELECT a.role, b.id FROM (SELECT DISTINCT role FROM grants) a JOIN grants b USING (role) ORDER BY 1, 2 DESC
SELECT team, percentile_cont(0.9) WITHIN GROUP (ORDER BY total_cost), jsonb_agg(total_tokens ORDER BY id) FROM cost_records GROUP BY ROLLUP (1)
SELECT id, string_agg(id, ',') OVER (ORDER BY id), string_agg(id, ',') OVER (ORDER BY id DESC), row_number() OVER (ORDER BY id) FROM grants
SELECT 'a', count(*) FROM grants GROUP BY 1
SELECT 1, sum(1), count(NULL), max('a'), min(NULL::int) FROM grants
SELECT count(*) FROM cost_records WHERE extract(year FROM timestamp) < 2026.5 OR date_part('year', timestamp) = 2027.5
SELECT sum(total_tokens * 1e10) / 3, sum(total_cost) / 1e9 / 1e9, 1e-15 * (1 / 3.0) FROM cost_records
SELECT now() - 1 * '1 day'::interval, date_trunc('month', '2026-11-15'::date)::text, extract(hour FROM INTERVAL '100 hours'), timestamp '2026-01-01' - date '2025-01-01'
SELECT nullif(5, '5'), nullif(total_tokens, 0.0) / 7, -total_cost, +total_tokens, mod(total_tokens, 2.5) FROM cost_records
SELECT count(*) FROM cost_records WHERE CASE WHEN team ~ '^\d+$' THEN team::int > 1 END OR (team ~ '^\d+$' AND team::int > 1)
SELECT E'a\tb\101', U&'\0041', $$x$$, 'it''s'
SELECT '1 day'::interval * '2', 2 * '3', '2.5' + 1.0, round('2.5')

-- Regular expressions, arrays, rows and the order of JSON
SELECT regexp_replace(tool_name, '_+', '.') FROM calls
SELECT tags FROM cost_records ORDER BY 1
SELECT count(g.*) FROM grants g
SELECT regexp_replace(user_id, 'N', 'x', 'gi'), regexp_like(user_id, 'a'), regexp_count(user_id, 'n'), regexp_instr(user_id, 'n'), regexp_match(user_id, 'n') IS NULL FROM cost_records
SELECT regexp_replace(tool_name, '^(.*?)__(.*)$', '\2 \1 \& \\ $1 \0 \7'), regexp_match(tool_name, '(github|slack)_+(x)?')::text FROM calls
SELECT regexp_replace('bäaac', 'a*', '-', 'g'), regexp_count('äaa', 'a*'), regexp_count('aaa', '^a', 2), regexp_count('a', '', 5), regexp_instr('äbäb', 'b', 1, 2), regexp_replace('<a><b>', '<.*?>', '')
SELECT encode(role::bytea, 'hex'), encode('ö', 'base64'), encode(repeat('a', 57)::bytea, 'base64'), encode(repeat(role, 30)::bytea, 'base64') FROM grants
SELECT user_id, 'ads' = ANY(array_agg(team)), 'x' <> ALL(array_agg(team)), 0.5 < ANY(array_agg(total_cost)), 99.5 >= ALL(array_agg(total_tokens)), max(timestamp) = ANY(array_agg(timestamp)) FROM cost_records GROUP BY 1
SELECT id, row_number() OVER (ORDER BY (team, id)) FROM cost_records ORDER BY (team, 1, id) DESC NULLS LAST
SELECT tags, count(*) FROM cost_records GROUP BY 1 ORDER BY 1
SELECT DISTINCT tags, greatest(tags, '{"zz": 1}') FROM cost_records ORDER BY tags DESC
SELECT tags, grouping(tags), count(*) FROM cost_records GROUP BY ROLLUP (tags) ORDER BY 1, 2
SELECT j FROM (VALUES ('[]'), ('null'), ('"a"'), ('""'), ('-10'), ('-1'), ('-1.5'), ('0'), ('0.01'), ('9'), ('10'), ('true'), ('false'), ('[2]'), ('[[]]'), ('[1,1]'), ('{}'), ('{"b":1,"d":1}'), ('{"aa":1,"c":1}')) v (j) ORDER BY j::jsonb
SELECT count(c.*) FROM calls c
SELECT count(g.*), count(c.*), count(DISTINCT g.*) FROM grants g LEFT JOIN calls c ON c.role = g.role AND g.id < 'g3'
SELECT date_trunc('hour', timestamp::time)::text, timestamp::timestamp AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo' FROM calls
SELECT ('2026-06-30T15:00:00.000Z' AT TIME ZONE 'Asia/Tokyo')::date, ('2026-09-30T15:00:00.000Z' AT TIME ZONE 'Asia/Tokyo')::date - 1
SELECT id, ROW(role, 1) = ROW('developer', 1), '1:00 PM'::time, '12:30 am'::time FROM grants ORDER BY ROW(role, id)
SELECT public.grants.id FROM public.grants

-- Functions that return rows
SELECT * FROM generate_series(1, 3)
SELECT count(*), sum(n) / 2 FROM generate_series(1, 10, 2) n
SELECT count(*) FROM generate_series(1, 100000)
SELECT n FROM generate_series(5, 1, -2) AS s (n) ORDER BY 1
SELECT count(*) FROM generate_series(3, 1), generate_series(1, NULL::int) b
SELECT n::text FROM generate_series(1.0, 2, 0.25) n
SELECT * FROM generate_series(9223372036854775806, 9223372036854775807)
SELECT d, d::date FROM generate_series(DATE '2027-01-31', DATE '2027-05-01', INTERVAL '1 month') d ORDER BY 1
SELECT d::text FROM generate_series(TIMESTAMP '2027-01-02', '2027-01-01', '-7 hours') d
SELECT day::date, count(id), coalesce(sum(total_cost), 0) FROM generate_series(date_trunc('day', now()) - INTERVAL '20 days', now(), '1 day') day LEFT JOIN cost_records ON date_trunc('day', timestamp) = day GROUP BY 1 ORDER BY 1
SELECT count(*) FROM generate_series((SELECT min(timestamp) FROM cost_records), (SELECT max(timestamp) FROM cost_records), '1 day')
SELECT n, count(id) FROM grants RIGHT JOIN generate_series(1, 12) n ON length(role) = n GROUP BY 1
SELECT a, b FROM generate_series(1, 3) a, generate_series(1, a) b
SELECT generate_series(1, 3), generate_series(1, 2) * 10, generate_series(1, 3) + 1
SELECT id, generate_series(1, length(role) - 6) AS n FROM grants ORDER BY n DESC, id LIMIT 5
SELECT key, value, sum(total_cost) FROM cost_records, jsonb_each_text(tags) GROUP BY 1, 2
SELECT c.id, t.k, t.v FROM cost_records c CROSS JOIN LATERAL jsonb_each_text(c.tags) AS t (k, v)
SELECT id, key FROM cost_records LEFT JOIN LATERAL jsonb_each_text(tags) ON true
SELECT id, value FROM cost_records JOIN jsonb_each_text(tags) t ON t.key = 'ticket'
SELECT count(*), count(DISTINCT id) FROM cost_records, jsonb_object_keys(tags)
SELECT c.id, key, g.id FROM cost_records c, jsonb_each_text(tags) t LEFT JOIN grants g ON g.role = t.value
SELECT * FROM jsonb_each_text('{"bb": null, "c": [1, {"a":2}], "a": "x", "dd": 1.50}') WITH ORDINALITY
SELECT * FROM jsonb_each('{"b": "x", "a": [1]}')
SELECT value ->> 'a' FROM jsonb_array_elements('[{"a": 1}, 2]')
SELECT jsonb_array_elements_text('["a", null, 1]')
SELECT role, unnest(array_agg(id ORDER BY id)) FROM grants GROUP BY 1
SELECT DISTINCT role FROM (SELECT role, unnest(array_agg(id)) AS id FROM grants GROUP BY 1) g
SELECT role, id FROM (SELECT role, unnest(array_agg(id ORDER BY id)) AS id FROM grants GROUP BY 1) g ORDER BY role, id DESC
SELECT role, id, count(*) FROM (SELECT role, unnest(array_agg(id)) AS id FROM grants GROUP BY 1) g GROUP BY 1, 2
SELECT role, count(*) FROM (SELECT role, array_agg(id) AS ids FROM grants GROUP BY 1) g, unnest(ids) GROUP BY 1
SELECT unnest(string_to_array(tool_name, '_')) AS part, count(*) FROM calls GROUP BY 1
SELECT unnest(array_agg(total_cost))::text, unnest(array_agg(timestamp)) FROM cost_records
SELECT unnest(regexp_match(tool_name, '(.*)__(.*)')) FROM calls
SELECT * FROM unnest(ARRAY[1, 2], ARRAY['a']) WITH ORDINALITY AS u (n, letter, position)
SELECT id FROM grants WHERE role IN (SELECT unnest(ARRAY['developer', 'viewer']))

-- Arrays
SELECT ARRAY[1, 2]::text, ARRAY[1.50, 2, NULL]::text, ARRAY['a b', '']::text, ARRAY[true]::text
SELECT role, (array_agg(id ORDER BY id DESC))[1], (array_agg(length(id)))[1] / 2, (array_agg(id))[0], (array_agg(id))[99] FROM grants GROUP BY 1
SELECT (regexp_match(tool_name, '(.*)__(.*)'))[2], (string_to_array(tool_name, '__'))[1] FROM calls
SELECT g.ids[1], ids[cardinality(ids)], ids[-1], ids[NULL] FROM (SELECT array_agg(id ORDER BY id) AS ids FROM grants) g
SELECT (array_agg(total_cost ORDER BY id))[2]::text, (array_agg(timestamp ORDER BY id))[2], (array_agg(now() - now()))[1]::text FROM cost_records
SELECT tags['ticket'] FROM cost_records
SELECT role FROM grants GROUP BY 1 ORDER BY array_agg(id ORDER BY id) DESC
SELECT a::text FROM (VALUES (ARRAY[10]), (ARRAY[9, 1]), (ARRAY[9]), (ARRAY[9, NULL]), (ARRAY[-1])) v (a) ORDER BY v.a
SELECT min(a)::text, max(a)::text FROM (VALUES (ARRAY[10.5::float8]), (ARRAY[-9::float8]), (ARRAY[-10::float8]), (NULL)) v (a)
SELECT ARRAY[1.0] = ARRAY[1.00], ARRAY['a', 'b'] < ARRAY['ab'], greatest(ARRAY[2], ARRAY[10])::text

-- bytea, char(n), rows and reals
SELECT encode('\x41', 'hex'), encode(decode('4869', 'hex'), 'base64'), decode('SGk=', 'base64')::text, 'Hi'::bytea::text
SELECT length(role::bytea), decode(encode(role::bytea, 'base64'), 'base64') = role::bytea, (role::bytea || 'x')::text FROM grants
SELECT id FROM grants ORDER BY role::bytea DESC, id
SELECT 'ab'::char(5), 'abc'::char, 'ab'::char(5) = 'ab', 'ab'::char(5) || 'c', length('ab'::char(5)), octet_length('ab'::char(5)), 12::char(3)::int
SELECT role::char(7), count(*), concat(role::char(7), '.'), role::char(7) LIKE '% ', upper(role::char(7)) FROM grants GROUP BY 1
SELECT id FROM grants WHERE role::char(12) = role AND role::char(12) IN ('developer', 'x')
SELECT (team, user_id) IS NULL, (team, user_id) IS NOT NULL, ROW(team, 1) = ROW('ads', 1) FROM cost_records
SELECT sum(total_cost::real ORDER BY id)::text, sum(1.5::real) FROM cost_records
