// Clients reach servers and the provider themselves. Each person has a home directory, and each client starts its own processes.
import { spawnOptions } from '../processes.mjs';
import { MODELS } from '../provider/index.mjs';

/**
 * @typedef {object} Server
 * @property {string} id
 * @property {string} [url] of an HTTP server
 * @property {string[]} [command] of a stdio server
 * @property {Record<string, string>} [env]
 * @property {string[]} [options] of `ctl upstream create`: the paths and ports that it needs
 *
 * @typedef {{url: string, headers: Record<string, string>}} HttpEndpoint
 * @typedef {{command: string, args: string[], cwd: string, env: Record<string, string>}} StdioEndpoint
 * @typedef {{person: string, home: string, node?: number}} Caller
 * @typedef {{id: 'openai' | 'anthropic', url: string, key: string}} Provider
 * @typedef {{site: import('../site.mjs').Site, server: Server, anthropic: Provider, openai: Provider}} Offer
 */

export class Direct {
  hasRules = false;

  async addServer() {}

  async addProvider() {}

  /**
   * @param {Server} server
   * @param {Caller} caller
   * @returns {Promise<HttpEndpoint | StdioEndpoint>}
   */
  async mcp({ url, command = [], env }, { home }) {
    return url ? { url, headers: {} } : { command: command[0], args: command.slice(1), ...spawnOptions({ home, env }) };
  }

  /**
   * @param {Server} _server
   * @param {string} name of a tool or prompt
   */
  name(_server, name) {
    return name;
  }

  /**
   * @param {Server} _server
   * @param {string} uri
   */
  uri(_server, uri) {
    return uri;
  }

  /**
   * @param {Provider} provider
   * @returns {Promise<{url: string, key: string}>}
   */
  async models({ url, key }) {
    return { url, key };
  }

  /**
   * @param {string} _client
   * @param {Provider} _provider
   * @param {string} _model
   * @param {string} own the client's settings for the provider
   */
  async modelSettings(_client, _provider, _model, own) {
    return own;
  }

  /**
   * The developer writes the settings of both agents by hand.
   * @param {import('../clients/laptop.mjs').Laptop} laptop
   * @param {Offer} offer
   */
  async setUp(laptop, { server, anthropic, openai }) {
    const [command, ...args] = server.command ?? [];
    const env = { ANTHROPIC_BASE_URL: anthropic.url, ANTHROPIC_DEFAULT_OPUS_MODEL: MODELS.anthropic[0] };
    const settings = { apiKeyHelper: `echo ${anthropic.key}`, env };
    laptop.write('.claude/settings.json', JSON.stringify(settings));
    laptop.write('.claude.json', JSON.stringify({ mcpServers: { only1mcp: { command, args } } }));
    const lines = [
      `model = "${MODELS.openai[0]}"`,
      'model_provider = "own"',
      'web_search = "disabled"',
      `model_providers.own = { name = "Own", base_url = "${openai.url}/v1", experimental_bearer_token = "${openai.key}" }`,
      `mcp_servers.only1mcp = { command = "${command}", args = ${JSON.stringify(args)}, required = true }`,
    ];
    laptop.write('.codex/config.toml', lines.join('\n'));
  }

  async close() {}
}
