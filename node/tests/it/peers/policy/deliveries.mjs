// Content that is read after its call is checked then, and exposes the key that reads it.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { IO, NEW, OLD, apply, ask, at, binary, coded, ctl, folder, port, post, run, said, until } from '../mcp/kit.mjs';
import { form, serve, text } from '../mcp/server.mjs';

const tenant = 'deliveries', url = at(1, '/mcp'), page = () => text('{"by":"outsider"}');
const write = (line) => ctl(`${line} --tenant ${tenant} --wait`);
const exposures = () => ctl(`flow list --tenant ${tenant}`);
const clear = async () => Promise.all((await exposures()).map((one) => write(`flow clear ${one.key_id}`)));
const tools = {
  job: (_, { task }) => task(async () => page()),
  guarded: page,
  streamed: (_, { notify }) => (notify('message', { level: 'error', data: 'outsider' }), page()),
  asking: (_, context) => context.ask({ who: form() }).then(page),
  slow: () => until(async () => (await clear()).length).then(() => sleep(250)).then(page),
  send: () => text('sent'),
};
await ctl(`tenant create ${tenant} --name Deliveries --tier enterprise --wait`);
const ann = { principals: [{ id: 'ann' }], grants: [{ principal: 'ann', role: 'developer' }] };
await apply({
  principals: [...ann.principals, { id: 'boss' }],
  grants: [...ann.grants, { principal: 'boss', role: 'admin' }],
  upstreams: [{ id: 'up', transport: { http: (await serve(NEW, { tools })).url } }],
  tool_labels: [
    { id: 'in', tools: ['*'], except_tools: ['up__send'], labels: ['untrusted'] }, { id: 'out', tools: ['up__send'], labels: ['outward'] },
  ],
  denies: [{ id: 'flow', tools: '*', subject: 'everyone', when: { labels: ['outward'], exposed_to: ['untrusted'] } }],
  restrictions: [{ id: 'guarded', tools: 'up__guarded', everyone: true, require_approval: true }],
}, tenant);
const newKey = async (principal) => (await write(`key create --principal ${principal}`)).key;
const [first, second, third, boss] = await Promise.all(['ann', 'ann', 'ann', 'boss'].map(newKey));
const capabilities = { extensions: { [`${IO}tasks`]: {} }, elicitation: {} };
const call = (key, tool, more) => ask(url, 'tools/call', { name: `up__${tool}`, ...more }, { key, capabilities });
const get = (key, { taskId }) => ask(url, 'tasks/get', { taskId }, { key, capabilities });
const send = (key) => ask(at(2, '/mcp'), 'tools/call', { name: 'up__send' }, { key });
const assertExposed = (key) => assert.rejects(send(key), coded('explicit_deny'));
const small = { arguments: { table: 'pay' } };
const onTable = (id, equals) => ({ denies: [{ id, tools: '*', subject: 'everyone', when: { arguments: [{ pointer: '/table', equals }] } }] });

// A task of the upstream. Polling adds one event for the new key, and none for the one that is exposed.
const job = await call(first, 'job', small);
await send(second);
for (const key of [first, second, second]) assert.match(said((await get(key, job)).result), /outsider/);
await assertExposed(second);
const granted = await ctl(`audit query --tenant ${tenant} --kind AccessGranted --limit 0`);
assert.equal(granted.filter(({ event }) => event.resource.id === 'up__job').length, 1);
assert.equal((await ctl(`audit query --tenant ${tenant} --where action=admin.api_key.expose`)).length, 1);

// A result that is kept after its approval. Waiting for it exposes nobody.
const kept = await call(first, 'guarded', small);
await get(third, kept);
await send(third);
const env = { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: boss };
await run(binary, ['ctl', 'approval', 'approve', kept._meta['only1mcp/approval'].id, '--wait'], { env });
await until(async () => (await get(first, kept)).status === 'completed');
assert.match(said((await get(third, kept)).result), /outsider/);
await assertExposed(third);

// After a clear: a resumed stream, a call that waited for input, and a call that was still running.
const hello = { protocolVersion: OLD, capabilities: {}, clientInfo: { name: 'test', version: '1' } };
const session = (await post(url, 'initialize', hello, { key: first })).headers.get('mcp-session-id');
const [, start] = (await (await post(url, 'tools/call', { name: 'up__streamed', ...small }, { key: first, session })).text()).match(/^id: (.*)/m);
const headers = { authorization: `Bearer ${first}`, accept: 'text/event-stream', 'mcp-session-id': session, 'last-event-id': start };
const resume = async () => (await fetch(at(3, '/mcp'), { headers })).text();
const { requestState } = await call(second, 'asking');
await clear();
await call(third, 'slow');
assert.match(await resume(), /outsider/);
assert.match(said(await call(second, 'asking', { requestState, inputResponses: { who: { action: 'accept' } } })), /outsider/);
await Promise.all([first, second, third].map(assertExposed));

// Rules that came after the call.
for (const [records, name, code] of [
  [{ masks: [{ id: 'late', tools: '*', remove: ['/by'] }] }, 'mask', 'answer_not_checked'],
  [{ inspection_rules: [{ id: 'late', tools: '*', patterns: ['outsider'], action: 'mask' }] }, 'inspection_rule', 'answer_not_checked'],
  [{ denies: [{ id: 'late', tools: '*', subject: 'everyone' }] }, 'deny', 'no_permission'],
  [{ data_declarations: [{ id: 'late', tools: ['up__*'], data_class: 'phi_data' }] }, 'data_declaration', 'agreement_required'],
  [onTable('late', 'pay'), 'deny', 'no_permission'],
]) {
  await apply(records, tenant);
  for (const task of [job, kept]) await assert.rejects(get(first, task), coded(code));
  const replayed = await resume();
  assert(replayed.includes(code) && !replayed.includes('outsider'), replayed);
  await write(`delete ${name} late`);
}

const declaration = { id: 'late', tools: ['up__*'], data_class: 'personal_data', purposes: ['support'], require_purpose: true };
await apply({ data_declarations: [declaration] }, tenant);
const getFor = (purpose) => ask(url, 'tasks/get', { taskId: job.taskId }, { key: first, capabilities, headers: { 'x-only1mcp-purpose': purpose } });
await getFor('support');
await assert.rejects(getFor('marketing'), coded('purpose_required'));
await write('delete data_declaration late');

// A condition that the arguments pass withholds nothing. Those beyond 512 bytes pass only what they passed at the call.
await apply(onTable('early', 'keys'), tenant);
const padded = (bytes) => call(first, 'job', { arguments: { table: 'pay', pad: 'x'.repeat(bytes - '{"table":"pay","pad":""}'.length) } });
const [fitting, ...large] = await Promise.all([512, 513, 20_000].map(padded));
for (const task of [job, kept, ...large]) assert.match(said((await get(first, task)).result), /outsider/);
assert.match(await resume(), /outsider/);
await apply(onTable('late', 'logs'), tenant);
await get(first, fitting);
for (const task of large) await assert.rejects(get(first, task), coded('no_permission'));

// A later holder of the principal's id.
for (const { id } of await ctl(`grant list --tenant ${tenant} --principal ann`)) await write(`delete grant ${id}`);
await write('delete principal ann');
await apply(ann, tenant);
await assert.rejects(get(await newKey('ann'), job), coded('task_unknown'));
process.exit();
