// Three nodes, configured as in the tutorial, and a load balancer without sticky sessions.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname } from 'node:path';
import { proxy } from '../http.mjs';
import { SCRATCH, settings } from '../isolation.mjs';
import { HOST, output, serve, until } from '../processes.mjs';

const DIR = `${SCRATCH}/cluster`;
const BALANCER_PORT = 7400;
/** The HTTP port of each node. Its peer and admin ports follow. */
const PORTS = [7410, 7420, 7430];

const only1mcp = (/** @type {string[]} */ args, env = {}) => output([settings().binary, ...args], { home: DIR, env });

/**
 * @param {number} port
 * @param {number} index
 */
async function startNode(port, index) {
  const home = `${DIR}/${index}`;
  mkdirSync(home);
  const [http, peer, admin] = [0, 1, 2].map((offset) => ({ listen: `${HOST}:${port + offset}` }));
  const peers = PORTS.map((other) => `${HOST}:${other + 1}`);
  const cluster = {
    peers,
    secret_file: `${DIR}/join.secret`,
    certificate_dir: 'pki',
    administrator_key_file: `${DIR}/root.key`,
  };
  const config = {
    name: `node-${index + 1}`,
    data_dir: 'data',
    http: { ...http, clients_dir: `${DIR}/clients` },
    peer,
    admin,
    keys: { file: 'node.keys' },
    cluster,
  };
  writeFileSync(`${home}/node.yaml`, JSON.stringify(config));
  await only1mcp(['keys', 'init', '--file', `${home}/node.keys`]);
  const env = { ONLY1MCP_TEST_KEEP_PRIORITY: 'true' };
  await serve([settings().binary, 'serve', '--config', `${home}/node.yaml`], port, { home, env });
  await until('the node is ready', async () => (await fetch(`http://${HOST}:${port}/health/ready`)).ok);
}

export class Cluster {
  static async start() {
    const secret = await only1mcp(['pki', 'secret']);
    writeFileSync(`${DIR}/join.secret`, secret, { mode: 0o600 });
    mkdirSync(`${DIR}/clients`);
    symlinkSync(`${dirname(settings().binary)}/only1`, `${DIR}/clients/only1-linux-${machine()}`);
    await Promise.all(PORTS.map(startNode));
    await proxy(BALANCER_PORT, PORTS);
    return new Cluster();
  }

  /** @param {number} [node] from 0; without it, the load balancer */
  url(node) {
    return `http://${HOST}:${node === undefined ? BALANCER_PORT : PORTS[node]}`;
  }

  /**
   * Runs `ctl` as the administrator.
   * @param {string[]} args
   * @param {Record<string, string>} [env]
   */
  ctl(args, env) {
    const key = readFileSync(`${DIR}/root.key`, 'utf8').trim();
    const access = {
      ONLY1MCP_ENDPOINT: `https://${HOST}:${PORTS[0] + 2}`,
      ONLY1MCP_CA: `${DIR}/0/pki/ca.pem`,
      ONLY1MCP_KEY: key,
    };
    return only1mcp(['ctl', ...args], { ...access, ...env });
  }
}
