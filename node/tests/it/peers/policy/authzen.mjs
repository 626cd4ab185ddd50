// AuthZEN over HTTP/1.1, and a real Envoy that runs with the configuration of the manual.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { OLD, apply, ask, at, binary, bodyOf, ctl, dev, folder, kit, port, require, run, said, until } from '../mcp/kit.mjs';
import { serve, text, tool } from '../mcp/server.mjs';

const tenant = 'authzen', dir = `${folder}/authzen`, ca = readFileSync(`${folder}/pki/ca.pem`), arrived = [];
const reading = (run) => tool({ annotations: { readOnlyHint: true } }, run);
const tools = { read: reading(({ path }) => text(`read ${path}`)), look: reading(() => text('looked')) };
for (const name of ['drop', 'pay', 'people']) tools[name] = () => text(name);
const server = await serve(OLD, {
  tools, prompts: { hello: () => ({ messages: [] }) }, read: (uri) => ({ text: uri }),
  guard: (request) => void (request.headers['x-forwarded-proto'] && arrived.push(request.headers)),
});
const under = { tools: 'files__read', pointer: '/path', prefix: '/public/' };
await ctl(`tenant create ${tenant} --name AuthZEN --wait`);
await apply({
  catalogues: [{ pin_tools: true }],
  upstreams: [{ id: 'files', transport: { http: server.url } }],
  principals: [{ id: 'ann', projects: ['web'] }, { id: 'bob' }, { id: 'cy' }, { id: 'di' }, { id: 'proxy', kind: 'service' }],
  roles: [
    { id: 'asks', permissions: ['GlobalRead'] },
    { id: 'reader', permissions: ['ToolAll'], constraints: { calls: { read_only: true, arguments: [under] } } },
    { id: 'near', permissions: ['ToolExecute(files__drop)'], constraints: { ip_allowlist: ['127.0.0.0/8'], allowed_projects: ['web'] } },
  ],
  grants: [['proxy', 'asks'], ['ann', 'reader'], ['ann', 'near'], ['bob', 'developer'], ['cy', 'developer']]
    .map(([principal, role]) => ({ id: `${principal}-${role}`, principal, role })),
  denies: [{ id: 'secrets', tools: 'files__test://secret', subject: 'everyone' }],
  restrictions: [{ id: 'pay', tools: 'files__pay', everyone: true, require_approval: true, approvers: { principals: ['cy'] } }],
  masks: [{ id: 'people', tools: 'files__people', remove: ['/email'] }],
}, tenant);
mkdirSync(dir);
const keyOf = async (who) => (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key;
const certify = (who) => run(binary, ['pki', 'client', who, '--tenant', tenant, '--dir', `${folder}/pki`, '--out', dir]);
const [proxy, ann, bob] = await Promise.all([...['proxy', 'ann', 'bob'].map(keyOf), ...['proxy', 'ann', 'nobody'].map(certify)]);
const identity = (who) => ({ cert: readFileSync(`${dir}/client-${tenant}-${who}.pem`), key: readFileSync(`${dir}/client-${tenant}-${who}-key.pem`) });

// The manual's configuration, a listener that names callers by their certificates and takes parts of bodies, and three faulty ones.
const page = readFileSync(new URL('../../../../../deploy/manual/guides/external-authorization.md', import.meta.url), 'utf8');
const shown = page.match(/```yaml envoy\n(.*?)```/s)[1].replaceAll('acme', tenant).replace('pki/ca.pem', `${folder}/pki/ca.pem`)
  .replace(/port_value: (\d+)/g, (_, old) => `port_value: ${{ 10000: 0, 9000: new URL(server.url).port }[old] ?? port(old[2]) + 2}`);
const listener = shown.match(/ {4}- name: mcp\n.*?(?= {2}clusters:)/s)[0];
const downstream = { '@type': 'type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext', common_tls_context: {
  tls_certificates: [{ certificate_chain: { filename: `${folder}/pki/node-1.pem` }, private_key: { filename: `${folder}/pki/node-1-key.pem` } }],
  validation_context: { trusted_ca: { filename: `${folder}/pki/ca.pem` } },
} };
const certified = listener.replace('name: mcp', 'name: certified')
  .replace('upstream: files', `upstream: files, principal_prefix: 'urn:only1mcp:admin:${tenant}:'`)
  .replace('1048576, pack_as_bytes: true }', `200, allow_partial_message: true }\n${' '.repeat(22)}encode_raw_headers: true`)
  .replace('timeout: 10s', `timeout: 10s, initial_metadata: [{ key: authorization, value: Bearer ${dev.root_key} }]`)
  + `          transport_socket: ${JSON.stringify({ name: 'envoy.transport_sockets.tls', typed_config: downstream })}\n`;
const faulty = listener.replace('name: mcp', 'name: faulty').replace(', upstream: files', '');
const bodiless = listener.replace('name: mcp', 'name: bodiless').replace(/ *with_request_body.*\n/, '');
const unauthorized = listener.replace('name: mcp', 'name: unauthorized').replace(`tenant: ${tenant}`, 'tenant: acme');
writeFileSync(`${dir}/envoy.yaml`, shown.replace(listener, listener + certified + faulty + bodiless + unauthorized)
  + 'admin: { address: { socket_address: { address: 127.0.0.1, port_value: 0 } } }\n');
const flags = '-c envoy.yaml --concurrency 1 --disable-hot-restart --log-level error --admin-address-path admin'.split(' ');
const envoy = spawn(`${kit}/bin/envoy`, flags, { cwd: dir, stdio: ['ignore', 'inherit', 'inherit'] });
envoy.on('exit', (code) => assert.fail(`Envoy ended with ${code}`));
process.on('exit', () => envoy.kill('SIGKILL'));

async function send(url, body, { method = 'POST', bearer, headers, ...tls } = {}) {
  headers = { 'content-type': 'application/json', ...(bearer && { authorization: `Bearer ${bearer}` }), ...headers };
  const request = (url.startsWith('https') ? https : http).request(url, { method, headers, ca, ...tls }).on('error', () => {});
  const [answer] = await once(request.end(typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body)), 'response');
  const text = await bodyOf(answer), isJson = answer.headers['content-type'] === 'application/json';
  return { ...(isJson && JSON.parse(text)), status: answer.statusCode, headers: answer.headers, text };
}

