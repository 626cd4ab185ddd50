// Starts processes with an environment that holds nothing but what they are given.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { settings } from './isolation.mjs';

/** @typedef {{home: string, cwd?: string, env?: Record<string, string>}} Place */

export const HOST = '127.0.0.1';
const START_MS_MAX = 120_000;

export const peer = (/** @type {string} */ name) => `${settings().peers}/bin/${name}`;
export const npmFile = (/** @type {string} */ path) => `${settings().packages}/transparency-node/node_modules/${path}`;
/** The interpreter that has version 2 of the MCP SDK, FastMCP, and the model SDKs; or `python-1`, which has version 1. */
export const python = (name = 'python') => `${settings().packages}/transparency-${name}/bin/python`;

/**
 * @param {Place} place
 * @returns {{cwd: string, env: Record<string, string>}}
 */
export function spawnOptions({ home, cwd = home, env }) {
  mkdirSync(`${home}/tmp`, { recursive: true });
  const { PATH = '', LANG = '', TZ = '' } = process.env;
  return { cwd, env: { PATH, LANG, TZ, HOME: home, TMPDIR: `${home}/tmp`, ...env } };
}

/**
 * Runs a command to its end. Returns its standard output, and throws if it fails.
 * @param {string[]} command
 * @param {Place} place
 */
export async function output([program, ...args], place) {
  const child = spawn(program, args, { ...spawnOptions(place), stdio: ['ignore', 'pipe', 'pipe'] });
  const [stdout, stderr] = [child.stdout, child.stderr].map((stream) => stream.setEncoding('utf8').toArray());
  const [code] = await once(child, 'close');
  const [printed, complaints] = (await Promise.all([stdout, stderr])).map((chunks) => chunks.join(''));
  if (code !== 0)
    throw new Error(
      `${[program, ...args].join(' ').slice(0, 200)} failed: ${complaints.slice(-1500)}${printed.slice(-1500)}`,
    );
  return printed;
}

/**
 * Starts a server, and waits until it listens on `port`.
 * @param {string[]} command
 * @param {number} port
 * @param {Place} place
 */
export async function serve([program, ...args], port, place) {
  const options = spawnOptions(place);
  const logFile = `${place.home}/${port}.log`;
  const log = openSync(logFile, 'a');
  const child = spawn(program, args, { ...options, stdio: ['ignore', log, log] });
  await until(`${program} listens`, async () => {
    if (child.exitCode !== null)
      throw new Error(`${program} has exited: ${readFileSync(logFile, 'utf8').slice(-1500)}`);
    const socket = connect(port, HOST);
    return once(socket, 'connect').then(
      () => socket.destroy(),
      () => false,
    );
  });
  return child;
}

/**
 * @param {string} what
 * @param {() => unknown} isTrue
 */
export async function until(what, isTrue) {
  const deadline = Date.now() + START_MS_MAX;
  while (!(await isTrue())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting until ${what}`);
    await sleep(100);
  }
}
