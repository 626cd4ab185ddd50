// What real clients send by default passes, and refusals have the forms from which they recover.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { at, ctl } from '../mcp/kit.mjs';
import { ann, answers, chat, costOf, ok, prompt, provider, put, refused, script, seen, send, tenant, usage } from './kit.mjs';

for (const base of ['', '/v1/v1', `/t/${tenant}`]) {
  await ok(send(`${base}/messages`, { ...prompt(), max_tokens: 5 }));
  assert.equal(seen.at(-1).url, '/a/v1/messages');
  assert.equal(JSON.parse((await ok(send(`${base}/models/a%2Fm`))).text).id, 'a/m');
}

const headers = { 'x-openai-internal-codex-responses-lite': 'true', 'user-agent': 'client/1', 'x-codex-exclude': 'usage' };
script.push(answers(200, { usage }, { 'x-ratelimit-remaining-tokens': '7' }));
assert.equal((await ok(chat({ max_completion_tokens: 5 }, { headers }))).headers.get('x-ratelimit-remaining-tokens'), '7');
assert.deepEqual(Object.keys(headers).map((name) => seen.at(-1).headers[name]), ['true', 'client/1', undefined]);
// Some servers obey only `max_tokens`, so it is added once a rule or a budget relies on the limit.
assert.equal(seen.at(-1).body.max_tokens, undefined);
await put({ denies: [{ id: 'long', tools: 'b__m', subject: 'everyone', when: { arguments: [{ pointer: '/max_completion_tokens', min: 9, if_absent: 'no_match' }] } }] });
await ok(chat({ model: 'b/m', max_completion_tokens: 5 }));
assert.equal(seen.at(-1).body.max_tokens, 5);

const vendor = provider('vendor');
vendor.models.preset = 'anthropic';
await put({ upstreams: [vendor] });
for (const budgets of [[], [{ id: 'all', amount: 1, period: 'month', measure: 'cost' }]]) {
  if (budgets.length) await put({ budgets });
  for (const [model, limit] of [['vendor/m', 0], ['a/m', 1]]) {
    script.push(answers(200, { content: [], usage: { input_tokens: 30, output_tokens: limit } }));
    const warmed = await ok(send('/v1/messages', { ...prompt(), model, max_tokens: 0 }));
    assert.deepEqual([seen.at(-1).body.max_tokens, (await costOf(warmed)).micros], [limit, 30 + 10 * limit]);
  }
}
await ok(chat({ max_completion_tokens: 5 }));
assert.equal(seen.at(-1).body.max_tokens, 5);

const threaded = await refused(send('/v1/messages', { ...prompt(), max_tokens: 5, thread: { type: 'create' } }), 400, 'model_mode_unsupported');
assert.deepEqual(threaded.error.details, { error_code: 'thread_unsupported_request' });
const upgrade = { 'x-api-key': ann, originator: 'codex_exec', connection: 'upgrade', upgrade: 'websocket' };
assert.equal((await once(get(at(1, '/v1/responses'), { headers: upgrade }), 'response'))[0].statusCode, 426);

await ctl(`tenant update ${tenant} --quota=max_context_size=100 --wait`);
const long = { ...prompt('x'.repeat(1_000)), max_tokens: 5 };
assert.match((await refused(chat(long), 400, 'context_exceeded')).error.message, /^context_length_exceeded/);
assert.match((await refused(send('/v1/messages', long), 400, 'context_exceeded')).error.message, /^prompt is too long/);
process.exit();
