// Adds servers to a session, and records the messages that they receive.
import { mkdirSync, readFileSync, readdirSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { proxy } from '../http.mjs';
import { SUITE, settings } from '../isolation.mjs';
import { python, serve } from '../processes.mjs';

/** @typedef {import('../routes/direct.mjs').Server} Server */
/** @typedef {import('../site.mjs').Site} Site */

/**
 * Records one list of messages for each process.
 * @param {Site} site
 * @param {Server} server
 */
export async function addStdio(site, { command = [], options = [], ...rest }) {
  const tap = `${site.dir}/received-by-${rest.id}`;
  mkdirSync(tap);
  const messagesIn = (/** @type {string} */ file) =>
    readFileSync(`${tap}/${file}`, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line));
  site.observe(rest.id, () => ({
    connections: readdirSync(tap)
      .filter((file) => file.endsWith('.jsonl'))
      .sort()
      .map(messagesIn),
  }));
  // Behind the tap, the sandbox cannot tell where the server and its interpreter are installed.
  const installations = [settings().packages, process.execPath, dirname(dirname(realpathSync(python())))].map(
    (path) => `--allow-read=${path}`,
  );
  const server = {
    ...rest,
    command: [`${SUITE}/servers/tap.sh`, tap, ...command],
    options: [...new Set([...options, ...installations, `--allow-write=${tap}`])],
  };
  await site.route.addServer(server);
  return server;
}

/**
 * Starts an HTTP server, which reads its port from `PORT`. Records one list of messages for each MCP session.
 * @param {Site} site
 * @param {string} id
 * @param {string[]} command
 */
export async function addHttp(site, id, command) {
  const port = site.nextPort();
  const child = await serve(command, port, { home: site.home(id), cwd: site.work, env: { PORT: String(port) } });
  site.defer(() => child.kill('SIGKILL'));
  /** @type {{session: unknown, message: unknown}[]} */
  const received = [];
  const sessions = () => [...Map.groupBy(received, ({ session }) => session).values()];
  site.observe(id, () => ({ connections: sessions().map((entries) => entries.map(({ message }) => message)) }));
  const url = await proxy(site.nextPort(), [port], ({ headers }, body, forwarded) => {
    if (body.length === 0) return;
    const entry = { session: headers['mcp-session-id'], message: JSON.parse(String(body)) };
    received.push(entry);
    forwarded.on('response', (response) => (entry.session ??= response.headers['mcp-session-id']));
  });
  const server = { id, url: `${url}/mcp` };
  await site.route.addServer(server);
  return server;
}