// AuthZEN, of each node in turn.
let turn = 0;
const admin = () => `https://127.0.0.1:${port(1 + (turn++ % 3)) + 2}`;
const access = (path, body, options) => send(`${admin()}/access/v1/${path}`, body, { bearer: proxy, ...options });
const [user, item] = [(id) => ({ type: 'user', id }), (name, more) => ({ type: 'tool', id: `files__${name}`, ...more })];
const execute = (args) => ({ name: 'execute', properties: { arguments: args } });
const question = (who, name, args, context) => ({ subject: user(who), action: execute(args), resource: item(name), context });
const outcome = ({ decision, context }) => decision || context.reason || context.error.status;
async function decides(expected, body, options) {
  const answer = await access('evaluation', body, options);
  assert.equal(answer.status === 200 ? outcome(answer) : answer.status, expected, answer.text);
  return answer;
}

await ask(at(1, '/mcp'), 'tools/list', {}, { key: bob });
const allTools = { subject: user('bob'), action: { name: 'view' }, resource: { type: 'tool' } };
const ids = ({ results }) => results.map(({ id, name }) => id ?? name).filter((id) => !id.includes('__') || id.startsWith('files__'));
// The list has the tools pinned, and with them their annotations. The write waits until every node has the pins.
await until(async () => (await access('evaluation', question('ann', 'look'))).decision);
await ctl(`role put settled --tenant ${tenant} --permission ServerView --wait`);

