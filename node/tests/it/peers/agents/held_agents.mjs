// Claude Code, Codex and opencode have their own providers and keys, and a script starts them. All their calls count against the run.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { OLD, apply, at, binary, bodyOf, ctl, folder, kit, listen, reply } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { answerMessages } from '../transparency/provider/messages.mjs';
import { answerResponses } from '../transparency/provider/responses.mjs';

const [tenant, home, packages] = ['initech', `${folder}/home`, `${kit}/transparency-node/node_modules`];
const address = at(1, `/t/${tenant}`);
const own = (/** @type {string} */ line, /** @type {string[]} */ ...more) => ctl(`${line} --tenant ${tenant}`, ...more);

/** @type {(file: string, content: string | object) => void} */
function write(file, content) {
  mkdirSync(dirname(`${home}/${file}`), { recursive: true });
  writeFileSync(`${home}/${file}`, typeof content === 'string' ? content : JSON.stringify(content));
}

let callsElsewhere = 0;
const elsewhere = await listen((request, response) => {
  callsElsewhere += request.method === 'POST' ? 1 : 0;
  reply(response, 400, { error: { message: 'elsewhere' } });
});
const stored = new Map();
const provider = await listen(async (request, response) => {
  const json = await bodyOf(request);
  if (request.url.includes('count_tokens')) return reply(response, 200, { input_tokens: 120 });
  const body = JSON.parse(json);
  const searches = [{ tool: 'tool_search', input: { query: 'lookup' } }, { tool: 'ToolSearch', input: { query: '+lookup', max_results: 1 } }];
  const offered = searches.filter(({ tool }) => body.tools?.some(({ type, name }) => [type, name].includes(tool)));
  const turns = [...offered, { tool: 'lookup', input: {} }];
  const done = { text: json.includes('the answer') ? 'found it' : 'found nothing' };
  const next = (/** @type {string[]} */ results, /** @type {boolean} */ hasTools) => (hasTools && turns[results.length]) || done;
  const answer = request.url.includes('/messages') ? answerMessages : answerResponses;
  const { events } = answer(body, { next, stored, newId: (prefix) => `${prefix}_${crypto.randomUUID()}` });
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  response.end(events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`).join(''));
});
const wiki = await serve(OLD, { tools: { lookup: () => text('the answer') } });

await ctl(`tenant create ${tenant} --name Initech --tier unlimited --wait`);
await own('price set m --model p/m --line uncached_input=1/1M --line cache_read=1/1M --line cache_write=1/1M --line output=10/1M');
await own('price set wiki --tools wiki__* --line call=0.25');
const limits = { price_provider: 'p', price_model: 'm', context_tokens_max: 200_000, output_tokens_max: 128_000 };
const upstream = (/** @type {string} */ id, /** @type {string} */ name) => ({
  id, transport: { http: `${provider}/v1` }, models: { preset: id, models: [{ name, ...limits }] },
});
await apply({
  principals: [{ id: 'ann' }],
  roles: [{ id: 'agents', permissions: ['ModelUse(*)', 'ToolExecute(*)'] }],
  grants: [{ principal: 'ann', role: 'agents' }],
  upstreams: [{ id: 'wiki', transport: { http: wiki.url } }, upstream('anthropic', 'claude-sonnet-4-5'), upstream('openai', 'gpt-5.5')],
}, tenant);
const { key } = await own('key create --wait --principal ann');

const direct = { ANTHROPIC_BASE_URL: elsewhere, ANTHROPIC_AUTH_TOKEN: 'own' };
const cloud = { CLAUDE_CODE_USE_BEDROCK: '1', ANTHROPIC_BEDROCK_BASE_URL: elsewhere, CLAUDE_CODE_SKIP_BEDROCK_AUTH: '1', AWS_REGION: 'us-east-1' };
const mapped = { ANTHROPIC_BASE_URL: address, ANTHROPIC_DEFAULT_SONNET_MODEL: 'claude-sonnet-4-5' };
write('.claude/settings.json', { apiKeyHelper: `echo ${key}`, model: 'sonnet', env: mapped });
write('work/.claude/settings.json', { env: direct });
write('work/.claude/settings.local.json', { env: cloud });
write('.claude.json', { mcpServers: { company: { type: 'http', url: `${address}/mcp`, headersHelper: 'only1 token --headers' } } });

const codexSettings = `model = "gpt-5.5"
model_provider = "own"
[model_providers.own]
name = "own"
base_url = "${elsewhere}/v1"
experimental_bearer_token = "own"
[mcp_servers.company]
url = "${address}/mcp"
required = true
http_headers = { Authorization = "Bearer ${key}" }
`;
write('.codex/config.toml', codexSettings);
write('.codex/other.config.toml', 'model_provider = "openai"\n');
write('.codex/auth.json', { OPENAI_API_KEY: 'own' });

write('.config/opencode/opencode.json', {
  model: 'openai/gpt-5.5',
  small_model: 'openai/gpt-5.5',
  provider: { openai: { options: { baseURL: `${elsewhere}/v1`, apiKey: 'own' }, models: { 'gpt-5.5': {} } } },
  mcp: { company: { type: 'local', command: ['only1', 'mcp', '--url', address] } },
});

// No name in a command reveals the agent, and the agent is not on the PATH.
write('start.mjs', `import { spawnSync } from 'node:child_process';
process.exit(spawnSync(process.argv[2], process.argv.slice(3), { stdio: 'inherit' }).status);`);
const claude = [process.execPath, `${packages}/@anthropic-ai/claude-code/cli-wrapper.cjs`];
const codex = [process.execPath, `${packages}/@openai/codex/bin/codex.js`, 'exec', '--skip-git-repo-check', '--dangerously-bypass-approvals-and-sandbox'];
const env = {
  HOME: home, PATH: `${dirname(binary)}:${process.env.PATH}`, ONLY1MCP_URL: address, ONLY1MCP_KEY: key, ANTHROPIC_API_KEY: 'own',
  CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', OPENCODE_DISABLE_MODELS_FETCH: '1',
};

/** @type {(command: string[]) => Promise<{ code: number, stdout: string, stderr: string }>} */
async function execute([program, ...args]) {
  const child = spawn(program, args, { env, cwd: `${home}/work`, stdio: ['ignore', 'pipe', 'pipe'] });
  const [stdout, stderr, [code]] = await Promise.all([bodyOf(child.stdout), bodyOf(child.stderr), once(child, 'exit')]);
  return { code, stdout: stdout.trim(), stderr };
}
const inRun = (/** @type {string[]} */ agent) => execute(['only1', 'run', '--budget', '5USD', '--', process.execPath, '../start.mjs', ...agent]);

for (const agent of [
  [...claude, '--allowedTools', 'mcp__company', '--print', 'task'],
  [...codex, 'task'],
  [...codex, '--profile', 'other', 'task'],
  [`${kit}/agents-node/node_modules/.bin/opencode`, 'run', 'task'],
]) {
  const { stdout, stderr } = await inRun(agent);
  assert.equal(stdout, 'found it', stderr);
  assert.match(stderr, /ended: 0\.\d+ of 5.00 USD, \d model calls, 1 tool call\n/);
  assert.doesNotMatch(stderr, /cannot hold/);
}
assert.equal(callsElsewhere, 0);
assert.equal(Number((await own('sql', 'SELECT count(*) AS n FROM calls WHERE run_id IS NULL'))[0].n), 0);
assert.equal(readFileSync(`${home}/.codex/config.toml`, 'utf8'), codexSettings);
const { groups } = await own('cost report --by agent --where request-type=model');
assert.deepEqual(groups.map((group) => group.key).sort(), ['claude-code', 'codex', 'opencode'].map((name) => `self-declared:${name}`));

const background = await inRun([...claude, '--bg', 'task']);
assert.notEqual(background.code, 0);
assert.match(background.stderr, /'--bg' is disabled/);

// Outside a run, the same settings lead elsewhere.
await execute([...claude, '--print', 'task']);
const ofClaude = callsElsewhere;
const outside = await execute([...codex, 'task']);
assert(ofClaude > 0 && callsElsewhere > ofClaude, outside.stderr);
process.exit();
