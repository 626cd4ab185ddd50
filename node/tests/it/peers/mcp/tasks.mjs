// Tasks of the reference server (2025-11-25) and of a server of 2026-07-28, for clients of both eras, and when their node goes.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import * as fixture from './conformance_fixture.mjs';
import { IO, NEW, OLD, apply, ask, at, coded, connect, ctl, dev, keys, kit, offer, port, post, said, until } from './kit.mjs';
import { serve } from './server.mjs';

const env = { ...process.env, PORT: port(5), NODE_OPTIONS: `--import ${new URL('loopback.mjs', import.meta.url)}` };
const reference = spawn(`${kit}/bin/mcp-server-everything`, ['streamableHttp'], { env, stdio: 'ignore' });
process.on('exit', () => reference.kill());
await offer('jobs', (await serve(NEW, fixture)).url);
await offer('reference', at(5, '/mcp'));
await until(() => fetch(at(5)).catch(() => {}));

// Across eras the gateway waits for the task, and the client sees a call.
const asked = { capabilities: { elicitation: {} }, answers: { 'elicitation/create': () => ({ action: 'accept', content: { name: 'Ann' } }) } };
const old = await connect('/s/jobs/mcp', asked), research = { name: 'simulate-research-query', arguments: { topic: 'owls' } };
assert.match(said(await old.call('multi_input')), /Ann.*Ann/);
await assert.rejects(old.call('protocol_error_job'), { code: -32603 });
assert.match(said(await (await connect('/s/reference/mcp', { version: NEW })).callTool(research)), /owls/);

// Capabilities choose the home of a client without a session, so some lead to node 2.
let task, modern;
for (let n = 0; task?._meta['only1mcp/receipt'].node !== 2; n++) {
  modern = { capabilities: { extensions: { [`${IO}tasks`]: {} }, elicitation: {}, experimental: { [n]: {} } } };
  task = await ask(at(1, '/mcp'), 'tools/call', { name: 'jobs__confirm_delete' }, modern);
}
const get = (node, more) => ask(at(node, '/mcp'), 'tasks/get', { taskId: task.taskId }, { ...modern, ...more });
await assert.rejects(get(1, { key: keys.viewer }), coded('task_unknown'));
await apply({ denies: [{ id: 'jobs', subject: 'everyone', tools: 'jobs__*' }] });
await assert.rejects(get(1), coded('no_permission'));
await ctl('delete deny jobs --tenant acme --wait');

// A metered tool's usage is in its result, so its call waits for that.
const usage = [{ meter: 'call', counted: true }];
await apply({ meterings: ['jobs__slow_compute', `metered__${research.name}`].map((tools) => ({ id: tools, tools, provider: 'p', model: 'm', usage })) });
assert.equal(said(await ask(at(1, '/mcp'), 'tools/call', { name: 'jobs__slow_compute', arguments: { seconds: 0 } }, modern)), 'done');
await offer('metered', at(5, '/mcp'));
await ctl('upstream add piped --tenant acme --wait --no-try --arg stdio --command', `${kit}/bin/mcp-server-everything`);

const hello = { protocolVersion: OLD, capabilities: {}, clientInfo: { name: 'test', version: '1' } };
// A session is over on its home as soon as another node has answered DELETE.
for (let turn = 0; turn < 30; turn++) {
  const url = at(2 + turn % 2, '/mcp'), session = (await post(url, 'initialize', hello)).headers.get('mcp-session-id');
  await fetch(at(1, '/mcp'), { method: 'DELETE', headers: { authorization: `Bearer ${keys.developer}`, 'mcp-session-id': session } });
  assert.equal((await post(url, 'tools/list', {}, { session })).status, 404);
}
const metered = { session: (await post(at(1, '/s/metered/mcp'), 'initialize', hello)).headers.get('mcp-session-id') };
const awaited = (await ask(at(2, '/s/metered/mcp'), 'tools/call', { ...research, task: {} }, metered)).task;
assert.match(said(await ask(at(3, '/s/metered/mcp'), 'tasks/result', { taskId: awaited.taskId }, metered)), /owls/);
const session = (await post(at(2, '/s/reference/mcp'), 'initialize', hello)).headers.get('mcp-session-id');
const inSession = (node, method, params) => ask(at(node, '/s/reference/mcp'), method, params, { session });
const { taskId } = (await inSession(1, 'tools/call', { ...research, task: { ttl: 60000 } })).task;
assert.equal((await inSession(3, 'tasks/get', { taskId })).taskId, taskId);

const piped = (method, params) => ask(at(1, '/mcp'), method, params, { session });
const ofProcess = (await piped('tools/call', { ...research, name: `piped__${research.name}`, task: {} })).task;

process.kill(dev.nodes[1].pid, 'SIGTERM');
await until(() => fetch(at(2, '/health/live')).then(() => false, () => true));
assert.deepEqual((await inSession(1, 'tasks/list')).tasks.map((one) => one.taskId), [taskId]);
await assert.rejects(piped('tasks/get', ofProcess), coded('task_unknown'));
const result = await inSession(3, 'tasks/result', { taskId });
const counted = "SELECT tokens FROM delivered_tokens WHERE kind = 'task_result' AND backend_server = 'reference'";
await until(async () => (await ctl('sql --tenant acme', counted))[0]?.tokens > 50);
assert.match(said(result), /owls/);
assert.equal(result._meta[`${IO}related-task`].taskId, taskId);
assert.equal((await get(3)).status, 'input_required');
await ask(at(1, '/mcp'), 'tasks/update', { taskId: task.taskId, inputResponses: { confirm: { action: 'accept' } } }, modern);
assert.match(said((await get(3)).result), /accept/);
process.exit();
