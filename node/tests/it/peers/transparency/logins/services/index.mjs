// The services at which people log in: the SDKs' servers with their default settings, and variations of them.
import { CHALLENGES } from './challenges.mjs';
import { DISCOVERY } from './discovery.mjs';
import { REGISTRATION } from './registration.mjs';
import { TOKENS } from './tokens.mjs';

/**
 * @typedef {import('../front.mjs').Variation} Variation
 *
 * @typedef {object} Service
 * @property {keyof typeof import('../servers/index.mjs').SERVERS} [server] the TypeScript SDK's by default
 * @property {string[]} [scopes] that it advertises
 * @property {string[]} [requiredScopes] of every request
 * @property {(Variation | Variation[])[]} [variations] the first is the outermost
 * @property {string} [host] of its URL, if it is not that of its authorization server
 * @property {string} [path] of its URL, `/mcp` by default
 * @property {number} [waitMs] between an expiry and the next call
 * @property {boolean} [isRetried] a call that meets an expiry may have run, so only the person may repeat it
 * @property {string[]} [chosenScopes] the administrator's `--scope`
 * @property {(origin: string) => string[]} [unsafe] the gateway must refuse it, unless it has this setting
 * @property {boolean} [defeatsSdks] no official client succeeds, but the gateway must, with one login
 */

const scoped = { scopes: ['notes.read', 'notes.write'], requiredScopes: ['notes.read'] };
const chosen = { ...scoped, chosenScopes: ['notes.read'] };

/** @type {Record<string, Service>} */
export const SERVICES = {
  python: { server: 'python' },
  'python-scopes': { server: 'python', ...scoped },
  'python-chosen-scope': { server: 'python', ...chosen },
  python1: { server: 'python-1' },
  'python1-scopes': { server: 'python-1', ...scoped },
  fastmcp: { server: 'fastmcp', ...scoped },
  typescript: {},
  'typescript-scopes': scoped,
  'typescript-chosen-scope': chosen,
  'oidc-provider': { server: 'oidc-provider', ...scoped },
  'oidc-provider-chosen-scope': { server: 'oidc-provider', ...chosen },
  ...DISCOVERY,
  ...REGISTRATION,
  ...TOKENS,
  ...CHALLENGES,
};
