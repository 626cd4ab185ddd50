// The differences that the manual lists as exceptions to P11. Each normalization has the name of its row there, and is
// applied to both records. Before adding one, ask whether the gateway could avoid the difference.
import assert from 'node:assert/strict';
import { remove, removeIf, removeIfEmpty, replace } from './changes.mjs';
import { VENDOR_KEY } from './sessions/project.mjs';

const SERVERS = 'files|git|memory|sqlite|duckdb|postgres|redis|fetch|time|everything|builds|browser';
/** A path in the result of an MCP request, as the MCP SDKs, Claude Code and Vercel's SDK report it. */
const RESULT = String.raw`^client/\d+ [^/]+/(result|\d+/tool_use_result|\d+/content/\d+/output)`;
/** A path in a message that an MCP server received. */
const MESSAGE = String.raw`^upstream/\w+/connections/\d+/\d+`;
/** A path in a request that the model provider received. */
const REQUEST = String.raw`^upstream/\w+/requests/\d+`;

const path = (/** @type {string[]} */ ...parts) => new RegExp(`${parts.join('/')}$`);

const withoutProvider = replace(/\b(openai|anthropic)(__|\/)(?=gpt-|claude-)/g, '');

/** What the gateway asks by itself, to make its merged lists and keep them current. */
const isListing = (/** @type {any} */ { method }) =>
  /^(server\/discover|subscriptions\/listen|(tools|prompts|resources|resources\/templates)\/list)$/.test(method);
const isHandshake = (/** @type {any} */ { method }) =>
  method === 'initialize' || method === 'notifications/initialized';

/**
 * For a server that supports both styles of MCP. A client declares its capabilities once for a session, or else in
 * every request.
 * @param {any[]} messages of one connection
 */
function withoutVersion(messages) {
  const declared = messages.find(({ method }) => method === 'initialize')?.params.capabilities;
  return messages
    .filter((message) => !isHandshake(message))
    .map((message) => {
      if (!message.params) return message;
      const { _meta = {}, ...params } = message.params;
      const capabilities = _meta['io.modelcontextprotocol/clientCapabilities'] ?? declared;
      const others = Object.entries(_meta).filter(([key]) => !key.startsWith('io.modelcontextprotocol/'));
      return { ...message, params, capabilities, others };
    });
}

