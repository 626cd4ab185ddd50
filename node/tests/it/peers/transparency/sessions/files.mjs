// Work on files and repositories.
import assert from 'node:assert/strict';
import { open } from '../clients/mcp.mjs';
import { output } from '../processes.mjs';
import * as servers from '../servers/catalog.mjs';
import { PROJECT, VENDOR_KEY } from './project.mjs';

/** @typedef {import('../site.mjs').Site} Site */

/** Fixed authors and dates make commit ids equal on all sides. */
const GIT_ENV = Object.fromEntries(
  ['AUTHOR', 'COMMITTER'].flatMap((role) => [
    [`GIT_${role}_NAME`, 'Ann'],
    [`GIT_${role}_EMAIL`, 'ann@shop.example'],
    [`GIT_${role}_DATE`, '2026-01-01T12:00:00+0000'],
  ]),
);

/**
 * Reads every file, and writes back what it got.
 * @param {Site} site
 */
export async function editProject(site) {
  site.write(PROJECT);
  const window = await open(site, await servers.filesystem(site), { sdk: 'typescript' });
  await window.request('tools/list');
  for (const name of Object.keys(PROJECT)) {
    const path = `${site.work}/${name}`;
    await window.call('write_file', { path, content: `${await window.call('read_text_file', { path })}\n` });
  }
  await window.call('edit_file', { path: 'compose.yml', edits: [{ oldText: 'WORKERS: 2', newText: 'WORKERS: 4' }] });
  await window.call('move_file', { source: 'db/reset.sql', destination: `${site.work}/db/../reset.sql` });
  await window.call('search_files', { path: site.work, pattern: '**/*.go' });
  await window.attempt('tools/call', { name: 'read_text_file', arguments: { path: 'missing.txt' } });
  assert.match(site.read('compose.yml'), /WORKERS: 4/);
}

/**
 * An hour's work of an agent: many calls, and large files.
 * @param {Site} site
 */
export async function readMuch(site) {
  const lines = (/** @type {number} */ count) =>
    Array.from({ length: count }, (_, line) => `export const price${line} = ${line} * rate;\n`).join('');
  site.write({ 'prices.js': lines(400) });
  const window = await open(site, await servers.filesystem(site), { sdk: 'python' });
  for (let count = 0; count < 40; count += 1) await window.call('read_text_file', { path: 'prices.js' });
  await window.call('write_file', { path: 'bundle.js', content: lines(30_000) });
  assert.equal(await window.call('read_text_file', { path: 'bundle.js' }), lines(30_000));
}

/**
 * The one session in which the recommended rules must change something.
 * @param {Site} site
 */
export async function readVendorKey(site) {
  site.write({ 'deploy.sh': `curl -H 'Authorization: token ${VENDOR_KEY}' "$RELEASES_URL"\n` });
  const window = await open(site, await servers.filesystem(site), { sdk: 'typescript-1' });
  const text = await window.call('read_text_file', { path: 'deploy.sh' });
  assert.equal(text.includes(VENDOR_KEY), !site.route.hasRules, 'the key is masked under the rules, and only there');
}

/** @param {Site} site */
export async function commit(site) {
  site.write(PROJECT);
  await output(['git', 'init', '--initial-branch=main'], { home: site.home('ann'), cwd: site.work });
  const window = await open(site, await servers.git(site, GIT_ENV), { sdk: 'python' });
  const git = (/** @type {string} */ tool, args = {}) => window.call(tool, { repo_path: site.work, ...args });
  await window.request('tools/list');
  await git('git_add', { files: Object.keys(PROJECT) });
  await git('git_commit', { message: "Add the shop; don't drop tables -- yet" });
  await git('git_create_branch', { branch_name: 'workers' });
  await git('git_checkout', { branch_name: 'workers' });
  site.write({ 'compose.yml': PROJECT['compose.yml'].replace('WORKERS: 2', 'WORKERS: 4') });
  await git('git_diff_unstaged');
  assert.match(await git('git_show', { revision: 'HEAD' }), /session\.go/);
  site.record(
    'git log',
    await output(['git', 'log', '--all', '--decorate', '--format=raw'], { home: site.home('ann'), cwd: site.work }),
  );
}
