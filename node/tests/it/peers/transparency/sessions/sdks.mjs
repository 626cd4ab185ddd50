// Applications on the model SDKs. Each is a script in `clients/`, whose tool loops copy a compose file.
import assert from 'node:assert/strict';
import { SUITE } from '../isolation.mjs';
import { output, python } from '../processes.mjs';
import { BUSY, MODELS, TOO_LONG, addProvider } from '../provider/index.mjs';
import { filesystem } from '../servers/catalog.mjs';
import { COMPOSE } from './project.mjs';

/**
 * @typedef {object} Task what a script reads from the variable `TASK`. It prints an object with the outcome of each step
 * @property {string} url without `/v1`
 * @property {string} key
 * @property {string[]} models
 * @property {string} prompt
 * @property {string} tooLong a prompt that the provider rejects
 * @property {string} busy a prompt that succeeds at the second attempt
 * @property {any} [mcp] the endpoint of the filesystem server
 */

/**
 * @param {string} script
 * @param {'openai' | 'anthropic'} vendor
 * @param {{usesMcp?: boolean}} [options]
 */
export const application =
  (script, vendor, { usesMcp } = {}) =>
  async (/** @type {import('../site.mjs').Site} */ site) => {
    site.write({ 'compose.yml': COMPOSE });
    const server = usesMcp ? await filesystem(site) : undefined;
    let copies = 0;
    const provider = await addProvider(site, vendor, [
      () => ({ tool: 'read_text_file', input: { path: 'compose.yml' } }),
      ([content]) => ({ tool: 'write_file', input: { path: `copy-${++copies}.yml`, content } }),
      () => ({ text: 'The file is copied.' }),
    ]);
    const home = site.home('ann');
    const mcp = server && (await site.route.mcp(server, { person: 'ann', home }));
    const task = {
      ...(await site.route.models(provider)),
      models: MODELS[vendor],
      prompt: 'Copy the compose file.',
      tooLong: TOO_LONG,
      busy: BUSY,
      mcp,
    };
    const command = [script.endsWith('.py') ? python() : process.execPath, `${SUITE}/clients/${script}`];
    const steps = JSON.parse(
      await output(command, { home, cwd: site.work, env: { TASK: JSON.stringify(task), VENDOR: vendor } }),
    );
    for (const [step, outcome] of Object.entries(steps)) site.record(step, outcome);
    assert.deepEqual(
      Object.keys(steps).filter((step) => steps[step].failed),
      ['rejected'],
      'only one step fails',
    );
    assert.ok(copies >= 2, 'tool loops have run');
    for (let copy = 1; copy <= copies; copy += 1) assert.equal(site.read(`copy-${copy}.yml`), COMPOSE);
  };
