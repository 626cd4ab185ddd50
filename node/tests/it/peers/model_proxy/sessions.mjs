// An agent session joins model and tool calls in every view, belongs to one person, and is erased with them.
import assert from 'node:assert/strict';
import { OLD, ask, at, bodyOf, ctl, ctlText, listen, post, reply, until } from '../mcp/kit.mjs';
import { ann, answers, chat, costOf, costs, eve, ok, own, put, script, seen, tenant, usage } from './kit.mjs';

const NAME = 'ann.smith-tax-return', UUID = crypto.randomUUID(), headers = { 'x-only1mcp-session': NAME };
const hello = { protocolVersion: OLD, capabilities: { tools: {} }, serverInfo: { name: 'wiki', version: '1' } };
const results = { 'initialize': hello, 'tools/list': { tools: [{ name: 'read', inputSchema: { type: 'object' } }] }, 'tools/call': { content: [] } };
const http = await listen(async (request, response) => {
  if (request.method !== 'POST') return reply(response, 405, {});
  const { id, method } = JSON.parse(await bodyOf(request));
  const answer = results[method] ? { result: results[method] } : { error: { code: -32601, message: 'unknown' } };
  reply(response, id === undefined ? 202 : 200, { jsonrpc: '2.0', id, ...answer });
});
await own('price set read --tools wiki__read --line call=0.25');
await put({ upstreams: [{ id: 'wiki', transport: { http } }], grants: [{ principal: 'ann', role: 'developer' }] });
const read = (node, options) => ask(at(node, '/mcp'), 'tools/call', { name: 'wiki__read' }, { headers, ...options });

script.push(answers(200, { model: 'real-2027', service_tier: 'default', choices: [], usage }));
const first = await costOf(await ok(chat({}, { headers: { ...headers, 'x-claude-code-session-id': UUID } })));
assert.deepEqual([first.agent_session, first.model_answered, first.service_tier], [`ann/${NAME}`, 'real-2027', 'default']);
assert(!JSON.stringify(seen).includes(NAME));
// Node 3 forwards the call to the node of its MCP session.
const opened = await post(at(2, '/mcp'), 'initialize', { protocolVersion: OLD, capabilities: {}, clientInfo: hello.serverInfo }, { key: ann });
await read(3, { key: ann, session: opened.headers.get('mcp-session-id') });
await read(1, { key: eve });
await read(1, { key: eve, headers: {} });
assert.equal((await chat({}, { key: eve, headers })).status, 403);
for (const id of ['=1+1', 'eve/run', 'x'.repeat(129), ann]) {
  assert.equal((await chat({}, { headers: { 'x-only1mcp-session': id } })).status, 400);
}
await ctl(`tenant update ${tenant} --isolation hybrid --dedicated-node 3 --wait`);
for (const name of ['x-claude-code-session-id', 'session_id', 'session-id']) await ok(chat({}, { headers: { [name]: UUID } }));
await ok(chat({}, { headers }));
await ctl(`tenant update ${tenant} --isolation logical --wait`);
await until(async () => (await costs()).length === 8);

const report = async (options) => (await own(`cost report ${options}`)).groups.map((group) => `${group.key} ${Number(group.cost_usd)}`).sort();
const sql = async (query) => (await own('sql', query)).map((row) => Object.values(row).join(' ')).sort();
async function assertShown(name) {
  const sums = [' 0.25', `ann/${name} 0.2506`, `ann/${UUID} 0.0009`, `eve/${NAME} 0.25`].sort();
  assert.deepEqual(await report('--by session'), sums);
  for (const table of ['cost_records', 'calls']) {
    const rows = await sql(`SELECT request_type, count(*) AS n FROM ${table} WHERE agent_session = 'ann/${name}' GROUP BY 1`);
    assert.deepEqual(rows, ['model 2', 'tool 1'], table);
  }
  assert.equal((await costs())[0].agent_session, `ann/${name}`);
  const story = (await own('audit story --principal ann')).filter((step) => step.agent_session === name);
  assert.deepEqual(story.map(({ action }) => action), ['models/call', 'tools/call', 'models/call']);
}
await assertShown(NAME);
assert.deepEqual(await report(`--by request-type --where session=ann/${NAME}`), ['model 0.0006', 'tool 0.25']);
assert.deepEqual(await report('--by principal --where session='), ['eve 0.25']);
await assert.rejects(report(`--where session=${NAME}`), /PRINCIPAL\/ID/);
assert.deepEqual(await sql("SELECT model_version FROM cost_records WHERE service_tier = 'default'"), ['real-2027']);
assert.match(await ctlText(`audit story --principal eve --tenant ${tenant}`), new RegExp(`no_permission +${NAME}`));

await own('principal delete ann --wait');
await own('subject erase ann --wait');
await assertShown('[erased]');
await assert.rejects(report(`--where session=ann/${NAME}`), /erased/);
process.exit();
