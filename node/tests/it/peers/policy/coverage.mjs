// Each kind of message that an upstream can send, over each transport, under each check.
import assert from 'node:assert/strict';
import { NEW, OLD, apply, at, bodyOf, ctl, ctlText, listen, post, reply, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';

/** @typedef {Record<string, any>} Message */
const tenant = 'coverage', url = at(1, '/mcp'), SECRET = 'SECRET-42';
const chart = { patients: [{ id: 'P-1', ssn: SECRET }] }, json = JSON.stringify(chart), done = { result: { content: [] } };
const error = { code: -32050, message: 'failed' }, log = 'notifications/message';
const answers = {
  text: { result: text(json) },
  toolError: { result: { ...text(json), isError: true } },
  errorMessage: { error: { ...error, message: json } },
  errorData: { error: { ...error, data: chart } },
  errorMember: { error: { ...error, debug: chart } },
  meta: { result: { content: [], _meta: { 'example/debug': chart } } },
  resultMember: { result: { content: [], debug: chart } },
  blockMember: { result: { content: [{ type: 'text', text: '', debug: chart }] } },
  blockData: { result: { content: [{ type: 'text', text: '', data: json }] } },
  blockMeta: { result: { content: [{ type: 'text', text: '', _meta: { debug: chart } }] } },
  link: { result: { content: [{ type: 'resource_link', uri: 'test://a', name: 'a', description: json }] } },
  embedded: { result: { content: [{ type: 'resource', resource: { uri: 'test://a', text: json } }] } },
};
const envelopes = { envelope: { ...done, debug: chart }, errorEnvelope: { error, params: chart } };
/** @type {(content: unknown) => Message} */
const sampling = (content) => ({ id: 'q', method: 'sampling/createMessage', params: { maxTokens: 1, messages: [{ role: 'user', content }] } });
const questions = {
  sampling: sampling({ type: 'text', text: json }),
  samplingTool: sampling([{ type: 'tool_result', toolUseId: 't', ...text(json) }]),
  elicitation: { id: 'q', method: 'elicitation/create', params: { message: json, requestedSchema: { type: 'object', properties: {} } } },
  roots: { id: 'q', method: 'roots/list', params: { _meta: { debug: chart } } },
};
const notifications = {
  log: { method: log, params: { level: 'error', data: chart } },
  logEnvelope: { method: log, params: { level: 'error', data: '' }, debug: chart },
  custom: { method: 'notifications/custom', debug: chart },
};
const progress = { method: 'notifications/progress', params: { progress: 1, message: json } };
const all = { ...answers, ...envelopes, ...questions, ...notifications, progress };

/**
 * A server that sends the message in a call's arguments. It waits for a pong, so that the answer overtakes nothing.
 * @returns {(request: Message, send: (message: Message) => void) => void}
 */
function replayer() {
  let finish = () => {};
  return ({ id, method, params }, send) => {
    if (id === 'ping') return finish();
    if (!method || id === undefined) return;
    const other = { protocolVersion: params?.protocolVersion, capabilities: { tools: {} }, serverInfo: { name: 't', version: '1' }, tools: [] };
    const message = params?.arguments?.message ?? { result: other };
    if (!message.method) return send({ jsonrpc: '2.0', id, ...message });
    if (message.params?.progress) message.params.progressToken = params._meta.progressToken;
    finish = () => send({ jsonrpc: '2.0', id, result: { content: [] } });
    for (const one of [message, { id: 'ping', method: 'ping' }]) send({ jsonrpc: '2.0', ...one });
  };
}
const replay = replayer(), streams = [];
const origin = await listen(async (request, response) => {
  const message = JSON.parse(await bodyOf(request) || '{}'), isGet = request.method === 'GET';
  if (!isGet && (!message.method || message.id === undefined)) return replay(message, () => {}), response.writeHead(202).end();
  if (!isGet && request.url !== '/sse') return replay(message, (one) => reply(response, one.error && request.url === '/status' ? 400 : 200, one));
  response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
  /** @type {(message: Message) => void} */
  const send = (one) => response[one.method ? 'write' : 'end'](`data: ${JSON.stringify({ jsonrpc: '2.0', ...one })}\n\n`);
  if (!isGet) replay(message, send);
  else if (request.url === '/outside') streams.push(send);
});
const program = `const replay = (${replayer})();
  require('readline').createInterface(process.stdin).on('line', (line) => replay(JSON.parse(line), (one) => console.log(JSON.stringify(one))));`;
/** @type {(run: Function) => Promise<{http: string}>} */
const modern = async (run) => ({ http: (await serve(NEW, { tools: new Proxy({}, { get: () => run }) })).url });
/** @type {(message: Message, ask: Function) => Promise<Message>} */
const work = async ({ method, params, result }, ask) => (method && await ask({ q: { method, params } }), result ?? done.result);
const rounds = await modern(({ message }, { ask }) => work(message, ask));
const paths = {
  json: { transport: { http: `${origin}/json` }, kinds: { ...answers, ...envelopes } },
  sse: { transport: { http: `${origin}/sse` }, kinds: all },
  stdio: { transport: { stdio: { command: process.execPath, args: ['-e', program.replace(/\s+/g, ' ')] } }, kinds: all },
  rounds: { transport: rounds, kinds: questions },
  sessionless: { transport: rounds, kinds: { ...questions, meta: answers.meta }, isSessionless: true },
  task: { transport: await modern(({ message }, { task }) => task((ask) => work(message, ask))), kinds: { ...questions, text: answers.text } },
  status: { transport: { http: `${origin}/status` }, kinds: {} },
  outside: { transport: { http: `${origin}/outside` }, kinds: {} },
};

const hook = await listen(async (request, response) => {
  const content = JSON.stringify(JSON.parse(await bodyOf(request)).content);
  reply(response, 200, { decision: 'change', content: JSON.parse(content.replaceAll(SECRET, '[masked:hook]')) });
});
const ids = Object.keys(paths), places = ['results', 'errors', 'progress'], patterns = [SECRET];
const rules = { observe: { patterns, action: 'observe' }, mask: { patterns, action: 'mask' }, refuse: { patterns, action: 'refuse' }, checker: { checker: 'hook', action: 'mask' } };
/** @type {(check: string, fields: object) => object[]} */
const forEachPath = (check, fields) => ids.map((id) => ({ id: `${id}-${check}`, tools: `${id}__${check}-*`, ...fields }));
await ctl(`tenant create ${tenant} --name Coverage --tier enterprise --wait`);
await apply({
  principals: [{ id: 'ann' }],
  grants: [{ principal: 'ann', role: 'developer' }],
  upstreams: ids.map((id) => ({ id, transport: paths[id].transport, ...(id === 'stdio' && { sandbox: { pass_roots: true } }) })),
  checkers: [{ id: 'hook', type: 'webhook', url: hook, timeout: '1m' }],
  inspection_rules: Object.entries(rules).flatMap(([check, rule]) => forEachPath(check, { places, ...rule })),
  masks: [...forEachPath('remove', { remove: ['/patients/*/ssn'] }), { id: 'small', tools: 'json__small', bytes_max: 30 }],
  data_declarations: [{ id: 'charts', tools: ids.map((id) => `${id}__declared-*`), data_class: 'personal_data', subject_results: ['/patients/*/id'] }],
}, tenant);
const { key } = await ctl(`key create --tenant ${tenant} --wait --principal ann`);
const capabilities = { sampling: { tools: {} }, elicitation: {}, roots: {} };
/** @type {() => Promise<string>} */
const open = async () => (await post(url, 'initialize', { protocolVersion: OLD, capabilities, clientInfo: { name: 't', version: '1' } }, { key })).headers.get('mcp-session-id');
/** @type {(session: string, method: string, body?: Message) => Promise<Response>} */
const inSession = (session, method, body) =>
  fetch(url, { method, body: JSON.stringify(body), headers: { authorization: `Bearer ${key}`, 'mcp-session-id': session, 'content-type': 'application/json' } });

/**
 * Answers all questions, and returns every byte that the client got.
 * @type {(session: string | undefined, name: string, message: Message, more?: Message) => Promise<string>}
 */
async function call(session, name, message, more) {
  const params = { name, arguments: { message }, _meta: { progressToken: 1 }, ...more };
  let got = '', answered;
  for await (const chunk of (await post(url, 'tools/call', params, { key, session, capabilities })).body) {
    got += Buffer.from(chunk);
    const id = got.match(/"id":"(only1mcp-\d+)"/)?.[1];
    if (id && session) answered ??= await inSession(session, 'POST', { jsonrpc: '2.0', id, result: {} });
  }
  const requestState = got.match(/"requestState":"([^"]+)"/)?.[1];
  return requestState ? got + await call(session, name, message, { requestState, inputResponses: { q: {} } }) : got;
}

