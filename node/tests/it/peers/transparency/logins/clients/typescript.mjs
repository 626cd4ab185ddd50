// Clients of the MCP SDK for TypeScript, version 1 or 2, which log in by themselves.
import { randomUUID } from 'node:crypto';
import { SSEClientTransport } from '@modelcontextprotocol/sdk/client/sse.js';
import { VERSIONS } from '../../clients/mcp_typescript.mjs';
import { CALLBACK } from '../browser.mjs';

/**
 * @param {'typescript' | 'typescript-1'} sdk
 * @param {string} url
 * @param {import('../browser.mjs').Browser} browser
 * @returns {import('../index.mjs').Client}
 */
export function typeScriptClient(sdk, url, browser) {
  const { Client, Http } = VERSIONS[sdk];
  const Transport = sdk === 'typescript-1' && url.endsWith('/sse') ? SSEClientTransport : Http;
  /** @type {Record<string, any>} */
  const stored = {};
  const save = (/** @type {string} */ name) => (/** @type {unknown} */ value) => void (stored[name] = value);
  const authProvider = {
    redirectUrl: CALLBACK,
    clientMetadata: {
      client_name: 'editor',
      redirect_uris: [CALLBACK],
      grant_types: ['authorization_code', 'refresh_token'],
      token_endpoint_auth_method: 'none',
    },
    state: randomUUID,
    clientInformation: () => stored.client,
    saveClientInformation: save('client'),
    tokens: () => stored.tokens,
    saveTokens: save('tokens'),
    codeVerifier: () => stored.verifier,
    saveCodeVerifier: save('verifier'),
    discoveryState: () => stored.discovery,
    saveDiscoveryState: save('discovery'),
    redirectToAuthorization: save('link'),
    invalidateCredentials(/** @type {string} */ scope) {
      for (const name of scope === 'all' ? Object.keys(stored) : [scope]) delete stored[name];
    },
  };
  /** @type {any} */
  let client, transport;

  /**
   * @param {string} text
   * @param {number} loginsLeft
   * @returns {Promise<string>}
   */
  async function echo(text, loginsLeft = 2) {
    try {
      if (!client) {
        transport = new Transport(new URL(url), { authProvider });
        const connecting = new Client({ name: 'editor', version: '1.0.0' }, { versionNegotiation: { mode: 'auto' } });
        await connecting.connect(transport);
        client = connecting;
      }
      return (await client.callTool({ name: 'echo', arguments: { text } })).content[0].text;
    } catch (error) {
      if (!stored.link || loginsLeft === 0) throw error;
      const { searchParams } = await browser.open(stored.link);
      delete stored.link;
      await transport.finishAuth(sdk === 'typescript' ? searchParams : searchParams.get('code'));
      return echo(text, loginsLeft - 1);
    }
  }

  return { echo, close: () => client?.close() };
}
