// Servers are added from a URL and from a pasted mcp.json. No secret reaches a page, a URL or a draft.
import assert from 'node:assert/strict';

import { PHONE, binary, bodyOf, check, ctl, ctlText, dev, finish, keys, listen, logIn, openMenu, reply, site, until } from './kit.mjs';

const url = `${await listen(async (request, response) => {
  if (request.headers.authorization !== 'Bearer hush-token') return reply(response, 401, {});
  if (request.method !== 'POST') return reply(response, 405, {});
  const { id, method } = JSON.parse(await bodyOf(request));
  const result = {
    initialize: { protocolVersion: '2025-11-25', capabilities: { tools: {} }, serverInfo: { name: 'desk', version: '1' } },
    'tools/list': { tools: ['find_ticket', 'close_ticket'].map((name) => ({ name, inputSchema: { type: 'object' } })) },
  }[method];
  if (id === undefined) return response.writeHead(202).end();
  reply(response, 200, { jsonrpc: '2.0', id, ...(result ? { result } : { error: { code: -32601, message: 'unknown' } }) });
})}/mcp`;

const root = `${site}/console/acme`;
let page = await logIn(keys.admin);
const field = (name) => page.getByRole('textbox', { name, exact: true });
const press = (name, role = 'button') => page.locator('main').getByRole(role, { name, exact: true }).click();
async function shows(text) {
  await page.locator('main').getByText(text).first().waitFor();
  assert.doesNotMatch(page.url() + await page.content() + await page.evaluate('JSON.stringify([localStorage, sessionStorage])'), /hush/);
  assert.doesNotMatch(await page.locator('main').innerText(), /--(header|oauth)/);
}
async function paste(text, name = '') {
  await page.goto(`${root}/add-server`);
  await field('URL or mcp.json').fill(text);
  await field('Name').fill(name);
  await press('Test connection');
}

// Five steps, although the server wants a token.
await openMenu(page, 'Upstreams');
await page.getByRole('link', { name: 'Add upstream' }).first().click();
await check(page, 'add-server');
await field('URL or mcp.json').fill(url);
await press('Test connection');
await shows('401');
await check(page, 'add-server-failed');
await assert.rejects(ctl('get upstream server --tenant acme'));
await field('Token').fill('hush-token');
await press('Add upstream');
await shows('server__find_ticket');
await check(page, 'add-server-done');
await until(async () => (await ctlText('audit query --tenant acme --output json')).split(`unsaved upstream server: ${url}`).length > 2);

const broken = '{"a": {"url": "hush" "b"}}';
await paste(broken);
await shows('line 1 column');
assert.equal(await field('URL or mcp.json').inputValue(), broken);

await paste(`{ // From a laptop.
  "mcpServers": {
    "server": { "url": "${url}?key=hush-query", "headers": { "Authorization": "Bearer hush-token" } },
    "Help Desk": { "serverUrl": "${url}", "headers": { "Authorization": "Bearer \${DESK_TOKEN}" } },
    "personal": { "url": "${url}", "oauth": {} },
    "local": { "command": "true", "args": ["--token", "hush-argument"], "env": { "KEY": "hush-env" } },
    "vault": { "url": "${url}", "headers": { "Key": "\${vault:secret/acme/a#b}" } },
} }`);
for (const text of ['close_ticket', 'server-2__', 'asks for a login', 'only an operator', 'has a secret reference']) await shows(text);
await check(page, 'add-server-several');
await field('DESK_TOKEN').fill('hush-token');
await page.getByLabel('Add personal').uncheck();
await press('Add upstreams');
await shows('help-desk__find_ticket');
await assert.rejects(ctl('get upstream personal --tenant acme'));
await page.goto(`${root}/upstreams/server-2`);
await shows('server-2__find_ticket');

// The generated editor tests in its review, and advice leads to the field.
await page.goto(`${root}/new/upstream?id=locked&transport.http=${url}`);
await shows('needs an operator');
await press('Review changes');
await shows('401');
await check(page, 'upstream-review');
await press('a token or header');
await page.locator('[value="add:headers"]:focus').waitFor();
await press('Review changes');
await press('Save');
await press('Test connection');
await shows('The test failed');
await shows('a token or header under Advanced');

page = await logIn(dev.root_key, PHONE);
await paste(JSON.stringify({ command: binary, args: ['demo', '--stdio'] }), 'Local demo');
await shows('The connection works');
await check(page, 'add-server-phone');
await press('Add upstream');
await shows('local-demo__echo');
for (const id of ['server', 'server-2', 'help-desk', 'locked', 'local-demo']) await ctl(`delete upstream ${id} --tenant acme`);
await finish();
