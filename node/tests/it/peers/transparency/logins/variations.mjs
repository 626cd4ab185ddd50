// Building blocks for the ways in which real services deviate from the SDKs' servers.
import { EXPIRED } from './front.mjs';

/** @typedef {import('./front.mjs').Variation} Variation */
/** @typedef {import('./front.mjs').Message} Message */
/** @typedef {(document: any, request: Message) => object} Edit returns the members to replace; `undefined` removes one */

export const RESOURCE_METADATA = '/.well-known/oauth-protected-resource/mcp';
export const SERVER_METADATA = '/.well-known/oauth-authorization-server';

/**
 * @param {string} path
 * @param {Variation} variation
 * @returns {Variation}
 */
export const at = (path, variation) => (request, next) =>
  request.path === path ? variation(request, next) : next(request);

export const status = (/** @type {number} */ code) => () => new Response(null, { status: code });

export const refusal = (/** @type {string} */ error, code = 400) => Response.json({ error }, { status: code });

/** Returns a parameter of a request's form. */
export const field = (/** @type {Message} */ request, /** @type {string} */ name) =>
  new URLSearchParams(request.body).get(name);

/** Returns the JSON-RPC message of a request, or an empty one. */
export const rpc = (/** @type {Message} */ request) => JSON.parse(request.body || '{}');

/**
 * Replaces the successful JSON responses of a path.
 * @param {string} path
 * @param {(document: any, request: Message, status: number) => Response} respond
 */
export const replace = (path, respond) =>
  at(path, async (request, next) => {
    const response = await next(request);
    return response.ok ? respond(await response.json(), request, response.status) : response;
  });

const editor = (/** @type {string} */ path) => (/** @type {Edit} */ edit) =>
  replace(path, (document, request, status) => Response.json({ ...document, ...edit(document, request) }, { status }));

export const resourceMetadata = editor(RESOURCE_METADATA);
export const serverMetadata = editor(SERVER_METADATA);
export const registration = editor('/register');
export const tokens = editor('/token');

/**
 * Serves a path at another one only.
 * @param {string} from
 * @param {string} to
 * @returns {Variation}
 */
export const move = (from, to) => (request, next) =>
  request.path === from ? status(404)() : next(request.path === to ? { ...request, path: from } : request);

/**
 * Redirects a path to another one, which serves it.
 * @param {string} from
 * @param {string} to
 * @param {number} code
 * @returns {Variation[]}
 */
export const redirect = (from, to, code) => [
  at(from, ({ origin, query }) => Response.redirect(origin + to + query, code)),
  move(from, to),
];

/**
 * Replaces the `WWW-Authenticate` header of each 401. Without a new value, it is removed.
 * @param {(origin: string) => string | undefined} header
 */
export const challenge = (header) =>
  at('/mcp', async (request, next) => {
    const response = await next(request);
    if (response.status !== 401) return response;
    const value = header(request.origin);
    return new Response(null, { status: 401, headers: value ? { 'www-authenticate': value } : {} });
  });

/** A challenge that points to the usual metadata. */
export const bearer = (/** @type {string} */ origin, more = '') =>
  `Bearer resource_metadata="${origin}${RESOURCE_METADATA}"${more}`;

/** As in MCP 2025-03-26, the server's origin is its authorization server. */
export const withoutResourceMetadata = [challenge(() => 'Bearer'), at(RESOURCE_METADATA, status(404))];

/**
 * Registers every client with one authentication method, whichever it asks for.
 * @param {string} method
 */
export const assignMethod = (method) =>
  at('/register', (request, next) =>
    next({ ...request, body: JSON.stringify({ ...JSON.parse(request.body), token_endpoint_auth_method: method }) }),
  );

/**
 * Accepts a client's secret only by HTTP Basic, which the TypeScript SDK's server lacks.
 * @param {(request: Message) => boolean} isValid a further condition
 * @returns {Variation[]}
 */
export const onlyBasic = (isValid) => [
  serverMetadata(() => ({ token_endpoint_auth_methods_supported: ['client_secret_basic'] })),
  assignMethod('client_secret_basic'),
  at('/token', (request, next) => {
    const { authorization, ...headers } = request.headers;
    if (!authorization) return refusal('invalid_client', 401);
    if (!isValid(request)) return refusal('invalid_request');
    const [id, secret] = atob(authorization.replace('Basic ', '')).split(':');
    const form = { ...Object.fromEntries(new URLSearchParams(request.body)), client_id: id, client_secret: secret };
    return next({ ...request, headers, body: String(new URLSearchParams(form)) });
  }),
];

/**
 * Answers each request for a refresh.
 * @param {(request: Message) => Response} respond
 */
export const onRefresh = (respond) =>
  at('/token', (request, next) =>
    field(request, 'grant_type') === 'refresh_token' ? respond(request) : next(request),
  );

/**
 * Refuses a session's requests with any token but the one that opened it.
 * @param {number} code
 */
export function bindSessions(code) {
  const owners = new Map();
  return at('/mcp', async (request, next) => {
    const { authorization, 'mcp-session-id': session } = request.headers;
    const isForeign = session && authorization !== EXPIRED && owners.get(session) !== authorization;
    if (isForeign) return new Response(null, { status: code, headers: { 'www-authenticate': bearer(request.origin) } });
    const response = await next(request);
    if (!session) owners.set(response.headers.get('mcp-session-id'), authorization);
    return response;
  });
}

/**
 * Lets anybody connect and list, and answers a call without a valid token in its own way.
 * @param {(request: Message, refused: Response) => Response} respond
 */
export const openUntilCall = (respond) =>
  at('/mcp', async (request, next) => {
    if (rpc(request).method !== 'tools/call') return next({ ...request, path: '/open' });
    const response = await next(request);
    return response.status === 401 ? respond(request, response) : response;
  });
