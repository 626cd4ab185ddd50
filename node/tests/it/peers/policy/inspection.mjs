// Inspection rules as a client, the upstream, an approver and an analyst see them.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { IO, NEW, OLD, apply, ask, at, binary, coded, connect, ctl, ctlText, folder, port, run, said, until } from '../mcp/kit.mjs';
import { serve, text, tool } from '../mcp/server.mjs';

const tenant = 'inspection', reached = [];
const inputSchema = { type: 'object', required: ['note'], properties: { note: { type: 'string' }, limit: { type: 'integer' } } };
const tools = {
  save: tool({ inputSchema }, (args) => (reached.push(args), text('done'))),
  leak: (_, { notify, meta }) => {
    notify('progress', { progressToken: meta.progressToken, progress: 1, message: 'at HUSH-1' });
    return text(JSON.stringify({ badge: 'HUSH-2' }));
  },
  fail: () => Promise.reject({ error: { code: -32050, message: 'no HUSH-3' } }),
  plans: () => text('EMBARGOED until Monday'),
};
const upstream = await serve(OLD, { tools });
await ctl(`tenant create ${tenant} --name Inspection --tier enterprise --wait`);
await apply({
  principals: ['ann', 'dpo'].map((id) => ({ id })),
  roles: [{ id: 'privacy' }],
  grants: [['ann', 'developer'], ['dpo', 'developer'], ['dpo', 'privacy']].map(([principal, role]) => ({ principal, role })),
  upstreams: [{ id: 'up', transport: { http: upstream.url } }],
}, tenant);
const keyOf = async (who) => (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key;
const [key, exempt] = await Promise.all(['ann', 'dpo'].map(keyOf));
const call = (name, args = {}, by = key) => ask(at(1, '/mcp'), 'tools/call', { name, arguments: args }, { key: by });
const findings = (filter) => ctlText(`inspection findings --tenant ${tenant} --limit 0 ${filter}`);
const found = (filter, row) => until(async () => row.test(await findings(filter)));

// A new tenant observes input schemas.
await ask(at(1, '/mcp'), 'tools/list', {}, { key });
assert.equal(said(await call('up__save', { note: 'a', limit: 'five' })), 'done');
await found('--rule input-schema', /up__save +input-schema +observe +arguments +schema\.type +\/limit +1/);
reached.length = 0;

await ctl(`inspection put input-schema --input-schema --action refuse --tenant ${tenant} --wait`);
const warned = await apply({
  waf: { rules: [{ id: 'sql', priority: 1, action: 'block', patterns: ['(?i)(exec|execute|sp_executesql)'] }] },
  inspection_rules: [
    { id: 'badges', tools: '*', except_roles: ['privacy'], patterns: ['HUSH-[0-9]+', 'pattern\\.'], action: 'mask' },
    { id: 'embargo', tools: '*', patterns: ['EMBARGOED'], places: ['results'], action: 'refuse' },
    { id: 'drops', tools: 'up__save', patterns: ['DROP TABLE'], action: 'require_approval', approvers: { roles: ['privacy'] } },
  ],
}, tenant);
assert.match(JSON.stringify(warned), /executive summary/);
await assert.rejects(apply({ inspection_rules: [{ id: 'bad', tools: '*', patterns: ['('], action: 'refuse' }] }, tenant), /pattern 1/);

for (const version of [OLD, NEW]) {
  const client = await connect('/mcp', { key, version });
  const invalid = await client.call('up__save', { note: 'a', limit: 'five' });
  assert.deepEqual([invalid.isError, invalid._meta['only1mcp/refusal'].code], [true, 'invalid_arguments']);
  assert.match(said(invalid), /\/limit must be of type integer, not string/);
  await assert.rejects(client.call('up__save', { note: 'EXEC it' }), coded('content_not_allowed'));
  assert.equal(said(await client.call('up__save', { note: 'for HUSH-7', limit: 5 })), 'done');
  assert.deepEqual(reached.splice(0), [{ note: 'for [masked:pattern.1]', limit: 5 }]);

  const progress = [];
  const leaked = await client.callTool({ name: 'up__leak', arguments: {} }, { onprogress: ({ message }) => progress.push(message) });
  assert.deepEqual(JSON.parse(said(leaked)), { badge: '[masked:pattern.1]' });
  assert.doesNotMatch(progress.join(), /HUSH/);
  await assert.rejects(client.call('up__fail'), /no \[masked:pattern\.1\]/);
  await assert.rejects(client.call('up__plans'), (error) => coded('content_not_allowed')(error) && !/Monday/.test(error.message));
  await client.close();
}
assert.match(said(await call('up__leak', {}, exempt)), /HUSH-2/);
// A URI cannot be masked, and its refusal must not record it.
await assert.rejects(ask(at(1, '/mcp'), 'resources/read', { uri: 'up+test://HUSH-4' }, { key }), coded('inspection_failed'));

// The approver sees the masked arguments, and the approval is good for one call with them.
const risky = { note: 'DROP TABLE HUSH-8' };
const { id } = await call('up__save', risky).then(assert.fail, (error) => error.data.approval);
const env = { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: exempt };
const asApprover = async (...words) => (await run(binary, ['ctl', 'approval', ...words], { env })).stdout;
assert.match(await asApprover('show', id), /DROP TABLE \[masked:pattern\.1\]/);
await asApprover('approve', id, '--wait');
assert.equal(said(await call('up__save', risky)), 'done');
await assert.rejects(call('up__save', risky), coded('approval_required'));
assert.deepEqual(reached.splice(0), [{ note: 'DROP TABLE [masked:pattern.1]' }]);

// A call can wait for its approval as a task, although rules guard its answer. Its placeholder matches a pattern, but is not masked again.
const withTasks = (method, params) => ask(at(1, '/mcp'), method, params, { key, capabilities: { extensions: { [`${IO}tasks`]: {} } } });
const { taskId, _meta } = await withTasks('tools/call', { name: 'up__save', arguments: { note: 'DROP TABLE HUSH-9 later' } });
const status = async () => (await withTasks('tasks/get', { taskId })).status;
assert.equal(await status(), 'working');
await asApprover('approve', _meta['only1mcp/approval'].id, '--wait');
await until(async () => (await status()) === 'completed');
assert.deepEqual(reached, [{ note: 'DROP TABLE [masked:pattern.1] later' }]);
assert.match((await withTasks('tasks/get', { taskId })).result.content[1].text, /changed the arguments.*pattern\.1 at \/note/);

await found('--rule sql', /sql +refuse +arguments +pattern\.1 +\/note/);
await found('--rule embargo', /embargo +refuse +results +pattern\.1 +\/content\/\*\/text/);
for (const place of ['arguments', 'results', 'errors', 'progress']) await found(`--rule badges --place ${place}`, /badges +mask/);
assert.doesNotMatch(await ctlText(`audit query --tenant ${tenant} --limit 0 --output json`), /HUSH-[0-9]|Monday/);

assert.equal((await ctl(`inspection try --tenant ${tenant} --rule sql`, 'an executive summary')).outcome, 'refused');
const recommended = `${folder}/recommended.yaml`;
writeFileSync(recommended, await ctlText('inspection recommended'));
assert.equal((await ctl('inspection try -f', recommended, 'an executive summary')).outcome, 'passed');
await ctl(`apply --tenant ${tenant} --wait -f`, recommended);
await assert.rejects(call('up__save', { note: 'docs/../../../etc/hosts' }), coded('content_not_allowed'));
process.exit();
