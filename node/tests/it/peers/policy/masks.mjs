// Masks from a file, as the official clients of both eras and the audit trail show them.
import assert from 'node:assert/strict';
import { NEW, OLD, apply, ask, at, binary, coded, connect, ctl, ctlText, folder, port, run, said, until } from '../mcp/kit.mjs';
import { form, serve, text, tool } from '../mcp/server.mjs';

const tenant = 'masks';
const customers = [1, 2, 3].map((id) => ({ id, ssn: `SECRET-${id}`, age: 40 + id }));
const left = { customers: [1, 2].map((id) => ({ id, age: '[masked]' })) };
const row = { type: 'object', required: ['id', 'ssn'], properties: { age: { type: 'integer' } } };
const outputSchema = { type: 'object', required: ['customers'], properties: { customers: { type: 'array', items: row } } };
const structured = (value) => ({ ...text(JSON.stringify(value, null, 2)), structuredContent: value });
const tools = {
  find: tool({ outputSchema }, (_, { notify }) => (notify('message', { level: 'info', data: 'SECRET' }), structured({ customers }))),
  drifted: tool({ outputSchema }, () => structured({ customers: [{ id: 1, social: 'SECRET' }] })),
  unchecked: tool({ outputSchema: { type: 'object', propertyNames: { pattern: '(s).*\\1' } } }, () => structured({ customers })),
  guarded: () => structured({ customers }),
  prose: () => text('Her number is SECRET.'),
  large: () => structured({ note: 'x'.repeat(20000) }),
  asks: async (_, { ask }) => text(JSON.stringify(await ask({ who: form({ SECRET: { type: 'string' } }) }))),
  slow: (_, { task }) => task(async () => structured({ customers })),
};
const [old, modern] = await Promise.all([OLD, NEW].map((version) => serve(version, { tools })));
await ctl(`tenant create ${tenant} --name Masks --wait`);
await apply({
  principals: ['ann', 'dpo'].map((id) => ({ id })),
  roles: [{ id: 'privacy', permissions: ['ToolAll'] }],
  grants: [{ principal: 'ann', role: 'developer' }, { principal: 'dpo', role: 'developer' }, { principal: 'dpo', role: 'privacy' }],
  upstreams: [{ id: 'old', transport: { http: old.url } }, { id: 'new', transport: { http: modern.url } }],
  restrictions: [{ id: 'ask', tools: '*__guarded', everyone: true, require_approval: true, approvers: { roles: ['privacy'] } }],
}, tenant);
const keyOf = async (who) => (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key;
const [key, spared] = await Promise.all(['ann', 'dpo'].map(keyOf));
const capabilities = { extensions: { 'io.modelcontextprotocol/tasks': {} } };
const withTasks = (method, params) => ask(at(1, '/mcp'), method, params, { key, capabilities });
const { taskId } = await withTasks('tools/call', { name: 'new__slow' });
assert(taskId);
const earlier = await withTasks('tools/call', { name: 'old__guarded' });

await apply({
  masks: [{
    id: 'customer-data', tools: '*', roles: ['developer'], except_roles: ['privacy'], remove: ['/customers/*/ssn'],
    mask: ['/customers/*/age'], rows: ['/customers'], rows_max: 2, bytes_max: 10000, check_schema: true,
  }],
}, tenant);
await assert.rejects(withTasks('tasks/get', { taskId }), coded('answer_not_checked'));
assert.deepEqual((await withTasks('tools/call', { name: 'new__slow' })).structuredContent, left);

// A call that waits for its approval as a task gets a masked result, unless the task predates the mask.
await assert.rejects(withTasks('tasks/get', { taskId: earlier.taskId }), coded('answer_not_checked'));
const parked = await withTasks('tools/call', { name: 'new__guarded' });
const poll = () => withTasks('tasks/get', { taskId: parked.taskId });
assert.equal((await poll()).status, 'working');
const env = { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: spared };
await run(binary, ['ctl', 'approval', 'approve', parked._meta['only1mcp/approval'].id, '--wait'], { env });
await until(async () => (await poll()).status === 'completed');
assert.deepEqual((await poll()).result.structuredContent, left);

const takenOut = { 'mask /customers/*/age': 2, 'remove /customers/*/ssn': 2, 'rows /customers': 1 };
for (const version of [OLD, NEW]) {
  const heard = [], answers = { 'elicitation/create': (asked) => (heard.push(asked), { action: 'decline' }) };
  const client = await connect('/mcp', { key, version, capabilities: { elicitation: {} }, answers });
  client.fallbackNotificationHandler = (notification) => heard.push(notification);
  // From here on the client holds answers against the schemas that it was shown.
  await client.listTools();
  for (const upstream of ['old', 'new']) {
    const result = await client.call(`${upstream}__find`);
    assert.deepEqual([result.structuredContent, JSON.parse(said(result))], [left, left]);
    assert.deepEqual(result._meta['only1mcp/taken_out'], takenOut);
    assert.match(said(await client.call(`${upstream}__prose`)), /^\[withheld/);
    assert.deepEqual((await client.call(`${upstream}__unchecked`)).structuredContent, left);
    await assert.rejects(client.call(`${upstream}__drifted`), coded('answer_breaks_schema'));
    await assert.rejects(client.call(`${upstream}__large`), coded('answer_too_large'));
    heard.push(await client.call(`${upstream}__asks`).catch((error) => error.message));
  }
  assert.doesNotMatch(JSON.stringify(heard), /SECRET/);
  await client.close();
}

const whole = await connect('/mcp', { key: spared });
assert.deepEqual((await whole.listTools()).tools.find(({ name }) => name === 'old__find').outputSchema, outputSchema);
assert.deepEqual((await whole.call('old__find')).structuredContent, { customers });

const trail = () => ctlText(`audit query --tenant ${tenant} --limit 0 --output json`);
for (const what of ['remove /customers/*/ssn', 'answer_too_large']) {
  await until(async () => (await trail()).includes(`taken_out ${what}`));
}
const unchecked = 'rule=mask:customer-data action=observe place=results kind=not_checked count=1 pointer=schema_pattern';
await until(async () => (await trail()).includes(unchecked));
assert.doesNotMatch(await trail(), /SECRET/);

await ctl(`delete mask customer-data --tenant ${tenant} --wait`);
assert.deepEqual((await ask(at(2, '/mcp'), 'tools/call', { name: 'old__find' }, { key })).structuredContent, { customers });
process.exit();
