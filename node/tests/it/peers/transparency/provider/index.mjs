// A model provider that follows a script and records its requests. It serves Anthropic's and OpenAI's APIs.
import { listen } from '../http.mjs';
import { answerChat } from './chat.mjs';
import { answerMessages } from './messages.mjs';
import { answerResponses } from './responses.mjs';

/**
 * @typedef {{text: string} | {tool: string, input: object | string}} Turn `tool` is the end of an offered tool's name
 * @typedef {((results: string[]) => Turn)[]} Script one function for each turn, which gets the earlier tool results
 *
 * @typedef {object} Model what an API needs to answer
 * @property {(results: string[], hasTools: boolean) => Turn} next
 * @property {(prefix: string) => string} newId
 * @property {Map<string, any>} stored what later requests can refer to by id
 *
 * @typedef {object} Answer
 * @property {object} whole
 * @property {any[]} [events] the same as a stream
 * @property {boolean} [isNamed] whether events have names
 * @property {object} [thread] all tools and messages of the thread that the request belongs to
 */

export const MODELS = {
  openai: ['gpt-5.5', 'text-embedding-3-small'],
  anthropic: ['claude-opus-5-5', 'claude-haiku-4-5'],
};
const KEY = 'key-of-the-provider';
/** A prompt that the provider rejects. */
export const TOO_LONG = 'This prompt is too long.';
/** A prompt that the provider answers only when it is repeated. */
export const BUSY = 'Try this twice.';

/** @type {Record<string, (body: any, model: Model) => Answer>} */
const APIS = {
  '/v1/messages': answerMessages,
  '/v1/messages/count_tokens': () => ({ whole: { input_tokens: 120 } }),
  '/v1/responses': answerResponses,
  '/v1/chat/completions': answerChat,
  '/v1/embeddings': ({ model, encoding_format: format }) => {
    const embedding =
      format === 'base64' ? Buffer.from(new Float32Array([0.25, -1]).buffer).toString('base64') : [0.25, -1];
    return {
      whole: {
        object: 'list',
        model,
        data: [{ object: 'embedding', index: 0, embedding }],
        usage: { prompt_tokens: 3, total_tokens: 3 },
      },
    };
  },
};

/**
 * @param {Script} script
 * @returns {Model}
 */
function scriptedModel(script) {
  let count = 0;
  return {
    next: (results, hasTools) =>
      hasTools ? script[Math.min(results.length, script.length - 1)](results) : { text: 'Grüße, 世界 🛒' },
    newId: (prefix) => `${prefix}_${String(++count).padStart(24, '0')}`,
    stored: new Map(),
  };
}

/**
 * @param {import('../http.mjs').Response} response
 * @param {number} status
 * @param {object} body
 */
function reply(response, status, body) {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

/**
 * @param {import('../http.mjs').Response} response
 * @param {Answer} answer
 */
function stream(response, { events = [], isNamed }) {
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  for (const event of events)
    response.write(`${isNamed ? `event: ${event.type}\n` : ''}data: ${JSON.stringify(event)}\n\n`);
  response.end(isNamed ? '' : 'data: [DONE]\n\n');
}

/**
 * @param {import('../site.mjs').Site} site
 * @param {'openai' | 'anthropic'} id
 * @param {Script} script
 */
export async function addProvider(site, id, script) {
  const model = scriptedModel(script);
  /** @type {unknown[]} */
  const requests = [];
  let isBusy = true;
  site.observe(id, () => ({ requests }));
  const url = await listen(site.nextPort(), ({ method, url = '', headers }, bytes, response) => {
    const path = url.split('?')[0];
    const fail = (/** @type {number} */ status, /** @type {string} */ message) =>
      reply(response, status, { type: 'error', error: { type: 'invalid_request_error', message } });
    if (headers['x-api-key'] !== KEY && headers.authorization !== `Bearer ${KEY}`) return fail(401, 'wrong key');
    if (path === '/v1/models')
      return reply(response, 200, { object: 'list', data: MODELS[id].map((id) => ({ id, object: 'model' })) });
    const body = method === 'POST' ? JSON.parse(String(bytes)) : undefined;
    /** @type {Record<string, unknown>} */
    const received = { method, url, headers, body };
    requests.push(received);
    response.setHeader(id === 'openai' ? 'x-request-id' : 'request-id', 'req_1');
    if (!APIS[path]) return fail(404, 'no such path');
    if (bytes.includes(TOO_LONG)) return fail(400, 'prompt is too long: 250000 tokens > 200000 maximum');
    if (bytes.includes(BUSY) && isBusy) {
      isBusy = false;
      response.setHeader('retry-after-ms', '10');
      return fail(429, 'too many requests');
    }
    try {
      const answer = APIS[path](body, model);
      received.thread = answer.thread;
      return body.stream ? stream(response, answer) : reply(response, 200, answer.whole);
    } catch (error) {
      // A client might recover, and hide that the session has left its script.
      site.fail(error);
      return fail(400, String(error));
    }
  });
  const provider = { id, url, key: KEY };
  await site.route.addProvider(provider);
  return provider;
}
