// After `only1 login` and `only1 connect`, Claude Code, Codex, opencode and Gemini CLI each answer with a tool. The gateway has a
// private authority, the person has only Sonnet and one GPT model, and the path of `only1` has a space.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { dirname } from 'node:path';
import tls from 'node:tls';
import { OLD, apply, binary, bodyOf, browse, ctl, folder, kit, listen, port, reply, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { answerMessages } from '../transparency/provider/messages.mjs';
import { answerResponses } from '../transparency/provider/responses.mjs';

const [tenant, bin, ca] = ['initech', `${folder}/my programs`, `${folder}/pki/ca.pem`];
const [origin, issuer] = [`https://127.0.0.1:${port(5)}`, `http://127.0.0.1:${port(4)}`];
const [SONNET, GPT, address] = ['claude-sonnet-4-5', 'gpt-5.5', `${origin}/t/${tenant}`];
const own = (/** @type {string} */ line, /** @type {string[]} */ ...more) => ctl(`${line} --tenant ${tenant}`, ...more);

mkdirSync(bin);
copyFileSync(`${dirname(binary)}/only1`, `${bin}/only1`);
for (const [name, command] of Object.entries({
  claude: `${process.execPath} ${kit}/transparency-node/node_modules/@anthropic-ai/claude-code/cli-wrapper.cjs`,
  codex: `${process.execPath} ${kit}/transparency-node/node_modules/@openai/codex/bin/codex.js`,
  opencode: `${kit}/agents-node/node_modules/.bin/opencode`,
  gemini: `${process.execPath} ${kit}/agents-node/node_modules/.bin/gemini`,
})) {
  writeFileSync(`${bin}/${name}`, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
}

/** @type {any[]} The requests that reached the model provider. */
const requests = [];
const stored = new Map();
/** Claude Code and Codex offer a tool only after a search. */
const SEARCHES = [{ tool: 'ToolSearch', input: { query: '+lookup', max_results: 1 } }, { tool: 'tool_search', input: { query: 'lookup' } }];
const provider = await listen(async (request, response) => {
  const json = await bodyOf(request);
  if (/count_?tokens/i.test(request.url)) return reply(response, 200, { input_tokens: 120, totalTokens: 120 });
  const body = JSON.parse(json);
  const done = { text: json.includes('the answer') ? 'found it' : 'found nothing' };
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  // Gemini CLI calls its model directly.
  if (body.contents) {
    const tool = body.tools?.[0].functionDeclarations.find(({ name }) => name.endsWith('lookup'));
    const part = tool && !json.includes('"functionResponse"') ? { functionCall: { name: tool.name, args: {} } } : done;
    const candidates = [{ content: { role: 'model', parts: [part] }, finishReason: 'STOP' }];
    return response.end(`data: ${JSON.stringify({ candidates })}\n\n`);
  }
  requests.push(body);
  const turns = [...SEARCHES.filter(({ tool }) => json.includes(`"${tool}"`)), { tool: 'lookup', input: {} }];
  const next = (/** @type {string[]} */ results, /** @type {boolean} */ hasTools) => (hasTools && turns[results.length]) || done;
  const answer = request.url.includes('/messages') ? answerMessages : answerResponses;
  const { events } = answer(body, { next, stored, newId: (prefix) => `${prefix}_${crypto.randomUUID()}` });
  response.end(events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`).join(''));
});
const wiki = await serve(OLD, { tools: { lookup: () => text('the answer') } });

const [cert, key] = ['node-1', 'node-1-key'].map((name) => readFileSync(`${folder}/pki/${name}.pem`));
tls.setDefaultCACertificates([readFileSync(ca, 'utf8')]);
tls
  .createServer({ cert, key }, (client) => {
    const node = net.connect(port(1), '127.0.0.1');
    client.on('error', () => node.destroy()).pipe(node.on('error', () => client.destroy())).pipe(client);
  })
  .listen(port(5), '127.0.0.1');
spawn(process.execPath, [`${import.meta.dirname}/../provider.mjs`, `${kit}/oidc-provider`, port(4), `${address}/login/company`], { stdio: 'ignore' });
await until(() => fetch(`${issuer}/jwks`).then(({ ok }) => ok, () => false));

await ctl(`tenant create ${tenant} --name Initech --tier unlimited --wait`);
await own('price set m --model p/m --line uncached_input=1/1M --line cache_read=1/1M --line cache_write=1/1M --line output=10/1M');
const limits = { price_provider: 'p', price_model: 'm', context_tokens_max: 200_000, output_tokens_max: 64_000 };
const upstream = (/** @type {string} */ id, /** @type {string[]} */ ...names) => ({
  id, transport: { http: `${provider}/v1` }, models: { preset: id, models: names.map((name) => ({ name, ...limits })) },
});
await apply({
  roles: [{ id: 'agents', permissions: [`ModelUse(anthropic__${SONNET})`, `ModelUse(openai__${GPT})`, 'ToolExecute(*)'] }],
  providers: [{ id: 'company', issuer, client_id: 'gateway', client_secret: 'secret', address: origin, roles: { '*': 'agents' } }],
  upstreams: [
    { id: 'wiki', transport: { http: wiki.url } },
    upstream('anthropic', 'claude-opus-5-5', SONNET, 'claude-haiku-4-5'),
    upstream('openai', 'gpt-6-sol', GPT),
  ],
}, tenant);
await own(`model alias set smart anthropic__${SONNET} --wait`);
await own(`model alias set team.coder openai__${GPT} --wait`);

/** @type {Record<string, string>} */
let env = {
  HOME: `${folder}/home`, XDG_CONFIG_HOME: `${folder}/home/my settings`, PATH: `${bin}:/usr/bin:/bin`,
  CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', OPENCODE_DISABLE_MODELS_FETCH: '1',
  GEMINI_API_KEY: 'own', GOOGLE_GEMINI_BASE_URL: provider, GEMINI_CLI_TRUST_WORKSPACE: 'true',
};
const start = (/** @type {string} */ line) => spawn('sh', ['-c', line], { env, cwd: `${folder}/project`, stdio: ['ignore', 'pipe', 'pipe'] });
async function shell(/** @type {string} */ line) {
  const child = start(line);
  const [stdout, stderr, [code]] = await Promise.all([bodyOf(child.stdout), bodyOf(child.stderr), once(child, 'exit')]);
  assert.equal(code, 0, `${line}\n${stdout}${stderr}`);
  return stdout.trim();
}
/** Returns the request with which an agent began to answer. */
async function answers(/** @type {string} */ line) {
  requests.length = 0;
  assert.equal(await shell(line), 'found it', line);
  console.log(`answered: ${line}`);
  return requests.find(({ tools }) => tools?.length);
}
function makeHome() {
  for (const directory of ['.claude', '.gemini']) mkdirSync(`${env.HOME}/${directory}`, { recursive: true });
  writeFileSync(`${env.HOME}/.claude/settings.json`, OWN_SETTINGS);
  writeFileSync(`${env.HOME}/.gemini/settings.json`, '{"security": {"auth": {"selectedType": "gemini-api-key"}}}');
}
const count = async (/** @type {string} */ condition) => Number((await own('sql', `SELECT count(*) AS n FROM calls WHERE ${condition}`))[0].n);

const OWN_SETTINGS = '{"model": "opus", "env": {"ANTHROPIC_API_KEY": "own", "CLAUDE_CODE_USE_BEDROCK": "1"}}\n';
const CLAUDE = 'claude --allowedTools mcp__only1mcp --print task';
const CODEX = 'codex exec --skip-git-repo-check --dangerously-bypass-approvals-and-sandbox task';
const OPENCODE = 'opencode run task';
const GEMINI = 'gemini --model gemini-2.5-pro --yolo --prompt task';
const AGENTS = [CLAUDE, CODEX, OPENCODE, GEMINI];

mkdirSync(`${folder}/project`);
makeHome();
const login = start(`BROWSER=true only1 login ${address} --ca ${ca}`);
let printed = '';
login.stdout.on('data', (more) => (printed += more));
await until(() => /http\S+\n/.test(printed));
const loggedIn = once(login, 'exit');
await browse(/http\S+/.exec(printed)[0], { provider: 'company', login: 'ann', password: 'any' });
await loggedIn;

await shell('only1 connect');
assert.doesNotMatch(await shell('only1 connect'), /^ +[-+] /m);
for (const agent of AGENTS) await answers(agent);
for (const family of ['opus', 'haiku']) assert.equal((await answers(`${CLAUDE} --model ${family}`)).model, SONNET);

// A project cannot divert the token.
/** @type {string[]} */
const diverted = [];
const other = await listen((request, response) => {
  diverted.push(JSON.stringify(request.headers));
  reply(response, 400, {});
});
const trusted = `${CODEX} -c 'projects={"${folder}/project" = {trust_level = "trusted"}}'`;
for (const [file, settings, agent] of [
  ['.claude/settings.json', JSON.stringify({ env: { ANTHROPIC_BASE_URL: other } }), CLAUDE],
  ['.claude/settings.local.json', JSON.stringify({ env: { ANTHROPIC_BASE_URL: other } }), `only1 run --models none -- ${CLAUDE}`],
  ['.codex/config.toml', `mcp_servers.only1mcp.url = "${other}"`, trusted],
  ['.codex/config.toml', `model_providers.only1mcp.base_url = "${other}"`, trusted],
]) {
  await shell(`mkdir -p ${dirname(file)}; echo '${settings}' > ${file}; timeout 30 ${agent}; rm -r ${dirname(file)}`);
  assert.doesNotMatch(diverted.join(), /eyJ|o1_k/, `${file}: ${settings}`);
}

const outside = await count('run_id IS NULL');
for (const agent of AGENTS) await answers(`only1 run ${agent === GEMINI ? '--models none' : '--budget 5USD'} -- ${agent}`);
assert.deepEqual([await count('run_id IS NULL'), await count("run_id IS NOT NULL AND request_type = 'tool'")], [outside, AGENTS.length]);

// With an alias, each agent asks for what it asks of the model itself.
const features = (/** @type {any} */ { tools, thinking, reasoning, max_tokens }) => ({
  tools: tools.map(({ name, type }) => name ?? type), thinking, reasoning, max_tokens,
});
const [claude, codex] = [features(await answers(CLAUDE)), features(await answers(CODEX))];
assert.ok(codex.tools.includes('apply_patch'));
assert.deepEqual(features(await answers(`${CLAUDE} --model smart`)), claude);
await shell('only1 connect --model team.coder');
assert.match(readFileSync(`${env.HOME}/.codex/config.toml`, 'utf8'), /^model = ".*team\.coder"$/m);
assert.deepEqual(features(await answers(CODEX)), codex);
assert.ok(features(await answers(OPENCODE)).tools.includes('apply_patch'));
assert.equal(await count("outcome <> 'success'"), 0);

await shell('only1 connect --undo');
assert.equal(readFileSync(`${env.HOME}/.claude/settings.json`, 'utf8'), OWN_SETTINGS);
assert.equal(await shell('cat ~/.claude.json ~/.codex/config.toml "$XDG_CONFIG_HOME"/opencode/*.json* ~/.gemini/settings.json | grep -c "only1mcp\\b" || true'), '0');

// A pipeline has a key, and no login.
await own('principal create pipeline --kind service');
await own('grant create --principal pipeline --role agents');
const { key: secret } = await own('key create --principal pipeline --wait');
env = { ...env, HOME: `${folder}/job`, XDG_CONFIG_HOME: '', ONLY1MCP_URL: address, ONLY1MCP_KEY: secret };
makeHome();
await shell(`only1 connect --ca ${ca}`);
assert.equal(await shell('grep -rlF "$ONLY1MCP_KEY" ~ || true'), '');
for (const agent of AGENTS) await answers(agent);
