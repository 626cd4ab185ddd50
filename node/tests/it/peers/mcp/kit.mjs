// What the scripts of this folder share. Their arguments: the folder of peers, the binary, the folder of `dev`, its base port.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

export const [kit, binary, folder] = process.argv.slice(2, 5).map((path) => resolve(path));
export const port = (node) => Number(process.argv[5]) + 10 * node;
export const at = (node, path = '') => `http://127.0.0.1:${port(node)}${path}`;
export const dev = JSON.parse(readFileSync(`${folder}/dev.json`));
export const keys = dev.tenants[0].keys;
export const require = createRequire(`${kit}/mcp-node/`);
export const run = promisify(execFile);
export const [OLD, NEW] = ['2025-11-25', '2026-07-28'];
export const IO = 'io.modelcontextprotocol/';
export const said = (result) => result.content[0].text;

/** Runs `ctl` as the operator. */
export async function ctlText(line, ...more) {
  const env = {
    ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: dev.root_key,
    SECRET: 'client-hush',
  };
  return (await run(binary, ['ctl', ...line.split(' '), ...more], { env, maxBuffer: 1 << 29 })).stdout;
}
export const ctl = async (...args) => JSON.parse(await ctlText(...args, '--output', 'json'));

export function apply(records, tenant = 'acme', ...more) {
  writeFileSync(`${folder}/records.json`, JSON.stringify(records));
  return ctl(`apply --tenant ${tenant} --wait -f`, `${folder}/records.json`, ...more);
}

/** Registers an upstream, and offers it alone at `/s/ID/mcp`. */
export const offer = (id, url, more) =>
  apply({ upstreams: [{ id, transport: { http: url }, ...more }], virtual_servers: [{ id, upstream: id }] });

export async function until(holds) {
  for (let tries = 0; !(await holds()); tries++) {
    if (tries > 600) throw new Error(`never: ${holds}`);
    await sleep(50);
  }
}

export async function listen(handler, port = 0) {
  const server = http.createServer(handler).listen(port, '127.0.0.1');
  server.keepAliveTimeout = 0;
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

export const reply = (response, status, body, headers) =>
  response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(JSON.stringify(body));
export const bodyOf = readText;

/** Hands each request to the next node, with a key. */
export function balancer(key) {
  let turn = 0;
  return listen((request, response) => {
    const headers = { ...request.headers, authorization: `Bearer ${key}` };
    const sent = http.request(at(1 + (turn++ % 3), request.url), { method: request.method, headers }, (answer) => {
      response.writeHead(answer.statusCode, answer.headers).flushHeaders();
      answer.on('error', () => response.destroy()).pipe(response);
    });
    response.on('close', () => response.writableFinished || sent.destroy());
    request.pipe(sent.on('error', () => response.destroy()));
  });
}

/** The official client, through all nodes. `answers` has a function for each method that it can be asked. */
export async function connect(path, { key = keys.developer, version = OLD, capabilities = {}, answers = {} } = {}) {
  const { Client, StreamableHTTPClientTransport } = require('@modelcontextprotocol/client');
  const versionNegotiation = { mode: version === NEW ? { pin: NEW } : version === OLD ? 'legacy' : 'auto' };
  const client = new Client({ name: 'test', version: '1' }, { capabilities, versionNegotiation });
  for (const [method, answer] of Object.entries(answers)) client.setRequestHandler(method, answer);
  await client.connect(new StreamableHTTPClientTransport(new URL(await balancer(key) + path)));
  client.tools = async () => (await client.request({ method: 'tools/list', params: {} })).tools;
  client.names = async () => (await client.tools()).map((tool) => tool.name);
  client.call = (name, args = {}) => client.callTool({ name, arguments: args });
  return client;
}

/** Sends one request of 2026-07-28, or with `session` one of 2025-11-25. */
export function post(url, method, params = {}, { key = keys.developer, capabilities = {}, session, headers, signal } = {}) {
  const name = params.name ?? params.uri ?? params.taskId, isOld = session || method === 'initialize';
  const _meta = { [`${IO}protocolVersion`]: NEW, [`${IO}clientCapabilities`]: capabilities, ...params._meta };
  const own = isOld ? session && { 'mcp-session-id': session }
    : { 'mcp-protocol-version': NEW, 'mcp-method': method, ...(name && { 'mcp-name': name }) };
  return fetch(url, {
    method: 'POST', signal, body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params: isOld ? params : { ...params, _meta } }),
    headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json', ...own, ...headers },
  });
}

/** Returns the result of such a request, or throws its error. */
export async function ask(...request) {
  const { result, error } = JSON.parse((await (await post(...request)).text()).trim().split(/^data: /m).at(-1));
  if (error) throw Object.assign(new Error(), error);
  return result;
}

export const coded = (code) => (error) => error.data?.code === code;

/** Follows redirects with cookies, and sends each page's last form with `typed`. Returns the first page without one. */
export async function browse(url, typed) {
  const cookies = new Map();
  for (let body; ;) {
    const headers = { cookie: [...cookies.values()].join('; ') };
    const answer = await fetch(url, { redirect: 'manual', method: body ? 'POST' : 'GET', body, headers });
    for (const cookie of answer.headers.getSetCookie()) cookies.set(cookie.split('=')[0], cookie.split(';')[0]);
    const page = await answer.text(), form = answer.ok && [...page.matchAll(/<form[^>]*action="([^"]*)".*?<\/form>/gs)].at(-1);
    if (!form && !answer.headers.has('location')) return page;
    const hidden = form ? [...form[0].matchAll(/name="(\w+)" value="([^"]*)"/g)].map((found) => found.slice(1)) : [];
    body = form ? new URLSearchParams([...hidden, ...Object.entries(typed)]) : undefined;
    url = new URL(form ? form[1] : answer.headers.get('location'), url);
  }
}
