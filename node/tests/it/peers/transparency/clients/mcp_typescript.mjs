// The MCP SDK for TypeScript: version 2, which prefers 2026-07-28, and version 1, which has sessions and tasks.
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { Client as Client1 } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport as Stdio1 } from '@modelcontextprotocol/sdk/client/stdio.js';
import { StreamableHTTPClientTransport as Http1 } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { CreateMessageRequestSchema, ElicitRequestSchema } from '@modelcontextprotocol/sdk/types.js';

export const VERSIONS = {
  typescript: {
    Client,
    Http: StreamableHTTPClientTransport,
    Stdio: StdioClientTransport,
    requests: ['elicitation/create', 'sampling/createMessage'],
  },
  'typescript-1': {
    Client: Client1,
    Http: Http1,
    Stdio: Stdio1,
    requests: [ElicitRequestSchema, CreateMessageRequestSchema],
  },
};
const METHODS = {
  'tools/list': 'listTools',
  'prompts/list': 'listPrompts',
  'prompts/get': 'getPrompt',
  'resources/list': 'listResources',
  'resources/templates/list': 'listResourceTemplates',
  'resources/read': 'readResource',
  'completion/complete': 'complete',
};
const timeout = 300_000;

/**
 * @param {any} client
 * @param {any} params
 */
async function callAsTask(client, params) {
  for await (const message of client.experimental.tasks.callToolStream(params, undefined, { timeout })) {
    if (message.type === 'error') throw message.error;
    if (message.type === 'result') return message.result;
  }
}

/**
 * @param {{sdk: string, endpoint: any, answers: any}} options
 * @returns {Promise<import('./mcp.mjs').Connection>}
 */
export async function connectTypeScript({ sdk, endpoint, answers }) {
  const {
    Client,
    Http,
    Stdio,
    requests: [elicitation, sampling],
  } = VERSIONS[sdk];
  const capabilities = { elicitation: { form: {} }, sampling: {} };
  const client = new Client(
    { name: 'editor', version: '1.0.0' },
    { capabilities, versionNegotiation: { mode: 'auto' } },
  );
  /** @type {unknown[]} */
  const events = [];
  const answerWith =
    (/** @type {unknown} */ answer) =>
    (/** @type {any} */ { method, params }) => {
      events.push({ method, params });
      return answer;
    };
  client.setRequestHandler(elicitation, answerWith(answers.elicitation));
  client.setRequestHandler(sampling, answerWith(answers.sampling));
  const transport = endpoint.url
    ? new Http(new URL(endpoint.url), { requestInit: { headers: endpoint.headers } })
    : new Stdio({ ...endpoint, stderr: 'ignore' });
  await client.connect(transport, { timeout });
  // The SDK drops progress that arrives together with the result, so notifications are recorded before it sees them.
  const deliver = transport.onmessage;
  transport.onmessage = (/** @type {any} */ message, /** @type {unknown} */ extra) => {
    if (message.method && message.id === undefined) events.push({ method: message.method, params: message.params });
    deliver(message, extra);
  };
  client.onerror = (/** @type {Error} */ error) =>
    /unknown token/.test(error.message) || events.push({ complaint: error.message });

  return {
    server: { info: client.getServerVersion(), instructions: client.getInstructions() },
    async request(method, params, { progress, cancel, task }) {
      const controller = new AbortController();
      const onprogress = cancel
        ? () => controller.abort('the user changed their mind')
        : progress
          ? () => {}
          : undefined;
      const options = { timeout, onprogress, signal: controller.signal };
      try {
        if (task) return { result: await callAsTask(client, params) };
        if (method !== 'tools/call') return { result: await client[METHODS[method]](params, options) };
        return {
          result: await (sdk === 'typescript'
            ? client.callTool(params, options)
            : client.callTool(params, undefined, options)),
        };
      } catch (/** @type {any} */ error) {
        return controller.signal.aborted
          ? { canceled: true }
          : { error: { code: error.code, message: error.message, data: error.data } };
      }
    },
    async close() {
      const seen = [...events];
      await transport.terminateSession?.().catch(() => {});
      await client.close();
      return seen;
    },
  };
}
