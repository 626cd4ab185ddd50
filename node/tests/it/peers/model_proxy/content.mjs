// Recordings of answers that the gateway withholds, and error pages under inspection.
import assert from 'node:assert/strict';
import { until } from '../mcp/kit.mjs';
import { END, ann, answers, begin, chat, costOf, data, delta, keyOf, ok, open, own, prompt, provider, put, receipt, refused, script, seen, send } from './kit.mjs';

await put({
  roles: [{ id: 'analyst', permissions: ['AuditView', 'RecordingView'] }],
  grants: [{ principal: 'eve', role: 'analyst' }],
  recording_rules: [{ id: 'all', tools: '*' }],
  inspection_rules: [{ id: 'badges', tools: 'b__*', patterns: ['HUSH-[0-9]+'], action: 'refuse' }],
});
const analyst = await keyOf('eve'), key = await keyOf('ann'), inspected = { model: 'b/m', stream: true };
async function recorded(answer, status) {
  let result;
  await until(async () => {
    ({ result } = await own(`recording show ${receipt(answer).call} --key ${analyst}`));
    return Number(result.audit_index) && result.status === status;
  });
  return result.text;
}

const revoked = await open({}, { key });
await own(`key revoke ${key.split('_')[1]} --wait`);
assert.match(await revoked.rest(), /revoked_in_flight/);
assert.equal(await recorded(revoked, 'recorded'), delta('x'.repeat(400)));

let server;
script.push((response) => (server = begin(response)).write(delta('word '.repeat(200))));
const late = await chat(inspected), reader = late.body.getReader();
const next = async () => Buffer.from((await reader.read()).value).toString(), delivered = await next();
server.end(delta('HUSH-1') + END);
assert.match(await next(), /^data: {"error".*content_not_allowed/);
assert.equal(await recorded(late, 'recorded'), delivered);

script.push((response) => begin(response).end(delta('HUSH-1') + END));
await recorded(await ok(chat(inspected)), 'no_result');

for (const [status, page] of [[503, '<html>busy</html>'], [429, 'Too Many Requests'], [503, '']]) {
  script.push((response) => response.writeHead(status).end(page));
  const answer = await chat(inspected);
  assert.deepEqual([answer.status, await answer.text()], [status, page]);
}
script.push(answers(503, 'HUSH-1'));
await refused(chat(inspected), 403, 'content_not_allowed');

// A key that is echoed under status 200.
const keyed = (secret) => put({ upstreams: [provider('a', { headers: { Authorization: `Bearer ${secret}` } })] });
const streams = (text) => (response) => begin(response).end(text), REAL = 'sample/key+0123456789';
const generated = (content) => [[answers(200, { choices: [{ message: { content } }] }), false], [streams(delta(content) + END), true]];
async function echoes([handler, stream], outcome, path = 'chat/completions', expected = /key \[redacted\]/) {
  script.push(handler);
  const answer = await ok(send(`/v1/${path}`, { model: 'a/m', stream }));
  for (const text of [answer.text, await recorded(answer, 'recorded')]) assert.match(text, expected);
  await costOf(answer);
  const ended = (await own('audit query --kind DataAccess')).find(({ event }) => event.call === receipt(answer).call);
  assert.equal(ended.outcome, outcome);
}
await keyed(REAL);
for (const one of generated(`key ${REAL}`)) await echoes(one, 'success');
for (const error of [{ object: 'error', message: `key ${REAL}` }, { detail: `key ${REAL}` }]) {
  await echoes([answers(200, error), false], 'failure');
  await echoes([streams(delta('some words') + data(error)), true], 'failure');
  await echoes([streams(data(error)), true], 'failure', 'responses');
}
await echoes([streams(delta('key ') + delta(REAL.slice(0, 9)) + delta(REAL.slice(9)) + END), true], 'success', undefined, /"key ".*"".*"\[redacted\]"/s);

// The caller's key does not reach the provider, and a password in a prompt does not reach the recording.
const quoting = await ok(chat(prompt(`${ann} DB_PASSWORD=q7Lm2xVb9Rt4`)));
assert.equal(seen.at(-1).body.messages[0].content, '[redacted] DB_PASSWORD=q7Lm2xVb9Rt4');
await recorded(quoting, 'recorded');
assert.match((await own(`recording show ${receipt(quoting).call} --key ${analyst}`)).arguments.text, /DB_PASSWORD=\[masked:/);

await keyed('sk-no-key-required');
for (const [handler, stream] of generated('use sk-no-key-required')) {
  script.push(handler);
  assert.match((await ok(chat({ stream }))).text, /use sk-no-key-required/);
}
process.exit();
