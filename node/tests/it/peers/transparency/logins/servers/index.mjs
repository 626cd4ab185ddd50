// Starts the servers that services are built on. Each serves `/mcp` with a tool `echo`.
import { SUITE } from '../../isolation.mjs';
import { python, serve } from '../../processes.mjs';

/**
 * @typedef {object} Options
 * @property {number} port
 * @property {string} origin its public one
 * @property {string[]} [scopes] that it advertises
 * @property {string[]} [requiredScopes] of every request
 *
 * @typedef {(site: import('../../site.mjs').Site, options: Options) => Promise<void>} Start
 */

/**
 * @param {'python' | 'python-1' | 'fastmcp'} sdk
 * @returns {Start}
 */
const inPython = (sdk) => async (site, options) => {
  const command = [python(sdk === 'python-1' ? sdk : 'python'), `${SUITE}/logins/servers/notes.py`];
  const child = await serve([...command, JSON.stringify({ sdk, ...options })], options.port, { home: site.home(sdk) });
  site.defer(() => child.kill('SIGKILL'));
};

/**
 * The SDK can be imported only inside the namespaces.
 * @param {'typescript' | 'rmcp' | 'oidcProvider'} name
 * @returns {Start}
 */
const inTypeScript = (name) => async (site, options) => (await import('./typescript.mjs'))[name](site, options);

export const SERVERS = {
  python: inPython('python'),
  'python-1': inPython('python-1'),
  fastmcp: inPython('fastmcp'),
  typescript: inTypeScript('typescript'),
  rmcp: inTypeScript('rmcp'),
  'oidc-provider': inTypeScript('oidcProvider'),
};
