// Deviations in token responses, and in refreshing.
import { EXPIRED } from '../front.mjs';
import { at, bindSessions, field, onRefresh, refusal, replace, tokens } from '../variations.mjs';

const PADDING = 'x'.repeat(10_000);
const shortLived = tokens(() => ({ expires_in: 2 }));

/** Issues a refresh token only once, and keeps it valid. */
function keepRefreshTokens() {
  const successors = new Map();
  return [
    tokens(({ refresh_token }, request) => {
      const first = field(request, 'refresh_token');
      successors.set(first ?? refresh_token, refresh_token);
      return first ? { refresh_token: undefined } : {};
    }),
    at('/token', (request, next) => {
      const first = field(request, 'refresh_token');
      return next(first ? { ...request, body: request.body.replace(first, successors.get(first)) } : request);
    }),
  ];
}

/** @type {Record<string, import('./index.mjs').Service>} */
export const TOKENS = {
  // A client that watches the clock refreshes before it is refused.
  'lifetime-short': { variations: [shortLived], waitMs: 2000 },
  // The TypeScript SDK answers so if its user's verifier throws a plain error.
  'expired-token-is-500': {
    variations: [
      shortLived,
      (request, next) => (request.headers.authorization === EXPIRED ? refusal('server_error', 500) : next(request)),
    ],
    waitMs: 2000,
  },
  'lifetime-zero': { variations: [tokens(() => ({ expires_in: 0 }))] },
  'lifetime-unknown': { variations: [tokens(() => ({ expires_in: undefined }))] },
  'lifetime-as-text': { variations: [tokens(() => ({ expires_in: '3600' }))] },
  'lifetime-with-fraction': { variations: [tokens(() => ({ expires_in: 3599.5 }))] },
  'token-type-missing': { variations: [tokens(() => ({ token_type: undefined }))] },
  'token-type-unknown': { variations: [tokens(() => ({ token_type: 'user' }))] },
  'token-has-nulls': { variations: [tokens(() => ({ scope: null, id_token: null, expires_in: null }))] },
  'token-has-odd-members': {
    variations: [tokens(() => ({ scope: '', id_token: 'opaque', error: '', team: { id: 7 } }))],
  },
  'token-created': { variations: [replace('/token', (issued) => Response.json(issued, { status: 201 }))] },
  'token-as-plain-text': { variations: [replace('/token', (issued) => new Response(JSON.stringify(issued)))] },
  'token-as-form-by-default': {
    variations: [
      replace('/token', (issued, { headers }) =>
        headers.accept === 'application/json' ? Response.json(issued) : new Response(new URLSearchParams(issued)),
      ),
    ],
  },
  'token-is-long': {
    variations: [
      tokens((issued) => ({
        access_token: issued.access_token + PADDING,
        refresh_token: issued.refresh_token + PADDING,
      })),
      ({ headers: { authorization, ...headers }, ...request }, next) =>
        next({
          ...request,
          headers: { ...headers, ...(authorization && { authorization: authorization.replace(PADDING, '') }) },
          body: request.body.replace(PADDING, ''),
        }),
    ],
  },
  'refresh-token-missing': { variations: [tokens(() => ({ refresh_token: undefined }))] },
  'refresh-token-kept': { variations: keepRefreshTokens() },
  'refresh-revoked': { variations: [onRefresh(() => refusal('invalid_grant'))] },
  'refresh-unsupported': { variations: [onRefresh(() => refusal('unsupported_grant_type'))] },
  'refresh-refused-as-invalid': { variations: [onRefresh(() => refusal('invalid_request'))] },
  'refresh-refused-without-json': { variations: [onRefresh(() => new Response('Unauthorized', { status: 401 }))] },
  'refresh-is-500': { variations: [onRefresh(() => refusal('server_error', 500))] },
  'session-bound-401': { variations: [bindSessions(401)], defeatsSdks: true },
  'session-bound-403': { variations: [bindSessions(403)], defeatsSdks: true },
  'session-bound-404': { variations: [bindSessions(404)], defeatsSdks: true },
};