/** @type {(got: string) => string} */
const fate = (got) => (got.includes(SECRET) ? 'delivered' : got.includes('[masked:') ? 'masked' : 'absent');
const expected = { observe: 'delivered', mask: 'masked', refuse: 'absent', checker: 'masked', remove: 'absent', declared: 'delivered' };
const wrong = [], called = [];
for (const [check, right] of Object.entries(expected)) {
  const session = await open();
  for (const [id, { kinds, isSessionless }] of Object.entries(paths)) {
    for (const [kind, message] of Object.entries(kinds)) {
      const name = `${id}__${check}-${kind}`, got = await call(isSessionless ? undefined : session, name, message);
      called.push(name);
      if (fate(got) !== right) wrong.push(`${name}: ${got}`);
    }
  }
  if (right !== 'delivered') assert.notEqual(fate(await call(session, `status__${check}-body`, answers.errorMessage)), 'delivered');
  await inSession(session, 'DELETE');
}

/**
 * Returns the fates of notifications that follow a call of `tool`, and then a change of `records`.
 * @type {(tool: string, records?: object) => Promise<string>}
 */
async function outside(tool, records) {
  const session = await open(), stream = await inSession(session, 'GET');
  streams.length = 0;
  await call(session, `outside__${tool}`, { result: text('{"patients": [{"id": "P-1"}]}') });
  if (records) await apply(records, tenant);
  await until(() => streams.length > 0);
  const last = { method: 'notifications/elicitation/complete', params: { elicitationId: 'LAST' } };
  for (const send of streams) [...Object.values(notifications), last].forEach((message) => send(message));
  let got = '';
  for await (const chunk of stream.body) if ((got += Buffer.from(chunk)).includes('LAST')) break;
  await inSession(session, 'DELETE');
  return fate(got);
}
for (const [check, right] of Object.entries({ ...expected, declared: 'absent' })) assert.equal(await outside(`${check}-late`), right, check);
const whole = { inspection_rules: [{ id: 'whole', tools: 'outside__*', ...rules.mask }] };
assert.equal(await outside('plain', whole), 'masked', 'a rule that no call has passed');

