// A caller can refer to the items that it was given, through any node, and to no others.
import assert from 'node:assert/strict';
import { answers, begin, bob, costOf, data, ok, prompt, put, refused, script, seen, send } from './kit.mjs';

const usage = { input_tokens: 1, output_tokens: 1 }, TAGGED = /^\w+_ref[0-9a-f]{32}$/;
const message = (id) => ({ type: 'message', id, role: 'assistant', content: [] });
const reference = (id) => ({ type: 'item_reference', id });
const respond = (input, more, options) => send('/v1/responses', { model: 'b/m', input, max_output_tokens: 100, ...more }, options);
async function output(items, ...request) {
  script.push(answers(200, { id: 'resp_1', output: items, usage }));
  return JSON.parse((await ok(respond(...request))).text).output;
}

const [reasoning, text] = await output([{ type: 'reasoning', id: 'rs_1', summary: [] }, message('msg_1')], 'hi');
script.push((server) => begin(server).end([
  { type: 'response.output_item.added', item: message('msg_2') },
  { type: 'response.output_text.delta', item_id: 'msg_2', delta: 'a' },
  { type: 'response.completed', response: { id: 'resp_2', output: [message('msg_2')], usage } },
].map(data).join('')));
const [streamed, ...repeated] = (await ok(respond('hi', { stream: true }, { node: 2 }))).text.match(/msg_\w+/g);
assert.deepEqual(repeated, [streamed, streamed]);

// Only the second target of the alias has the items.
const own = [reasoning, text, reference(text.id), { id: streamed }];
for (const node of [1, 2, 3]) {
  await output([], own, { model: 'both' }, { node });
  assert.deepEqual([seen.at(-1).url, ...seen.at(-1).body.input.map(({ id }) => id)], ['/b/v1/responses', 'rs_1', 'msg_1', 'msg_1', 'msg_2']);
}
script.push(answers(200, { input_tokens: 9 }));
await ok(send('/v1/responses/input_tokens', { model: 'b/m', input: own }));
assert.deepEqual([seen.at(-1).url, seen.at(-1).body.input[0].id], ['/b/v1/responses/input_tokens', 'rs_1']);

// A whole item needs no proof, but repeating its id does not earn one.
const approval = (id) => ({ type: 'mcp_call', id: 'mcp_1', approval_request_id: id });
const [echoed, call] = await output([message('msg_1'), approval('rs_1')], [text], {}, { key: bob });
assert.deepEqual([seen.at(-1).body.input[0].id, echoed.id, call.approval_request_id], ['msg_1', 'msg_1', 'rs_1']);
assert.match(call.id, TAGGED);
const [approved] = await output([approval('msg_1')], [{ type: 'mcp_approval_response', approval_request_id: text.id }]);
assert.deepEqual([seen.at(-1).body.input[0].approval_request_id, approved.approval_request_id], ['msg_1', text.id]);
assert.deepEqual(await output([message('msg_3')], 'hi', { store: false }), [message('msg_3')]);

script.push(answers(200, { output: [] }));
const { micros, estimated } = await costOf(await ok(respond([reference(text.id)])));
assert(estimated && micros >= 10_000, `without usage, a reference cost ${micros}`);

// Anthropic's tool runners send the container of the last answer back.
await put({ roles: [{ id: 'all', permissions: ['ModelUse(*)', 'ProviderToolUse(*)'] }] });
const run = (more, options) => send('/v1/messages', { ...prompt(), model: 'b/m', max_tokens: 9, ...more }, options);
script.push(answers(200, { container: { id: 'container_1' }, content: [], usage }));
const container = JSON.parse((await ok(run({ tools: [{ type: 'code_execution_20250825' }] }))).text).container.id;
await ok(run({ container }, { node: 3 }));
assert.equal(seen.at(-1).body.container, 'container_1');

seen.length = 0;
await refused(run({ container }, { key: bob }), 404, 'response_unknown');
await refused(respond([reference(text.id)], {}, { key: bob }), 404, 'response_unknown');
await refused(respond([reasoning], {}, { key: bob }), 404, 'response_unknown');
await refused(respond([reference(text.id)], { model: 'a/m' }), 404, 'response_unknown');
await refused(respond([reasoning, reference(text.id.replace('msg_1', 'msg_3'))]), 404, 'response_unknown');
await refused(respond([reference('msg_1')]), 400, 'model_mode_unsupported');
assert.deepEqual(seen, []);

// The budget covers half of the context window.
await put({ budgets: [{ id: 'small', amount: 0.005, period: 'month', measure: 'cost', scope: { principal: 'bob' } }] });
const [his] = await output([message('msg_4')], 'hi', {}, { key: bob });
await output([], [his], {}, { key: bob });
await refused(respond([reference(his.id)], {}, { key: bob }), 429, 'budget_exceeded');
process.exit();
