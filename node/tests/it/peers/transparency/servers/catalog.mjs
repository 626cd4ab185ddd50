// The real servers. Each function adds one to a session, and starts what it works on.
import { writeFileSync } from 'node:fs';
import { SUITE, settings } from '../isolation.mjs';
import { HOST, npmFile, output, peer, python, serve, until } from '../processes.mjs';
import { startRegistry } from './registry.mjs';
import { addHttp, addStdio } from './taps.mjs';

/** @typedef {import('../site.mjs').Site} Site */

const reference = (/** @type {string} */ name) => [
  process.execPath,
  npmFile(`@modelcontextprotocol/server-${name}/dist/index.js`),
];
/** A server that needs version 1 of the Python SDK. */
const older = (/** @type {string} */ name) => `${settings().packages}/transparency-python-1/bin/${name}`;

export const filesystem = (/** @type {Site} */ site) =>
  addStdio(site, {
    id: 'files',
    command: [...reference('filesystem'), site.work],
    options: [`--allow-write=${site.work}`],
  });

export const everything = (/** @type {Site} */ site) =>
  addStdio(site, { id: 'everything', command: [...reference('everything'), 'stdio'] });

export const everythingOverHttp = (/** @type {Site} */ site) =>
  addHttp(site, 'everything', [...reference('everything'), 'streamableHttp']);

export const fastmcp = (/** @type {Site} */ site) =>
  addStdio(site, { id: 'builds', command: [python(), `${SUITE}/servers/builds.py`] });

export const fastmcpOverHttp = (/** @type {Site} */ site) =>
  addHttp(site, 'builds', [python(), `${SUITE}/servers/builds.py`]);

export const time = (/** @type {Site} */ site) => addStdio(site, { id: 'time', command: [older('mcp-server-time')] });

export const sqlite = (/** @type {Site} */ site) =>
  addStdio(site, { id: 'sqlite', command: [older('mcp-server-sqlite'), '--db-path', '~/notes.db'] });

export const duckdb = (/** @type {Site} */ site) =>
  addStdio(site, {
    id: 'duckdb',
    command: [python().replace(/python$/, 'mcp-server-motherduck'), '--db-path', ':memory:', '--read-write'],
  });

/**
 * @param {Site} site
 * @param {number} port of the web site
 */
export const fetcher = (site, port) =>
  addStdio(site, {
    id: 'fetch',
    command: [older('mcp-server-fetch'), '--allow-private-ips'],
    options: [`--allow-connect=${port}`],
  });

/**
 * @param {Site} site
 * @param {Record<string, string>} env
 */
export const git = (site, env) =>
  addStdio(site, { id: 'git', command: [older('mcp-server-git')], env, options: [`--allow-write=${site.work}`] });

/**
 * Is started by `npx`, as its README says, and so keeps its data inside its installation. It has no tap, which would
 * hide `npx` from the gateway.
 * @param {Site} site
 */
export async function memory(site) {
  const name = '@modelcontextprotocol/server-memory';
  const { url, port } = await startRegistry(site, name);
  const options = [`--allow-read=${settings().packages}`, `--allow-connect=${port}`];
  const server = { id: 'memory', command: ['npx', '-y', name], env: { npm_config_registry: url }, options };
  await site.route.addServer(server);
  return server;
}

/**
 * @param {Site} site
 * @param {string} setup SQL
 */
export async function postgres(site, setup) {
  const [home, port] = [site.home('postgres'), site.nextPort()];
  await output(
    [peer('initdb'), '--no-sync', '--no-locale', '--encoding=UTF8', '--wal-segsize=1', '--username=postgres', 'data'],
    { home },
  );
  const child = await serve([peer('postgres'), '-D', 'data', '-F', '-h', HOST, '-p', String(port), '-k', ''], port, {
    home,
  });
  site.defer(() => child.kill('SIGQUIT'));
  const url = `postgres://postgres:postgres@${HOST}:${port}/postgres`;
  await until('PostgreSQL has its tables', () =>
    output([peer('psql'), '-X', '-c', setup, url], { home }).catch(() => false),
  );
  return addStdio(site, {
    id: 'postgres',
    command: [...reference('postgres'), url],
    options: [`--allow-connect=${port}`],
  });
}

/** @param {Site} site */
export async function redis(site) {
  const port = site.nextPort();
  const child = await serve([peer('redis-server'), '--bind', HOST, '--port', String(port), '--save', ''], port, {
    home: site.home('redis'),
  });
  site.defer(() => child.kill());
  return addStdio(site, {
    id: 'redis',
    command: [older('redis-mcp-server'), '--url', `redis://${HOST}:${port}/0`],
    options: [`--allow-connect=${port}`],
  });
}

/**
 * Keeps its profile in the home directory, as it does by default.
 * @param {Site} site
 * @param {number} port of the web site
 */
export function playwright(site, port) {
  const config = `${site.dir}/playwright.json`;
  // The flags that the manual gives for browsers in the sandbox.
  const args = ['--no-zygote', '--in-process-gpu', '--disable-dev-shm-usage'];
  writeFileSync(config, JSON.stringify({ browser: { launchOptions: { args } } }));
  const command = [
    process.execPath,
    npmFile('@playwright/mcp/cli.js'),
    '--headless',
    '--no-sandbox',
    '--executable-path',
    peer('chromium'),
    '--config',
    config,
  ];
  const reads = [settings().peers, '/etc/chromium.d'].map((path) => `--allow-read=${path}`);
  return addStdio(site, { id: 'browser', command, options: [...reads, `--allow-connect=${port}`] });
}
