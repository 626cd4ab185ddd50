// What one session works with: a directory, ports, servers, and the record of all that is compared.
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { SCRATCH } from './isolation.mjs';

/** @typedef {import('./routes/direct.mjs').Direct | import('./routes/gateway.mjs').Gateway} Route */

/** Above 10080, to which `fetch` refuses to connect. */
const FIRST_PORT = 11_000;
const PORTS_PER_SESSION = 20;

export class Site {
  /**
   * What clients got, by step.
   * @type {Record<string, unknown>}
   */
  #client = {};
  /** @type {Record<string, () => unknown>} */
  #upstreams = {};
  /** @type {(() => unknown)[]} */
  #cleanups = [];
  /** @type {string | undefined} */
  #failure;
  #port;

  /**
   * @param {string} name
   * @param {number} index
   * @param {Route} route
   */
  constructor(name, index, route) {
    this.route = route;
    this.dir = `${SCRATCH}/${name}`;
    /** The directory whose files are compared. */
    this.work = `${this.dir}/work`;
    this.#port = FIRST_PORT + index * PORTS_PER_SESSION;
    mkdirSync(this.work, { recursive: true });
  }

  nextPort() {
    return this.#port++;
  }

  /** @param {string} owner a person or a server */
  home(owner) {
    return `${this.dir}/${owner}`;
  }

  /** @param {Record<string, string>} files by path in the working directory */
  write(files) {
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(join(this.work, path)), { recursive: true });
      writeFileSync(join(this.work, path), content);
    }
  }

  /** @param {string} path in the working directory */
  read(path) {
    return existsSync(join(this.work, path)) ? readFileSync(join(this.work, path), 'utf8') : '';
  }

  /**
   * @param {string} step
   * @param {unknown} value what a client got
   */
  record(step, value) {
    this.#client[`${Object.keys(this.#client).length + 1} ${step.replaceAll('/', '.')}`] = value;
  }

  /**
   * @param {string} upstream
   * @param {() => unknown} received returns all that it has received
   */
  observe(upstream, received) {
    this.#upstreams[upstream] = received;
  }

  /**
   * Keeps the first error.
   * @param {any} error
   */
  fail(error) {
    this.#failure ??= String(error.stack ?? error);
  }

  /** @param {() => unknown} cleanup */
  defer(cleanup) {
    this.#cleanups.unshift(cleanup);
  }

  /** Ends the session's clients and servers. Returns its record. */
  async finish() {
    for (const cleanup of this.#cleanups) await cleanup();
    await this.route.close();
    const paths = readdirSync(this.work, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(this.work, join(entry.parentPath, entry.name)))
      .filter((path) => !path.includes('.git/'));
    return {
      failure: this.#failure,
      client: this.#client,
      upstream: Object.fromEntries(Object.entries(this.#upstreams).map(([name, received]) => [name, received()])),
      files: Object.fromEntries(paths.sort().map((path) => [path, this.read(path)])),
    };
  }
}
