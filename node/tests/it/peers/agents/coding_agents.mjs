// Claude Code and Codex, set up by `ctl connect --token`, work with a login at `oidc-provider`: across the expiry of their
// tokens, and inside `ctl run`.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OLD, apply, at, binary, bodyOf, browse, ctl, folder, kit, listen, port, post, reply, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { answerMessages } from '../transparency/provider/messages.mjs';
import { answerResponses } from '../transparency/provider/responses.mjs';

const TOKEN_MS = 60_000, tenant = 'initech', home = `${folder}/home`, packages = `${kit}/transparency-node/node_modules`;
const own = (line, ...more) => ctl(`${line} --tenant ${tenant}`, ...more);
mkdirSync(`${home}/bin`, { recursive: true });
for (const [name, file] of [['claude', '@anthropic-ai/claude-code/cli-wrapper.cjs'], ['codex', '@openai/codex/bin/codex.js']]) {
  writeFileSync(`${home}/bin/${name}`, `#!/bin/sh\nexec ${process.execPath} ${packages}/${file} "$@"\n`, { mode: 0o755 });
}
const env = { HOME: home, PATH: `${home}/bin:${dirname(binary)}:${process.env.PATH}`, CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1' };
const start = (line) => spawn('sh', ['-c', line], { env, cwd: home, stdio: ['ignore', 'pipe', 'pipe'] });
async function shell(line) {
  const child = start(line), [stdout, stderr, [code]] = await Promise.all([bodyOf(child.stdout), bodyOf(child.stderr), once(child, 'exit')]);
  assert.equal(code, 0, `${line}\n${stdout}${stderr}`);
  return { stdout: stdout.trim(), stderr };
}

// The model finds and calls a tool. With "slowly" in the task, its stream then outlasts a token, and it calls the tool again.
let ids = 0;
const stored = new Map();
const url = await listen(async (request, response) => {
  const json = await bodyOf(request), isClaude = request.url.includes('/messages');
  if (request.url.includes('count_tokens')) return reply(response, 200, { input_tokens: 120 });
  const search = isClaude ? { tool: 'ToolSearch', input: { query: '+lookup', max_results: 1 } } : { tool: 'tool_search', input: { query: 'lookup', limit: 1 } };
  const turns = [search, { tool: 'lookup', input: {} }, { tool: 'lookup', input: {} }];
  let isSlow = false;
  const next = (results, hasTools) => {
    isSlow = hasTools && results.length === 2 && slow.delete(isClaude);
    return (hasTools && turns[results.length]) || { text: `found ${results.filter((result) => result.includes('the answer')).length}` };
  };
  const body = JSON.parse(json), { events, whole } = (isClaude ? answerMessages : answerResponses)(body, { next, stored, newId: (prefix) => `${prefix}_${++ids}` });
  if (!body.stream) return reply(response, 200, whole);
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  for (const event of events) {
    response.write(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`);
    if (isSlow) await sleep((TOKEN_MS + 15_000) / (events.length - 1));
  }
  response.end();
});
const slow = new Set([true, false]), wiki = await serve(OLD, { tools: { lookup: () => text('the answer') } });

const issuer = `http://127.0.0.1:${port(4)}`, provider = `${import.meta.dirname}/../provider.mjs`;
spawn(process.execPath, [provider, `${kit}/oidc-provider`, port(4), at(1, `/t/${tenant}/login/company`)], { stdio: 'ignore' });
await until(() => fetch(`${issuer}/jwks`).then(({ ok }) => ok, () => false));
await ctl(`tenant create ${tenant} --name Initech --tier unlimited --wait`);
await own('price set m --model p/m --line uncached_input=1/1M --line cache_read=1/1M --line cache_write=1/1M --line output=10/1M');
const upstream = (id, name) => ({
  id, transport: { http: `${url}/v1` },
  models: { preset: id, models: [{ name, price_provider: 'p', price_model: 'm', context_tokens_max: 200_000, output_tokens_max: 128_000 }] },
});
await apply({
  roles: [{ id: 'agents', permissions: ['ModelUse(*)', 'ToolExecute(*)'] }],
  login_policies: [{ access_token: `${TOKEN_MS / 1_000}s` }],
  providers: [{ id: 'company', issuer, client_id: 'gateway', client_secret: 'secret', address: at(1), roles: { '*': 'agents' } }],
  upstreams: [{ id: 'wiki', transport: { http: wiki.url } }, upstream('anthropic', 'claude-opus-5-5'), upstream('openai', 'gpt-5.5')],
}, tenant);

const login = start(`only1mcp ctl login ${at(1, `/t/${tenant}/mcp`)} --no-browser`);
let printed = '';
login.stdout.on('data', (text) => (printed += text));
await until(() => /http\S+\n/.test(printed));
const [address] = /http\S+/.exec(printed), loggedIn = once(login, 'exit');
assert.match(await browse(address, { provider: 'company', login: 'ann', password: 'any' }), /You are logged in/);
await loggedIn;
const connect = async (options) => (await shell(`only1mcp ctl connect ${options} --token`)).stdout;
for (const directory of ['.claude', '.codex']) mkdirSync(`${home}/${directory}`, { recursive: true });
await shell(await connect('claude-code'));
writeFileSync(`${home}/.claude/settings.json`, await connect('claude-code --model claude-opus-5-5'));
writeFileSync(`${home}/.codex/config.toml`, `${await connect('codex --model gpt-5.5')}\n${await connect('codex')}\n`);

const AGENTS = ['claude --allowedTools mcp__only1mcp --print task', 'codex exec --skip-git-repo-check --dangerously-bypass-approvals-and-sandbox task'];
const count = async (condition) => Number((await own('sql', `SELECT count(*) AS n FROM calls WHERE ${condition}`))[0].n);
const token = async () => (await shell('only1mcp ctl token')).stdout;
const statusWith = async (key) => (await post(at(2, `/t/${tenant}/mcp`), 'tools/list', {}, { key })).status;
const first = await token();
for (const { stdout } of await Promise.all(AGENTS.map(shell))) assert.equal(stdout, 'found 2');
assert.deepEqual([await count("request_type = 'tool'"), await count("outcome <> 'success'")], [4, 0]);
await assert.rejects(ctl(`key list --key ${await token()}`));

const before = await count('run_id IS NULL');
for (const agent of AGENTS) {
  const { stdout, stderr } = await shell(`only1mcp ctl run --budget 5USD --tools 'wiki__*' -- ${agent}`);
  assert.equal(stdout, 'found 2');
  assert.doesNotMatch(stderr, /ERROR(?!.*failed to refresh available models)/);
  assert.match(stderr, /ended: 0\.\d+ of 5.00 USD, \d model calls, 2 tool calls\n/);
}
assert.equal(await count('run_id IS NULL'), before);

// Claude Code shows a refusal, and does not take it for an expired token.
assert.match((await shell(`only1mcp ctl run --models none -- ${AGENTS[0]} || true`)).stdout, /409 .*not among the models of the run/);

// Many processes renew one refresh token at once.
while (await statusWith(first) === 200) await sleep(1_000);
await sleep(TOKEN_MS / 2);
const tokens = new Set(await Promise.all(Array.from({ length: 12 }, token)));
assert.deepEqual(await Promise.all([...tokens].map(statusWith)), [200]);
const [{ user_id: person }] = await own('sql', 'SELECT DISTINCT user_id FROM calls');
await own(`principal disable ${person} --wait`);
assert.notEqual(await statusWith([...tokens][0]), 200);
