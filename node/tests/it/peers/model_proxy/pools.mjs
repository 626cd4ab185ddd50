// Pools: weights, session affinity, the circuit breaker, failover before the first content, and health.
import assert from 'node:assert/strict';
import { at, ctlText, dev, until } from '../mcp/kit.mjs';
import { END, answers, begin, chat, costs, data, delta, ok, own, prompt, provider, put, refused, script, seen, send, tenant, url } from './kit.mjs';

const asked = () => seen.splice(0).map((request) => request.url[1]).join('');
let changes = 0;
/** A change of a provider's record resets its circuits. */
const reset = (more = {}) => put({
  upstreams: ['a', 'b', 'c'].map((id) => {
    const record = provider(id, { description: `version ${changes++}` });
    return { ...record, models: { ...record.models, first_byte_timeout: 'unlimited', ...more } };
  }),
});
const limited = (seconds) => answers(429, { error: { message: 'slow down' } }, { 'retry-after': `${seconds}` });
const health = async () => Object.fromEntries((await own('model list')).filter(({ model }) => model.endsWith('__m')).map(({ model, health }) => [model, health]));
const both = { model: 'both' }, pool = { model: 'pool' }, inSession = (id, node) => ({ node, headers: { 'x-claude-code-session-id': id } });
/** Waits until every node has applied the calls so far. */
const settled = () => own(`model alias set marker a__m --wait --description ${changes++}`);

await reset();
await own('model alias set pool a__m,weight=3 b__m,weight=1 c__m --wait');
for (let call = 0; call < 120; call++) await ok(chat(pool, { node: 1 + (call % 3) }));
const shared = asked(), toB = shared.replaceAll('a', '');
assert.ok(/^b+$/.test(toB) && toB.length > 8 && toB.length < 58, shared);
for (let session = 0; session < 10; session++) {
  for (const node of [1, 2, 3]) await ok(chat(pool, inSession(`s${session}`, node)));
  assert.match(asked(), /^(aaa|bbb)$/);
}

// A conversation that has moved stays, on every node: by its session, or by its beginning.
const turns = (count) => ({ messages: Array.from({ length: count }, (_, turn) => prompt(`${turn}`.repeat(9_000)).messages[0]) });
for (const ask of [(turn, node) => chat(both, inSession('moved', node)), (turn, node) => chat({ ...both, ...turns(turn) }, { node })]) {
  script.push(answers(500, {}));
  await ok(ask(1, 1));
  for (const node of [2, 3, 1]) {
    await settled();
    await ok(ask(seen.length, node));
  }
  await ok(chat(both));
  assert.equal(asked(), 'abbbba');
}

// Retry-After is followed, except by a request that has no other target.
script.push(limited(600));
for (let call = 0; call < 5; call++) await ok(chat(both));
assert.deepEqual([asked(), await health()], ['abbbbb', { a__m: 'rate_limited', b__m: 'healthy', c__m: 'unused' }]);
await ok(chat());
await ok(chat(both));
assert.equal(asked(), 'aa');
script.push(limited(1));
await until(async () => (await ok(chat(both))).model === 'a__m');
asked();

// Three errors in a row open the circuit, which shows everywhere.
for (let call = 0; call < 3; call++) {
  script.push(answers(401, {}));
  await ok(chat(both));
}
assert.equal(asked(), 'ababab');
const [{ pool: [first] }] = await own('model alias list');
assert.deepEqual([first.target, first.health], ['a__m', 'failing']);
assert.match(await ctlText(`upstream health --tenant ${tenant}`), /- m +node-1 +failing .*HTTP 401.*3 in a row/);
const metrics = await (await fetch(at(1, '/metrics'), { headers: { authorization: `Bearer ${dev.root_key}` } })).text();
for (const [id, up] of [['a', 0], ['b', 1]]) assert.ok(metrics.includes(`only1mcp_model_up{tenant="${tenant}",upstream="${id}",model="m"} ${up}`), metrics);

