// Streams that complete, break, lose their client, or lose their right.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { reply, until } from '../mcp/kit.mjs';
import { COST, DONE, END, SECRET, bob, chat, costOf, costs, data, delta, keyOf, open, own, provider, put, script, seen, usage } from './kit.mjs';

const charged = async (stream) => { const { micros, estimated } = await costOf(stream); return [micros, estimated]; };
async function isEstimated(stream) {
  const [micros, estimated] = await charged(stream);
  assert(estimated && micros >= 1_000 && micros < 1_500, `400 characters cost ${micros}`);
}

// A hosted provider finishes an answer that is not streamed, so the node waits for its usage.
const hosted = provider('a');
await put({ upstreams: [{ ...hosted, models: { ...hosted.models, preset: 'openai' } }] });
const client = new AbortController(), waiting = new Promise((resolve) => script.push(resolve));
chat({}, { signal: client.signal }).catch(() => {});
const late = await waiting;
client.abort();
await sleep(200);
reply(late, 200, { usage });
await until(async () => (await costs()).length);
assert.equal((await costs())[0].micros, COST);

// Its silence may be reasoning, which must not be free.
const silent = await open();
await sleep(1_500);
silent.abort();
await silent.closed;
const [afterSilence, isMarked] = await charged(silent);
assert(isMarked && afterSilence >= 2_500 && afterSilence <= 40_100, `400 characters and a pause cost ${afterSilence}`);
await put({ upstreams: [provider('a')] });

for (const [more, end] of [[{}, DONE], [{ stream_options: { include_usage: true } }, END]]) {
  const stream = await open(more);
  assert.equal(seen.at(-1).body.stream_options.include_usage, true);
  for (const character of `: ping\n\n${END}`) stream.server.write(character);
  stream.server.end();
  assert.deepEqual([await stream.rest(), await charged(stream)], [`: ping\n\n${end}`, [COST, false]]);
}

for (const [fail, expected] of [
  [(server) => server.destroy(), /upstream_failed/],
  [(server) => server.end('data: {"choi'), /^data: {"error".*ended early/],
  [(server) => server.end(data({ error: { message: SECRET } })), /^data: {"error":{"message":"\[redacted\]"}}\n\n$/],
]) {
  const stream = await open({ model: 'both' }), requests = seen.length;
  fail(stream.server);
  assert.match(await stream.rest(), expected);
  await isEstimated(stream);
  assert.equal(seen.length, requests, 'a fallback after the first byte');
}

const abandoned = await open();
abandoned.abort();
await abandoned.closed;
await isEstimated(abandoned);

const key = await keyOf('ann'), unaffected = await open();
for (const [options, revoke] of [
  [{ key }, () => own(`key revoke ${key.split('_')[1]} --wait`)],
  [{ key: bob }, () => put({ roles: [{ id: 'second', permissions: ['ModelUse(a__*)'] }] })],
  [{}, () => put({ upstreams: [provider('b', { enabled: false })] })],
]) {
  const stream = await open({ model: 'b/m' }, { ...options, node: 2 });
  await revoke();
  stream.server.write(delta('late'));
  assert.match(await stream.rest(), /^data: {"error".*revoked_in_flight.*\n\n$/);
  await stream.closed;
  await isEstimated(stream);
}
unaffected.server.end(END);
assert.equal(await unaffected.rest(), DONE);
process.exit();
