// A person without any administrative permission finds a tool, creates a key, calls with it, reads why another call was
// refused, and revokes the key.
import assert from 'node:assert/strict';

import { apply, ask, at, binary, check, coded, ctl, finish, folder, logIn, newPage, openMenu, port, post, run, said, until } from './kit.mjs';

await apply({
  roles: [{ id: 'everyone-echo', name: 'Echo', permissions: ['ToolExecute(demo__echo)', 'ToolView(demo__*)'] }],
  principals: [{ id: 'everyone-erin', display_name: 'Erin' }],
  grants: [{ principal: 'everyone-erin', role: 'everyone-echo' }],
  budgets: [{ id: 'everyone-calls', description: 'Daily calls', scope: { principal: 'everyone-erin' }, measure: 'calls', period: 'day', amount: 50 }],
});
const issued = await ctl('key create --tenant acme --principal everyone-erin --label Issued --wait');
const page = await logIn(issued.key);
const row = (text) => page.getByRole('row').filter({ hasText: text });
const openTab = (name) => page.locator('nav.tabs').getByRole('link', { name }).click();

await openMenu(page, 'My workspace');
await row('demo__fail').getByText('No access').waitFor();
await page.getByRole('main').getByRole('searchbox').fill('returns the given text');
await page.keyboard.press('Enter');
await page.getByText('1 tool', { exact: true }).waitFor();
await page.getByRole('link', { name: 'demo__echo' }).click();
await page.getByRole('dialog', { name: 'Details' }).getByRole('row', { name: /text.*Required.*string/ }).waitFor();
await check(page, 'me-tool');
await page.keyboard.press('Escape');

await openTab('Connect a client');
await page.getByRole('combobox', { name: /^Client/ }).selectOption('cursor');
const configuration = JSON.parse(await page.getByRole('group', { name: 'Configuration of Cursor' }).innerText());
assert.equal(configuration.mcpServers.only1mcp.url, at(1, '/t/acme/mcp'));
await check(page, 'me-connect');

await openMenu(page, 'My workspace', 'My keys');
await page.getByRole('link', { name: 'Create key' }).click();
await page.getByRole('textbox', { name: 'Name' }).fill(' ');
await page.getByRole('button', { name: 'Create key' }).click();
await page.getByText('The name is empty.').waitFor();
await page.getByRole('textbox', { name: 'Name' }).fill('Laptop');
await page.getByLabel('Expires after').selectOption('7 days');
await page.getByRole('button', { name: 'Create key' }).click();
const key = await page.getByRole('group', { name: 'Your new key' }).innerText();
await check(page, 'me-new-key');

const call = (name, args) => ask(at(2, '/mcp'), 'tools/call', { name, arguments: args }, { key });
assert.equal(said(await call('demo__echo', { text: 'hello' })), 'hello');
await assert.rejects(call('demo__fail', { reason: 'why' }), coded('no_permission'));

await openMenu(page, 'My workspace', 'My calls');
await until(async () => {
  await page.reload();
  await page.getByRole('table').waitFor();
  return (await row('Succeeded').count()) + (await row('Refused').count()) === 2;
});
assert.match(await row('demo__echo').innerText(), /Succeeded\s+Laptop/);
assert.match(await row('demo__fail').innerText(), /Refused\s+No role allows this\./);
assert.match(await row('demo__fail').getByRole('link', { name: 'Request access' }).getAttribute('href'), /me\/access\?tool=demo__fail$/);
await check(page, 'me-calls');
await openTab('My spend');
await page.getByText('CostViewOwn').waitFor();
assert.match(await row('Daily calls').innerText(), /50 calls per day/);
await check(page, 'me-spend');

const env = { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: issued.key };
const ownCtl = async (line) => JSON.parse((await run(binary, ['ctl', ...line.split(' '), '--output', 'json'], { env })).stdout);
await ownCtl(`key revoke ${(await ownCtl('key create --label Script --ttl 1h')).id}`);
const listed = (await ownCtl('key list')).map(({ label, status }) => `${label} ${status}`);
assert.deepEqual(listed, ['Script revoked', 'Laptop active', 'Issued active']);

await openMenu(page, 'My workspace', 'My keys');
assert.ok(!(await page.content()).includes(key), 'a key is shown once');
await check(page, 'me-keys');
await row('Laptop').getByRole('button', { name: 'Revoke' }).click();
await page.getByRole('dialog', { name: 'Revoke Laptop?' }).getByRole('button', { name: 'Revoke' }).click();
await page.getByText('Revoked Laptop.').waitFor();
assert.equal((await post(at(3, '/mcp'), 'tools/list', {}, { key })).status, 401);

// Somebody who logs in at the provider creates a key too, and it outlasts the login.
const bob = await newPage();
await bob.goto(at(1, '/console/acme/me/keys/new'));
await bob.getByRole('link', { name: 'Continue with the example company' }).click();
await bob.getByRole('link', { name: 'Bob' }).click();
await bob.getByRole('textbox', { name: 'Name' }).fill('Notebook');
await bob.getByRole('button', { name: 'Create key' }).click();
const keyOfBob = await bob.getByRole('group', { name: 'Your new key' }).innerText();
await bob.goto(at(1, '/console/acme/me/logins'));
await check(bob, 'me-logins');
await bob.getByRole('row').filter({ hasText: 'This browser' }).getByRole('button', { name: 'End login' }).click();
await bob.getByRole('dialog').getByRole('button', { name: 'End login' }).click();
await bob.getByRole('link', { name: 'Continue with the example company' }).waitFor();
assert.equal((await post(at(3, '/mcp'), 'tools/list', {}, { key: keyOfBob })).status, 200);
await finish();