/** @type {Record<string, import('./compare.mjs').Normalization[]>} */
const BY_NAME = {
  names: [
    // Prefixes, also where a client shows tools to its model.
    { at: /^client\/.*\/(name|toolName|tool)$/, change: replace(new RegExp(`^(${SERVERS})__`, 'g'), '') },
    { at: /^client\/.*\/(uri|uriTemplate)$/, change: replace(new RegExp(`^(${SERVERS})\\+`, 'g'), '') },
    { at: /^(upstream\/\w+\/requests|client\/\d+ claude-code)\//, change: replace(/(?<=^|mcp__(work|only1mcp)__)files__/g, '') },
    // Agents repeat the model's name from their settings. The provider must get its own name as `model`.
    { at: /^(?!.*\/body\/model$)(upstream|client\/\d+ claude-code)\//, change: withoutProvider },
    {
      at: /\/(modelUsage|model_usage_since_last_result)$/,
      change: (usage) => Object.entries(usage).map(([model, counts]) => [withoutProvider(model), counts]),
    },
    // The server's identity, and the heading of its instructions.
    { at: /^client\/\d+ [\w-]+ connects\/server\/info$/, change: remove },
    { at: path(RESULT, '_meta/io.modelcontextprotocol/serverInfo'), change: remove },
    { at: /\/tool_use_meta\/\d+\/server_display_name$/, change: remove },
    {
      at: /\/server\/instructions$/,
      change: (text) => text?.replace(/^# Tools and prompts whose names begin with \w+__\n\n/, '').trimEnd(),
    },
    // The gateway negotiates its own protocol version, so a client may get the fields of 2026-07-28 from an older server.
    { at: path(RESULT, 'resultType'), change: removeIf((type) => type === 'complete') },
    { at: path(RESULT, 'ttlMs'), change: removeIf((ms) => ms === 0) },
    { at: path(RESULT, 'cacheScope'), change: removeIf((scope) => scope === 'private') },
    { at: path(RESULT, String.raw`tools/\d+/execution`), change: remove },
    { at: path(MESSAGE, 'params/_meta'), change: removeIfEmpty },
    { at: /^upstream\/(builds|duckdb)\/connections\/\d+$/, change: withoutVersion },
    // It always declares resources, for which Claude Code adds tools of its own.
    {
      at: /^client\/\d+ claude-code\/0\/tools\/\d+$/,
      change: removeIf((name) => /^(List|Read)McpResource\w*Tool$/.test(name)),
    },
    { at: /^upstream\/anthropic\/.*\/(content|text)$/, change: replace(/^(List|Read)McpResource\w*Tool\n/gm, '') },
    { at: /\/tool_use_result\/total_deferred_tools$/, change: remove },
    // Merged lists have their own lifetime, requests, connections and change notifications.
    { at: /^client\/\d+ [\w.]+\.list\/result\/ttlMs$/, change: remove },
    { at: path(MESSAGE), change: removeIf(isListing) },
    { at: /^upstream\/\w+\/connections\/\d+$/, change: removeIf((messages) => messages.every(isHandshake)) },
    { at: /\/events\/\d+$/, change: removeIf(({ method }) => /^notifications\/\w+\/list_changed$/.test(method)) },
  ],
  receipts: [
    { at: /^client\/.*\/_meta\/only1mcp\/receipt$/, change: remove },
    { at: /^client\/.*\/_meta$/, change: removeIfEmpty },
    {
      at: /^client\/\d+ \w+\/headers\/(x-only1mcp-(receipt|model)|cache-control|content-length|transfer-encoding)$/,
      change: remove,
    },
  ],
  identifiers: [
    { at: path(MESSAGE, '(id|params/requestId|params/_meta/progressToken)'), change: () => 'ID' },
    { at: /^client\/.*\/(taskId|progressToken)$/, change: () => 'ID' },
    // The provider must get its own ids back, so only those that clients get may have a suffix.
    {
      at: /^client\/.*\/(id|item_id|itemId|previous_response_id)$/,
      change: replace(/(?<=^[a-z]+_\d{24})_[\w-]+$/g, ''),
    },
  ],
  credentials: [
    { at: path(MESSAGE, 'params/(_meta/io.modelcontextprotocol/)?clientInfo'), change: remove },
    // Codex declares these over stdio only, so the gateway never sees them.
    { at: path(MESSAGE, 'params/capabilities/\\w+/codex/(auth-change|connection-lease)'), change: remove },
    { at: path(MESSAGE, 'params/capabilities/(experimental|extensions)'), change: removeIfEmpty },
    // Headers that authenticate, or concern one connection. All others must arrive.
    { at: path(REQUEST, 'headers/(authorization|x-api-key)'), change: remove },
    {
      at: path(REQUEST, 'headers/(connection|content-length|accept(-encoding|-language)?|sec-fetch-mode)'),
      change: remove,
    },
    // Threads belong to the provider's account, so Anthropic's tool runners fall back to sending whole conversations.
    { at: path(REQUEST), change: ({ thread, body, ...rest }) => ({ ...rest, body: { ...body, ...thread } }) },
    { at: path(REQUEST, 'body/thread'), change: remove },
    {
      at: path(REQUEST, 'headers/anthropic-beta'),
      change: removeIf((betas) => /^message-threads-[\w-]+$/.test(betas)),
    },
  ],
  rules: [
    // Only in what the client gets, and only in the session that reads a live key.
    {
      at: /^client\/\d+ tools.call read_text_file\//,
      change: replace(new RegExp(`(?<=token )(${VENDOR_KEY}|\\[masked:[\\w.]+\\])`, 'g'), 'KEY'),
    },
    // To inspect a task's result, the gateway waits for it, and answers the client's polls itself.
    { at: /\/events\/\d+$/, change: removeIf(({ method }) => method === 'notifications/tasks/status') },
    {
      at: path(MESSAGE),
      change: (message) => {
        if (message.method === 'tasks/get') return undefined;
        return message.method === 'tasks/result' ? { ...message, params: { taskId: message.params.taskId } } : message;
      },
    },
  ],
  sandbox: [
    { at: /^upstream\/files\/connections\/\d+\/\d+\/params\/capabilities\/roots$/, change: remove },
    { at: /^upstream\/files\/connections\/\d+\/\d+$/, change: removeIf(({ result }) => result?.roots) },
  ],
  metering: [
    { at: path(REQUEST, 'body/stream_options/include_usage'), change: remove },
    { at: path(REQUEST, 'body/stream_options'), change: removeIfEmpty },
    { at: /^client\/\d+ (chat stream\/\d+|streamed tool runner)\/usage$/, change: removeIf((usage) => usage === null) },
  ],
};

/**
 * Returns the normalizations for a side.
 * @param {boolean} hasRules
 */
export const exceptions = (hasRules) =>
  Object.entries(BY_NAME).flatMap(([name, list]) => (name !== 'rules' || hasRules ? list : []));

/**
 * Fails if a name is missing from the first column of the manual's table.
 * @param {string} page
 */
export function assertListed(page) {
  const missing = Object.keys(BY_NAME).filter((name) => !new RegExp(`^\\|\\s*\`?${name}\`?\\s*\\|`, 'm').test(page));
  assert.deepEqual(missing, [], 'reference/transparency.md must list every exception that this test allows');
}
