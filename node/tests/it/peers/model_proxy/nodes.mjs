// Traces, dedicated nodes and clusters, and a node that drains. Node 3 has a collector.
import assert from 'node:assert/strict';
import { at, bodyOf, ctl, dev, listen, port, reply, until } from '../mcp/kit.mjs';
import { DONE, END, answers, chat, ok, open, prompt, receipt, refused, script, seen, send, tenant, url, usage } from './kit.mjs';

const spans = [], [trace, parent] = ['1234'.repeat(8), '5678'.repeat(4)];
await listen(async (request, response) => {
  spans.push(...JSON.parse(await bodyOf(request)).resourceSpans[0].scopeSpans[0].spans);
  reply(response, 200, {});
}, port(4));
await ok(chat({}, { node: 3, headers: { traceparent: `00-${trace}-${parent}-01` } }));
await until(() => spans.length);
const [span] = spans, value = (name) => Object.values(span.attributes.find(({ key }) => key === `gen_ai.${name}`).value)[0];
assert.deepEqual([span.name, span.parentSpanId, seen[0].headers.traceparent], ['chat real:1', parent, `00-${trace}-${span.spanId}-01`]);
assert.deepEqual(['operation.name', 'provider.name', 'usage.input_tokens', 'usage.output_tokens'].map(value), ['chat', 'vllm', '100', '20']);

const large = 'x'.repeat(9 << 20);
await ctl(`tenant update ${tenant} --isolation hybrid --dedicated-node 3 --wait`);
const forwarded = await open();
forwarded.server.end(END);
assert.deepEqual([receipt(forwarded).node, await forwarded.rest()], [3, DONE]);
script.push(answers(200, { usage, large }));
assert.equal(JSON.parse((await ok(chat(prompt(large.slice(0, (7 << 20) - 100))))).text).large.length, large.length);
await refused(chat(prompt(large.slice(0, 7 << 20))), 413, 'request_too_large');
await ctl(`tenant update ${tenant} --isolation logical --wait`);

await ctl(`tenant update globex --dedicated-cluster ${url} --wait`);
await ok(send('/t/globex/v1/messages', { large }));
assert.deepEqual([seen.at(-1).url, seen.at(-1).body.large.length], ['/t/globex/v1/messages', large.length]);

const running = await open({}, { node: 2 });
process.kill(dev.nodes[1].pid, 'SIGTERM');
await until(async () => !(await fetch(at(2, '/health/ready'))).ok);
await until(async () => receipt(await ok(chat({}, { node: 2 }))).node !== 2);
running.server.end(END);
assert.equal(await running.rest(), DONE);
process.exit();
