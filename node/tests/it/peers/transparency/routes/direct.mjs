// Clients reach servers and the provider themselves. Each person has a home directory, and each client starts its own processes.
import { spawnOptions } from '../processes.mjs';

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

  async close() {}
}
