// A person whose client is connected to the gateway, and who opens the links that it shows.
import { open } from '../../clients/mcp.mjs';

const LINK = /http:\/\/[\d.:]+\/t\/[\w-]+\/upstreams\/[^\s"\\]+/;

/**
 * @param {import('../../site.mjs').Site} site
 * @param {import('../../routes/direct.mjs').Server} server
 * @param {import('../../clients/mcp.mjs').Options} options
 * @param {import('../browser.mjs').Browser} browser
 * @returns {Promise<import('../index.mjs').Client>}
 */
export async function gatewayClient(site, server, options, browser) {
  const { attempt, request, close } = await open(site, server, options);

  /**
   * @param {string} text
   * @param {number} loginsLeft
   * @returns {Promise<string>}
   */
  async function echo(text, loginsLeft = 2) {
    const outcome = await attempt('tools/call', { name: 'echo', arguments: { text } });
    if (outcome.result && !outcome.result.isError) return outcome.result.content[0].text;
    const link = JSON.stringify(outcome).match(LINK);
    if (!link || loginsLeft === 0) throw new Error(JSON.stringify(outcome));
    await browser.open(link[0]);
    return echo(text, loginsLeft - 1);
  }

  // A model can call only what is listed.
  async function findTool() {
    const lists = async (/** @type {string} */ name) => {
      const { tools } = await request('tools/list');
      return tools.some((/** @type {{name: string}} */ tool) => tool.name === site.route.name(server, name));
    };
    if (await lists('echo')) return;
    if (!(await lists('only1mcp_log_in'))) throw new Error('neither the tool nor a login is listed');
    const answer = JSON.stringify(await attempt('tools/call', { name: 'only1mcp_log_in' }));
    const link = answer.match(LINK);
    if (!link) throw new Error(`the login tool returns no link: ${answer}`);
    await browser.open(link[0]);
    if (!(await lists('echo'))) throw new Error('the tool is not listed after the login');
  }

  /** @type {Promise<void> | undefined} */
  let found;
  return { echo: (text) => (found ??= findTool()).then(() => echo(text)), close };
}
