// Deviations in how a server asks for a login, and for scopes.
import {
  RESOURCE_METADATA,
  at,
  bearer,
  challenge,
  field,
  openUntilCall,
  refusal,
  resourceMetadata,
  rpc,
  serverMetadata,
  tokens,
} from '../variations.mjs';

const MAIL = ['mail.read', 'mail.send', 'mail.delete'];
const MANY = Array.from({ length: 150 }, (_, index) => `https://api.example/auth/service${index}.readonly`);
const wideChallenge = challenge((origin) => bearer(origin, `, scope="${MAIL.join(' ')}"`));
const noScopes = resourceMetadata(() => ({ scopes_supported: undefined }));

/**
 * Requires a scope for calls only.
 * @param {string} scope
 */
function stepUp(scope) {
  // The scopes of each code, refresh token and access token.
  const granted = new Map();
  return [
    at('/authorize', async (request, next) => {
      const response = await next(request);
      const code = new URL(String(response.headers.get('location'))).searchParams.get('code');
      granted.set(code, new URLSearchParams(request.query).get('scope') ?? '');
      return response;
    }),
    tokens((issued, request) => {
      const scope = granted.get(field(request, 'code') ?? field(request, 'refresh_token'));
      granted.set(issued.refresh_token, scope).set(`Bearer ${issued.access_token}`, scope);
      return { scope };
    }),
    at('/mcp', (request, next) => {
      const lacksScope = granted.get(request.headers.authorization)?.includes(scope) === false;
      return lacksScope && rpc(request).method === 'tools/call' ? forbidden(request.origin, scope) : next(request);
    }),
  ];
}

/**
 * @param {string} origin
 * @param {string} scope
 */
function forbidden(origin, scope) {
  const header = bearer(origin, `, error="insufficient_scope", scope="${scope}"`);
  return new Response(null, { status: 403, headers: { 'www-authenticate': header } });
}

/** @param {import('../front.mjs').Message} request */
function askInResult(request) {
  const _meta = { 'mcp/www_authenticate': [bearer(request.origin, ', error="invalid_token"')] };
  const result = { isError: true, content: [{ type: 'text', text: 'Log in first.' }], _meta };
  return Response.json({ jsonrpc: '2.0', id: rpc(request).id, result });
}

/** @type {Record<string, import('./index.mjs').Service>} */
export const CHALLENGES = {
  'challenge-missing': { variations: [challenge(() => undefined)] },
  'challenge-unquoted': {
    requiredScopes: ['mail.read'],
    variations: [challenge((origin) => `bearer scope=mail.read,resource_metadata=${origin}${RESOURCE_METADATA}`)],
  },
  'challenge-among-others': {
    requiredScopes: ['mail.read'],
    variations: [challenge((origin) => `Basic realm="a, \\"b\\"", ${bearer(origin, ', scope="mail.read"')}`)],
  },
  'challenge-is-wide': { scopes: MAIL, variations: [wideChallenge] },
  'challenge-is-wider-than-chosen': { scopes: MAIL, chosenScopes: ['mail.read'], variations: [wideChallenge] },
  'challenge-at-call': { variations: [openUntilCall((_, refused) => refused)] },
  'challenge-at-call-403': {
    variations: [
      openUntilCall(({ origin, headers }, refused) =>
        headers.authorization ? refused : forbidden(origin, 'mail.read'),
      ),
    ],
  },
  'challenge-in-result': { variations: [openUntilCall(askInResult)], isRetried: true, defeatsSdks: true },
  'scopes-in-challenge-only': { requiredScopes: ['mail.read'] },
  'scopes-in-server-metadata-only': {
    scopes: ['mail.read'],
    requiredScopes: ['mail.read'],
    variations: [challenge(bearer), noScopes],
  },
  'scopes-required-by-server': {
    scopes: ['mail.read'],
    variations: [
      noScopes,
      at('/authorize', (request, next) =>
        request.query.includes('scope=') ? next(request) : refusal('invalid_scope'),
      ),
    ],
  },
  'scopes-are-many': { scopes: MANY, requiredScopes: MANY.slice(-1), variations: [challenge(bearer)] },
  'scopes-are-many-in-challenge': { requiredScopes: MANY },
  'scopes-step-up': { scopes: ['mail.read'], variations: stepUp('mail.send') },
  'scopes-step-up-beyond-chosen': {
    scopes: ['mail.read'],
    chosenScopes: ['mail.read'],
    variations: stepUp('mail.send'),
    unsafe: () => ['--scope', 'mail.send'],
  },
  'offline-access-refused': {
    scopes: ['mail.read'],
    variations: [
      serverMetadata(() => ({ scopes_supported: ['mail.read', 'offline_access'] })),
      at('/register', (request, next) =>
        request.body.includes('offline_access') ? refusal('invalid_client_metadata') : next(request),
      ),
    ],
  },
};
