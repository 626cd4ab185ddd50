// A window of an MCP client: one connection of one person to one server. It records all that the client gets.
import assert from 'node:assert/strict';
import { connectPython } from './mcp_python.mjs';

/**
 * @typedef {object} Connection what each SDK's adapter provides
 * @property {unknown} server the handshake's outcome
 * @property {(method: string, params: any, mode: Mode) => Promise<Outcome>} request
 * @property {() => Promise<unknown[]>} close returns the notifications, the server's requests, and the SDK's complaints
 *
 * @typedef {{progress?: boolean, cancel?: boolean, task?: boolean}} Mode `cancel` cancels the call at its first progress
 * @typedef {{result?: any, error?: unknown, canceled?: boolean}} Outcome
 * @typedef {{sdk: 'typescript' | 'typescript-1' | 'python', person?: string, node?: number}} Options
 */

/** What the person and the client's model answer when a server asks. */
const ANSWERS = {
  elicitation: { action: 'accept', content: { name: 'Aurora' } },
  sampling: { role: 'assistant', model: 'local', content: { type: 'text', text: 'A short poem.' } },
};

/**
 * Without `node`, every request goes to another node.
 * @param {import('../site.mjs').Site} site
 * @param {import('../routes/direct.mjs').Server} server
 * @param {Options} options
 */
export async function open(site, server, { sdk, person = 'ann', node }) {
  const home = site.home(person);
  const endpoint = await site.route.mcp(server, { person, home, node });
  // The SDKs can be imported only inside the namespaces.
  const connect = sdk === 'python' ? connectPython : (await import('./mcp_typescript.mjs')).connectTypeScript;
  const connection = await connect({ sdk, endpoint, answers: ANSWERS, home });
  site.record(`${sdk} connects`, { server: connection.server });
  let isOpen = true;

  /**
   * @param {string} method
   * @param {any} [params]
   * @param {Mode} [mode]
   */
  async function attempt(method, params = {}, mode = {}) {
    const name = params.name && { name: site.route.name(server, params.name) };
    const uri = params.uri && { uri: site.route.uri(server, params.uri) };
    const ref = params.ref && { ref: { ...params.ref, name: site.route.name(server, params.ref.name) } };
    const outcome = await connection.request(method, { ...params, ...name, ...uri, ...ref }, mode);
    site.record(`${method} ${params.name ?? ''}`.trim(), outcome);
    return outcome;
  }

  /**
   * Returns the result, and throws if the request fails.
   * @param {string} method
   * @param {any} [params]
   * @param {Mode} [mode]
   */
  async function request(method, params, mode) {
    const outcome = await attempt(method, params, mode);
    assert.ok(
      outcome.result && !outcome.result.isError,
      `${method} ${params?.name ?? ''}: ${JSON.stringify(outcome).slice(0, 600)}`,
    );
    return outcome.result;
  }

  /**
   * Returns a tool's text, and throws if the call fails.
   * @param {string} name
   * @param {object} [args]
   * @param {Mode} [mode]
   */
  async function call(name, args = {}, mode = {}) {
    const { content } = await request('tools/call', { name, arguments: args }, mode);
    return content.map((/** @type {{text?: string}} */ block) => block.text ?? '').join('\n');
  }

  async function close() {
    if (!isOpen) return;
    isOpen = false;
    site.record(`${sdk} closes`, { events: await connection.close() });
  }

  site.defer(close);
  return { attempt, request, call, close };
}
