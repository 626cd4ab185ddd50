// From an empty home directory to Claude Code and Codex, which each answer with what a tool has read.
import assert from 'node:assert/strict';
import { Laptop } from '../clients/laptop.mjs';
import { addProvider } from '../provider/index.mjs';
import { filesystem } from '../servers/catalog.mjs';

const NOTE = 'The release is on Friday.';

/** @param {import('../site.mjs').Site} site */
export async function newLaptop(site) {
  site.write({ 'notes.txt': NOTE });
  const server = await filesystem(site);
  /** @type {import('../provider/index.mjs').Script} */
  const readAndAnswer = [
    () => ({ tool: 'read_text_file', input: { path: `${site.work}/notes.txt` } }),
    ([, read]) => ({ text: read.includes(NOTE) ? NOTE : `The tool returned: ${read}` }),
  ];
  const anthropic = await addProvider(site, 'anthropic', [
    () => ({ tool: 'ToolSearch', input: { query: '+read_text_file', max_results: 1 } }),
    ...readAndAnswer,
  ]);
  const openai = await addProvider(site, 'openai', [
    () => ({ tool: 'tool_search', input: { query: 'tail detailed error messages', limit: 1 } }),
    ...readAndAnswer,
  ]);
  const laptop = new Laptop(site);
  await site.route.setUp(laptop, { site, server, anthropic, openai });
  // The flags stand for what a person would confirm. The namespaces of this test are the sandbox.
  const agents = {
    // Otherwise it would depend on the machine's load whether the first request lists the tools.
    claude: 'CLAUDE_CODE_MCP_STARTUP_WAIT_MS=120000 claude --allowedTools mcp__only1mcp --print',
    codex: 'codex exec --skip-git-repo-check --dangerously-bypass-approvals-and-sandbox',
  };
  for (const [name, command] of Object.entries(agents)) {
    const answer = await laptop.run(`${command} 'When is the release?'`);
    site.record(name, answer);
    assert.equal(answer, NOTE);
  }
}
