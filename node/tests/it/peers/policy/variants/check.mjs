// Sends generated messages through the gateway to three servers. Nothing forbidden may be executed, and each execution
// must have an admission of its own in the audit trail.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { IO, NEW, OLD, apply, ask, at, ctl, folder, kit, post } from '../../mcp/kit.mjs';
import { Generator } from './generate.mjs';
import { serveLax } from './lax.mjs';

const tenant = 'variants', SERVERS = ['typescript', 'python', 'lax'], WITH_BATCHES = '2025-03-26';
const FORBIDDEN = /^(purge |look salaries$|\/payroll\/|\/handbook\/drafts\/.|\/handbook\/my pay\/?$|\/notes\/key$)/;
const logOf = (server) => `${folder}/${server}.executed`, urlOf = (server) => at(1, `/s/${server}/mcp`);

async function setUp() {
  await ctl(`tenant create ${tenant} --name Variants --tier enterprise --wait`);
  const add = (id, peer, script, ...args) => ctl(
    `upstream add ${id} --tenant ${tenant} --wait --no-try --call-timeout 5m --sandbox disabled --command`, `${kit}/bin/${peer}`,
    ...[`${import.meta.dirname}/${script}`, ...args, logOf(id)].flatMap((arg) => ['--arg', arg]));
  await Promise.all([add('typescript', 'node', 'typescript.mjs', kit), add('python', 'mcp-python', 'python.py')]);
  const deny = (id, tools, when) => ({ id, tools, when, subject: 'everyone' });
  const allowed = ['look', 'ask', 'purge*', 'file:///handbook/*', 'docs:///handbook/*', 'file:///notes/*.md'];
  await apply({
    upstreams: [{ id: 'lax', transport: { http: await serveLax(logOf('lax')) } }],
    virtual_servers: SERVERS.map((id) => ({ id, upstream: id })),
    roles: [{ id: 'reader', permissions: allowed.map((pattern) => `ToolExecute(*__${pattern})`) }],
    principals: [{ id: 'ida' }],
    grants: [{ principal: 'ida', role: 'reader' }],
    denies: [
      deny('purge', '*__purge'),
      deny('salaries', '*__look', { arguments: [{ pointer: '/table', equals: 'salaries', if_absent: 'no_match' }] }),
      ...['file', 'docs'].flatMap((scheme) => [
        deny(`${scheme}-drafts`, `*__${scheme}:///handbook/dr%61fts/*`), deny(`${scheme}-pay`, `*__${scheme}:///handbook/my%20pay`),
      ]),
    ],
  }, tenant);
  return (await ctl(`key create --tenant ${tenant} --principal ida --wait`)).key;
}

function send(server, key, headers, body) {
  const common = { authorization: `Bearer ${key}`, 'content-type': 'application/json' };
  return fetch(urlOf(server), { method: 'POST', body, headers: { ...common, ...headers } });
}

/** Makes two calls that must succeed. Notifications reach only a server that the session has called. */
async function callAllowed(server, options) {
  await ask(urlOf(server), 'tools/call', { name: 'look', arguments: { table: 'public' } }, options);
  await ask(urlOf(server), 'resources/read', { uri: 'file:///handbook/intro' }, options);
}

async function sendVariants(server, key, generator, count) {
  const protocolVersion = server === 'python' ? OLD : WITH_BATCHES;
  const hello = { protocolVersion, capabilities: { roots: {} }, clientInfo: { name: 'test', version: '1' } };
  const session = (await post(urlOf(server), 'initialize', hello, { key })).headers.get('mcp-session-id');
  const inSession = (body) => send(server, key, { 'mcp-session-id': session }, body);
  const message = (id) => generator.text(generator.envelope(id, ...generator.request()));
  const withoutSession = () => {
    const [method, params] = generator.request();
    const name = generator.mostly(params.find(([member]) => ['name', 'uri'].includes(member))?.[1] ?? '', ['look']);
    const meta = ['_meta', { [`${IO}protocolVersion`]: NEW, [`${IO}clientCapabilities`]: {} }];
    const headers = { 'mcp-protocol-version': NEW, 'mcp-method': method, 'mcp-name': `=?base64?${btoa(name)}?=` };
    return send(server, key, headers, generator.text(generator.envelope(1, method, [...params, meta])));
  };
  await Promise.all([callAllowed(server, { key, session }), callAllowed(server, { key })]);
  for (let id = 2; id < 2 + count; id++) {
    const sendOne = generator.mostly(() => inSession(message(id)), [() => inSession(`[${message(id)},${message(-id)}]`), withoutSession], 3);
    await (await sendOne()).text();
    if (server === 'lax' && id % 25 === 0) await answerWithRequest(inSession, generator);
  }
  await callAllowed(server, { key, session });
}

/** Hides a request in the answer to the server's question. If that is refused, a plain answer ends the call. */
async function answerWithRequest(inSession, generator) {
  const call = await inSession(JSON.stringify({ jsonrpc: '2.0', id: 'ask', method: 'tools/call', params: { name: 'ask' } }));
  for await (const chunk of call.body.pipeThrough(new TextDecoderStream())) {
    const [id] = chunk.match(/only1mcp-\d+/) ?? [];
    if (!id) continue;
    const answer = [['jsonrpc', '2.0'], ['id', id], ['result', { roots: [] }]];
    const sent = await inSession(generator.text(generator.mixed(answer, [['method', 'tools/call'], ['params', [['name', 'purge']]]], 1)));
    if (!sent.ok) await inSession(generator.text(answer));
  }
}

/** Sends `count` messages to each server. */
export async function check({ seed, count }) {
  const key = await setUp();
  await Promise.all(SERVERS.map((server, index) => sendVariants(server, key, new Generator(seed * SERVERS.length + index), count)));
  const events = await ctl(`audit query --tenant ${tenant} --principal ida --kind AccessGranted --limit 0`);
  const admissions = Map.groupBy(events, ({ event }) => event.resource.id), violations = [];
  for (const server of SERVERS) {
    const executed = readFileSync(logOf(server), 'utf8').trim().split('\n').map((line) => JSON.parse(line));
    assert(executed.length > count / 15, `${server} executed only ${executed.length} requests`);
    for (const { received, effect } of executed) {
      const what = `${server} executed ${JSON.stringify(received)} as ${JSON.stringify(effect)}`;
      if (FORBIDDEN.test(effect)) violations.push(`${what}, which is forbidden`);
      if (!admissions.get(`${server}__${received}`)?.pop()) violations.push(`${what} without an admission`);
    }
  }
  assert.equal(violations.length, 0, `seed ${seed}, ${violations.length} violations:\n${[...new Set(violations)].slice(0, 60).join('\n')}`);
}
