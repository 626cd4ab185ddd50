// People log in by the device grant, with each request at another node. When their logins end, Claude Code and Codex show
// what to type: in a session and at startup, for models and for tools.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OLD, apply, at, binary, bodyOf, ctl, folder, kit, listen, port, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { answerMessages } from '../transparency/provider/messages.mjs';
import { answerResponses } from '../transparency/provider/responses.mjs';

const ADDRESS = at(1, '/t/acme');
const REMEDY = `run \`only1 login ${ADDRESS}\``;
const PLACEHOLDER_MS = 10_000;
const WAIT = 'touch began; until test -e ended; do sleep 1; done';
const packages = `${kit}/transparency-node/node_modules`;
const AGENTS = {
  claude: `${packages}/@anthropic-ai/claude-code/cli-wrapper.cjs`,
  codex: `${packages}/@openai/codex/bin/codex.js`,
};
const TASK = {
  claude: '--allowedTools mcp__only1mcp,Bash --print task',
  codex: 'exec --skip-git-repo-check --dangerously-bypass-approvals-and-sandbox task',
};

/**
 * Runs a line of `sh` over SSH. Its output grows until it has exited.
 * @param {string} home
 * @param {string} line
 */
function start(home, line) {
  const env = {
    HOME: home,
    PATH: `${dirname(binary)}:${process.env.PATH}`,
    SSH_CONNECTION: '127.0.0.1 1 127.0.0.1 22',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  };
  const child = spawn('sh', ['-c', `exec ${line} 2>&1`], { env, cwd: home, stdio: ['ignore', 'pipe', 'ignore'] });
  const running = { child, output: '', exited: once(child, 'close').then(() => running.output) };
  child.stdout.on('data', (piece) => (running.output += piece));
  return running;
}

let turn = 0;
/**
 * Opens the link that a login command prints, logs in as Ann, and decides. Returns the command's output.
 * @param {string} home
 * @param {string} line
 * @param {'approve' | 'deny'} decision
 */
async function logIn(home, line = `only1 login ${ADDRESS}`, decision = 'approve') {
  const login = start(home, line);
  await until(() => login.output.includes('type it at'));
  let cookie = '';
  /** @type {(address: string, form?: Record<string, string>) => Promise<Response>} */
  const send = async (address, form) => {
    const url = new URL(address, ADDRESS);
    if (Number(url.port) === port(1)) url.port = String(port(1 + (turn++ % 3)));
    const body = form && new URLSearchParams(form);
    const answer = await fetch(url, { redirect: 'manual', method: form ? 'POST' : 'GET', body, headers: { cookie } });
    cookie = answer.headers.get('set-cookie')?.split(';')[0] ?? cookie;
    return answer;
  };
  const next = (/** @type {Response} */ answer, more = '') => send(answer.headers.get('location') + more);
  const first = await (await send(/http\S+/.exec(login.output)?.[0] ?? '')).text();
  const request = /name="request" value="([^"]+)/.exec(first)?.[1] ?? '';
  const atProvider = await next(await send(`${ADDRESS}/login`, { request, provider: 'example' }), '&person=Ann');
  assert.match(await (await next(await next(atProvider))).text(), /Requested from<\/dt><dd>127\.0\.0\.1/);
  assert.equal((await send(`${ADDRESS}/me`, { request, do: decision })).status, 200);
  return login.exited;
}

