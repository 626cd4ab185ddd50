// Endpoints, headers, lists, refusals and sizes.
import assert from 'node:assert/strict';
import { at, dev, until } from '../mcp/kit.mjs';
import { COST, SECRET, ann, answers, bob, chat, costOf, eve, ok, own, prompt, receipt, refused, script, seen, send, tenant, usage } from './kit.mjs';

script.push(answers(200, { usage }, { 'set-cookie': 'a=b', 'openai-organization': 'o', 'x-request-id': 'r1', 'x-only1mcp-model': 'other' }));
const headers = { authorization: `Bearer ${ann}`, cookie: 'c=d', 'openai-project': 'p', 'anthropic-beta': 'new', 'anthropic-copy': ann };
const first = await ok(chat({ future: [1] }, { headers }));
assert.deepEqual(seen[0].body, { ...prompt(), model: 'real:1', future: [1] });
assert.deepEqual(Object.keys(seen[0].headers).sort(), ['accept-encoding', 'anthropic-beta', 'authorization', 'content-length', 'content-type', 'host', 'user-agent']);
assert.equal(seen[0].headers.authorization, `Bearer ${SECRET}`);
assert.deepEqual(['set-cookie', 'openai-organization', 'x-request-id'].map((name) => first.headers.get(name)), [null, null, 'r1']);
assert.deepEqual([first.model, receipt(first).state, (await costOf(first)).micros], ['a__m', 'sealed', COST]);

const counted = { usage: { input_tokens: 100, output_tokens: 20 } };
for (const [path, body, answer, cost] of [
  ['messages?beta=true', { ...prompt(), max_tokens: 50 }, counted, COST],
  ['responses', { model: 'a__m', input: 'hi' }, counted, COST],
  ['embeddings', { model: 'real:1', input: 'hi' }, { usage: { prompt_tokens: 7 } }, 7],
  ['messages/count_tokens', prompt(), { input_tokens: 9 }],
]) {
  script.push(answers(200, answer));
  const got = await ok(send(`/t/${tenant}/v1/${path}`, body));
  assert.deepEqual([JSON.parse(got.text), seen.at(-1).url], [answer, `/a/v1/${path}`]);
  if (cost) assert.equal((await costOf(got)).micros, cost, path);
}

const listed = async (key) => (await (await send('/v1/models?limit=1000', undefined, { key })).json()).data.map(({ id }) => id);
assert.deepEqual(await Promise.all([ann, bob, eve].map(listed)), [['both', 'a__m', 'b__m', 'demo-model__echo'], ['both', 'b__m'], []]);
assert.equal(JSON.parse((await ok(send('/v1/models/a__m'))).text).id, 'a__m');
await refused(send('/v1/models/a__m', undefined, { key: bob }), 404, 'model_unknown');

const sized = (bytes) => prompt('x'.repeat(bytes - JSON.stringify(prompt('')).length)), largest = sized(32 << 20);
await ok(chat(largest));
assert.equal(seen.at(-1).body.messages[0].content.length, largest.messages[0].content.length);

seen.length = 0;
await refused(chat({}, { key: 'wrong' }), 401, 'key_unknown');
await refused(send('/t/acme/v1/models'), 403, 'cross_tenant');
const denied = await refused(send('/v1/messages', { ...prompt(), max_tokens: 5 }, { key: eve }), 403, 'no_permission');
assert.deepEqual([denied.type, denied.error.type], ['error', 'permission_error']);
await refused(chat({ model: 'absent' }), 404, 'model_unknown');
await refused(send('/v1/batches', {}), 404, 'unsupported_request');
await refused(chat({}, { headers: { 'content-encoding': 'gzip' } }), 400, 'unsupported_request');
await refused(send('/v1/responses', '{'), 400, 'model_request_invalid');
await refused(send('/v1/responses', { model: 'a/m', background: true }), 400, 'model_mode_unsupported');
await refused(send('/v1/responses', { model: 'a/m', tools: [{ type: 'web_search' }] }), 403, 'provider_tool_not_allowed');
await refused(chat(sized((32 << 20) + 1)), 413, 'request_too_large');
assert.deepEqual(seen, []);
await until(async () => {
  const trail = JSON.stringify(await own('audit query --kind AccessDenied --limit 0'));
  return ['no_permission', 'model_unknown', 'unsupported_request', 'invalid_request', 'request_too_large'].every((code) => trail.includes(code));
});

const metrics = await (await fetch(at(1, '/metrics'), { headers: { authorization: `Bearer ${dev.root_key}` } })).text();
assert.match(metrics, new RegExp(`_total{tenant="${tenant}",upstream="a",tool="m"} 6`));
process.exit();
