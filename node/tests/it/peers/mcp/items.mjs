// Unusual and invalid items, before the official clients of both eras.
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { NEW, OLD, apply, at, balancer, binary, connect, ctl, dev, folder, keys } from './kit.mjs';
import { listen, offer, port, require, run } from './kit.mjs';
import { serve, text, tool } from './server.mjs';

const { McpServer, createMcpHandler, fromJsonSchema } = require('@modelcontextprotocol/server');
const rows = [{ id: 1 }];

// This server lists a wrapped output schema in one era and the plain one in the other. One pin covers both.
const handler = createMcpHandler(() => {
  const server = new McpServer({ name: 'rows', version: '1' });
  const schema = { type: 'array', items: { $ref: '#/$defs/row' }, $defs: { row: { type: 'object' } } };
  server.registerTool('rows', { outputSchema: fromJsonSchema(schema) }, () => ({ content: [], structuredContent: rows }));
  return server;
});
/**
 * @param {import('node:http').IncomingMessage} request
 * @param {import('node:http').ServerResponse} response
 */
async function answer(request, response) {
  const { method, headers } = request;
  const body = method === 'POST' ? await buffer(request) : undefined;
  const answered = await handler.fetch(new Request('http://127.0.0.1/mcp', { method, headers, body }));
  response.writeHead(answered.status, Object.fromEntries(answered.headers));
  Readable.from(answered.body ?? []).pipe(response);
}
await ctl(`upstream add rows --tenant system --wait --url ${await listen(answer)}/mcp`);
await apply({
  virtual_servers: [{ id: 'rows', upstream: 'rows' }],
  masks: [{ id: 'rows', tools: 'rows__*', check_schema: true }],
});
for (const [version, expected] of [[NEW, rows], [OLD, { result: rows }]]) {
  const client = await connect('/s/rows/mcp', { version });
  assert.equal((await client.listTools()).tools.length, 1, version);
  assert.deepEqual((await client.call('rows')).structuredContent, expected);
  assert.deepEqual(await client.names(), ['rows']);
}
assert.deepEqual((await ctl('upstream tools diff rows')).tools, []);

// Version 1 of the SDK rejects a whole list for any of these, and checks results against their schemas.
const listed = {
  list: { outputSchema: { type: 'array', items: { $ref: '#/$defs/row' }, $defs: { row: { type: 'object' } } } },
  boolean: { inputSchema: { type: 'object', properties: { any: true } } },
  dangling: { outputSchema: { type: 'object', properties: { a: { $ref: '#/$defs/missing' } } } },
  untyped: { inputSchema: {}, description: 7, icons: [{}] },
  scalar: { inputSchema: { type: 'string' } },
};
const result = () => ({ ...text('one row'), structuredContent: rows });
const tools = Object.entries(listed).map(([name, members]) => [name, tool(members, () => result())]);
await offer('odd', (await serve(NEW, { tools: Object.fromEntries(tools) })).url);
const { Client } = require('@modelcontextprotocol/sdk/client/index.js');
const { StreamableHTTPClientTransport } = require('@modelcontextprotocol/sdk/client/streamableHttp.js');
const strict = new Client({ name: 'strict', version: '1' });
await strict.connect(new StreamableHTTPClientTransport(new URL(`${await balancer(keys.developer)}/s/odd/mcp`)));
const names = (await strict.listTools()).tools.map((/** @type {{ name: string }} */ one) => one.name);
assert.deepEqual(names, ['list', 'boolean', 'dangling', 'untyped']);
assert.deepEqual((await strict.callTool({ name: 'list' })).structuredContent, { result: rows });

// Inspection rules cover structured content of any type, and the text that repeats it.
const echo = (/** @type {{ value: unknown }} */ { value }) => ({ content: [], structuredContent: value });
await offer('echo', (await serve(NEW, { tools: { echo } })).url);
const rule = { id: 'echo', tools: 'echo__*', detectors: ['payment_card'], places: ['results'], action: 'mask' };
await apply({ inspection_rules: [rule] });
for (const version of [NEW, OLD]) {
  const client = await connect('/s/echo/mcp', { version });
  for (const value of ['4111 1111 1111 1111', ['4111 1111 1111 1111']]) {
    const { content, structuredContent } = await client.call('echo', { value });
    assert.match(JSON.stringify(structuredContent), /\[masked:/);
    assert.doesNotMatch(JSON.stringify([content, structuredContent]), /4111/);
  }
}

// Every node names the tool that is left out.
const reason = 'inputSchema does not allow an object';
for (const node of [1, 2, 3]) {
  const access = ['--endpoint', `https://127.0.0.1:${port(node) + 2}`, '--ca', `${folder}/pki/ca.pem`];
  const options = { env: { ONLY1MCP_KEY: dev.root_key } };
  // Other findings of a test cluster set the exit code.
  const { stdout } = await run(binary, ['doctor', ...access, '--output', 'json'], options).catch((error) => error);
  const note = JSON.parse(stdout).notes.find((/** @type {{ detail: string }} */ one) => one.detail.includes(reason));
  assert.deepEqual(note, { subjects: ['upstream acme/odd'], detail: `left out: tool "scalar": ${reason}` });
}
const login = await fetch(at(2, '/console/-/login'));
const cookies = (/** @type {Response} */ from) => from.headers.getSetCookie().map((one) => one.split(';')[0]).join('; ');
const [, _csrf] = (await login.text()).match(/name="_csrf" value="(\w+)"/) ?? [];
const session = await fetch(login.url, {
  method: 'POST',
  redirect: 'manual',
  headers: { cookie: cookies(login) },
  body: new URLSearchParams({ _csrf, key: dev.root_key }),
});
for (const node of [1, 2, 3]) {
  const page = await fetch(at(node, '/console/acme/upstreams/odd?_fragment=tools'), { headers: { cookie: cookies(session) } });
  assert.match(await page.text(), new RegExp(`scalar.*: ${reason}`));
}
process.exit();
