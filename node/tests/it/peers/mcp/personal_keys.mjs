// An MCP server and an HTTP API that take each person's own API key.
import assert from 'node:assert/strict';
import { OLD, apply, at, browse, coded, connect, ctl, ctlText, keys, listen, reply, said, until } from './kit.mjs';
import { serve, text } from './server.mjs';

/** @type {Map<string, string>} */
const owners = new Map([['sample-key-ann', 'ann'], ['sample-key-eve', 'eve']]);
let requestsElsewhere = 0;
const { url } = await serve(OLD, {
  tools: {
    who: (_, { headers }) => text(owners.get(headers['x-api-key'])),
    fail: (_, { headers, notify }) => {
      notify('message', { level: 'info', data: 'this makes the response a stream' });
      return { ...text(`no quota for ${headers['x-api-key']}`), isError: true };
    },
  },
  guard: ({ headers }, response) => !owners.has(headers['x-api-key']) && reply(response, 403, {}),
});
const elsewhere = await listen((_, response) => reply(response, 401, { requests: ++requestsElsewhere }));
const api = await listen(({ headers }, response) => reply(response, 403, { denied: headers.authorization }));
/** @param {string} target */
const add = (target) =>
  ctl(`upstream add crm --tenant acme --wait --replace --url ${target} --personal-key --key-header X-Api-Key --gateway-address ${at(1)}`);
await add(url);
const paths = { '/': { get: { operationId: 'read', responses: {} } } };
await apply({
  upstreams: [{
    id: 'billing', transport: { http: api }, openapi: JSON.stringify({ openapi: '3.0.0', paths }),
    oauth: { flow: 'personal_key', key_prefix: 'Token', address: at(1) },
  }],
  principals: [{ id: 'eve' }], grants: [{ principal: 'eve', role: 'developer' }],
});
const evesKey = (await ctl('key create --principal eve --tenant acme --wait')).key;
const [ann, eve] = [await connect('/mcp'), await connect('/mcp', { key: evesKey })];
/** @type {(client: typeof ann, tool: string) => Promise<string>} */
const linkOf = async (client, tool) => (await client.call(tool).catch((error) => error)).data.elicitations[0].url;
/** @type {(link: string, key: string, upstream_key: string) => Promise<string>} */
const enter = (link, key, upstream_key) => browse(link, { key, upstream_key, do: 'save' });

await until(async () => (await ann.names()).includes('crm__only1mcp_log_in'));
const link = await linkOf(ann, 'crm__only1mcp_log_in');
assert.match(await enter(link, evesKey, 'sample-key-eve'), /made for somebody else/);
assert.match(await enter(link, keys.developer, keys.developer), /belongs to the gateway/);
assert.match(await enter(link, keys.developer, 'mistyped'), /is saved/);
assert.match(await enter(await linkOf(ann, 'crm__who'), keys.developer, 'sample-key-ann'), /is saved/);
assert((await ann.names()).includes('crm__who') && !(await eve.names()).includes('crm__who'));
await enter(await linkOf(eve, 'crm__who'), evesKey, 'sample-key-eve');
assert.deepEqual([said(await ann.call('crm__who')), said(await eve.call('crm__who'))], ['ann', 'eve']);

// No error and no record repeats a key.
assert.equal(said(await ann.call('crm__fail')), 'no quota for [redacted]');
await enter(await linkOf(ann, 'billing__read'), keys.developer, 'sample-key-billing');
assert.match(JSON.stringify(await ann.call('billing__read')), /Token \[redacted\]/);
for (const shown of ['get upstream_logins', 'get upstreams', 'audit query']) {
  assert.doesNotMatch(await ctlText(`${shown} --tenant acme --output json`), /sample-key/);
}

assert.match(await browse(at(1, '/t/acme/upstreams/crm'), { key: evesKey }), /is removed/);
await until(() => eve.call('crm__who').then(() => false, coded('upstream_login_required')));
await until(async () => !(await eve.names()).includes('crm__who'));
await add(elsewhere);
await assert.rejects(ann.call('crm__who'), coded('upstream_login_required'));
assert.equal(requestsElsewhere, 0);
for (const id of ['crm', 'billing']) await ctl(`upstream remove ${id} --tenant acme`);
process.exit();