// Whatever fails before the first content is tried elsewhere, and the client sees none of it.
const named = (event) => `event: ${event.type}\n${data(event)}`, events = (text) => (response) => begin(response).end(text);
const role = data({ choices: [{ index: 0, delta: { role: 'assistant', content: '' } }] }), good = delta('ok') + END;
const overloaded = { type: 'error', error: { type: 'overloaded_error' } };
const failedWith = (code) => named({ type: 'response.created', response: {} }) + named({ type: 'response.failed', response: { error: { code } } });
const [CHAT, MESSAGES, RESPONSES] = ['chat/completions', 'messages', 'responses'].map((path) => `/v1/${path}`);
const stream = (path, model = 'both') => send(path, { ...(path === RESPONSES ? { input: 'hi' } : prompt()), model, stream: true });
const completed = named({ type: 'response.completed', response: { output: [], usage: { input_tokens: 1, output_tokens: 1 } } });
const started = named({ type: 'message_start', message: { usage: { input_tokens: 7, output_tokens: 0 } } });
for (const [path, failure, answer] of [
  [CHAT, events(role + data({ error: { message: 'out of memory' } })), good],
  [CHAT, events(role), good],
  [CHAT, (response) => begin(response).write(role, () => response.destroy()), good],
  [CHAT, () => {}, good],
  [CHAT, (response) => begin(response).flushHeaders(), good],
  [CHAT, (response) => begin(response).write(`: keepalive\n\n${role}`), good],
  [CHAT, answers(200, overloaded), good],
  [CHAT, answers(424, {}), good],
  [CHAT, answers(400, { error: { message: 'Your credit balance is too low.' } }), good],
  [MESSAGES, events(started + named({ type: 'ping' }) + named(overloaded)), started + named({ type: 'message_stop' })],
  [RESPONSES, events(failedWith('server_error')), completed],
]) {
  await reset({ first_byte_timeout: '2s' });
  script.push(failure, events(answer));
  const { model, text } = await ok(stream(path));
  assert.deepEqual([model, asked(), text], ['b__m', 'ab', answer.replace(data({ choices: [], usage: { prompt_tokens: 100, completion_tokens: 20 } }), '')], `${failure}`);
  assert.equal((await health()).a__m, 'failing');
}
// None of these attempts has generated anything.
await settled();
assert.deepEqual((await costs()).filter(({ estimated, micros }) => estimated && micros > 100), []);

// The target that answered keeps the conversation, although the one that failed had read it from its cache.
await reset();
const turn = (...texts) => send(MESSAGES, { ...prompt(), ...both, stream: true, messages: texts.map((content, n) => ({ role: n % 2 ? 'assistant' : 'user', content })) });
const cached = named({ type: 'message_start', message: { usage: { input_tokens: 7, cache_read_input_tokens: 2_000, output_tokens: 0 } } });
const answered = events(started + named({ type: 'message_delta', usage: { output_tokens: 1 } }) + named({ type: 'message_stop' })), long = 'word '.repeat(2_000);
script.push(events(cached + named(overloaded)), answered, answered);
await ok(turn(long));
await settled();
await ok(turn(long, 'ok', 'go on'));
assert.equal(asked(), 'abb');

// After content, or if the request is at fault, the client gets the provider's own events.
await reset();
for (const [path, text] of [[CHAT, role + delta('ok') + data(overloaded)], [RESPONSES, failedWith('context_length_exceeded')]]) {
  script.push(events(text));
  assert.deepEqual([(await ok(stream(path))).text, asked()], [text, 'a']);
}

// If all fail, the client learns whether and when to retry.
await own('model alias set three a__m b__m c__m --wait');
const quota = answers(429, {}, { 'x-should-retry': 'false' });
for (const [failures, status, retryAfter] of [
  [[limited(9), limited(4), answers(401, {})], 429, '4'],
  [[limited(3_600), answers(503, {}), answers(500, {})], 503, null],
  [[answers(404, {}), quota, answers(500, {})], 500, null],
  [[answers(429, { error: { code: 'insufficient_quota' } }), answers(503, {}), answers(500, {})], 503, null],
  [[answers(401, {}), events(named(overloaded)), answers(403, {})], 503, null],
]) {
  await reset();
  script.push(...failures);
  const answer = await stream(MESSAGES, 'three');
  assert.deepEqual([answer.status, answer.headers.get('retry-after'), asked()], [status, retryAfter, 'abc']);
}

// A target that does not answer is not worth waiting for once the client can retry.
await reset({ first_byte_timeout: '2s' });
script.push(() => {}, events(good), limited(3));
await ok(stream(CHAT));
assert.deepEqual([(await stream(CHAT)).status, asked()], [429, 'abb']);
script.push(() => {});
await refused(stream(CHAT, 'c/m'), 504, 'upstream_timeout', true);

// Clients that give up before the gateway does also open the circuit.
await reset();
script.push(...Array(3).fill(() => {}));
await Promise.all([true, false, true].map((stream) => assert.rejects(chat({ ...both, stream }, { signal: AbortSignal.timeout(8_000) }))));
await until(async () => /gave up \(3 in a row\)/.test(await ctlText(`upstream health --tenant ${tenant}`)));
assert.equal((await ok(chat(both))).model, 'b__m');

// A provider that comes first in the alphabet, or before a shared one, is still only a fallback.
await reset();
await put({ upstreams: [provider('0')] });
assert.equal((await ok(chat({ model: 'm' }))).model, 'a__m');
await own(`model provider add mine --preset vllm --url ${url} --model echo --no-test --wait`);
assert.equal((await ok(chat({ model: 'echo' }))).model, 'demo-model__echo');
process.exit();
