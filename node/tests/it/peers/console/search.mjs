// The search resolves each kind of id to a page that opens, within what the viewer may read.
import assert from 'node:assert/strict';

import { serve, text, tool } from '../mcp/server.mjs';
import { OLD, ask, at, ctl, keys, until } from '../mcp/kit.mjs';

const get = async (path, key) => {
  const response = await fetch(at(1, path.replaceAll('&amp;', '&')), { headers: { authorization: `Bearer ${key}` } });
  assert.equal(response.status, 200, path);
  return response.text();
};

/** Returns the results, with their deferred part, after opening the first. */
async function search(words, key = keys.admin) {
  const [main] = (await get(`/console/acme/search?q=${encodeURIComponent(words)}`, key)).match(/<main.*<\/main>/s);
  const results = main + await get(main.match(/data-load="([^"]+)"/)[1], key);
  const [, first] = results.match(/href="(\/console\/acme\/(?!search)[^"]+)"/) ?? [];
  if (first) await get(first, key);
  return results;
}

const server = await serve(OLD, { tools: { lookup: tool({}, () => text('found')) } });
await ctl(`upstream add finder --tenant acme --url ${server.url}`);
await ctl('price set finder-calls --tenant acme --tools finder__lookup --line call=0.01');
await ctl('principal create seeker --tenant acme --kind service');
const { key } = await ctl('key create --tenant acme --principal seeker --label nightly-export --wait');
const keyId = key.split('_')[1];
const call = (key, headers) => ask(at(1, '/mcp'), 'tools/call', { name: 'finder__lookup' }, { key, headers });
const refusal = await call(key).catch((error) => error.data);
const [requestId, session] = [crypto.randomUUID(), crypto.randomUUID()];
const { _meta: receipt } = await call(keys.developer, { 'x-request-id': requestId, 'x-only1mcp-session': session });
await until(async () => (await search(refusal.decision)).includes('finder__lookup'));
const [cost] = await ctl('sql --tenant acme', "SELECT id FROM cost_records WHERE tool_name = 'finder__lookup'");

for (const [words, expected] of [
  [JSON.stringify(refusal), 'finder__lookup'],
  [JSON.stringify(receipt), 'finder__lookup'],
  [requestId, 'finder__lookup'],
  [session, 'finder__lookup'],
  [JSON.stringify(receipt).match(/\b[0-9a-f]{64}\b/)[0], 'finder__lookup'],
  ['role-cost/developer', '/roles/developer"'],
  ['quota/requests', '/acme"'],
  [cost.id, '/audit/events/'],
  [keyId, 'nightly-export'],
  [`key:${keyId}`, 'nightly-export'],
  [key, 'nightly-export'],
  ['Nightly', `/keys?key=${keyId}`],
  ['acme/seeker', '/people/seeker"'],
  ['finder-calls', '/records/price/finder-calls"'],
  ['finder__lookup', '/tools?q=finder__lookup'],
  ['no_price', '/audit?reason=no_price'],
  ['Okta', '/sso"'],
  ['0'.repeat(32), 'No results'],
  ['語'.repeat(500), 'No results'],
]) {
  const results = await search(words);
  assert.ok(results.includes(expected) && !results.includes(key.slice(-20)), `${words}: ${results}`);
}

// A secret that has the form of an id is in no link and no audit event.
const token = crypto.randomUUID().replaceAll('-', '');
assert.doesNotMatch(await search(token), new RegExp(`href="[^"]*${token}`));
assert.ok(!JSON.stringify(await ctl('audit query --tenant acme')).includes(token));

assert.match(await search(keyId, key), /\/me\/keys"/);
for (const hidden of [keys.admin.split('_')[1], 'finder-calls', requestId, 'Okta']) assert.match(await search(hidden, key), /No results/);

// The login's return address does not repeat a secret either.
const { url } = await fetch(at(1, `/console/acme/keys?key=${key}`));
assert.ok(url.includes('/-/login') && url.includes(keyId) && !url.includes(key.slice(-20)), url);
process.exit(0);
