// Fallbacks, the errors of providers, and the ids of stored responses.
import assert from 'node:assert/strict';
import { at, until } from '../mcp/kit.mjs';
import { COST, SECRET, answers, begin, bob, chat, costOf, costs, data, keyOf, ok, provider, put, refused, script, seen, send } from './kit.mjs';

const both = { model: 'both' }, asked = () => seen.splice(0).map(({ url }) => url[1]).join('');
const fails = (status, code) => answers(status, { error: { message: `bad ${SECRET}`, code } }, { 'retry-after': '7' });
script.push(fails(400));
const rejected = await chat(both);
assert.deepEqual([rejected.status, await rejected.json(), asked()], [400, { error: { message: 'bad [redacted]' } }, 'a']);
for (const [status, type] of [[200, 'application/json'], [400, 'application/json'], [200, 'text/event-stream']]) {
  script.push((response) => response.writeHead(status, { 'content-type': type, 'x-request-id': `of ${SECRET}` }).end('{}'));
  assert.equal((await send('/v1/messages/count_tokens', { model: 'a/m', messages: [] })).headers.get('x-request-id'), 'of [redacted]');
}
asked();
script.push(fails(401));
assert.doesNotMatch((await refused(chat(), 502, 'upstream_failed')).error.message, /bad/);
script.push(fails(429), fails(400, 'invalid_encrypted_content'));
const busy = await chat(both);
assert.deepEqual([busy.status, busy.headers.get('retry-after'), asked()], [429, '7', 'aab']);
for (const failure of [fails(429), fails(529), fails(401), fails(307), fails(400, 'invalid_encrypted_content')]) {
  await put({ upstreams: [provider('a', { description: `${Math.random()}` })] });
  script.push(failure);
  assert.deepEqual([(await ok(chat(both))).model, asked()], ['b__m', 'ab']);
}
assert.deepEqual([(await ok(chat(both, { key: bob }))).model, asked()], ['b__m', 'b']);
// Nothing listens on this port of the test's range.
await put({ upstreams: [provider('a', { transport: { http: at(5) } })] });
await refused(chat(), 502, 'upstream_failed', true);
await costOf(await ok(chat(both)));
assert.deepEqual((await costs()).map(({ micros }) => micros).filter(Boolean), Array(7).fill(COST));

await put({ upstreams: [provider('a', { silence_timeout: '1s' })] });
script.push(() => {});
assert.equal((await ok(chat(both))).model, 'b__m');
await put({ upstreams: [provider('a', { silence_timeout: 'unlimited' })] });

const page = (type) => (response) => response.writeHead(200, { 'content-type': type }).end(`key ${SECRET}\n\n`);
for (const [type, stream] of [['text/html', false], ['text/html', true], ['text/plain', false]]) {
  script.push(page(type));
  assert.equal((await ok(chat({ ...both, stream }))).model, 'b__m');
}
script.push(page('text/plain'));
assert.match(await (await chat({ stream: true })).text(), /^key \[redacted\]/);

// An answer that was generated but cannot be read costs what its time allows, within its output limit.
const cut = '{"choices":[{"message":{"content":"The', json = { 'content-type': 'application/json' };
for (const [max_tokens, stream, answer] of [
  [10, false, (response) => response.writeHead(200, { ...json, 'content-length': 999 }).write(cut, () => response.socket.end())],
  [20, false, (response) => response.writeHead(200, json).end(cut)],
  [30, true, (response) => response.writeHead(200, json).end(cut)],
]) {
  script.push((response) => setTimeout(() => answer(response), 1_200));
  await refused(chat({ max_tokens, stream }), 502, 'upstream_failed', true);
  await until(async () => (await costs()).some(({ micros, estimated }) => estimated && micros > 10 * max_tokens && micros < 10 * max_tokens + 100));
}

// LiteLLM #22651, Higress #3841: a continuation went to another deployment.
const stored = { id: 'resp_1', object: 'response', usage: { input_tokens: 1, output_tokens: 1 } };
const respond = (more, options) => send('/v1/responses', { ...both, input: 'hi', ...more }, options);
await put({ upstreams: [provider('a', { description: 'with a closed circuit' })] });
script.push(fails(500), answers(200, stored));
const { id } = JSON.parse((await ok(respond())).text);
assert.match(id, /^resp_1_[0-9a-f]+-t_[0-9a-f]{32}$/);
asked();
script.push((response) => begin(response).end(data({ type: 'response.completed', response: { ...stored, id: 'resp_2', previous_response_id: 'resp_1' } })));
const next = await ok(respond({ previous_response_id: id, stream: true }, { node: 2, key: await keyOf('ann') }));
assert.match(next.text, new RegExp(`"resp_2_[0-9a-f]+-t-[0-9a-f]{32}_[0-9a-f]{32}".*"${id}"`));
assert.deepEqual([seen[0].body.previous_response_id, asked()], ['resp_1', 'b']);
for (const [more, options] of [[{}, { key: bob }], [{ model: 'a/m' }], [{ previous_response_id: 'resp_1' }], [{ previous_response_id: id.replace('1', '2') }]]) {
  await refused(respond({ previous_response_id: id, ...more }, options), 404, 'response_unknown');
}
assert.equal(asked(), '');
process.exit();
