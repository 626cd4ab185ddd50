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
 * @param {import('./services/index.mjs').Service} service
 */
function* faults({ requests, error }, oracles, { chosenScopes, scopes = [] }) {
  if (error) yield error;
  const loginsMax = oracles.length === 0 ? 1 : Math.min(...oracles.map((oracle) => oracle.requests.length));
  if (!error && requests.length > loginsMax) yield `${requests.length} logins, where ${loginsMax} suffice`;
  const allowed = chosenScopes ?? (oracles.length === 0 ? scopes : oracles.flatMap((oracle) => oracle.requests.flat()));
  const excess = new Set(requests.flat().filter((scope) => scope !== OFFLINE && !allowed.includes(scope)));
  if (excess.size > 0) yield `asks for ${[...excess]}, beyond [${[...new Set(allowed)]}]`;
  // Without `scope`, the authorization server would choose.
  if (chosenScopes && requests.some((asked) => chosenScopes.some((scope) => !asked.includes(scope))))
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
  const [service, official] = [SERVICES[name], direct.upstream.logins.byDefault];
  const { byDefault, withSetting } = through.upstream.logins;
  const oracles = Object.values(official).filter((outcome) => !outcome.error);
  const differences = [];
  if (oracles.length > 0 === Boolean(service.defeatsSdks))
    differences.push(
      [
        `${oracles.length} official clients succeed`,
        ...Object.entries(official).map(([sdk, { error }]) => `${sdk}: ${error}`),
      ].join('\n'),
    );
  if (service.unsafe) {
    const [setting] = service.unsafe('');
    for (const [client, { error = 'it is not refused' }] of Object.entries(byDefault)) {
      const named = new Set(error.match(/(?<![\w-])--[a-z][a-z-]+/g));
      if (named.size !== 1 || !named.has(setting)) differences.push(`${client} must name only ${setting}: ${error}`);
    }
  }
  for (const [client, outcome] of Object.entries(withSetting ?? byDefault))
    for (const fault of faults(outcome, oracles, service))
      differences.push(`${client}${withSetting ? ' with the setting' : ''}: ${fault}`);
  return differences;
}
