// Starts programs that end with this script, however it ends, and that do not keep it alive.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import net from 'node:net';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export const HOST = '127.0.0.1';
export const bin = (peers, name) => resolve(peers, 'bin', name);
export const beside = (path) => fileURLToPath(new URL(path, import.meta.url));
/** No proxy, credential or setting of the user reaches a peer. */
const environment = (home, more) => ({ PATH: process.env.PATH, HOME: home, TMPDIR: home, PYTHONUTF8: '1', ...more });

/** Returns the complete lines of a file that may be growing, or missing. */
export function lines(file) {
  try {
    return readFileSync(file, 'utf8').split('\n').slice(0, -1);
  } catch (error) {
    if (error.code === 'ENOENT') return [];
    throw error;
  }
}

export function homeIn(dir, name) {
  mkdirSync(dir, { recursive: true });
  return mkdtempSync(resolve(dir, `${name}-`));
}

export async function freePorts(count) {
  // Linux gives no port above 60999 to another socket. A block's first port stays bound, which reserves it among scripts.
  for (let first = 61_008; first < 65_520; first += 16) {
    const ports = Array.from({ length: count + 1 }, (_, at) => first + at), servers = [];
    for (const port of ports) {
      const server = net.createServer().listen(port, HOST);
      if (!(await once(server, 'listening').then(() => true, () => false))) break;
      servers.push(server);
    }
    const isFree = servers.length === ports.length;
    if (isFree) servers.shift().unref();
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
    if (isFree) return ports.slice(1);
  }
  throw new Error('no free ports');
}

export function accepts(port) {
  const socket = net.connect(port, HOST);
  return once(socket, 'connect').then(() => true, () => false).finally(() => socket.destroy());
}

/** Runs a command to its end, and returns its output. */
export async function output([program, ...args], { home, env, input } = {}) {
  const running = promisify(execFile)(program, args, { cwd: home, env: environment(home, env), maxBuffer: 1 << 28 });
  running.child.stdin.on('error', () => {}).end(input);
  return (await running).stdout;
}

/** Starts a command beside a shell that sends it `signal` when a pipe from this script closes. */
export function guarded(command, { home, env, stdio, signal = 'KILL' }) {
  const line = `(read -r _ <&3; kill -s ${signal} 0) >/dev/null 2>&1 & exec "$@" 3<&-`;
  const options = { cwd: home, env: environment(home, env), stdio: [...stdio, 'pipe'], detached: true };
  const child = spawn('sh', ['-c', line, 'sh', ...command], options);
  for (const handle of [child, ...child.stdio]) handle?.unref();
  return child.on('exit', () => child.stdio[3].destroy());
}

/** Kills a process and its children, which may have left its group. */
function killFamily(pid) {
  process.kill(pid, 'SIGSTOP');
  const list = `/proc/${pid}/task/${pid}/children`;
  const children = (existsSync(list) && readFileSync(list, 'utf8').match(/\d+/g)) || [];
  for (const member of [...children, -pid]) process.kill(Number(member), 'SIGKILL');
}

/** Starts a server and waits until `isReady`. What it prints is added to the file `log`. */
export async function serve(command, isReady, options) {
  const log = `${options.home}/log`;
  let child;
  const runs = () => child?.exitCode === null && child.signalCode === null;
  async function kill() {
    if (!runs()) return;
    child.ref();
    killFamily(child.pid);
    await once(child, 'exit');
  }
  async function start() {
    if (runs()) return;
    const file = openSync(log, 'a'), deadline = Date.now() + 90_000;
    child = guarded(command, { ...options, stdio: ['ignore', file, file] });
    closeSync(file);
    while (!(await isReady(child.pid))) {
      if (!runs() || Date.now() > deadline) {
        await kill();
        throw new Error(`${command.join(' ')} did not start:\n${lines(log).slice(-30).join('\n')}`);
      }
      await sleep(40);
    }
  }
  await start();
  return { kill, start, log };
}
