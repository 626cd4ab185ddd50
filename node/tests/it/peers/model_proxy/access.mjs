// Access queries, replay, conditions, limited keys and delegated agents.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { ctlText, folder, listen, reply, require, until } from '../mcp/kit.mjs';
import { answers, bob, chat, eve, ok, own, provider, put, refused, script, seen, send, tenant } from './kit.mjs';

const both = { model: 'both' };
await ok(chat(both, { key: bob }));
await refused(chat({}, { key: bob }), 403, 'no_permission');
assert.deepEqual((await own('decide who-can --tool b__m')).map(({ principal }) => principal).filter((id) => !id.includes('/')), ['ann', 'bob']);
assert.deepEqual((await own('decide what-can --principal bob')).tools.map(({ tool }) => tool), ['b__m']);
assert.match(await ctlText(`decide explain --tenant ${tenant} --principal eve --tool a__m`), /ModelUse\(a__m\)/);
writeFileSync(`${folder}/change.json`, JSON.stringify({ roles: [{ id: 'second', permissions: ['ModelUse(a__*)'] }] }));
let changes;
await until(async () => {
  const lines = await ctlText(`policy rehearse --tenant ${tenant} --from 1h --output json -f`, `${folder}/change.json`);
  return (changes = lines.trim().split('\n').map((line) => JSON.parse(line)).filter(({ today }) => today)).length === 2;
});
assert.deepEqual(changes.map(({ item, changed }) => `${item} ${changed.outcome}`).sort(), ['a__m allow', 'b__m deny']);

const limited = async (pattern) => ({ key: (await own(`key create --wait --principal ann --tool ${pattern}`)).key });
const listed = async (options) => JSON.parse((await ok(send('/v1/models', undefined, options))).text).data.map(({ id }) => id);
const [forB, forTools] = [await limited('b__*'), await limited('*')];
assert.deepEqual([await listed(forB), await listed(forTools), (await ok(chat(both, forB))).model], [['both', 'b__m'], [], 'b__m']);
for (const options of [forB, forTools]) await refused(chat({}, options), 403, 'key_scope');

const { SignJWT, exportJWK, generateKeyPair } = require('jose');
const { publicKey, privateKey } = await generateKeyPair('ES256'), keys = [await exportJWK(publicKey)];
const issuer = await listen((_, response) => reply(response, 200, { issuer, jwks_uri: `${issuer}/keys`, keys }));
await put({
  providers: [{ id: 'api', type: 'tokens', issuer, audience: 'api', roles: { '*': 'all' } }],
  denies: [{ id: 'others', tools: 'a__*', subject: 'everyone', when: { agents: ['*'], except_agents: ['editor'] } }],
});
const agent = async (claims) => ({
  headers: { 'x-only1mcp-tenant': tenant },
  key: await new SignJWT({ iss: issuer, aud: 'api', sub: 'cat', client_id: 'editor', ...claims })
    .setProtectedHeader({ alg: 'ES256', typ: 'at+jwt' }).setIssuedAt().setExpirationTime('5m').sign(privateKey),
});
const [editor, travel] = [await agent(), await agent({ act: { sub: 'travel' } })];
assert.deepEqual([(await ok(chat(both, editor))).model, (await ok(chat(both, travel))).model], ['a__m', 'b__m']);
await refused(chat({}, travel), 403, 'explicit_deny');
const trail = () => ctlText(`audit query --tenant ${tenant} --limit 0 --output json`);
await until(async () => (await trail()).match(/"agent": ?"travel/));

// A deny that depends on the body excludes one target, not the request.
await put({ denies: [{ id: 'seeded', tools: 'a__*', subject: 'everyone', when: { arguments: [{ pointer: '/seed', one_of: [1] }] } }] });
assert.deepEqual([(await ok(chat({ ...both, seed: 2 }))).model, (await ok(chat({ ...both, seed: 1 }))).model], ['a__m', 'b__m']);

assert.match((await refused(chat({ seed: 2 }, { key: eve }), 403, 'no_permission')).error.message, /a role with the required permission ModelUse\(a__m\)\. Help: \S*\/t\/[\w-]+\/start#refused$/);
// `b` is the tenth provider of the bare name. Eight are tried at most.
await put({ upstreams: Array.from({ length: 8 }, (_, n) => provider(`a${n}`)) });
assert.equal((await ok(chat({ model: 'm' }, { key: bob }))).model, 'b__m');
seen.length = 0;
script.push(...Array(10).fill(answers(503, {})));
assert.deepEqual([(await chat({ model: 'm', seed: 2 })).status, seen.length], [503, 8]);
process.exit();
