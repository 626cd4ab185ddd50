// Deviations in metadata, and in where it is found.
import { HOST } from '../../processes.mjs';
import { OTHER_HOST } from '../front.mjs';
import {
  RESOURCE_METADATA,
  SERVER_METADATA,
  assignMethod,
  at,
  challenge,
  field,
  move,
  redirect,
  refusal,
  registration,
  resourceMetadata,
  serverMetadata,
  status,
  withoutResourceMetadata,
} from '../variations.mjs';

const ROOT_METADATA = '/.well-known/oauth-protected-resource';
const noHeader = challenge(() => undefined);
const atRoot = move(RESOURCE_METADATA, ROOT_METADATA);
const coversOrigin = resourceMetadata((_, { origin }) => ({ resource: origin }));
const names = (/** @type {string} */ path) =>
  resourceMetadata((_, { origin }) => ({ authorization_servers: [origin + path] }));
const states = (/** @type {string} */ path) => serverMetadata((_, { origin }) => ({ issuer: origin + path }));
const onLocalhost = (/** @type {any} */ value) => JSON.parse(JSON.stringify(value).replaceAll(HOST, 'localhost'));
const trustMetadata = (/** @type {string} */ origin) => ['--issuer', origin + SERVER_METADATA];

/** Serves the metadata only as an OpenID provider does. */
const openIdAt = (/** @type {string} */ path) => [
  move(SERVER_METADATA, `${path}/.well-known/openid-configuration`),
  serverMetadata((_, { origin }) => ({
    jwks_uri: `${origin}/keys`,
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: ['RS256'],
  })),
];

/**
 * Answers in its own way where the server has no document.
 * @param {() => Response} respond
 * @returns {import('../front.mjs').Variation}
 */
const inPlaceOf404 = (respond) => async (request, next) => {
  const response = await next(request);
  return response.status === 404 && request.path !== '/mcp' ? respond() : response;
};

/** The routes that rmcp's example of an authorization server has: no resource metadata, and no challenge. */
const asInRmcp = [
  noHeader,
  at(ROOT_METADATA, status(404)),
  ...['authorize', 'token', 'register'].map((name) => move(`/${name}`, `/oauth/${name}`)),
  serverMetadata((_, { origin }) => ({
    issuer: origin,
    authorization_endpoint: `${origin}/oauth/authorize`,
    token_endpoint: `${origin}/oauth/token`,
    registration_endpoint: `${origin}/oauth/register`,
    token_endpoint_auth_methods_supported: undefined,
    grant_types_supported: undefined,
  })),
  // It issues a secret to every client, and checks none.
  registration(() => ({ client_secret: 'unchecked', token_endpoint_auth_method: undefined })),
  assignMethod('none'),
  at('/token', (request, next) => {
    const basic = request.headers.authorization?.replace('Basic ', '');
    const id = basic && !field(request, 'client_id') ? `&client_id=${atob(basic).split(':')[0]}` : '';
    return next({ ...request, body: request.body + id });
  }),
];