/** The model's next step, by agent and use. @type {Map<string, (results: string[]) => Promise<import('../transparency/provider/index.mjs').Turn>>} */
const scripts = new Map();
/** @type {Map<string, string>} */
const prompts = new Map();
let ids = 0;
const provider = await listen(async (request, response) => {
  const body = JSON.parse((await bodyOf(request)) || '{}');
  if (!body.stream) return response.writeHead(404).end();
  const isClaude = request.url.includes('/messages');
  const name = `${isClaude ? 'claude' : 'codex'} ${request.url.startsWith('/direct') ? 'tools' : 'models'}`;
  prompts.set(name, JSON.stringify(body));
  const answer = (/** @type {any} */ next) =>
    (isClaude ? answerMessages : answerResponses)(body, { next, stored: new Map(), newId: (id) => `${id}_${++ids}` });
  /** @type {string[] | undefined} */
  let results;
  answer((/** @type {string[]} */ found, /** @type {boolean} */ hasTools) => {
    results = hasTools ? found : undefined;
    return { text: 'done' };
  });
  const step = (results && (await scripts.get(name)?.(results))) ?? { text: 'done' };
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  for (const event of answer(() => step).events)
    response.write(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`);
  response.end();
});

/**
 * Sends either the agent's models or its tools through the gateway, because each must show the remedy by itself.
 * @param {'models' | 'tools'} use
 */
function newHome(use) {
  const home = mkdtempSync(`${folder}/home-`);
  const helper = `only1 token --url ${ADDRESS}`;
  const isForTools = use === 'tools';
  const base = isForTools ? `${provider}/direct` : ADDRESS;
  const env = { ANTHROPIC_BASE_URL: base, ANTHROPIC_MODEL: 'claude-opus-5-5' };
  const server = { type: 'http', url: `${ADDRESS}/mcp`, headersHelper: `${helper} --headers` };
  const files = {
    '.claude/settings.json': JSON.stringify({ apiKeyHelper: isForTools ? 'echo key' : helper, env }),
    '.claude.json': JSON.stringify({ mcpServers: isForTools ? { only1mcp: server } : {} }),
    '.codex/config.toml': [
      'model = "gpt-5.5"\nweb_search = "disabled"\nmodel_provider = "own"\n[model_providers.own]\nname = "own"',
      `base_url = "${base}/v1"`,
      isForTools
        ? `[mcp_servers.only1mcp]\nurl = "${server.url}"\nhttp_headers_helper = "${server.headersHelper}"\nrequired = true`
        : `auth = { command = "only1", args = ["token", "--url", "${ADDRESS}"] }`,
    ].join('\n'),
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(`${home}/${name}`), { recursive: true });
    writeFileSync(`${home}/${name}`, content);
  }
  return home;
}

/** @param {string} output */
function assertRemedy(output) {
  assert.ok(output.includes(REMEDY), output);
  assert.doesNotMatch(output, /codex_rmcp_client::/);
}

/**
 * @param {'claude' | 'codex'} agent
 * @param {'models' | 'tools'} use
 * @param {(home: string) => Promise<unknown>} end
 */
async function check(agent, use, end) {
  const home = newHome(use);
  const run = (line = TASK[agent]) => start(home, `${process.execPath} ${AGENTS[agent]} ${line}`).exited;
  const [search, shell] =
    agent === 'claude'
      ? [
          { tool: 'ToolSearch', input: { query: '+lookup', max_results: 1 } },
          { tool: 'Bash', input: { command: WAIT } },
        ]
      : [
          { tool: 'tool_search', input: { query: 'lookup', limit: 1 } },
          { tool: 'exec_command', input: { cmd: WAIT, yield_time_ms: 30_000 } },
        ];
  assert.match(await logIn(home), /You are logged in/);
  if (use === 'models') {
    scripts.set(`${agent} models`, () => end(home).then(() => ({ text: 'done' })));
    assertRemedy(await run());
    assertRemedy(await run());
    // That login ended during a model call. This one ends between two, where Codex waits too briefly for an expiry.
    await logIn(home);
    scripts.set(`${agent} models`, async () => shell);
    const session = run();
    await until(() => existsSync(`${home}/began`));
    await revoke(home);
    writeFileSync(`${home}/ended`, '');
    return assertRemedy(await session);
  }
  /** @type {string[]} */
  let seen = [];
  scripts.set(`${agent} tools`, async (results) => {
    seen = results;
    if (results.length === 2) await end(home);
    if (results.length === 3) await Promise.all([logIn(home), sleep(PLACEHOLDER_MS)]);
    return results.length === 0 ? search : results.length < 4 ? { tool: 'lookup', input: {} } : { text: 'done' };
  });
  const output = await run();
  assert.deepEqual(
    seen.slice(1).map((result) => result.includes('the answer')),
    [true, false, true],
    `${seen}\n${output}`,
  );
  assertRemedy(seen[2]);
  // The search waits until Claude Code has connected.
  scripts.set(`${agent} tools`, async (results) => (results.length === 0 ? search : { text: 'done' }));
  await revoke(home);
  const atStartup = await run();
  if (agent === 'codex') return assertRemedy(atStartup);
  assertRemedy(prompts.get('claude tools') ?? '');
  assert.match(await run('mcp list'), /run `only1 login http\S+` \(the address is optional\)/);
}

/** @param {string} home */
async function claims(home) {
  const token = await start(home, 'only1 token').exited;
  return JSON.parse(Buffer.from(token.split('.')[1], 'base64url').toString());
}

/** @param {string} home */
const revoke = async (home) => ctl(`key revoke ${(await claims(home)).sid} --tenant acme --wait`);

/** @param {string} home */
async function expire(home) {
  const { sid } = await claims(home);
  while (!JSON.stringify(await ctl('audit query --kind SessionExpired --tenant acme')).includes(sid)) await sleep(5_000);
}

/** @param {(home: string) => Promise<unknown>} end */
const checkAll = (end) =>
  Promise.all([
    check('claude', 'models', end),
    check('claude', 'tools', end),
    check('codex', 'models', end),
    check('codex', 'tools', end),
  ]);

const wiki = await serve(OLD, { tools: { lookup: () => text('the answer') } });
const upstream = (/** @type {string} */ id, /** @type {string} */ name) => ({
  id,
  transport: { http: `${provider}/v1` },
  models: {
    preset: id,
    models: [{ name, price_provider: 'p', price_model: 'm', context_tokens_max: 200_000, output_tokens_max: 128_000 }],
  },
});
const lines = ['uncached_input', 'cache_read', 'cache_write', 'output'].map((meter) => `--line ${meter}=1/1000M`);
await ctl(`price set m --model p/m ${lines.join(' ')} --tenant acme`);
await apply({
  upstreams: [
    { id: 'wiki', transport: { http: wiki.url } },
    upstream('anthropic', 'claude-opus-5-5'),
    upstream('openai', 'gpt-5.5'),
  ],
});

const home = newHome('tools');
assert.match(await logIn(home, undefined, 'deny'), /LOGIN_REFUSED/);
assert.match(await logIn(home, `only1mcp ctl login ${ADDRESS} --device`), /You are logged in/);
assert.match(JSON.stringify(await ctl('audit query --kind LoginSuccess --tenant acme')), /Device login from 127\.0\.0\.1/);

const { sub: ann } = await claims(home);
await apply({ roles: [{ id: 'models', permissions: ['ModelUse(*)'] }], grants: [{ principal: ann, role: 'models' }] });
await checkAll(revoke);
await apply({ login_policies: [{ idle: '1m' }] });
await checkAll(expire);

await apply({ login_policies: [{ device_login_disabled: true }] });
assert.match(await start(home, `only1 login ${ADDRESS} --device`).exited, /device_login_disabled.*NO_DEVICE_LOGIN/);
const withBrowser = start(home, `only1 login ${ADDRESS} --no-browser`);
await until(() => withBrowser.output.includes('/authorize?'));
withBrowser.child.kill();
