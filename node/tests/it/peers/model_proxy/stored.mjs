// What the continuation of a stored response holds. The budget covers half of the context window.
import assert from 'node:assert/strict';
import { answers, begin, costOf, data, ok, provider, put, refused, script, send } from './kit.mjs';

const a = provider('a'), { models } = a.models;
models.push({ ...models[0], name: 'other', id: 'real:2' });
await put({ upstreams: [a] });
const respond = ({ node, ...more } = {}) => send('/v1/responses', { model: 'a/m', input: 'hi', max_output_tokens: 100, ...more }, { node });
let count = 0;
const stored = (input_tokens) => ({ id: `resp_${++count}`, usage: { input_tokens, output_tokens: 10 } });
async function whole(tokens, more) {
  script.push(answers(200, stored(tokens)));
  return JSON.parse((await ok(respond(more))).text).id;
}
async function streamed(tokens, more) {
  const response = stored(tokens);
  script.push((server) => begin(server).end(data({ type: 'response.created', response: { id: response.id } }) + data({ type: 'response.completed', response })));
  const [first, last] = (await ok(respond({ stream: true, ...more }))).text.match(/resp_[\w-]+/g);
  assert.equal(first, last);
  return first;
}

const wide = { max_output_tokens: 4_000, input: 'x'.repeat(2_000) };
const small = [await whole(10, wide), await streamed(10, wide), await streamed(undefined)];
const large = [await whole(9_000), await streamed(9_000), await streamed(undefined, wide)];
const image = await whole(10, { input: [{ role: 'user', content: [{ type: 'input_image', image_url: 'data:,' }] }] });
// Without usage, the stored input is part of the estimate.
for (const [stream, answer] of [[true, (server) => begin(server).end(data({ type: 'response.output_text.delta', delta: 'a' }))], [false, answers(200, { output: [] })]]) {
  script.push(answer);
  const { micros, estimated } = await costOf(await ok(respond({ stream, previous_response_id: large[0] })));
  assert(estimated && micros > 9_010 && micros < 9_100, `9,010 stored tokens cost ${micros}`);
}
await put({ budgets: [{ id: 'all', amount: 0.005, period: 'total', measure: 'cost' }] });
for (const id of small) await whole(10, { previous_response_id: id });
for (const id of large) await refused(respond({ previous_response_id: id }), 429, 'budget_exceeded');
let last = small[1];
for (let turn = 0; turn < 9; turn++) last = await streamed(10, { previous_response_id: last, max_output_tokens: 4_000, node: 1 + turn % 3 });
await whole(10, { previous_response_id: last, model: 'a/other' });
await refused(respond({ previous_response_id: await whole(10, { previous_response_id: image }), model: 'a/other' }), 429, 'budget_exceeded');
await refused(respond({ previous_response_id: large[0].replace('9010-', '10-') }), 404, 'response_unknown');
process.exit();