/** @type {Record<string, import('./index.mjs').Service>} */
export const DISCOVERY = {
  rmcp: { server: 'rmcp', scopes: ['profile', 'email'], variations: asInRmcp },
  'no-resource-metadata': { variations: withoutResourceMetadata },
  'no-metadata': { variations: [withoutResourceMetadata, at(SERVER_METADATA, status(404))] },
  'no-server-metadata': { variations: [at(SERVER_METADATA, status(404))] },
  'no-server-named': { variations: [resourceMetadata(() => ({ authorization_servers: undefined }))] },
  'metadata-at-root': { variations: [noHeader, atRoot, coversOrigin] },
  'metadata-only-in-challenge': {
    variations: [
      challenge((origin) => `Bearer resource_metadata="${origin}/meta?v=1"`),
      move(RESOURCE_METADATA, '/meta'),
      move(SERVER_METADATA, `${SERVER_METADATA}/sso`),
      names('/sso'),
      states('/sso'),
    ],
  },
  'metadata-link-is-dead': { variations: [challenge((origin) => `Bearer resource_metadata="${origin}/gone"`)] },
  'metadata-redirects': {
    variations: [redirect(RESOURCE_METADATA, '/resource.json', 302), redirect(SERVER_METADATA, '/server.json', 301)],
  },
  'metadata-fails': { variations: [at(RESOURCE_METADATA, status(500))] },
  'metadata-has-nulls': {
    variations: [
      resourceMetadata(() => ({ scopes_supported: null, resource_name: null })),
      serverMetadata(() => ({ scopes_supported: null, token_endpoint_auth_methods_supported: null })),
    ],
  },
  'metadata-is-large': { variations: [serverMetadata(() => ({ claims_supported: Array(20_000).fill('department') }))] },
  'unknown-paths-are-pages': {
    variations: [
      inPlaceOf404(() => new Response('<html></html>', { headers: { 'content-type': 'text/html' } })),
      noHeader,
      atRoot,
      openIdAt(''),
    ],
  },
  'unknown-paths-need-a-token': { variations: [inPlaceOf404(status(401)), noHeader, atRoot, openIdAt('')] },
  'issuer-with-path': { variations: [openIdAt('/realms/a'), names('/realms/a'), states('/realms/a')] },
  'issuer-without-slash': { variations: [names('/'), states('')] },
  'issuer-alias': { variations: [move(SERVER_METADATA, `${SERVER_METADATA}/c42`), names('/c42')] },
  'issuer-template': { variations: [openIdAt('/common'), names('/common'), states('/{tenantid}')] },
  'issuer-is-no-url': { variations: [serverMetadata((_, { origin }) => ({ issuer: new URL(origin).host }))] },
  // The MCP server republishes the metadata of its company's identity provider, as it would in a mix-up attack.
  'issuer-elsewhere': {
    variations: [withoutResourceMetadata, serverMetadata(() => ({ issuer: 'https://sso.example' }))],
    unsafe: trustMetadata,
  },
  // An upstream could otherwise direct the gateway's requests to any host of the internal network.
  'issuer-on-private-host': {
    host: OTHER_HOST,
    variations: [noHeader, resourceMetadata(({ resource }) => ({ resource: resource.replace(HOST, OTHER_HOST) }))],
    unsafe: (origin) => ['--issuer', origin],
  },
  'issuer-on-localhost': {
    variations: [
      resourceMetadata(({ authorization_servers }) => onLocalhost({ authorization_servers })),
      serverMetadata(onLocalhost),
    ],
  },
  'pkce-unadvertised': { variations: [serverMetadata(() => ({ code_challenge_methods_supported: undefined }))] },
  'pkce-misadvertised': {
    variations: [serverMetadata(() => ({ code_challenge_methods_supported: ['plain'] }))],
    unsafe: trustMetadata,
  },
  'iss-promised-but-missing': {
    variations: [serverMetadata(() => ({ authorization_response_iss_parameter_supported: true }))],
    unsafe: trustMetadata,
  },
  'endpoints-with-query': {
    variations: [
      serverMetadata((_, { origin }) => ({
        authorization_endpoint: `${origin}/authorize?policy=staff`,
        token_endpoint: `${origin}/token?policy=staff`,
      })),
      ['/authorize', '/token'].map((path) =>
        at(path, (request, next) => (request.query.includes('policy=staff') ? next(request) : status(404)())),
      ),
    ],
  },
  'endpoints-redirect': { variations: [redirect('/register', '/register/', 307), redirect('/token', '/token/', 308)] },
  'url-redirects': { variations: [redirect('/mcp', '/mcp/', 307)] },
  'url-is-origin': { path: '', variations: [move('/mcp', '/'), noHeader, atRoot, coversOrigin] },
  'url-ends-with-slash': { path: '/mcp/', variations: [move('/mcp', '/mcp/'), noHeader, atRoot] },
  'url-of-http-sse': { path: '/sse', variations: [coversOrigin] },
  'url-with-query': { path: '/mcp?project=7', variations: [noHeader] },
  // An upstream could otherwise obtain tokens that are meant for another server.
  'resource-of-another-server': {
    variations: [resourceMetadata(() => ({ resource: 'https://other.example/mcp' }))],
    unsafe: () => ['--omit-resource'],
    defeatsSdks: true,
  },
  'resource-required': {
    variations: [
      withoutResourceMetadata,
      at('/token', (request, next) => (field(request, 'resource') ? next(request) : refusal('invalid_target'))),
    ],
  },
  'user-agent-required': {
    variations: [(request, next) => (request.headers['user-agent'] ? next(request) : status(403)())],
  },
};
