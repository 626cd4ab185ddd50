// The rule for logins: the gateway does as well as the best official client, and asks for no more scopes.
import { SERVICES } from './services/index.mjs';

/**
 * @typedef {import('./index.mjs').Outcome} Outcome
 * @typedef {{failure?: string, upstream: {logins: Record<string, Record<string, Outcome>>}}} LoginRecord
 */

/** It asks for a refresh token, and grants access to nothing more. */
const OFFLINE = 'offline_access';

/**
 * @param {Outcome} outcome
 * @param {Outcome[]} oracles the official clients that succeed
 */
function* checkSuccess({ requests, error }, oracles) {
  const loginsMax = oracles.length === 0 ? 1 : Math.min(...oracles.map((oracle) => oracle.requests.length));
  if (error) yield error;
  else if (requests.length > loginsMax) yield `${requests.length} logins, where ${loginsMax} suffice`;
}

/**
 * @param {Outcome} outcome
 * @param {string} setting
 */
function* checkRefusal({ error = 'it is not refused' }, setting) {
  const named = new Set(error.match(/(?<![\w-])--[a-z][a-z-]+(?![\w-])/g));
  if (named.size !== 1 || !named.has(setting)) yield `the error must name only ${setting}: ${error}`;
}

/**
 * @param {Outcome} outcome
 * @param {Outcome[]} oracles
 * @param {string[]} [chosen] by the administrator
 */
function* checkScopes({ requests }, oracles, chosen) {
  const allowed = new Set(chosen ?? oracles.flatMap((oracle) => oracle.requests.flat()));
  const excess = new Set(requests.flat().filter((scope) => scope !== OFFLINE && !allowed.has(scope)));
  if (excess.size > 0) yield `asks for ${[...excess]}, beyond [${[...allowed]}]`;
  // Without `scope`, the authorization server would choose.
  if (requests.some((asked) => chosen?.some((scope) => !asked.includes(scope))))
    yield `does not ask for the chosen scopes: ${JSON.stringify(requests)}`;
}

/**
 * Returns the differences that break the rule.
 * @param {LoginRecord} direct
 * @param {LoginRecord} through
 * @param {string} _side
 * @param {string} name
 */
export function compare(direct, through, _side, name) {
  const failure = direct.failure ?? through.failure;
  if (failure) return [failure];
  const { chosenScopes, unsafe, defeatsSdks = false } = SERVICES[name];
  const [official, { byDefault, withSetting = {} }] = [direct.upstream.logins.byDefault, through.upstream.logins];
  const oracles = Object.values(official).filter((outcome) => !outcome.error);
  if (defeatsSdks !== (oracles.length === 0)) {
    const errors = Object.entries(official).map(([sdk, { error = 'succeeds' }]) => `${sdk}: ${error}`);
    return [[`${oracles.length} official clients succeed`, ...errors].join('\n')];
  }
  const [setting, value] = unsafe?.('') ?? [];
  const widened = setting === '--scope' ? [...(chosenScopes ?? []), value] : chosenScopes;
  return [
    ...Object.entries(byDefault).flatMap(([client, outcome]) =>
      [
        ...(setting ? checkRefusal(outcome, setting) : checkSuccess(outcome, oracles)),
        ...checkScopes(outcome, oracles, chosenScopes),
      ].map((fault) => `${client}: ${fault}`),
    ),
    ...Object.entries(withSetting).flatMap(([client, outcome]) =>
      [...checkSuccess(outcome, oracles), ...checkScopes(outcome, oracles, widened)].map(
        (fault) => `${client}, with ${setting}: ${fault}`,
      ),
    ),
  ];
}
