// Work with databases and other servers that keep data: in a service, in the home directory, or in their process.
import assert from 'node:assert/strict';
import { open } from '../clients/mcp.mjs';
import * as servers from '../servers/catalog.mjs';
import { startWebSite } from '../servers/web.mjs';

/** @typedef {import('../site.mjs').Site} Site */

/**
 * A person finds her notes through every node, and a colleague does not.
 * @param {Site} site
 */
export async function rememberAcrossNodes(site) {
  const server = await servers.memory(site);
  const first = await open(site, server, { sdk: 'typescript-1', node: 1 });
  await first.call('create_entities', {
    entities: [{ name: 'Launch', entityType: 'event', observations: ['is on Tuesday'] }],
  });
  await first.close();
  const notes = async (/** @type {import('../clients/mcp.mjs').Options} */ options) =>
    (await open(site, server, options)).call('read_graph');
  assert.match(await notes({ sdk: 'typescript-1', node: 2 }), /Tuesday/);
  assert.match(await notes({ sdk: 'typescript', node: 0 }), /Tuesday/);
  assert.doesNotMatch(await notes({ sdk: 'typescript-1', person: 'bob', node: 1 }), /Tuesday/);
}

/**
 * Two windows with one key share the database in the home directory, but not the memo that each process keeps.
 * @param {Site} site
 */
export async function twoWindowsOnSqlite(site) {
  const server = await servers.sqlite(site);
  const first = await open(site, server, { sdk: 'typescript', node: 0 });
  await first.call('create_table', { query: 'CREATE TABLE orders (id INTEGER, note TEXT)' });
  await first.call('write_query', { query: "INSERT INTO orders VALUES (1, 'gift; wrap it'), (2, 'it''s urgent')" });
  await first.call('append_insight', { insight: 'Half of the orders are gifts.' });
  const second = await open(site, server, { sdk: 'typescript', node: 2 });
  assert.match(await second.call('read_query', { query: 'SELECT * FROM orders WHERE 1=1 -- all of them' }), /urgent/);
  assert.doesNotMatch(JSON.stringify(await second.request('resources/read', { uri: 'memo://insights' })), /gifts/);
  assert.match(JSON.stringify(await first.request('resources/read', { uri: 'memo://insights' })), /gifts/);
}

/**
 * Each window has its own database in memory. This server speaks 2026-07-28.
 * @param {Site} site
 */
export async function twoWindowsOnDuckdb(site) {
  const server = await servers.duckdb(site);
  const first = await open(site, server, { sdk: 'python' });
  await first.call('execute_query', { sql: 'CREATE TABLE sales AS SELECT 9007199254740993 AS id, 19.90 AS price' });
  const second = await open(site, server, { sdk: 'python' });
  await second.call('execute_query', { sql: "CREATE TABLE sales AS SELECT 'other' AS id" });
  assert.match(await first.call('execute_query', { sql: 'SELECT * FROM sales' }), /9007199254740993/);
}

/** @param {Site} site */
export async function queryPostgres(site) {
  const setup =
    "CREATE TABLE users (id int, email text, password_changed date); INSERT INTO users VALUES (1, 'ann@shop.example', '2026-01-01')";
  const window = await open(site, await servers.postgres(site, setup), { sdk: 'typescript-1' });
  const sql =
    "SELECT email FROM users WHERE id = 1 OR email = '' UNION SELECT table_name FROM information_schema.tables WHERE table_name = 'users' ORDER BY 1";
  assert.match(await window.call('query', { sql }), /ann@shop/);
  await window.attempt('tools/call', { name: 'query', arguments: { sql: 'SELECT missing FROM users' } });
  const { resources } = await window.request('resources/list');
  await window.request('resources/read', { uri: resources[0].uri.replace(/^postgres\+/, '') });
}

/** @param {Site} site */
export async function cacheInRedis(site) {
  const window = await open(site, await servers.redis(site), { sdk: 'typescript' });
  await window.request('tools/list');
  await window.call('set', { key: 'session:token:42', value: 'cart=3;theme=dark' });
  await window.call('hset', { name: 'user:1', key: 'email', value: 'ann@shop.example' });
  await window.call('hgetall', { name: 'user:1' });
  assert.match(await window.call('get', { key: 'session:token:42' }), /theme=dark/);
}

/** @param {Site} site */
export async function fetchPage(site) {
  const { url, port } = await startWebSite(site);
  const window = await open(site, await servers.fetcher(site, port), { sdk: 'typescript-1' });
  assert.match(await window.call('fetch', { url: `${url}/guide`, raw: true }), /DATABASE_URL/);
  await window.attempt('tools/call', { name: 'fetch', arguments: { url: `${url}/missing` } });
}

/** @param {Site} site */
export async function convertTime(site) {
  const window = await open(site, await servers.time(site), { sdk: 'typescript' });
  assert.match(
    await window.call('convert_time', { source_timezone: 'UTC', time: '09:00', target_timezone: 'Asia/Tokyo' }),
    /\+9/,
  );
  await window.attempt('tools/call', { name: 'convert_time', arguments: { time: 9 } });
}
