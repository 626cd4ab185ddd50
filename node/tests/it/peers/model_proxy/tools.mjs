// The limits and fees of tools that the provider runs, and prices by iteration.
import assert from 'node:assert/strict';
import { answers, begin, chat, costOf, data, ok, own, put, refused, script, seen, send } from './kit.mjs';

await own('price set m --model p/m --line uncached_input=1/1M --line cache_write=1/1M --line output=10/1M --line search=1/1k --line call=0.001 --variant input_above=5000,factor=2');
await own('price set mcp-tools --tools * --line call=5');
await put({ roles: [{ id: 'all', permissions: ['ModelUse(*)', 'ProviderToolUse(*)'] }] });
const usage = { input_tokens: 100, output_tokens: 20 };
const using = (type) => send('/v1/responses', { model: 'a/m', input: 'hi', max_output_tokens: 100, tools: [{ type }] });
const used = (type) => script.push(answers(200, { usage })) && ok(using(type));
assert.equal((await costOf(await used('code_interpreter'))).basis, 'unpriced');

await put({ budgets: [{ id: 'all', amount: 0.5, period: 'month', measure: 'cost' }] });
const search = await used('web_search');
assert.deepEqual([search.headers.get('x-only1mcp-tool-call-limit'), seen.at(-1).body.max_tool_calls], ['3', 3]);
assert.match((await refused(using('code_interpreter'), 403, 'no_price')).error.message, /--tools a__tool.code_interpreter/);
await own('price set container --tools a__tool.code_interpreter --line call=0.03 --wait');
assert.equal((await costOf(await used('code_interpreter'))).micros, 31_300);
script.push(answers(200, { error: { message: 'busy' }, usage: { input_tokens: 0, output_tokens: 0 } }));
assert.equal((await costOf(await ok(using('code_interpreter')))).micros, 0);
script.push((server) => begin(server).end(data({ error: { message: 'busy' } })));
assert.equal((await costOf(await ok(chat({ stream: true })))).micros, 0);

script.push(answers(200, { usage: { ...usage, iterations: [{ input_tokens: 5_000, output_tokens: 100 }, usage] } }));
const compacted = await ok(send('/v1/messages', {
  model: 'a/m', max_tokens: 100, messages: [{ role: 'user', content: 'x'.repeat(6_000) }], context_management: { edits: [{ type: 'compact_20260112' }] },
}));
assert.equal((await costOf(compacted)).micros, 7_300);
// Records keep their tools and iterations, so pricing them again gives the same amounts.
const { records, skipped } = await own('cost reprice --from 1h --dry-run');
assert(records <= 1, 'only the first call may still wait for its fee');
assert(!skipped.some(({ reason }) => reason === 'variant_unknown'));
process.exit();
