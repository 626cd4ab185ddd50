// A service's public address: a proxy in front of an SDK's server, which lets tokens expire and applies variations.
import { Readable, pipeline } from 'node:stream';
import { listen } from '../http.mjs';
import { HOST } from '../processes.mjs';

/**
 * @typedef {object} Message a request
 * @property {string} method
 * @property {string} origin the public one
 * @property {string} path
 * @property {string} query with its `?`
 * @property {Record<string, string>} headers
 * @property {string} body
 *
 * @typedef {(request: Message) => Promise<Response>} Handler
 * @typedef {(request: Message, next: Handler) => Promise<Response> | Response} Variation
 */

/** What a server gets in place of an expired token. */
export const EXPIRED = 'Bearer expired';
/** A second address of each service. */
export const OTHER_HOST = '127.0.0.2';
const HOP_HEADERS = ['host', 'connection', 'keep-alive', 'content-length', 'transfer-encoding'];

/** @param {Iterable<[string, any]>} headers */
const endToEnd = (headers) => Object.fromEntries([...headers].filter(([name]) => !HOP_HEADERS.includes(name)));

/**
 * @param {number} port
 * @returns {Handler}
 */
const forwardTo =
  (port) =>
  ({ method, path, query, headers, body }) =>
    fetch(`http://${HOST}:${port}${path}${query}`, {
      method,
      // A connection that is kept could be closed by the server just when it is reused.
      headers: { ...headers, connection: 'close' },
      body: body || undefined,
      redirect: 'manual',
    });

/**
 * Returns a function that lets all access tokens in use expire, so that no test depends on a clock. The server gets an
 * unknown token in their place, and refuses it in its own way.
 * @param {number} port
 * @param {number} serverPort
 * @param {Variation[]} variations the first is the outermost
 */
export async function startFront(port, serverPort, variations) {
  const [used, expired] = [new Set(), new Set()];
  /** @type {Variation} */
  const expiry = (request, next) => {
    const { authorization = '' } = request.headers;
    if (/^bearer /i.test(authorization)) used.add(authorization);
    if (!expired.has(authorization)) return next(request);
    return next({ ...request, headers: { ...request.headers, authorization: EXPIRED } });
  };
  const handle = [expiry, ...variations].reduceRight(
    (/** @type {Handler} */ next, variation) => async (request) => variation(request, next),
    forwardTo(serverPort),
  );
  const origin = `http://${HOST}:${port}`;
  /** @type {Parameters<typeof listen>[1]} */
  const serve = async (request, body, response) => {
    const { pathname: path, search: query } = new URL(String(request.url), origin);
    const headers = endToEnd(Object.entries(request.headers));
    const message = { method: String(request.method), origin, path, query, headers, body: String(body) };
    const answer = await handle(message).catch((error) => new Response(error.stack, { status: 502 }));
    response.writeHead(answer.status, endToEnd(answer.headers)).flushHeaders();
    pipeline(Readable.from(answer.body ?? []), response, () => {});
  };
  for (const host of [HOST, OTHER_HOST]) await listen(port, serve, host);
  return () => used.forEach((token) => expired.add(token));
}
