// A developer's machine that has Claude Code, Codex and an empty home directory.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Browser } from '../logins/browser.mjs';
import { npmFile, output, spawnOptions, until } from '../processes.mjs';

const AGENTS = { claude: '@anthropic-ai/claude-code/cli-wrapper.cjs', codex: '@openai/codex/bin/codex.js' };

export class Laptop {
  #place;

  /** @param {import('../site.mjs').Site} site */
  constructor(site) {
    const bin = `${site.dir}/bin`;
    mkdirSync(bin);
    for (const [name, file] of Object.entries(AGENTS))
      writeFileSync(`${bin}/${name}`, `#!/bin/sh\nexec node ${npmFile(file)} "$@"\n`, { mode: 0o755 });
    const PATH = `${bin}:${dirname(process.execPath)}:/usr/bin:/bin`;
    const env = { PATH, SHELL: '/bin/bash', CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1' };
    this.#place = { home: site.home('ann'), cwd: site.work, env };
  }

  /**
   * Edits a file by hand.
   * @param {string} path in the home directory
   * @param {string} content
   */
  write(path, content) {
    mkdirSync(dirname(`${this.#place.home}/${path}`), { recursive: true });
    writeFileSync(`${this.#place.home}/${path}`, content);
  }

  /**
   * Runs a line in a new terminal.
   * @param {string} line
   */
  async run(line) {
    return (await output(['bash', '-c', `[ ! -e ~/.bashrc ] || . ~/.bashrc; ${line}`], this.#place)).trim();
  }

  /**
   * Pastes the first three commands of the page for developers into one terminal, and opens the link that they print.
   * @param {string} url
   */
  async follow(url) {
    const page = (await (await fetch(url)).text()).replaceAll('&quot;', '"').replaceAll('&amp;', '&');
    const blocks = [...page.matchAll(/<pre[^>]*aria-label="(?:[^"]*Linux|Log in|Connect)"[^>]*><code>([^<]*)/g)];
    const lines = blocks.map(([, line]) => line);
    assert.deepEqual(
      lines.map((line) => line.split(' ', 2).join(' ')),
      ['curl -fsSL', 'only1 login', 'only1 connect'],
    );
    const shell = spawn('bash', ['-ec', lines.join('\n')], { ...spawnOptions(this.#place), stdio: 'pipe' });
    shell.stdin.end();
    const ended = once(shell, 'close');
    let printed = '';
    for (const stream of [shell.stdout, shell.stderr]) stream.on('data', (text) => (printed += text));
    const link = () => /^ +(http\S+)\n/m.exec(printed)?.[1];
    await until('the login prints its link', () => link() || shell.exitCode !== null);
    await new Browser().open(link() ?? assert.fail(printed));
    assert.equal((await ended)[0], 0, printed);
  }
}
