// Two people use the Playwright server.
import assert from 'node:assert/strict';
import { open } from '../clients/mcp.mjs';
import { playwright } from '../servers/catalog.mjs';
import { startWebSite } from '../servers/web.mjs';

/**
 * Ann signs in and leaves. Bob is not signed in as her, and she still is when she returns through another node.
 * @param {import('../site.mjs').Site} site
 */
export async function twoPeopleBrowse(site) {
  const { url, port } = await startWebSite(site);
  const server = await playwright(site, port);

  /**
   * @param {string} person
   * @param {number} node
   * @param {boolean} [signsIn]
   */
  async function visit(person, node, signsIn) {
    const window = await open(site, server, { sdk: 'typescript-1', person, node });
    await window.call('browser_navigate', { url });
    if (signsIn) await window.call('browser_type', { target: 'input', text: person, submit: true });
    const page = await window.call('browser_snapshot');
    await window.call('browser_close');
    await window.close();
    return page;
  }

  assert.match(await visit('ann', 0, true), /Signed in as ann/);
  assert.doesNotMatch(await visit('bob', 0), /Signed in/);
  assert.match(await visit('ann', 1), /Signed in as ann/);
}
