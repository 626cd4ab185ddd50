// Runs one side in namespaces of its own: only loopback, a read-only system, an empty environment, and no process that
// outlives it. All sides see the same paths and ports, so these need no normalization.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, realpathSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * @typedef {object} Settings
 * @property {string} suite the directory of the sessions: `sessions` or `logins`
 * @property {string} side `direct`, `gateway`, or `rules`: the gateway with the recommended rules
 * @property {string[]} names the sessions to run
 * @property {string} binary
 * @property {string} peers
 * @property {string} packages
 * @property {number} jobs how many sessions run at once
 */

export const SUITE = '/tmp/suite';
export const SCRATCH = '/tmp/s';
export const RECORDS = '/tmp/records';
/** Not root, which PostgreSQL refuses. */
const USER = '1000';

/**
 * @param {Settings} settings
 * @param {string} directory gets the side's records and scratch files
 */
export async function runSide(settings, directory) {
  const { side, binary, peers, packages } = settings;
  const [scratch, records] = ['scratch', 'records'].map((name) => `${directory}/${side}/${name}`);
  rmSync(scratch, { recursive: true, force: true });
  for (const path of [scratch, records]) mkdirSync(path, { recursive: true });
  const node = dirname(process.execPath);
  const options = [
    [
      '--unshare-user',
      '--uid',
      USER,
      '--gid',
      USER,
      '--unshare-net',
      '--unshare-pid',
      '--unshare-ipc',
      '--die-with-parent',
    ],
    ['--ro-bind', '/', '/', '--dev', '/dev', '--proc', '/proc', '--tmpfs', '/run', '--tmpfs', '/tmp'],
    // These may be below /tmp.
    [binary, `${dirname(binary)}/only1`, node, peers, packages].flatMap((path) => ['--ro-bind-try', path, path]),
    // Python caches its bytecode here, which a server in the gateway's sandbox cannot do.
    ['python', 'python-1']
      .map((name) => realpathSync(`${packages}/transparency-${name}/lib`))
      .flatMap((path) => ['--bind', path, path]),
    ['--symlink', `${packages}/transparency-node/node_modules`, '/tmp/node_modules'],
    [
      '--ro-bind',
      import.meta.dirname,
      SUITE,
      '--bind',
      scratch,
      SCRATCH,
      '--bind',
      records,
      RECORDS,
      '--chdir',
      SCRATCH,
    ],
  ];
  const env = {
    PATH: `${node}:${process.env.PATH}`,
    HOME: SCRATCH,
    LANG: 'C.UTF-8',
    TZ: 'UTC',
    SETTINGS: JSON.stringify(settings),
  };
  const command = [...options.flat(), process.execPath, `${SUITE}/side.mjs`];
  const [code] = await once(
    spawn(`${peers}/bin/bwrap`, command, { env, stdio: ['ignore', 'inherit', 'inherit'] }),
    'exit',
  );
  if (code !== 0) throw new Error(`the side "${side}" did not run to its end. Its logs are in ${scratch}`);
}

/**
 * Returns the settings inside the namespaces.
 * @returns {Settings}
 */
export const settings = () => JSON.parse(process.env.SETTINGS ?? '');
