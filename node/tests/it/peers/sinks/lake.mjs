// A schedule writes the SQL tables to a real S3 server, and the manual's queries get the cluster's totals from there.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { acme, apply, call, ctlText, eventually, folder, place } from './kit.mjs';
import * as real from './real.mjs';

const ROOT = 'reports/acme/lake/tables';
const page = readFileSync(new URL('../../../../../deploy/manual/guides/sql.md', import.meta.url), 'utf8');
const store = await real.seaweed(place);

/** @type {(kind: string) => string} */
const block = (kind) => page.split(`\`\`\`${kind}\n`)[1].split('```')[0];
/** Removes trailing zeros, in which the engines differ. @type {(rows: unknown[][]) => string[][]} */
const exact = (rows) => rows.map((row) => row.map((cell) => String(cell).replace(/^0E-12$/, '0').replace(/^(-?\d+\.\d*?)0+$/, '$1').replace(/\.$/, '')));
/** @type {(query: string) => Promise<string[][]>} */
const ours = async (query) => exact((await ctlText('sql --tenant acme --output csv', query)).trim().split(/\r?\n/).slice(1).map((line) => line.split(',')));
/** @type {(engine: string, queries: string[]) => string[][][]} */
function theirs(engine, queries) {
  const input = JSON.stringify({ engine, queries, url: store.url, user: store.user, secret: store.secret });
  const script = fileURLToPath(new URL('lake_engines.py', import.meta.url));
  return JSON.parse(execFileSync(`${place.peers}/bin/lake-python`, [script], { input, encoding: 'utf8' })).map(exact);
}

await store.s3('create_bucket', { Bucket: 'example-lake' });
const access = `endpoint: "${store.url}", user: ${store.user}, secret: ${store.secret}`;
writeFileSync(`${folder}/lake.yaml`, block('yaml records').replace('node_identity: true', access));
await acme('apply --wait -f', `${folder}/lake.yaml`);
await assert.rejects(acme('schedule create other --report tables --frequency daily --sink lake --table costs'), /not one of cost_records/);

// An amount with all twelve digits, and a refund.
await acme('price set echo --tools demo__echo --line call=12.345678901234 --wait');
await apply({ principals: [{ id: 'sample-person', email: 'sample@example.com' }] });
for (let count = 0; count < 3; count += 1) await call('demo__echo', { headers: { 'x-only1mcp-session': 'of-ann' } });
const ids = await eventually(async () => {
  const found = await ours('SELECT id FROM cost_records');
  assert.equal(found.length, 3);
  return found;
});
await acme(`cost correct ${ids[0][0]} --refund 0.5 --reason test --wait`);

// A part that an earlier, larger run has left must go.
const [[day]] = await ours('SELECT max(timestamp)::date FROM cost_records');
const stale = { Bucket: 'example-lake', Key: `${ROOT}/cost_records/day=${day}/part-00002.parquet` };
await store.s3('put_object', { ...stale, Body: 'stale' });
await acme('schedule run tables --period 2d');
await assert.rejects(store.s3('get_object', stale), /does not exist/);

const expected = await ours(page.match(/ctl sql --tenant acme '(.*)'/)?.[1] ?? '');
assert.deepEqual(expected, [['demo__echo', '4', '36.537036703702']]);
assert.deepEqual(theirs('clickhouse', [block('sql clickhouse')]), [expected]);

const checks = {
  audit_log: "SELECT id, actor_id, hash FROM TABLE WHERE event_type = 'DataAccess' AND call_id IS NOT NULL ORDER BY 1",
  calls: 'SELECT call_id, user_id, outcome, duration_ms FROM TABLE ORDER BY 1',
  principals: 'SELECT user_id, kind FROM TABLE WHERE enabled ORDER BY 1',
  grants: 'SELECT user_id, role FROM TABLE WHERE expires_at IS NULL ORDER BY 1, 2',
  upstreams: 'SELECT backend_server FROM TABLE ORDER BY 1',
};
const files = (/** @type {string} */ table) => `read_parquet('s3://example-lake/${ROOT}/${table}/**/*.parquet')`;
const queries = Object.entries(checks).map(([table, query]) => query.replace('TABLE', files(table)));
const [totals, columns, ...results] = theirs('duckdb', [block('sql duckdb'), `DESCRIBE SELECT * FROM ${files('principals')}`, ...queries]);
assert.deepEqual(totals, expected);
assert.deepEqual(columns.map(([name]) => name), ['user_id', 'kind', 'projects', 'enabled', 'created_at', 'updated_at']);
for (const [position, [table, query]] of Object.entries(checks).entries()) {
  assert(results[position].length > 0, table);
  assert.deepEqual(results[position], await ours(query.replace('TABLE', table)), table);
}
// An erasure could not reach a session's name here.
const count = (/** @type {string} */ text) => ['cost_records', 'calls', 'audit_log'].map((table) => `SELECT count(*) FROM ${files(table)} t WHERE t::text LIKE '%${text}%'`);
assert.deepEqual(theirs('duckdb', [...count('of-ann'), ...count('[encrypted:6:')]).flat(2), ['0', '0', '0', '4', '3', '3']);
process.exit();
