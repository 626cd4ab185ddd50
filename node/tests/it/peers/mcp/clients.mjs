// What deploy/manual/getting-started/connect-a-client.md promises: the blocks of `ctl connect`, wrong keys, the certificate, CORS; and `--from`.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import net from 'node:net';
import { pipeline } from 'node:stream';
import tls from 'node:tls';
import { OLD, apply, ask, at, coded, ctl, folder, keys, kit, listen, port, reply, require, run } from './kit.mjs';

const expired = (await ctl('key create --principal developer --tenant acme --ttl 2s')).key;
const expiry = new Promise((done) => setTimeout(done, 3000));
const url = async (line) => (await ctl(`connect cursor ${line}`)).url;
assert.equal(await url('--tenant system'), at(1, '/mcp'));
await assert.rejects(url('--tenant none'), /TENANT_UNKNOWN/);
await assert.rejects(url('--login'), /no identity provider/);
await assert.rejects(url('--tenant acme --server none'), /no virtual server none/);
await apply({ catalogues: [{ address: at(2), namespace: 'example.acme', published: ['demo'] }] });
assert.equal(await url('--tenant acme --server demo'), at(2, '/s/demo/mcp'));
assert.equal(await url('--tenant acme --login'), at(1, '/t/acme/mcp'));

const add = (...more) => ctl('upstream add listed --tenant acme --replace --from', ...more);
const entry = at(3, '/t/acme/v0.1/servers/example.acme%2Fdemo/versions/latest');
assert.match(JSON.stringify((await add(entry, '--header', `X-API-Key=${keys.developer}`)).trial), /echo/);
const remotes = [{ type: 'streamable-http', url: at(0, '/mcp'), headers: [{ name: 'X-Key', isRequired: true }] }];
writeFileSync(`${folder}/server.json`, `\ufeff${JSON.stringify({ remotes })}`);
await assert.rejects(add(`${folder}/server.json`), /--header-env X-Key=/);
assert.match(JSON.stringify((await add(`${folder}/server.json`, '--header-env', 'X-Key=SECRET')).trial), /echo/);
await assert.rejects(add(await listen((_, response) => reply(response, 200, ' '.repeat(2 << 20)))), /more than/);
await ctl('upstream remove listed --tenant acme');
await ctl('delete catalogue default --tenant acme --wait');

// `dev` speaks plain HTTP, so a front shows the node's certificate.
const [cert, key] = ['node-1', 'node-1-key'].map((name) => readFileSync(`${folder}/pki/${name}.pem`));
const front = tls.createServer({ cert, key }, (socket) => pipeline(socket, net.connect(port(1), '127.0.0.1'), socket, () => {}));
await once(front.listen(0, '127.0.0.1'), 'listening');
const secure = `https://127.0.0.1:${front.address().port}`, ca = `${folder}/pki/ca.pem`;
await assert.rejects(fetch(secure), (error) => /VERIFY|ISSUER|SELF_SIGNED/.test(error.cause.code));
const env = { PATH: `${kit}/bin:${process.env.PATH}`, HOME: folder, ONLY1MCP_KEY: keys.developer };
const { block } = await ctl(`connect inspector --address ${secure}`);
const python = `
import asyncio, os, ssl
from mcp import Client
from mcp.client.streamable_http import create_mcp_http_client, streamable_http_client
async def main():
    strict = ssl.create_default_context()
    strict.verify_flags |= ssl.VERIFY_X509_STRICT
    await asyncio.open_connection("127.0.0.1", ${front.address().port}, ssl=strict)
    async with create_mcp_http_client(headers={"X-API-Key": os.environ["ONLY1MCP_KEY"]}) as http:
        async with Client(streamable_http_client("${secure}/mcp", http_client=http)) as client:
            print([tool.name for tool in (await client.list_tools()).tools])
asyncio.run(main())`;
for (const { stdout } of await Promise.all([
  run('sh', ['-c', block.replace(/^npx \S+/, 'mcp-inspector')], { env: { ...env, NODE_EXTRA_CA_CERTS: ca } }),
  run(`${kit}/bin/mcp-python`, ['-c', python], { env: { ...env, SSL_CERT_FILE: ca } }),
])) assert.match(stdout, /demo__echo/);

// The official client stands in for the editors. Like them, it would log in if it could.
const { Client, StreamableHTTPClientTransport } = require('@modelcontextprotocol/client');
const redirectUrl = at(0, '/back');
const authProvider = { redirectUrl, clientMetadata: { redirect_uris: [redirectUrl] }, tokens() {}, clientInformation() {}, saveClientInformation() {} };
await expiry;
for (const editor of ['cursor', 'vscode']) {
  const { block } = await ctl(`connect ${editor} --tenant acme`);
  const use = async (key) => {
    const file = JSON.parse(block.replace(/\$\{.*?\}/, key)), { url, headers } = (file.servers ?? file.mcpServers).only1mcp;
    const client = new Client({ name: editor, version: '1' });
    await client.connect(new StreamableHTTPClientTransport(new URL(url), { requestInit: { headers }, authProvider }));
    await client.close();
  };
  await use(keys.developer);
  for (const key of ['mistyped', expired]) await assert.rejects(use(key), /API key is missing, wrong, expired/);
}
await assert.rejects(ask(at(1, '/t/acme/mcp'), 'tools/list', {}, { key: expired }), coded('key_unknown'));

const [allowed, foreign] = await Promise.all([1, 2].map(() => listen((_, response) => response.end('page'))));
await ctl(`tenant update acme --wait --origin ${allowed}`);
const browser = await createRequire(`${kit}/browser/`)('playwright-core').chromium.launch({
  executablePath: `${kit}/bin/chromium`,
  args: ['--disable-gpu', '--disable-background-networking', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
});
const page = await browser.newPage();
const visit = (key) => page.evaluate(async ([url, key, protocolVersion]) => {
  const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' };
  const params = { protocolVersion, capabilities: {}, clientInfo: { name: 'page', version: '1' } };
  const answer = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'initialize', params }) });
  if (!answer.ok) return (await answer.json()).error.data.code;
  return (await fetch(url, { method: 'DELETE', headers: { ...headers, 'mcp-session-id': answer.headers.get('mcp-session-id') } })).ok;
}, [at(2, '/t/acme/mcp'), key, OLD]);
await page.goto(allowed);
assert.equal(await visit(keys.developer), true);
assert.equal(await visit(expired), 'key_unknown');
await page.goto(foreign);
await assert.rejects(visit(keys.developer), /Failed to fetch/);
await browser.close();
await ctl('tenant update acme --origin', '');
process.exit();
