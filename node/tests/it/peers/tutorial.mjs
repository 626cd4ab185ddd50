// Follows a page of the manual as a reader does: its commands in one shell, and the links that they print in Chromium.
// A block after "In NAME's terminal:" runs in that person's shell, which has its own home and only the client.
// A command must succeed unless it ends in "# fails", and print the lines shown under it, where "…" is any text.
// Arguments: the directory of peers, the binary, the page's code blocks as JSON, and what replaces the 74 in its ports.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { createInterface } from 'node:readline';

const [kit, binary, page, ports] = process.argv.slice(2);
/** @type {{kind: string, text: string, introduction: string}[]} */
const blocks = JSON.parse(page.replace(/(:|port )74(\d\d)/g, `$1${ports}$2`));
const PASSWORD = 'a password for the tutorial';
const DEADLINE_MS = 240_000;
// `cargo xtask test` has built and downloaded these already.
const INSTALLED = new Map([
  ['cargo build', `mkdir -p target/debug && ln -s '${binary}' target/debug/only1mcp`],
  ['npm install --prefix server @modelcontextprotocol/server-filesystem', `ln -s '${kit}/mcp-node' server`],
]);

const home = mkdtempSync(`${tmpdir()}/tutorial-`);
/** @typedef {{shell: import('node:child_process').ChildProcessWithoutNullStreams, lines: AsyncIterator<string>}} Terminal */
/** @type {Map<string, Terminal>} */
const terminals = new Map();

/**
 * Returns a person's terminal, which is opened at its first use.
 * @param {string} person Empty for the administrator.
 * @returns {Terminal}
 */
function terminalOf(person) {
  const open = terminals.get(person);
  if (open) return open;
  /** @type {Record<string, string>} */
  let env = { HOME: home, PATH: `${dirname(process.execPath)}:${dirname(binary)}:/usr/bin:/bin` };
  if (person) {
    const own = `${home}/${person}`;
    mkdirSync(own);
    symlinkSync(`${dirname(binary)}/only1`, `${own}/only1`);
    env = { HOME: own, BROWSER: 'true', PATH: `${own}:/usr/bin:/bin` };
  }
  const shell = spawn('bash', { cwd: home, env: { ...env, ONLY1MCP_TEST_KEEP_PRIORITY: 'true' }, detached: true });
  const terminal = { shell, lines: createInterface({ input: shell.stdout })[Symbol.asyncIterator]() };
  terminals.set(person, terminal);
  return terminal;
}

process.on('exit', (code) => {
  for (const { shell } of terminals.values()) process.kill(-Number(shell.pid), 'SIGKILL');
  try {
    if (code !== 0) console.error(readFileSync([`${home}/only1mcp-tutorial/node.log`, `${home}/dev.log`].find(existsSync) ?? '', 'utf8'));
  } finally {
    rmSync(home, { recursive: true, maxRetries: 5 });
  }
});
process.on('SIGTERM', () => process.exit(1));
setTimeout(() => assert.fail('the last command hangs'), DEADLINE_MS);

const browser = await createRequire(`${kit}/browser/`)('playwright-core').chromium.launch({
  executablePath: `${kit}/bin/chromium`,
  args: ['--disable-gpu', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1'],
});
const tab = await browser.newPage();
tab.setDefaultTimeout(60_000);

/**
 * Accepts the invitation or logs in, if the line is such a link.
 * @param {string} line
 */
async function followLink(line) {
  if (/^http:\/\/127\.0\.0\.1:\S+\/authorize\?/.test(line)) {
    await tab.goto(line);
    await tab.getByRole('button', { name: /example company/ }).click();
    await tab.getByRole('link', { name: 'Ann' }).click();
    return;
  }
  const step = /^http:\/\/localhost:\S+\/(invitation|authorize)\?/.exec(line)?.[1];
  if (!step) return;
  await tab.goto(line);
  if (step === 'authorize') {
    await tab.getByRole('button', { name: 'Continue with a password' }).click();
    await tab.locator('input[name=name]').fill('ann');
  }
  await tab.locator('input[name=password]').fill(PASSWORD);
  const button = tab.getByRole('button', { name: step === 'authorize' ? 'Log in' : 'Set the password' });
  await Promise.all([tab.waitForEvent('framenavigated'), button.first().click()]);
}

/**
 * Runs a command and checks its exit status and output.
 * @param {Terminal} terminal
 * @param {string} command
 * @param {string[]} shown
 */
async function run({ shell, lines }, command, shown) {
  console.log(`$ ${command}`);
  shell.stdin.write(`{ ${command}\n} </dev/null 2>&1; printf '\\nexit status %s\\n' $?\n`);
  let output = '';
  for (;;) {
    const { value: line, done } = await lines.next();
    assert(!done, 'the shell exited');
    if (line.startsWith('exit status ')) {
      assert.equal(line !== 'exit status 0', command.endsWith('# fails'), line);
      break;
    }
    console.log(line);
    output += `${squeeze(line)}\n`;
    await followLink(line.trim());
  }
  const patterns = shown.map((line) => `^${squeeze(line).replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.*')}$`);
  assert.match(output, new RegExp(patterns.join('[^]*'), 'm'));
}

/** @param {string} line */
function squeeze(line) {
  return line.trim().replace(/ +/g, ' ');
}

assert(blocks.length > 0);
for (const { kind, text, introduction } of blocks) {
  const terminal = terminalOf(/In (?:the )?(\w+)'s terminal:$/.exec(introduction)?.[1] ?? '');
  if (kind !== 'console') {
    const file = /Save this as `(.+)`:$/.exec(introduction)?.[1];
    assert(file, `no file name in: ${introduction}`);
    await run(terminal, `cat > ${file} <<'END'\n${text}END`, []);
    continue;
  }
  for (const step of text.replaceAll('\\\n', '').split(/^\$ /m).slice(1)) {
    const [command, ...shown] = step.trimEnd().split('\n');
    await run(terminal, INSTALLED.get(command) ?? command, shown);
  }
}
await browser.close();
process.exit();
