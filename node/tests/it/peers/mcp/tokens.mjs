// Upstreams that want tokens of a real authorization server, which ends a login if a refresh token is used twice.
import assert from 'node:assert/strict';
import { NEW, OLD, apply, ask, at, browse, coded, connect, ctl, ctlText, keys, kit, listen, post, reply, require, said, until } from './kit.mjs';
import { serve, text } from './server.mjs';

const { Provider } = await import(`file://${kit}/oidc-provider/node_modules/oidc-provider/lib/index.js`);
const { createRemoteJWKSet, jwtVerify } = require('jose');
const EXCHANGE = 'urn:ietf:params:oauth:grant-type:token-exchange';
let isDown = false, refreshes = 0;
const issuer = await listen((request, response) => isDown ? request.socket.destroy() : provider.callback()(request, response));
const provider = new Provider(issuer, {
  clients: [{ client_id: 'gateway', client_secret: 'client-hush', grant_types: ['client_credentials', EXCHANGE], redirect_uris: [], response_types: [] }],
  rotateRefreshToken: () => ++refreshes > 0,
  features: {
    clientCredentials: { enabled: true }, registration: { enabled: true },
    resourceIndicators: { enabled: true, getResourceServerInfo: () => ({ scope: 'read' }) },
  },
});
const valid = new Map();
provider.on('access_token.saved', (token) => valid.set(token.jti, token.accountId));
provider.on('client_credentials.saved', (token) => valid.set(token.jti, token.clientId));
let vouched;
provider.registerGrantType(EXCHANGE, async (context) => {
  const published = createRemoteJWKSet(new URL(at(2, '/t/acme/upstreams/swap/jwks.json')));
  vouched = context.oidc.params.subject_token;
  const { payload } = await jwtVerify(vouched, published, { issuer: at(1, '/t/acme'), audience: `${issuer}/token` });
  valid.set(payload.jti, payload.sub);
  context.body = { access_token: payload.jti, token_type: 'Bearer' };
}, ['subject_token']);

const whose = (headers) => valid.get(headers.authorization?.slice(7));
const { url } = await serve(OLD, {
  tools: { who: (_, { headers }) => text(whose(headers)) },
  guard: ({ url: path, headers }, response) => path.includes('well-known')
    ? reply(response, 200, { resource: url, authorization_servers: [issuer], scopes_supported: ['read'] })
    : !whose(headers) && reply(response, 401, {}, { 'www-authenticate': 'Bearer' }),
});
const add = (id, flags) => ctl(`upstream add ${id} --tenant acme --wait --replace --url ${url} --oauth ${flags}`);
const registered = `--issuer ${issuer} --client-id gateway --client-secret-env SECRET`;
assert((await add('machine', `client-credentials ${registered}`)).trial.works);
await add('swap', `token-exchange ${registered} --gateway-address ${at(1)}`);
await add('own', `login --gateway-address ${at(1)}`);
await apply({ virtual_servers: [{ id: 'own', upstream: 'own' }], principals: [{ id: 'bob' }], grants: [{ principal: 'bob', role: 'developer' }] });
const bobsKey = (await ctl('key create --principal bob --tenant acme --wait')).key;

const [ann, bob] = [await connect('/mcp', { capabilities: { elicitation: { url: {} } } }), await connect('/mcp', { key: bobsKey })];
for (const _ of ['at first', 'when all tokens have ended']) {
  assert.equal(said(await ann.call('machine__who')), 'gateway');
  assert.deepEqual([said(await ann.call('swap__who')), said(await bob.call('swap__who'))], ['developer', 'bob']);
  valid.clear();
}
assert.equal((await post(at(1, '/t/acme/mcp'), 'tools/list', {}, { key: vouched })).status, 401);

// A person logs in. The link does nothing for anybody else.
await until(async () => (await ann.names()).includes('own__only1mcp_log_in'));
const asked = await ann.call('own__only1mcp_log_in').catch((error) => error), link = asked.data.elicitations[0].url;
assert.equal(asked.code, -32042);
assert.match(await browse(link, { key: bobsKey }), /made for somebody else/);
assert.match(await browse(link, { key: 'wrong' }), /key is wrong/);
assert.equal((await fetch(link, { method: 'POST', body: `key=${keys.developer}`, redirect: 'manual' })).status, 400);
assert.match(await browse(link, { key: keys.developer, login: 'ann-there', password: 'x' }), /You are logged in at own/);
assert.equal(said(await ann.call('own__who')), 'ann-there');
await assert.rejects(bob.call('own__who'), coded('upstream_login_required'));
assert(!(await bob.names()).includes('own__who'));

const asBob = (await ctl('principal run-as bob --tenant acme --reason support --wait')).key;
for (const name of ['own__who', 'swap__who']) {
  await assert.rejects(ask(at(1, '/mcp'), 'tools/call', { name }, { key: asBob }), /each caller's own account/);
}

// A client of 2026-07-28 opens the link, and its call waits for the person.
const opens = ({ params }) => { browse(params.url, { key: bobsKey, login: 'bob-there', password: 'x' }); return { action: 'accept' }; };
const modern = await connect('/s/own/mcp', { key: bobsKey, version: NEW, capabilities: { elicitation: { url: {} } }, answers: { 'elicitation/create': opens } });
assert.equal(said(await modern.call('who')), 'bob-there');

// Sessions on all three nodes find the token refused at once.
const hello = { protocolVersion: OLD, capabilities: {}, clientInfo: { name: 'test', version: '1' } };
const callers = await Promise.all([1, 2, 3].map(async (node) => {
  const session = (await post(at(node, '/s/own/mcp'), 'initialize', hello)).headers.get('mcp-session-id');
  return async () => said(await ask(at(node, '/s/own/mcp'), 'tools/call', { name: 'who' }, { session }));
}));
for (const round of [0, 1, 2]) {
  assert.deepEqual([await Promise.all(callers.map((call) => call())), refreshes], [Array(3).fill('ann-there'), round]);
  valid.clear();
}
isDown = true;
await assert.rejects(callers[0](), coded('upstream_failed'));
isDown = false;
let grant;
provider.on('refresh_token.saved', (token) => { grant = token; });
assert.equal(await callers[1](), 'ann-there');

for (const shown of ['get upstream_logins', 'get upstreams', 'audit query']) {
  assert.doesNotMatch(await ctlText(`${shown} --tenant acme --output json`), new RegExp(`client-hush|${grant.jti}|${[...valid.keys()][0]}`));
}
// Only the server's own word ends a login.
await grant.destroy();
valid.clear();
await assert.rejects(callers[2](), coded('upstream_login_required'));
// Tokens do not follow an upstream to another address.
assert.equal(said(await bob.call('own__who')), 'bob-there');
await ctl(`upstream add own --tenant acme --wait --replace --url ${url}/other --oauth login --gateway-address ${at(1)}`);
await assert.rejects(bob.call('own__who'), coded('upstream_login_required'));
for (const id of ['machine', 'swap', 'own']) await ctl(`upstream remove ${id} --tenant acme`);
process.exit();
