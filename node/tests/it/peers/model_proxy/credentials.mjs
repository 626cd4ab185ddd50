// A provider with a private CA and client certificates, and a key in a scripted Vault.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import https from 'node:https';
import { folder, listen, port, reply, until } from '../mcp/kit.mjs';
import { answers, chat, ok, provider, put, refused, script, seen, tenant, usage } from './kit.mjs';

const [ca, cert, key] = ['ca', 'node-1', 'node-1-key'].map((name) => readFileSync(`${folder}/pki/${name}.pem`, 'utf8'));
const server = https.createServer({ ca, cert, key, requestCert: true, rejectUnauthorized: false }, (request, response) => {
  reply(response, 200, { usage, mutual: request.socket.authorized });
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const secure = (tls) => put({ upstreams: [provider('c', { transport: { http: `https://127.0.0.1:${server.address().port}/v1` }, tls })] });
const trusting = { certificate_authority: ca };
for (const [tls, mutual] of [[trusting, false], [{ ...trusting, client_certificate: cert, client_key: key }, true]]) {
  await secure(tls);
  assert.equal(JSON.parse((await ok(chat({ model: 'c/m' }))).text).mutual, mutual);
}
for (const tls of [undefined, { pins: ['ab'.repeat(32)] }]) {
  await secure(tls);
  assert.match((await refused(chat({ model: 'c/m' }), 502, 'upstream_failed', true)).error.message, /certificate/);
}

let version = 1;
await listen((_, response) => {
  if (version) reply(response, 200, { data: { metadata: { version }, data: { key: `sample-vault-key-${version}` } } });
  else reply(response, 404, { errors: [] });
}, port(6));
await put({ upstreams: [provider('a', { headers: { Authorization: `Bearer \${vault:secret/${tenant}/a#key}` } })] });
for (version of [1, 2]) await until(async () => (await chat()).ok && seen.at(-1).headers.authorization === `Bearer sample-vault-key-${version}`);
script.push(answers(400, { error: 'bad sample-vault-key-2' }));
assert.deepEqual(await (await chat()).json(), { error: 'bad [redacted]' });
version = 0;
await until(async () => (await (await chat()).text()).includes('it lacks a secret'));
assert.equal((await ok(chat({ model: 'both' }))).model, 'b__m');
assert(seen.every(({ headers }) => headers.authorization.startsWith('Bearer sample-')));
process.exit();
