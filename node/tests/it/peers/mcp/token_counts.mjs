// A new tenant's tokens are estimated, limited, priced and shown, although its upstream reports none.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, bodyOf, coded, ctl, listen, reply, until } from './kit.mjs';

// o200k_base has 700 tokens for it.
const text = 'several plain words on a line\n'.repeat(100);
const results = {
  'initialize': { protocolVersion: OLD, capabilities: { tools: {}, prompts: {} }, serverInfo: { name: 'wiki', version: '1' } },
  'tools/list': { tools: [{ name: 'read', description: text, inputSchema: { type: 'object' } }] },
  'tools/call': { content: [{ type: 'text', text }], structuredContent: { text } },
  'prompts/get': { messages: [{ role: 'user', content: { type: 'text', text } }] },
};
const url = await listen(async (request, response) => {
  if (request.method !== 'POST') return reply(response, 405, {});
  const { id, method, params } = JSON.parse(await bodyOf(request));
  const result = params?.arguments?.invalid ? undefined : results[method];
  const answer = result ? { result: { ...result, isError: params?.arguments?.fail } } : { error: { code: -32601, message: 'unknown' } };
  reply(response, id === undefined ? 202 : 200, { jsonrpc: '2.0', id, ...answer });
});

/** @type {(line: string, ...more: string[]) => Promise<any>} */
const own = (line, ...more) => ctl(line, ...more, '--tenant', 'counted');
/** @type {(query: string) => Promise<unknown[]>} */
const column = async (query) => (await own('sql', query)).map((row) => Object.values(row)[0]);
/** @type {(tokens: unknown) => boolean} */
const isOneText = (tokens) => Number(tokens) > 600 && Number(tokens) < 850;
const tenants = [{ id: 'counted', name: 'Counted', tier: 'starter' }];
await apply({ tenants, upstreams: ['wiki', 'idle'].map((id) => ({ id, transport: { http: url } })) }, 'counted');
await own('principal create ann');
await own('grant create --principal ann --role developer');
const { key } = await own('key create --principal ann --wait');
/** @type {(args?: object, node?: number) => Promise<unknown>} */
const read = (args = {}, node = 1) => ask(at(node, '/mcp'), 'tools/call', { name: 'wiki__read', arguments: args }, { key });

await ask(at(1, '/mcp'), 'tools/list', {}, { key });
await assert.rejects(read({ invalid: true }), { code: -32601 });
await ask(at(1, '/mcp'), 'prompts/get', { name: 'wiki__ask' }, { key });
await read();
await own('price set wiki --tools wiki__read --line call=1 --line uncached_input=1/1M --wait');
await read({ fail: true });
await until(async () => (await column('SELECT count(result_tokens) FROM calls'))[0] === 4);
const [rejected, ...answered] = await column('SELECT argument_tokens + result_tokens FROM calls ORDER BY audit_id');
assert.ok(rejected === 0 && answered.every(isOneText), `${rejected}, ${answered}`);
assert.deepEqual(await column('SELECT cost_basis FROM cost_records'), ['estimated']);

const shown = Object.fromEntries((await own('dashboard show usage')).widgets.map(({ id, rows }) => [id, rows]));
assert.deepEqual(shown.returns[0].map((cell) => Number(cell).toFixed(1)), ['1.0', '0.5', '1.0', '2.0', '1.0']);
assert.equal(shown.context[0][0], 'wiki__read');
assert.deepEqual(shown.failed[0], ['tool_error', '1', shown.returns[0][0]]);
const unused = Object.fromEntries(shown.unused.map(([server, , tokens]) => [server, tokens]));
assert.ok(isOneText(unused.idle) && !('wiki' in unused), JSON.stringify(unused));

const [listed] = await column('SELECT sum(tokens) FROM delivered_tokens');
const used = answered.reduce((sum, tokens) => sum + tokens, Number(listed));
await ctl(`tenant update counted --quota max_tokens_per_day=${used + 10} --wait`);
await read();
await assert.rejects(read(), coded('budget_exceeded'));
await ctl('tenant update counted --name Again --wait');
await assert.rejects(read({}, 2), coded('budget_exceeded'));
assert.deepEqual(await own('audit query --where action=ledger.broken'), []);

await own('delete price wiki');
await ctl('tenant update counted --count-tokens false --wait');
await read();
// A file without the setting leaves it as it is.
await apply({ tenants }, 'counted');
assert.match((await ctl('tenant show counted')).not_enforced.join(), /max_tokens_per_day/);
process.exit(0);
