// A resident tenant's prompts stay in its region. Nodes 1 and 2 are in `eu`, and node 3 is in `us`.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { apply, ctl, folder, until } from '../mcp/kit.mjs';
import { END, SECRET, chat, ok, open, prompt, provider, receipt, refused, seen, send } from './kit.mjs';

const { current } = JSON.parse(readFileSync(`${folder}/keys/tenants.json`));
const quotas = ['max_tokens_per_day', 'max_context_size'].map((name) => `--quota=${name}=unlimited`);
await ctl(`tenant create resident --tier enterprise --data-region eu --encryption-key ${current} --wait`, ...quotas);
await apply({ principals: [{ id: 'ann' }], grants: [{ principal: 'ann', role: 'admin' }], upstreams: [provider('a')] }, 'resident');
await ctl('price set m --model p/m --line uncached_input=1/1M --line output=10/1M --tenant resident');
const { key } = await ctl('key create --wait --principal ann --tenant resident');
await refused(chat({}, { key, node: 3 }), 403, 'wrong_region');
await refused(send('/v1/models', undefined, { key, node: 3 }), 403, 'wrong_region');
assert.deepEqual(seen, []);
for (const node of [1, 2]) await until(async () => (await chat({}, { key, node })).ok);
assert.deepEqual(seen.map(({ headers }) => headers.authorization), Array(2).fill(`Bearer ${SECRET}`));

// A draining node forwards within its region, large bodies too.
const running = await open({}, { key, node: 2 }), nodeOf = async (body) => receipt(await ok(chat(body, { key, node: 2 }))).node;
process.kill(Number(readFileSync(`${folder}/draining.pid`)), 'SIGTERM');
await until(async () => (await nodeOf()) !== 2);
for (const bytes of [1, 2, 3, 4, 9 << 20]) assert.equal(await nodeOf(prompt('x'.repeat(bytes))), 1);
running.server.end(END);
process.exit();
