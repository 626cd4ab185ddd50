// A tenant with the scripted providers `a` and `b`, and the alias `both`. Input costs 1 USD for a million tokens, output 10.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { apply, at, bodyOf, ctl, ctlText, listen, reply, until } from '../mcp/kit.mjs';

export const tenant = `models-${process.pid}`, SECRET = 'sample-provider-key';
export const own = (line, ...more) => ctl(`${line} --tenant ${tenant}`, ...more);
export const put = (records) => apply(records, tenant);
export const usage = { prompt_tokens: 100, completion_tokens: 20 }, COST = 300;
export const data = (event) => `data: ${JSON.stringify(event)}\n\n`;
export const delta = (content) => data({ choices: [{ index: 0, delta: { content } }] });
export const DONE = 'data: [DONE]\n\n', END = data({ choices: [], usage }) + DONE;
export const begin = (response) => response.writeHead(200, { 'content-type': 'text/event-stream' });

/** The requests that the providers got, and the handlers for their next ones. */
export const seen = [], script = [];
export const answers = (status, body, headers) => (response) => reply(response, status, body, headers);
export const url = await listen(async (request, response) => {
  seen.push({ url: request.url, headers: request.headers, body: JSON.parse(await bodyOf(request)) });
  (script.shift() ?? answers(200, { choices: [], usage }))(response);
});
export const provider = (id, more) => ({
  id, transport: { http: `${url}/${id}/v1` }, headers: { Authorization: `Bearer ${SECRET}` }, ...more,
  models: { preset: 'vllm', models: [{ name: 'm', id: 'real:1', price_provider: 'p', price_model: 'm', context_tokens_max: 10_000, output_tokens_max: 4_000 }] },
});

const quotas = ['max_requests_per_minute', 'max_tokens_per_day', 'max_context_size', 'max_concurrent_requests'];
await ctl(`tenant create ${tenant} --name Models --tier enterprise --wait`, ...quotas.map((name) => `--quota=${name}=unlimited`));
await own('price set m --model p/m --line uncached_input=1/1M --line output=10/1M');
await put({
  principals: ['ann', 'bob', 'eve'].map((id) => ({ id })),
  roles: [{ id: 'all', permissions: ['ModelUse(*)'] }, { id: 'second', permissions: ['ModelUse(b__*)'] }],
  grants: [['ann', 'all'], ['bob', 'second'], ['eve', 'developer']].map(([principal, role]) => ({ principal, role })),
  upstreams: [provider('a'), provider('b')],
  model_aliases: [{ id: 'both', targets: ['a__m', 'b__m'] }],
});
export const keyOf = async (who) => (await own(`key create --wait --principal ${who}`)).key;
export const [ann, bob, eve] = await Promise.all(['ann', 'bob', 'eve'].map(keyOf));

export const send = (path, body, { key = ann, node = 1, headers, signal } = {}) => fetch(at(node, path), {
  method: body ? 'POST' : 'GET', body: typeof body === 'object' ? JSON.stringify(body) : body, signal, headers: { 'x-api-key': key, ...headers },
});
export const prompt = (content = 'hi') => ({ model: 'a/m', messages: [{ role: 'user', content }] });
export const chat = (more, options) => send('/v1/chat/completions', { ...prompt(), ...more }, options);
export const receipt = (answer) => JSON.parse(answer.headers.get('x-only1mcp-receipt'));

export async function ok(pending) {
  const answer = await pending, text = await answer.text();
  assert.equal(answer.status, 200, text);
  return { headers: answer.headers, text, model: answer.headers.get('x-only1mcp-model') };
}

export async function refused(pending, status, code, retry = false) {
  const answer = await pending, body = await answer.json(), { headers } = answer;
  assert.equal(`${answer.status} ${headers.get('x-only1mcp-code')} ${headers.get('x-should-retry')}`, `${status} ${code} ${retry}`, JSON.stringify(body));
  return { ...body, headers };
}

/** Opens a stream, and returns both of its ends once the client has the first event. */
export async function open(more, options) {
  const client = new AbortController(), first = delta('x'.repeat(400));
  let server;
  script.push((response) => (server = begin(response)).write(first));
  const answer = await chat({ stream: true, ...more }, { ...options, signal: client.signal }), reader = answer.body.getReader();
  assert.equal(Buffer.from((await reader.read()).value).toString(), first);
  reader.releaseLock();
  return { headers: answer.headers, server, closed: once(server, 'close'), abort: () => client.abort(), rest: () => bodyOf(answer.body) };
}

/** The tenant's cost records, with their cost in millionths of a USD. */
export const costs = async () => (await ctlText(`cost export --tenant ${tenant} --from 1h --output json`)).split('\n').filter(Boolean)
  .map((line) => JSON.parse(line)).map((record) => ({ ...record, micros: Math.round(1e6 * record.cost_usd), estimated: record.basis === 'estimated' }));
export async function costOf(answer) {
  let found;
  await until(async () => (found = (await costs()).find(({ call }) => call === receipt(answer).call)));
  return found;
}
