// Claude Code and Codex, each with one task and one MCP server. Through the gateway, their model settings are what
// `ctl connect` prints.
import { mkdirSync, writeFileSync } from 'node:fs';
import { npmFile, output } from '../processes.mjs';
import { MODELS } from '../provider/index.mjs';

/** @typedef {import('../site.mjs').Site} Site */
/** @typedef {import('../routes/direct.mjs').Provider} Provider */
/** @typedef {import('../routes/direct.mjs').Server} Server */

const jsonLines = (/** @type {string} */ text) =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

/**
 * @param {Site} site
 * @param {Provider} provider
 * @param {Server} server
 * @param {string} task
 */
export async function runClaudeCode(site, provider, server, task) {
  const [home, [model]] = [site.home('ann'), MODELS.anthropic];
  const own = `export ANTHROPIC_BASE_URL=${provider.url} ANTHROPIC_AUTH_TOKEN=${provider.key} ANTHROPIC_MODEL=${model}`;
  const exports = await site.route.modelSettings('claude-code', provider, model, own);
  const endpoint = await site.route.mcp(server, { person: 'ann', home });
  const config = { mcpServers: { work: { type: 'url' in endpoint ? 'http' : 'stdio', ...endpoint } } };
  const command = [
    [
      process.execPath,
      npmFile('@anthropic-ai/claude-code/cli-wrapper.cjs'),
      '--print',
      task,
      '--output-format',
      'stream-json',
      '--verbose',
    ],
    [
      '--mcp-config',
      JSON.stringify(config),
      '--permission-mode',
      'auto',
      '--allowedTools',
      'Read,Edit,Write,Bash,mcp__work',
    ],
  ].flat();
  const env = { ONLY1MCP_KEY: (await site.route.models(provider)).key, CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1' };
  const events = jsonLines(
    await output(['sh', '-c', `${exports}\nexec "$@"`, 'sh', ...command], { home, cwd: site.work, env }),
  );
  site.record('claude-code', events);
  return String(events.at(-1).result);
}

/**
 * @param {unknown} value
 * @returns {string}
 */
function toml(value) {
  if (typeof value !== 'object' || Array.isArray(value)) return JSON.stringify(value);
  return `{ ${Object.entries(value ?? {})
    .map(([name, inner]) => `${name} = ${toml(inner)}`)
    .join(', ')} }`;
}

/**
 * @param {Site} site
 * @param {Provider} provider
 * @param {Server} server
 * @param {string} task
 */
export async function runCodex(site, provider, server, task) {
  const [home, [model]] = [site.home('ann'), MODELS.openai];
  const access = { name: 'Provider', base_url: `${provider.url}/v1`, env_key: 'ONLY1MCP_KEY', wire_api: 'responses' };
  const own = `model = "${model}"\nmodel_provider = "own"\nweb_search = "disabled"\nmodel_providers.own = ${toml(access)}`;
  const models = await site.route.modelSettings('codex', provider, model, own);
  const endpoint = await site.route.mcp(server, { person: 'ann', home });
  const transport = 'url' in endpoint ? { url: endpoint.url, http_headers: endpoint.headers } : endpoint;
  mkdirSync(`${home}/.codex`, { recursive: true });
  writeFileSync(
    `${home}/.codex/config.toml`,
    `mcp_servers.work = ${toml({ ...transport, required: true, startup_timeout_sec: 120 })}\n${models}\n`,
  );
  // The namespaces of this test are its sandbox.
  const flags = ['--json', '--skip-git-repo-check', '--dangerously-bypass-approvals-and-sandbox'];
  const env = { ONLY1MCP_KEY: (await site.route.models(provider)).key };
  const events = jsonLines(
    await output([process.execPath, npmFile('@openai/codex/bin/codex.js'), 'exec', ...flags, task], {
      home,
      cwd: site.work,
      env,
    }),
  );
  site.record('codex', events);
  return String(events.findLast((event) => event.item?.type === 'agent_message')?.item.text);
}
