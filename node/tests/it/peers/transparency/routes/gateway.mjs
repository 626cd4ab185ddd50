// Clients go through the cluster. Each session has a tenant, made with the tutorial's commands: no quota, timeout or
// upstream option is set, apart from the paths and ports of sandboxes.
import { writeFileSync } from 'node:fs';
import { SCRATCH } from '../isolation.mjs';
import { startIdentityProvider } from './company.mjs';

/** @typedef {import('./direct.mjs').Server} Server */
/** @typedef {import('./direct.mjs').Provider} Provider */
/** @typedef {import('./cluster.mjs').Cluster} Cluster */

export class Gateway {
  /** @type {Map<string, string>} */
  #keys = new Map();
  /** @type {string[]} */
  #servers = [];

  /**
   * @param {Cluster} cluster
   * @param {string} tenant
   * @param {boolean} hasRules
   */
  constructor(cluster, tenant, hasRules) {
    this.cluster = cluster;
    this.tenant = tenant;
    this.hasRules = hasRules;
  }

  /**
   * @param {Cluster} cluster
   * @param {string} tenant
   * @param {boolean} hasRules
   */
  static async create(cluster, tenant, hasRules) {
    const gateway = new Gateway(cluster, tenant, hasRules);
    await cluster.ctl(['tenant', 'create', tenant]);
    await gateway.#ctl(['role', 'create', 'worker', '--permission', 'ToolExecute(*)', '--permission', 'ModelUse(*)']);
    if (hasRules) {
      const file = `${SCRATCH}/${tenant}-rules.yaml`;
      writeFileSync(file, await cluster.ctl(['inspection', 'recommended']));
      await gateway.#ctl(['apply', '-f', file]);
    }
    return gateway;
  }

  /**
   * @param {string[]} args
   * @param {Record<string, string>} [env]
   */
  #ctl(args, env) {
    return this.cluster.ctl([...args, '--tenant', this.tenant], env);
  }

  /**
   * Creates the person at first use. `--wait` also covers the changes before it, so sessions add their servers first.
   * @param {string} person
   */
  async key(person) {
    if (!this.#keys.has(person)) {
      await this.#ctl(['principal', 'create', person]);
      await this.#ctl(['grant', 'create', '--principal', person, '--role', 'worker']);
      this.#keys.set(person, (await this.#ctl(['key', 'create', '--principal', person, '--wait'])).trim());
    }
    return String(this.#keys.get(person));
  }

  /** @param {Server} server */
  async addServer({ id, url, command = [], env = {}, options = [] }) {
    const variables = Object.entries(env).map(([name, value]) => `--env=${name}=${value}`);
    const transport = url
      ? ['--url', url]
      : ['--command', command[0], ...command.slice(1).map((arg) => `--arg=${arg}`)];
    this.#servers.push(id);
    await this.#ctl(['upstream', 'create', id, ...transport, ...variables, ...options]);
  }

  /** @param {Provider} provider */
  async addProvider({ id, url, key }) {
    await this.#ctl(['model', 'provider', 'add', id, '--preset', id, '--url', `${url}/v1`, '--api-key-env', 'KEY'], {
      KEY: key,
    });
  }

  /**
   * @param {Server} _server
   * @param {import('./direct.mjs').Caller} caller
   */
  async mcp(_server, { person, node }) {
    return { url: `${this.cluster.url(node)}/mcp`, headers: { Authorization: `Bearer ${await this.key(person)}` } };
  }

  /**
   * @param {Server} server
   * @param {string} name of a tool or prompt
   */
  name(server, name) {
    return `${server.id}__${name}`;
  }

  /**
   * @param {Server} server
   * @param {string} uri
   */
  uri(server, uri) {
    return `${server.id}+${uri}`;
  }

  async models() {
    return { url: this.cluster.url(), key: await this.key('ann') };
  }

  /**
   * Returns what `ctl connect` prints for a client.
   * @param {string} client
   * @param {Provider} provider
   * @param {string} model
   */
  async modelSettings(client, provider, model) {
    const printed = await this.#ctl([
      'connect',
      client,
      '--model',
      `${provider.id}__${model}`,
      '--address',
      this.cluster.url(),
      '--output',
      'json',
    ]);
    return String(JSON.parse(printed).block);
  }

  /**
   * The administrator adds single sign-on. The developer gets only the address of the page.
   * @param {import('../clients/laptop.mjs').Laptop} laptop
   * @param {import('./direct.mjs').Offer} offer
   */
  async setUp(laptop, { site }) {
    const [address, file] = [this.cluster.url(), `${SCRATCH}/${this.tenant}-login.json`];
    const company = await startIdentityProvider(site.nextPort(), `${address}/t/${this.tenant}/login/company`);
    const providers = [{ id: 'company', ...company, address, roles: { '*': 'worker' } }];
    writeFileSync(file, JSON.stringify({ providers }));
    await this.#ctl(['apply', '-f', file, '--wait']);
    await laptop.follow(`${address}/t/${this.tenant}/start`);
  }

  /** Ends the processes that nodes still keep for the tenant. */
  async close() {
    for (const id of this.#servers) await this.#ctl(['upstream', 'disable', id]).catch(() => {});
  }
}
