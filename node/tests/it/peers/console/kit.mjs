// What the console's browser tests share. They take the arguments of ../mcp/kit.mjs, and reach the nodes through a load
// balancer. With ONLY1MCP_PICTURES=DIR, `check` saves a screenshot in each theme.
import assert from 'node:assert/strict';
import http from 'node:http';
import { createRequire } from 'node:module';
import { buffer } from 'node:stream/consumers';

import { dev, kit, listen, port } from '../mcp/kit.mjs';

export * from '../mcp/kit.mjs';

const load = createRequire(`${kit}/browser/`);
export const PHONE = { width: 390, height: 844 };
const DESKTOP = { width: 1440, height: 900 };

/** The node that answered the last form. */
export let lastFormNode = 0;
let turn = 0;

/** The load balancer. Each request goes to the next node that accepts a connection. */
export const site = await listen(async (request, response) => {
  const body = await buffer(request).catch(() => '');
  const forward = (attempts) => {
    const node = 1 + (turn++ % dev.nodes.length);
    const { url: path, method, headers } = request;
    const sent = http.request({ host: '127.0.0.1', port: port(node), path, method, headers, agent: false }, (answer) => {
      if (method === 'POST') lastFormNode = node;
      response.writeHead(answer.statusCode, answer.headers).flushHeaders();
      answer.on('error', () => response.destroy()).pipe(response);
    });
    response.on('close', () => response.writableFinished || sent.destroy());
    sent.on('error', (error) => (error.code === 'ECONNREFUSED' && attempts > 0 ? forward(attempts - 1) : response.destroy()));
    sent.end(body);
  };
  forward(9);
});

export const browser = await load('playwright-core').chromium.launch({
  executablePath: `${kit}/bin/chromium`,
  args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
    '--disable-sync', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1'],
});

/** Script errors, violations of the content security policy, and requests to other hosts. */
const problems = [];

/** Opens a page in a browser profile of its own. */
export async function newPage(viewport = DESKTOP, timezoneId = 'UTC') {
  const page = await (await browser.newContext({ viewport, timezoneId })).newPage();
  page.setDefaultTimeout(30_000);
  page.on('pageerror', (error) => problems.push(String(error)));
  page.on('console', (message) => message.text().includes('Content Security Policy') && problems.push(message.text()));
  page.on('request', (request) => /^(data:|http:\/\/127\.0\.0\.1:)/.test(request.url()) || problems.push(request.url()));
  return page;
}

/** Logs in with an API key, and returns the start page. */
export async function logIn(key, viewport, timezoneId) {
  const page = await newPage(viewport, timezoneId);
  await page.goto(`${site}/console/-/login`);
  await page.getByLabel('API key').fill(key);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.locator('main.content').waitFor();
  return page;
}

/** Follows an entry of the sidebar, and then one of its tabs. */
export async function openMenu(page, name, tab) {
  const toggle = page.getByRole('button', { name: 'Menu', exact: true });
  if (await toggle.isVisible()) await toggle.click();
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name, exact: true }).click();
  if (tab) await page.getByRole('navigation', { name, exact: true }).getByRole('link', { name: tab, exact: true }).click();
  await page.waitForLoadState();
}

/** Fails if the page has had a problem, is wider than its window, or axe-core finds a violation in either theme. */
export async function check(page, name) {
  await page.waitForLoadState();
  await page.locator('[data-load]').first().waitFor({ state: 'detached' });
  await page.evaluate(load('axe-core').source);
  const found = problems.splice(0);
  for (const colorScheme of ['dark', 'light']) {
    await page.emulateMedia({ colorScheme });
    const directory = process.env.ONLY1MCP_PICTURES;
    if (directory) await page.screenshot({ path: `${directory}/${name}.${colorScheme}.png`, fullPage: true });
    // The themes differ only in color.
    const options = { resultTypes: ['violations'], ...(colorScheme === 'dark' && { runOnly: ['color-contrast'] }) };
    for (const { id, nodes } of (await page.evaluate(`axe.run(${JSON.stringify(options)})`)).violations) {
      found.push(`${colorScheme}: ${id}: ${nodes[0].html.slice(0, 200)}: ${nodes[0].failureSummary}`);
    }
  }
  if (await page.evaluate('document.documentElement.scrollWidth > innerWidth')) found.push('it scrolls sideways');
  assert.deepEqual(found, [], `${name} at ${page.url()}:\n${found.join('\n')}`);
}

/** Ends the script with success. */
export async function finish() {
  await browser.close();
  process.exit(0);
}
