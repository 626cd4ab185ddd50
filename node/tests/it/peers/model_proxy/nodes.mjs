// Traces, dedicated nodes and clusters, and a node that drains. Node 3 has a collector.
import assert from 'node:assert/strict';
import { at, bodyOf, ctl, dev, listen, port, reply, until } from '../mcp/kit.mjs';
import { DONE, END, answers, begin, chat, data, delta, ok, open, own, prompt, put, receipt, refused, script, seen, send, tenant, url, usage } from './kit.mjs';

const spans = [], [trace, parent] = ['1234'.repeat(8), '5678'.repeat(4)];
await listen(async (request, response) => {
  spans.push(...JSON.parse(await bodyOf(request)).resourceSpans[0].scopeSpans[0].spans.filter((span) => JSON.stringify(span).includes(tenant)));
  reply(response, 200, {});
}, port(4));
const session = crypto.randomUUID(), named = { id: 'chatcmpl-1', model: 'real-2027' }, choices = [{ finish_reason: 'length' }];
script.push(answers(200, { ...named, choices, usage }), (response) => begin(response).end(data(named) + delta('a') + delta('b') + data({ choices }) + END));
await ok(chat({}, { node: 3, headers: { traceparent: `00-${trace}-${parent}-01`, 'x-only1mcp-session': session } }));
await ok(chat({ stream: true }, { node: 3, headers: { 'x-only1mcp-session': 'of-ann' } }));
await until(() => spans.length === 2);
for (const [index, { attributes }] of spans.entries()) {
  const found = ['response.model', 'response.id', 'response.finish_reasons', 'conversation.id'].map((name) => attributes.find(({ key }) => key === `gen_ai.${name}`)?.value);
  assert.deepEqual(found.map((one) => one?.stringValue ?? one?.arrayValue.values), [named.model, named.id, [{ stringValue: 'length' }], [session][index]]);
}
const [span] = spans, value = (name) => Object.values(span.attributes.find(({ key }) => key === `gen_ai.${name}`).value)[0];
assert.deepEqual([span.name, span.parentSpanId, seen[0].headers.traceparent], ['chat real:1', parent, `00-${trace}-${span.spanId}-01`]);
assert.deepEqual(['operation.name', 'provider.name', 'usage.input_tokens', 'usage.output_tokens'].map(value), ['chat', 'vllm', '100', '20']);

const large = 'x'.repeat(9 << 20);
await ctl(`tenant update ${tenant} --isolation hybrid --dedicated-node 3 --wait`);
const forwarded = await open();
forwarded.server.end(END);
assert.deepEqual([receipt(forwarded).node, await forwarded.rest()], [3, DONE]);
script.push(answers(200, { usage, large }));
const largest = 'x'.repeat((32 << 20) - JSON.stringify(prompt('')).length);
assert.equal(JSON.parse((await ok(chat(prompt(largest)))).text).large.length, large.length);
assert(seen.at(-1).body.messages[0].content === largest);
await refused(chat(prompt(`${largest}x`)), 413, 'request_too_large');
await ctl(`tenant update ${tenant} --isolation logical --wait`);

await ctl(`tenant update globex --dedicated-cluster ${url} --wait`);
await ok(send('/t/globex/v1/messages', { large }));
assert.deepEqual([seen.at(-1).url, seen.at(-1).body.large.length], ['/t/globex/v1/messages', large.length]);

await put({ budgets: [{ id: 'all', amount: 25, period: 'total', measure: 'cost' }] });
const running = await open({}, { node: 2 });
process.kill(dev.nodes[1].pid, 'SIGTERM');
await until(async () => !(await fetch(at(2, '/health/ready'))).ok);
await until(async () => receipt(await ok(chat({}, { node: 2 }))).node !== 2);
running.server.end(END);
assert.equal(await running.rest(), DONE);
// It returns what it has not spent.
await until(async () => (await own('budget show all'))[0].lent.every(({ node }) => node !== 2));
assert.equal((await own('budget show all'))[0].posted, '0.0006');
process.exit();