const base = admin(), described = await send(`${base}/.well-known/authzen-configuration`, '', { method: 'GET' });
assert.equal(described.policy_decision_point, base);
const look = question('ann', 'look'), headers = { 'x-request-id': 'r-17' };
const first = await send(described.access_evaluation_endpoint, { ...look, unheard: 1 }, { headers, ...identity('proxy') });
assert.deepEqual([first.decision, first.headers['x-request-id']], [true, 'r-17'], first.text);
await decides(true, question('ann', 'read', { path: '/public/a' }));
assert.match((await decides('argument_not_allowed', question('ann', 'read', { path: '/etc' }))).context.clause, /\/public\//);
await decides('argument_missing', question('ann', 'read'));
await decides(true, question('ann', 'drop', {}, { ip: '127.0.0.9', project: 'web' }));
await decides('ip_not_allowed', question('ann', 'drop', {}, { ip: '192.0.2.1', project: 'web' }));
const harmless = { properties: { annotations: { readOnlyHint: true } } };
await decides(true, { ...look, resource: item('unpinned', harmless) });
await decides('annotation_not_allowed', { ...look, resource: item('unpinned') });
await decides('annotation_not_allowed', { ...look, resource: item('people', harmless) });
assert.equal((await decides('approval_required', question('bob', 'pay'))).context.rule, 'pay');
await decides('mask_required', question('bob', 'people'));
await decides('placeholder_not_allowed', question('bob', 'drop', { email: '[masked]' }));
await decides(true, question('bob', 'people', {}, { through_gateway: true }));
await decides('upstream_unknown', { ...question('bob'), resource: { type: 'tool', id: 'read' } });
await decides('principal_unknown', { ...look, subject: { type: 'service', id: 'ann' } });
await decides('cross_tenant', { subject: user('bob'), action: { name: 'CostView' }, resource: { type: 'tenant', id: 'acme' } });

await decides(true, look, { bearer: ann });
await decides(403, look, { bearer: bob });
await decides(403, question('developer', 'look', {}, { tenant: 'acme' }));
await decides(true, question('ann', 'look', {}, { tenant }), { bearer: dev.root_key });
for (const path of ['evaluation', 'evaluations', 'search/subject', 'search/resource', 'search/action']) {
  const [stranger, colleague] = await Promise.all([null, bob].map((bearer) => access(path, look, { bearer, headers })));
  assert.deepEqual([stranger.status, stranger.headers['x-request-id'], colleague.status], [401, 'r-17', 403], path);
}
const padded = (bytes) => JSON.stringify(look).padEnd(bytes);
await decides(true, padded(1 << 20));
for (const body of [padded((1 << 20) + 1), '', '[]', '{"subject":', { ...look, subject: undefined }, { ...look, action: { name: 'fly' } },
  { ...look, context: { ip: 'here' } }, { ...look, resource: { type: 'tool' } }, `{"subject":{},${padded(0).slice(1)}`]) await decides(400, body);
await decides(400, look, { headers: { 'content-type': 'text/plain' } });

const evaluations = [{}, { subject: user('di') }, { action: { name: 'fly' } }, { resource: item('read'), action: execute({ path: '/public/' }) }];
const many = async (evaluations, evaluations_semantic) =>
  (await access('evaluations', { ...look, evaluations, options: { evaluations_semantic } })).evaluations?.map(outcome);
assert.deepEqual(await many(evaluations), [true, 'no_permission', 400, true]);
assert.deepEqual(await many(evaluations, 'deny_on_first_deny'), [true, 'no_permission']);
assert.deepEqual(await many([...evaluations.slice(1), {}], 'permit_on_first_permit'), ['no_permission', 400, true]);
assert.deepEqual([(await many(Array(1000).fill({}))).length, await many(Array(1001).fill({}))], [1000, undefined]);
assert.equal((await access('evaluations', look)).decision, true);

async function search(what, body) {
  const found = [];
  for (let token; token !== '';) {
    const answer = await access(`search/${what}`, { ...body, page: { limit: 2, token } });
    assert.ok(answer.page?.count <= 2 && answer.page.count === answer.results.length, answer.text);
    found.push(...ids(answer));
    token = answer.page.next_token;
  }
  return found;
}
assert.deepEqual(await search('subject', { ...look, subject: { type: 'user' } }), ['ann', 'bob', 'cy']);
assert.deepEqual(await search('subject', question('ignored', 'read', { path: '/etc' })), ['bob', 'cy']);
assert.deepEqual(await search('resource', allTools), Object.keys(tools).sort().map((name) => `files__${name}`));
assert.deepEqual(await search('resource', { ...allTools, action: execute() }), ['files__drop', 'files__look', 'files__read']);
assert.deepEqual(await search('action', { subject: user('ann'), resource: item('read') }), ['view']);
assert.deepEqual(await search('action', { subject: user('bob'), resource: { type: 'tenant', id: tenant } }), ['CostView', 'ServerView', 'ToolAll']);
const token = (await access('search/resource', { ...allTools, page: { limit: 1 } })).page.next_token;
assert.match((await access('search/resource', { ...allTools, subject: user('cy'), page: { token } })).text, /PAGE_TOKEN_INVALID/);

// Envoy.
const ofEnvoy = (path) => fetch(`http://${readFileSync(`${dir}/admin`)}/${path}`);
await until(async () => existsSync(`${dir}/admin`) && await ofEnvoy('ready').then(({ ok }) => ok, () => false));
const listeners = (await (await ofEnvoy('listeners?format=json')).json()).listener_statuses;
const url = (name, scheme = 'http') =>
  `${scheme}://127.0.0.1:${listeners.find((one) => one.name === name).local_address.socket_address.port_value}/mcp`;
const { Client, StreamableHTTPClientTransport } = require('@modelcontextprotocol/client');
const client = new Client({ name: 'test', version: '1' }, { versionNegotiation: { mode: 'legacy' } });
const requestInit = { headers: { authorization: `Bearer ${ann}`, 'x-only1mcp-principal': 'root' } };
await client.connect(new StreamableHTTPClientTransport(new URL(url('mcp')), { requestInit }));
assert.equal((await client.listTools()).tools.length, 5);
assert.equal(said(await client.callTool({ name: 'read', arguments: { path: '/public/a' } })), 'read /public/a');
const refusal = await client.callTool({ name: 'read', arguments: { path: '/etc' } }).catch((error) => error);
assert.deepEqual([refusal.code, refusal.data?.code], [-32003, 'argument_not_allowed'], refusal.message);
assert.match(refusal.message, /files__read is refused.*\/public\//);
await client.close();
assert.deepEqual([...new Set(arrived.map((seen) => `${seen.authorization} ${seen['x-only1mcp-principal']}`))], ['undefined ann']);

const rpc = (method, params) => ({ jsonrpc: '2.0', id: 'x', method, params }), call = (name, args) => rpc('tools/call', { name, arguments: args });
async function ends(expected, body, { to = url('mcp'), ...options } = {}) {
  const mark = `${turn++}`, answer = await send(to, body, { bearer: bob, ...options, headers: { ...options.headers, mark } });
  assert.equal(answer.result ? 'passed' : `${answer.status} ${answer.error?.data?.code}`, expected, `${JSON.stringify(body).slice(0, 200)}: ${answer.text}`);
  assert.equal(arrived.some((seen) => seen.mark === mark), expected === 'passed');
}
await ends('passed', call('drop'));
await ends('passed', call('drop'), { bearer: ann, headers: { 'x-only1mcp-project': 'web' } });
await ends('200 project_not_allowed', call('drop'), { bearer: ann });
await ends('200 annotation_not_allowed', call('people'), { bearer: ann });
await ends('200 approval_required', call('pay'));
await ends('403 approval_required', { ...call('pay'), id: undefined });
await ends('200 mask_required', call('people'));
await ends('200 placeholder_not_allowed', call('drop', { email: '[masked]' }));
await ends('passed', rpc('prompts/get', { name: 'hello' }), { bearer: ann });
await ends('passed', rpc('resources/read', { uri: 'test://open' }));
await ends('200 explicit_deny', rpc('resources/read', { uri: 'test://secret' }));
await ends('200 explicit_deny', rpc('completion/complete', { ref: { type: 'ref/resource', uri: 'test://secret' } }));
for (const bearer of [null, `${bob}x`, dev.tenants[0].keys.admin]) await ends('401 key_unknown', call('look'), { bearer });
const whole = JSON.stringify(call('look', { a: 1 }));
for (const body of ['', 'null', whole.slice(0, -1), whole + whole, [call('look')], Buffer.from(whole, 'utf16le'), call(7), call('x'.repeat(257)),
  whole.replace('"name"', '"name":"pay","n\\u0061me"'), whole.replace('"a":1', '"a":1,"a":2'), whole.replace('"arguments"', '"Name":"pay","arguments"'),
  whole.replace('"method"', '"result":1,"Method"'), rpc('tasks/list'), rpc('files/erase'),
  rpc('subscriptions/listen', { notifications: { resourceSubscriptions: ['test://secret'] } })]) await ends('400 unreadable_request', body);
for (const headers of [{ 'content-encoding': 'gzip' }, { 'content-type': 'application/json; charset=utf-7' }]) {
  await ends('400 unreadable_request', whole, { headers });
}
await ends('400 unreadable_request', whole, { to: url('bodiless'), headers: { 'x-envoy-auth-partial-body': 'false' } });
await ends('500 route_faulty', whole, { to: url('faulty') });
await ends('403 undefined', whole, { to: url('unauthorized') });

const byCertificate = (who) => ({ to: url('certified', 'https'), ...(who && identity(who)) });
await ends('passed', whole, byCertificate('ann'));
await ends('200 annotation_not_allowed', call('people'), byCertificate('ann'));
await ends('400 unreadable_request', whole.padEnd(400), { ...byCertificate('ann'), headers: { 'x-envoy-auth-partial-body': 'false' } });
for (const who of ['nobody', null]) await ends('401 principal_unknown', whole, byCertificate(who));

await ctl(`grant revoke bob-developer --tenant ${tenant} --wait`);
for (let node = 1; node <= 3; node++) {
  await ends('200 no_permission', call('look'));
  await decides('no_permission', question('bob', 'look'));
}
await until(async () => {
  const events = await ctl(`audit query --tenant ${tenant} --principal ann --limit 0`);
  const event = JSON.stringify(events.find((one) => JSON.stringify(one).includes(refusal.data.decision)));
  return event && (assert.match(event, /files__read/), assert.match(event, /ext_authz of authzen\/proxy/), true);
});
process.exit(0);
