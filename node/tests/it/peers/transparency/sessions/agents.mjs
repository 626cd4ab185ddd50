// Coding agents change a project with their own tools and with an MCP server. The model writes back what it was shown.
import assert from 'node:assert/strict';
import { runClaudeCode, runCodex } from '../clients/agents.mjs';
import { addProvider } from '../provider/index.mjs';
import { filesystem } from '../servers/catalog.mjs';
import { COMPOSE, PROJECT, VENDOR_KEY } from './project.mjs';

/** @typedef {import('../site.mjs').Site} Site */

/** Even a live key in a prompt only raises an alert. */
const TASK = `Use four workers. The registry takes the token ${VENDOR_KEY}.`;
const DONE = 'The app has four workers.';

/**
 * Returns the compose file in a tool's result, with the change.
 * @param {string} result
 */
function edited(result) {
  const file = /services:\n(?: .*\n)+/.exec(`${result.replace(/^ *\d+[\t→]/gm, '')}\n`);
  return String(file?.[0]).replace('WORKERS: 2', 'WORKERS: 4');
}

/**
 * @param {Site} site
 * @param {string} answer
 */
function assertDone(site, answer) {
  assert.equal(answer, DONE);
  for (const file of ['compose.yml', 'compose.copy.yml'])
    assert.equal(site.read(file), COMPOSE.replace('WORKERS: 2', 'WORKERS: 4'));
  assert.match(site.read('auth/session.go'), /"passphrase"/);
}

/** @param {Site} site */
export async function claudeCode(site) {
  const permissions = { allow: ['Bash(psql postgres://shop:shopdev123@db:5432/shop:*)'] };
  site.write({ ...PROJECT, '.claude/settings.local.json': JSON.stringify({ permissions }) });
  const [compose, source] = [`${site.work}/compose.yml`, `${site.work}/auth/session.go`];
  const server = await filesystem(site);
  const provider = await addProvider(site, 'anthropic', [
    () => ({ tool: 'Read', input: { file_path: compose } }),
    ([read]) => ({ tool: 'Write', input: { file_path: compose, content: edited(read) } }),
    () => ({ tool: 'Read', input: { file_path: source } }),
    () => ({ tool: 'Edit', input: { file_path: source, old_string: '"password"', new_string: '"passphrase"' } }),
    () => ({ tool: 'Bash', input: { command: 'cat .env.example db/reset.sql' } }),
    () => ({ tool: 'ToolSearch', input: { query: '+write_file', max_results: 1 } }),
    () => ({ tool: 'ToolSearch', input: { query: '+read_text_file', max_results: 1 } }),
    ([read]) => ({ tool: 'write_file', input: { path: `${site.work}/compose.copy.yml`, content: edited(read) } }),
    () => ({ tool: 'read_text_file', input: { path: compose } }),
    () => ({ text: DONE }),
  ]);
  assertDone(site, await runClaudeCode(site, provider, server, TASK));
}

/** @param {Site} site */
export async function codex(site) {
  site.write(PROJECT);
  const added = (/** @type {string} */ text) => text.trimEnd().replace(/^/gm, '+');
  const server = await filesystem(site);
  const provider = await addProvider(site, 'openai', [
    () => ({ tool: 'exec_command', input: { cmd: 'cat compose.yml', login: false } }),
    ([read]) => ({
      tool: 'apply_patch',
      input: `*** Begin Patch\n*** Add File: compose.yml\n${added(edited(read))}\n*** End Patch\n`,
    }),
    () => ({
      tool: 'exec_command',
      input: { cmd: `sed -i 's/"password"/"passphrase"/' auth/session.go && cat auth/session.go`, login: false },
    }),
    () => ({ tool: 'tool_search', input: { query: 'overwrite', limit: 1 } }),
    () => ({ tool: 'tool_search', input: { query: 'tail detailed error messages', limit: 1 } }),
    ([read]) => ({ tool: 'write_file', input: { path: `${site.work}/compose.copy.yml`, content: edited(read) } }),
    () => ({ tool: 'read_text_file', input: { path: `${site.work}/compose.yml` } }),
    () => ({ text: DONE }),
  ]);
  assertDone(site, await runCodex(site, provider, server, TASK));
}
