// The differential test of logins. At each service, a person logs in and calls a tool, and calls it again after each of
// two expiries of their token: directly with each official client, and through the gateway in both eras of MCP.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { HOST } from '../processes.mjs';
import { Gateway } from '../routes/gateway.mjs';
import { Browser } from './browser.mjs';
import { gatewayClient } from './clients/gateway.mjs';
import { pythonClient } from './clients/python.mjs';
import { startFront } from './front.mjs';
import { SERVERS } from './servers/index.mjs';
import { SERVICES } from './services/index.mjs';

export { compare } from './compare.mjs';

/**
 * @typedef {{echo: (text: string) => Promise<string>, close: () => unknown}} Client
 * @typedef {{requests: string[][], error?: string}} Outcome `requests` has the scopes of each login
 * @typedef {import('../site.mjs').Site} Site
 * @typedef {import('./services/index.mjs').Service} Service
 * @typedef {{url: string, origin: string, expire: () => unknown, isRetried?: boolean}} Running
 */

export const GATEWAY_SIDES = ['gateway'];
const CALLS = ['after the login', 'after the first expiry', 'after the second expiry'];
/** Some clients wait for ever when a request fails. */
const CALL_MS_MAX = 60_000;

/**
 * @param {Client} client
 * @param {Browser} browser
 * @param {Running} running
 * @returns {Promise<Outcome>}
 */
async function work(client, { requests }, { expire, isRetried }) {
  // Where results report the expiry, the gateway takes a second one within minutes for the end of the login.
  for (const text of isRetried ? CALLS.slice(0, 2) : CALLS) {
    try {
      if (text !== CALLS[0]) await expire();
      const answer = client
        .echo(text)
        .catch((error) => (isRetried && /try again/.test(error.message) ? client.echo(text) : Promise.reject(error)));
      assert.equal(await Promise.race([answer, sleep(CALL_MS_MAX, 'no answer')]), text);
    } catch (/** @type {any} */ error) {
      await client.close();
      return { requests, error: `the call ${text}: ${error.message.replace(/\s+/g, ' ')}` };
    }
  }
  await client.close();
  return { requests };
}

/**
 * @param {Running} running
 * @returns {Promise<Record<string, Outcome>>}
 */
async function directly(running) {
  // The SDK can be imported only inside the namespaces.
  const { typeScriptClient } = await import('./clients/typescript.mjs');
  const clients = {
    python: pythonClient,
    'python-1': pythonClient,
    typescript: typeScriptClient,
    'typescript-1': typeScriptClient,
  };
  /** @type {Record<string, Outcome>} */
  const outcomes = {};
  for (const [sdk, create] of Object.entries(clients)) {
    const browser = new Browser();
    outcomes[sdk] = await work(await create(/** @type {any} */ (sdk), running.url, browser), browser, running);
  }
  return outcomes;
}

/**
 * @param {Site} site
 * @param {Gateway} gateway
 * @param {Running} running
 * @param {{id: string, options: string[]}} upstream
 * @returns {Promise<Record<string, Outcome>>}
 */
async function throughGateway(site, gateway, running, { id, options }) {
  const login = ['--oauth', 'login', '--gateway-address', gateway.cluster.url(), '--wait'];
  const server = { id, url: running.url, options: [...login, ...options] };
  /** @type {Record<string, Outcome>} */
  const outcomes = {};
  await gateway.addServer(server).catch((error) => {
    // The message begins with the command, whose options would be taken for advice.
    outcomes.ctl = { requests: [], error: error.message.replace(/^.*? failed: /s, '') };
  });
  if (outcomes.ctl) return outcomes;
  for (const sdk of /** @type {const} */ (['typescript', 'typescript-1'])) {
    const browser = new Browser(await gateway.key(sdk));
    outcomes[sdk] = await work(await gatewayClient(site, server, { sdk, person: sdk }, browser), browser, running);
  }
  return outcomes;
}

/**
 * @param {Site} site
 * @param {Service} service
 * @returns {Promise<Running>}
 */
async function start(site, service) {
  const { server = 'typescript', scopes, requiredScopes, variations = [], host = HOST, path = '/mcp' } = service;
  const [frontPort, port] = [site.nextPort(), site.nextPort()];
  const origin = `http://${HOST}:${frontPort}`;
  await SERVERS[server](site, { port, origin, scopes, requiredScopes });
  const expireTokens = await startFront(frontPort, port, variations.flat());
  return {
    url: `http://${host}:${frontPort}${path}`,
    isRetried: service.isRetried,
    origin,
    expire: () => {
      expireTokens();
      return sleep(service.waitMs);
    },
  };
}

/**
 * @param {Site} site
 * @param {Service} service
 */
async function session(site, service) {
  const [running, { route }] = [await start(site, service), site];
  /** @type {Record<string, Record<string, Outcome>>} */
  const runs = {};
  site.observe('logins', () => runs);
  if (!(route instanceof Gateway)) {
    runs.byDefault = await directly(running);
    return;
  }
  const options = (service.chosenScopes ?? []).map((scope) => `--scope=${scope}`);
  runs.byDefault = await throughGateway(site, route, running, { id: 'notes', options });
  if (!service.unsafe) return;
  const setting = service.unsafe(running.origin);
  runs.withSetting = await throughGateway(site, route, running, { id: 'allowed', options: [...options, ...setting] });
}

/** @type {Record<string, (site: Site) => Promise<void>>} */
export const SESSIONS = Object.fromEntries(
  Object.entries(SERVICES).map(([name, service]) => [name, (site) => session(site, service)]),
);