// The trail has every finding and every subject.
/** @type {(id: string) => Promise<Message[]>} */
const report = (id) => ctl(`compliance data-access --tenant ${tenant} --customer ${id}`);
const named = (await report('P-1')).filter((row) => row.found_in === 'result').map((row) => row.tool);
wrong.push(...called.filter((name) => name.includes('__declared-') && !named.includes(name)));
const findings = JSON.stringify(await ctl(`sql --tenant ${tenant}`, "SELECT tool_name FROM findings WHERE kind = 'pattern.1'"));
wrong.push(...called.filter((name) => name.includes('__observe-') && !findings.includes(`"${name}"`)));
assert.deepEqual(wrong, []);
assert.match(await call(undefined, 'json__small', envelopes.envelope), /answer_too_large/);

// Answers that yield no subject, or only some, are in everybody's report.
const unread = {
  prose: { result: text('P-2 has asthma') },
  failure: { error: { ...error, message: 'P-2 has asthma' } },
  partial: { result: text('{"patients": [{"id": "P-3"}, {"name": "Bo"}]}') },
};
for (const [kind, message] of Object.entries(unread)) await call(undefined, `json__declared-${kind}`, message);
// So are links, whose targets can be about anybody.
const unknown = [...called.filter((name) => name.endsWith('__declared-link')), ...Object.keys(unread).map((kind) => `json__declared-${kind}`)];
assert.deepEqual((await report('P-2')).map((row) => [row.tool, row.found_in]), unknown.map((name) => [name, 'unknown']));
assert.deepEqual(await report('P-2 --named-only'), []);
assert.match(await ctlText(`compliance incident investigate --tenant ${tenant} --upstream json`), /at least 2 in personal_data/);
process.exit();
