// Deviations in dynamic registration, and in how clients authenticate.
import {
  assignMethod,
  at,
  field,
  onRefresh,
  onlyBasic,
  refusal,
  registration,
  replace,
  serverMetadata,
} from '../variations.mjs';

const PADDING = 'x'.repeat(2500);
const noMethods = serverMetadata(() => ({ token_endpoint_auth_methods_supported: undefined }));

/** Lets a client request only the scopes with which it has registered. */
function restrictScopes() {
  const registered = new Map();
  return [
    replace('/register', (client) => {
      registered.set(client.client_id, client.scope?.split(' ') ?? []);
      return Response.json(client, { status: 201 });
    }),
    at('/authorize', (request, next) => {
      const query = new URLSearchParams(request.query);
      const allowed = registered.get(query.get('client_id'));
      const isAllowed = (query.get('scope')?.split(' ') ?? []).every((scope) => allowed.includes(scope));
      const back = `${query.get('redirect_uri')}?error=invalid_scope&state=${query.get('state')}`;
      return isAllowed ? next(request) : Response.redirect(back);
    }),
  ];
}

/** Forgets a client when it asks for a refresh, as a server without a database does at a restart. */
function forgetClients() {
  const forgotten = new Set();
  return [
    onRefresh((request) => {
      forgotten.add(field(request, 'client_id'));
      return refusal('invalid_client', 401);
    }),
    at('/authorize', (request, next) =>
      forgotten.has(new URLSearchParams(request.query).get('client_id')) ? refusal('invalid_client') : next(request),
    ),
  ];
}

/** @type {Record<string, import('./index.mjs').Service>} */
export const REGISTRATION = {
  'registered-scopes-only': { scopes: ['notes.read', 'notes.write'], variations: restrictScopes() },
  'registered-scopes-only-chosen': {
    scopes: ['notes.read', 'notes.write'],
    chosenScopes: ['notes.read'],
    variations: restrictScopes(),
  },
  'registration-unadvertised': { variations: [serverMetadata(() => ({ registration_endpoint: undefined }))] },
  'registration-is-terse': {
    variations: [replace('/register', ({ client_id }) => Response.json({ client_id })), assignMethod('none')],
  },
  'registration-has-blanks': {
    variations: [
      registration(() => ({ client_secret: '', scope: null, client_secret_expires_at: null })),
      assignMethod('none'),
    ],
  },
  'registration-forgotten': { variations: forgetClients() },
  'public-clients-only': {
    variations: [
      noMethods,
      at('/register', (request, next) =>
        JSON.parse(request.body).token_endpoint_auth_method === 'none'
          ? next(request)
          : refusal('invalid_client_metadata'),
      ),
    ],
  },
  'method-assigned': { variations: [assignMethod('client_secret_post')] },
  'method-assigned-silently': {
    variations: [registration(() => ({ token_endpoint_auth_method: undefined })), assignMethod('client_secret_post')],
  },
  'method-unadvertised': { variations: [noMethods] },
  'basic-needs-client-id': { variations: onlyBasic((request) => field(request, 'client_id') !== null) },
  'basic-refuses-client-id': { variations: onlyBasic((request) => field(request, 'client_id') === null) },
  // Servers without a database encode the whole registration in the id.
  'client-id-is-long': {
    variations: [
      registration(({ client_id }) => ({ client_id: client_id + PADDING })),
      (request, next) =>
        next({ ...request, query: request.query.replace(PADDING, ''), body: request.body.replace(PADDING, '') }),
    ],
  },
};
