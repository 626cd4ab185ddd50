// The agent of a token reaches decisions, sessions, events and cost records on every node, and scopes narrow a token.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, bodyOf, coded, ctl, ctlText, listen, post, reply, require, until } from './kit.mjs';

const { SignJWT, exportJWK, generateKeyPair } = require('jose');
const { publicKey, privateKey } = await generateKeyPair('ES256');
const jwk = await exportJWK(publicKey);
const issuer = await listen((_, response) => reply(response, 200, { issuer, jwks_uri: `${issuer}/keys`, keys: [jwk] }));
const names = ['read', 'write'];
const results = {
  'initialize': { protocolVersion: OLD, capabilities: { tools: {}, prompts: {}, resources: {}, tasks: { requests: { tools: { call: {} } } } }, serverInfo: { name: 'wiki', version: '1' } },
  'tools/list': { tools: names.map((name) => ({ name, inputSchema: { type: 'object' }, execution: { taskSupport: 'optional' } })) },
  'prompts/list': { prompts: names.map((name) => ({ name })) },
  'resources/list': { resources: names.map((name) => ({ name, uri: `${name}://page` })) },
  'tools/call': { content: [] },
};
const url = await listen(async (request, response) => {
  if (request.method !== 'POST') return reply(response, 405, {});
  const { id, method } = JSON.parse(await bodyOf(request));
  const answer = results[method] ? { result: results[method] } : { error: { code: -32601, message: 'unknown' } };
  reply(response, id === undefined ? 202 : 200, { jsonrpc: '2.0', id, ...answer });
});

const site = at(1, '/t/agents'), roles = { '*': 'developer' };
/** @type {(node: number) => string} */
const mcp = (node) => at(node, '/t/agents/mcp');
/** @type {(line: string, ...more: string[]) => Promise<any>} */
const own = (line, ...more) => ctl(line, ...more, '--tenant', 'agents');
/** @type {(claims: object, typ?: string) => Promise<string>} */
const sign = (claims, typ = 'at+jwt') => new SignJWT({ iss: issuer, sub: 'ann', client_id: 'editor', jti: crypto.randomUUID(), ...claims })
  .setProtectedHeader({ alg: 'ES256', typ }).setIssuedAt().setExpirationTime('5m').sign(privateKey);
/** @type {(form: Record<string, string>) => Promise<string>} */
const exchange = async (form) => (await (await fetch(`${site}/token`, { method: 'POST', body: new URLSearchParams(form) })).json()).access_token;
/** @type {(claims: object) => Promise<string>} */
const redeem = async (claims) => exchange({
  grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion: await sign({ aud: site, ...claims }, 'oauth-id-jag+jwt'),
});
await apply({
  tenants: [{ id: 'agents', name: 'Agents', tier: 'enterprise' }],
  upstreams: [{ id: 'wiki', transport: { http: url } }],
  principals: [{ id: 'job', kind: 'service' }],
  grants: [{ principal: 'job', role: 'developer' }],
  providers: [
    { id: 'api', type: 'tokens', issuer, audience: 'api', roles },
    { id: 'corp', issuer, address: at(1), client_id: 'gateway', roles, scope_tools: { read: 'wiki__read*', all: '*' } },
  ],
  denies: [{ id: 'others', tools: 'wiki__write', subject: 'everyone', when: { agents: ['*'], except_agents: ['editor'] } }],
}, 'agents');
await own(`key create --principal job --token-issuer ${issuer} --token-audience job --token-claim sub=ann`);
await own('price set wiki --tools wiki__write --line call=1 --wait');

const sources = [
  redeem,
  (claims) => sign({ aud: 'api', ...claims }),
  (claims) => sign({ aud: 'job', ...claims }),
  async (claims) => exchange({ grant_type: 'client_credentials', client_assertion: await sign({ aud: 'job', ...claims }) }),
];
const hello = { protocolVersion: OLD, capabilities: {}, clientInfo: { name: 'editor', version: '1' } }, write = { name: 'wiki__write' };
for (const source of sources) {
  const [key, other] = [await source({ scope: 'all' }), await source({ scope: 'all', act: { sub: 'travel', act: { sub: 'editor' } } })];
  const session = (await post(mcp(1), 'initialize', hello, { key })).headers.get('mcp-session-id');
  await ask(mcp(2), 'tools/call', write, { key, session });
  assert.equal((await post(mcp(2), 'tools/call', write, { key: other, session })).status, 404);
  await assert.rejects(ask(mcp(3), 'tools/call', write, { key: other }), coded('explicit_deny'));
  const bound = await source({ scope: 'all', cnf: { jkt: 'thumbprint' } });
  assert.ok(!bound || (await post(mcp(1), 'initialize', hello, { key: bound })).status === 401);
}

const [narrow, wide] = [{ key: await redeem({ scope: 'read' }) }, { key: await redeem({ scope: 'all' }) }];
for (const [kind, method] of [['tools', 'call'], ['prompts', 'get'], ['resources', 'read']]) {
  const [first, second] = (await ask(mcp(2), `${kind}/list`, {}, wide))[kind].filter((one) => (one.uri ?? one.name).startsWith('wiki'));
  assert.deepEqual((await ask(mcp(2), `${kind}/list`, {}, narrow))[kind], [first]);
  await assert.rejects(ask(mcp(2), `${kind}/${method}`, second.uri ? { uri: second.uri } : { name: second.name }, narrow), coded('key_scope'));
}

for (const rows of ['calls WHERE', 'cost_records WHERE total_cost > 0 AND', "audit_log WHERE operation = 'call.complete' AND"]) {
  await until(async () => (await own('sql', `SELECT 1 FROM ${rows} agent_id = 'editor'`)).length === sources.length);
}
await until(async () => (await own('audit query --kind AccessDenied --where agent=travel')).length === sources.length);
assert.match(await ctlText('cost report --by agent --tenant agents'), /editor/);

// A task, of an upstream or parked, belongs to its agent, with any token and on any node.
const task = { taskId: 'one', status: 'working', createdAt: '2026-01-01T00:00:00Z', lastUpdatedAt: '2026-01-01T00:00:00Z', ttl: null };
Object.assign(results, { 'tools/call': { task }, 'tasks/get': task });
await own('restriction set review --tools wiki__write --everyone --require-approval --wait');
/** @type {(node: number, agent: string) => Promise<(method: string, params: object) => Promise<any>>} */
const open = async (node, agent) => {
  const key = await redeem({ scope: 'all', act: { sub: agent } });
  const session = (await post(mcp(node), 'initialize', hello, { key })).headers.get('mcp-session-id');
  return (method, params) => ask(mcp(node), method, params, { key, session });
};
const [creator, later, stranger] = [await open(1, 'editor'), await open(2, 'editor'), await open(1, 'travel')];
for (const name of names) {
  const { taskId } = (await creator('tools/call', { name: `wiki__${name}`, task: {} })).task;
  for (const method of ['get', 'result', 'cancel']) await assert.rejects(stranger(`tasks/${method}`, { taskId }), coded('task_unknown'));
  assert.deepEqual((await stranger('tasks/list', {})).tasks, []);
  assert.equal((await later('tasks/get', { taskId })).status, 'working');
}
process.exit();
