// A call that needs an approval, as each kind of client sees it. At the end the node that parked a task is killed.
import assert from 'node:assert/strict';
import { IO, NEW, OLD, apply, ask, at, balancer, binary, coded, connect, ctl, dev, folder, kit, port, post, require, run, said, until }
  from '../mcp/kit.mjs';
import { form, serve, text } from '../mcp/server.mjs';

const tenant = 'wait', ran = [], times = (what) => ran.filter((one) => one === what).length;
const work = ({ what }) => (ran.push(what), text(`did ${what}`));
const server = await serve(OLD, {
  tools: {
    drop: work, twice: work, once: work, hang: ({ what }) => new Promise(() => ran.push(what)),
    greet: async (_, { ask }) => text(`hello ${(await ask({ who: form() })).who.content.name}`),
  },
});
const transport = { http: server.url }, asks = (id, tools, more) =>
  ({ id, tools, everyone: true, require_approval: true, approvers: { principals: ['boss'] }, ...more });
await ctl(`tenant create ${tenant} --name Waiting --wait`);
await apply({
  providers: [{ id: 'own', type: 'password', address: at(1) }],
  principals: ['ann', 'bob', 'boss'].map((id) => ({ id })),
  grants: ['ann', 'bob', 'boss'].map((principal) => ({ principal, role: 'developer' })),
  upstreams: [{ id: 'db', transport }, { id: 'pool', transport, session_mode: 'shared_stateless' }],
  virtual_servers: [{ id: 'db', upstream: 'db' }, { id: 'found', items: ['db__*'], tools_max: 1 }],
  restrictions: [asks('db', 'db__*'), asks('pool', 'pool__drop'), asks('second', 'db__twice'),
    { id: 'rare', tools: 'db__once', everyone: true, rate_limit: '1/day' }],
}, tenant);
const keyOf = async (who) => (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key;
const [key, bob, boss] = await Promise.all(['ann', 'bob', 'boss'].map(keyOf));

const as = (who, line, ...more) => run(binary, ['ctl', 'approval', ...line.split(' '), ...more], {
  env: { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: who },
});
const approve = (id) => as(boss, `approve ${id} --reason fine`);
const refuse = (id) => as(boss, `refuse ${id} --wait --reason`, 'not on a Friday');
const idIn = (message) => message.match(/\(approval ([\w-]+)/)[1];
const failure = (promise) => promise.then((result) => assert.fail(JSON.stringify(result)), (error) => error);
const named = (name, what) => ({ name, arguments: { what } });
const call = (node, name, what, options) => ask(at(node, '/mcp'), 'tools/call', named(name, what), { key, ...options });
const parked = async (...args) => {
  const error = await failure(call(...args));
  assert.equal(error.data?.code, 'approval_required', error.message);
  return error.data.approval.id;
};
const withTasks = { key, capabilities: { extensions: { [`${IO}tasks`]: {} }, elicitation: {} } };
const about = (node, method, { taskId }, more, options) => ask(at(node, '/mcp'), method, { taskId, ...more }, { ...withTasks, ...options });
// Other capabilities make other sessions, with homes of their own.
const elsewhere = (n) => ({ capabilities: { ...withTasks.capabilities, experimental: { [n]: {} } } });
const approvalOf = (task) => task._meta['only1mcp/approval'].id;
async function reaches(node, task, status) {
  let now;
  await until(async () => (now = await about(node, 'tasks/get', task)).status !== 'working');
  assert.equal(now.status, status, JSON.stringify(now));
  return now;
}

async function errorsSayHowToGoOn() {
  const { message, data: { approval } } = await failure(call(1, 'db__drop', 'plain'));
  for (const part of ['approval_required', `only1 approval wait ${approval.id}`, 'repeat the call', approval.link]) {
    assert(message.includes(part), message);
  }
  assert(message.includes(new Date(approval.ends_at_ms).toISOString().slice(0, 19)), message);
  assert.equal(await parked(2, 'db__drop', 'plain'), approval.id);
  const others = [await parked(3, 'db__drop', 'other'), await parked(3, 'db__drop', 'plain', { key: bob })];
  assert(!others.includes(approval.id));
  await approve(approval.id);
  await parked(1, 'db__drop', 'plain', { key: bob });
  assert.equal(said(await call(3, 'db__drop', 'plain')), 'did plain');
  assert.notEqual(await parked(2, 'db__drop', 'plain'), approval.id);
  assert.deepEqual([times('plain'), times('other')], [1, 0]);

  await refuse(others[0]);
  const refused = await failure(call(2, 'db__drop', 'other'));
  assert(coded('approval_refused')(refused) && refused.message.includes('not on a Friday'), refused.message);

  const sized = (bytes) => 'x'.repeat(bytes - '{"what":""}'.length);
  await parked(1, 'db__drop', sized(32 << 10));
  await assert.rejects(call(1, 'db__drop', sized((32 << 10) + 1)), coded('approval_too_large'));
  await assert.rejects(ask(at(1, `/t/${tenant}/mcp`), 'tools/call', named('db__drop', 'root'), { key: dev.root_key }),
    coded('approval_not_possible'));
  const asBob = await ctl(`principal run-as bob --tenant ${tenant} --reason test --wait`);
  await assert.rejects(call(1, 'db__drop', 'as bob', { key: asBob.key }), coded('approval_not_possible'));
}

async function openApprovalsAreBounded() {
  const ends = await Promise.all(Array.from({ length: 33 }, (_, n) => failure(call(1 + n % 3, 'pool__drop', n, { key: boss }))));
  assert.deepEqual(ends.map(({ data }) => data.code).sort(), [...Array(32).fill('approval_required'), 'approvals_exhausted']);
}

async function aStandingApprovalRunsEachTaskOnce() {
  const own = { key: bob }, task = await call(1, 'pool__drop', 'standing', { ...withTasks, ...own });
  await as(boss, `approve ${approvalOf(task)} --reason fine --standing 2h`);
  const get = (n) => about(n, 'tasks/get', task, {}, { ...own, ...elsewhere(n) });
  await Promise.all([1, 2, 3].map((n) => until(async () => (await get(n)).status === 'completed')));
  assert.equal(times('standing'), 1);
  assert.equal(said(await call(2, 'pool__drop', 'anything', own)), 'did anything');
}

async function ofRacingCallsOneRuns() {
  const ids = await Promise.all([1, 2, 3].map((node) => parked(node, 'pool__drop', 'race')));
  assert.equal(new Set(ids).size, 1);
  await as(boss, `approve ${ids[0]} --reason fine --wait`);
  const ends = await Promise.all([1, 2, 3, 1, 2, 3].map((node) => call(node, 'pool__drop', 'race').then(said, (error) => error.data.code)));
  assert.deepEqual(ends.sort(), [...Array(5).fill('approval_required'), 'did race']);
  assert.equal(times('race'), 1);
}

async function clientsAreAskedAndGoOn(version) {
  let asked = [], answer;
  const answers = { 'elicitation/create': async ({ params }) => (asked.push(params), answer(params)) };
  const client = await connect('/mcp', { key, version, capabilities: { elicitation: {} }, answers });
  const accepting = (decide) => ({ message }) => (decide(idIn(message)), { action: 'accept', content: {} });

  // Two rules ask, one after the other.
  answer = accepting(approve);
  assert.equal(said(await client.call('db__twice', { what: `twice ${version}` })), `did twice ${version}`);
  assert.deepEqual(asked.map(({ message }) => message.match(/rule (\S+)/)[1].replace(/.*\W/, '')), ['db', 'second']);

  // The upstream's own questions follow.
  answer = (params) => params.message === 'Who?' ? { action: 'accept', content: { name: version } } : accepting(approve)(params);
  assert.equal(said(await client.call('db__greet', { version })), `hello ${version}`);

  // A call of a shared upstream runs on any node, and the answer arrives at another.
  answer = () => ({ action: 'decline' });
  const declined = await failure(client.call('pool__drop', { what: `pool ${version}` }));
  assert.equal(declined.data.code, 'approval_required');
  answer = accepting(refuse);
  await assert.rejects(client.call('pool__drop', { what: `pool ${version}` }), /not on a Friday/);
  assert.equal(idIn(asked.at(-1).message), declined.data.approval.id);
  answer = accepting((id) => as(key, `withdraw ${id}`));
  await assert.rejects(client.call('db__drop', { what: `gone ${version}` }), coded('approval_ended'));

  // The page, through the search of a virtual server.
  const opener = await connect('/s/found/mcp', { key, version, capabilities: { elicitation: { url: {} } }, answers });
  assert.match(said(await opener.call('find_tools', { query: 'drop' })), /db__drop/);
  answer = ({ url }) => (approve(url.match(`/t/${tenant}/approvals/(.+)$`)[1]), { action: 'accept' });
  assert.equal(said(await opener.call('call_tool', named('db__drop', `page ${version}`))), `did page ${version}`);
  assert.deepEqual(['twice', 'pool', 'gone', 'page'].map((what) => times(`${what} ${version}`)), [1, 0, 0, 1]);
}

async function tasksOfSessions() {
  const { Client } = require('@modelcontextprotocol/sdk/client/index.js');
  const { StreamableHTTPClientTransport } = require('@modelcontextprotocol/sdk/client/streamableHttp.js');
  const { CallToolResultSchema, CreateTaskResultSchema, ElicitRequestSchema } = require('@modelcontextprotocol/sdk/types.js');
  const client = new Client({ name: 'test', version: '1' }, { capabilities: { elicitation: {} } });
  client.setRequestHandler(ElicitRequestSchema, () => ({ action: 'accept', content: { name: 'Ann' } }));
  await client.connect(new StreamableHTTPClientTransport(new URL(`${await balancer(key)}/s/db/mcp`)));
  const { tasks } = client.experimental;
  const begin = async (name, what) =>
    (await client.request({ method: 'tools/call', params: { ...named(name, what), task: {} } }, CreateTaskResultSchema)).task;

  const [greeting, dropped] = [await begin('greet', 'old'), await begin('drop', 'cancelled')];
  assert.deepEqual((await tasks.listTasks()).tasks.map(({ status }) => status), ['working', 'working']);
  const result = tasks.getTaskResult(greeting.taskId, CallToolResultSchema);
  await approve(idIn(greeting.statusMessage));
  assert.equal(said(await result), 'hello Ann');
  assert.equal((await tasks.getTask(greeting.taskId)).status, 'completed');
  assert.equal(said(await tasks.getTaskResult(greeting.taskId, CallToolResultSchema)), 'hello Ann');

  assert.equal((await tasks.cancelTask(dropped.taskId)).status, 'cancelled');
  await assert.rejects(approve(idIn(dropped.statusMessage)));
  assert.equal((await tasks.getTask(dropped.taskId)).status, 'cancelled');
}

async function tasksWithoutSessions() {
  const { CreateTaskResultV2Schema, GetTaskResultV2Schema } =
    await import(`${kit}/mcp-node/node_modules/@modelcontextprotocol/ext-tasks/dist/core/v2/index.js`);
  const begin = async (name, what) => CreateTaskResultV2Schema.parse(await call(1, name, what, withTasks));
  const [twice, refused, greeting, hanging] =
    await Promise.all([['twice', 'task'], ['drop', 'no task'], ['greet', 'new'], ['hang', 'hang']].map(([name, what]) => begin(`db__${name}`, what)));
  await assert.rejects(about(2, 'tasks/get', twice, {}, { key: bob }), coded('task_unknown'));
  await Promise.all([refuse(approvalOf(refused)), ...[twice, greeting, hanging].map((task) => approve(approvalOf(task)))]);
  assert.equal(GetTaskResultV2Schema.parse(await reaches(2, refused, 'failed')).error.data.approval.reason, 'not on a Friday');

  let second;
  await until(async () => (second = (await about(3, 'tasks/get', twice))._meta['only1mcp/approval']));
  await approve(second.id);
  await Promise.all([1, 2, 3].map((n) => until(async () => (await about(n, 'tasks/get', twice, {}, elsewhere(n))).status !== 'working')));
  for (const n of [1, 2, 3]) assert.equal(said(GetTaskResultV2Schema.parse(await about(n, 'tasks/get', twice, {}, elsewhere(n))).result), 'did task');
  assert.equal(times('task'), 1);

  const [question] = Object.keys(GetTaskResultV2Schema.parse(await reaches(1, greeting, 'input_required')).inputRequests);
  await about(2, 'tasks/update', greeting, { inputResponses: { [question]: { action: 'accept', content: { name: 'Bo' } } } });
  assert.equal(said((await reaches(3, greeting, 'completed')).result), 'hello Bo');

  await until(async () => (await about(1, 'tasks/get', hanging)) && times('hang'));
  await about(2, 'tasks/cancel', hanging, {}, elsewhere(2));
  await until(() => server.seen.includes('notifications/cancelled'));
  await reaches(3, hanging, 'cancelled');
}

await Promise.all([
  errorsSayHowToGoOn(), openApprovalsAreBounded(), ofRacingCallsOneRuns(), ...[OLD, NEW].map(clientsAreAskedAndGoOn),
  tasksOfSessions(), tasksWithoutSessions(), aStandingApprovalRunsEachTaskOnce(),
]);

// Parked calls hold no limit. All else is decided when one runs, and if it is refused then it keeps its approval.
await Promise.all([[1, 'later'], [2, 'too late']].map(async ([node, what]) => approve(await parked(node, 'db__once', what))));
await apply({ denies: [{ id: 'stop', subject: 'everyone', tools: 'db__once' }] }, tenant);
await assert.rejects(call(2, 'db__once', 'later'), coded('explicit_deny'));
await ctl(`delete deny stop --tenant ${tenant} --wait`);
assert.equal(said(await call(2, 'db__once', 'later')), 'did later');
await assert.rejects(call(2, 'db__once', 'too late'), coded('budget_exceeded'));

// A task outlasts the node that parked it, and so does a result the node that ran its call.
const hello = { protocolVersion: OLD, capabilities: {}, clientInfo: { name: 'test', version: '1' } };
const session = (await post(at(3, '/mcp'), 'initialize', hello, { key })).headers.get('mcp-session-id');
const inSession = (node, method, params) => ask(at(node, '/mcp'), method, params, { key, session });
const begin = async (what) => (await inSession(3, 'tools/call', { ...named('db__drop', what), task: {} })).task;
const [done, open] = [await begin('before'), await begin('after')];
await approve(idIn(done.statusMessage));
assert.equal((await inSession(3, 'tasks/result', { taskId: done.taskId }))._meta['only1mcp/receipt'].node, 3);
process.kill(dev.nodes[2].pid, 'SIGKILL');
await until(() => approve(idIn(open.statusMessage)).then(() => true, (error) => /approved already/.test(error.stderr)));
assert.equal(said(await inSession(1, 'tasks/result', { taskId: open.taskId })), 'did after');
assert.equal(said(await inSession(2, 'tasks/result', { taskId: done.taskId })), 'did before');
assert.deepEqual([times('before'), times('after')], [1, 1]);
process.exit();
