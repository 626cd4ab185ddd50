// An operator checks the cluster, tests a sink, and provisions a tenant while the node that serves the form is killed.
import assert from 'node:assert/strict';

import { apply, check, ctl, dev, finish, lastFormNode, listen, logIn, openMenu, port, post, site, until } from './kit.mjs';

const page = await logIn(dev.root_key);
const button = (name, scope = page) => scope.getByRole('button', { name, exact: true });
const link = (name) => page.getByRole('main').getByRole('link', { name, exact: true });
const row = (table, text) => page.getByRole('group', { name: table, exact: true }).getByRole('row').filter({ hasText: text });

/** Clicks a button, and its twin in the dialog that opens. */
async function confirm(name, scope = page) {
  await button(name, scope).click();
  await button(name, page.locator('dialog[open]')).click();
}

// The cluster: every node reports, and leadership moves.
await openMenu(page, 'Cluster');
await until(async () => (await page.reload()) && (await row('Nodes', 'Ready').count()) === 3);
await check(page, 'cluster');
const follower = (await ctl('cluster status')).leader === 2 ? 3 : 2;
await confirm('Make leader', row('Nodes', `node-${follower}`));
await page.getByText(`node-${follower} is now the leader.`).waitFor();
await until(async () => (await ctl('cluster status')).leader === follower);
await link('Keys and certificates').click();
await row('Encryption at rest', 'node-3').getByText('Encrypted', { exact: true }).waitFor();
await check(page, 'cluster-keys');

// A sink of another tenant, reached through the tenant switch.
const received = [];
const url = await listen((request, response) => response.end(String(received.push(request.url))));
await apply({ sinks: [{ id: 'operator-chat', type: 'slack', secret: url }] }, 'globex');
await page.getByRole('link', { name: 'Switch tenant' }).click();
await link('Switch to globex').click();
await page.waitForURL('**/console/globex/*');
await openMenu(page, 'Alerts and sinks', 'Sinks');
await confirm('Send test', row('Sinks', 'operator-chat'));
await page.getByText('operator-chat accepted the test.').waitFor();
assert.equal(received.length, 1);
await check(page, 'sinks');

// Provisioning. A taken id is refused at its field.
await openMenu(page, 'Tenants');
await link('Create tenant').click();
await page.getByLabel('Tenant ID').fill('acme');
await page.getByLabel('Display name').fill('Initech <b>');
await page.getByLabel('Email address').fill('ann@initech.example');
await page.getByLabel('Also create an API key').check();
await button('Review').click();
await page.getByRole('alert').filter({ hasText: 'A tenant with this ID exists' }).waitFor();
await check(page, 'tenant-form');
await page.getByLabel('Tenant ID').fill('initech');
await button('Review').click();
await button('Create tenant').waitFor();
await check(page, 'tenant-review');

const killed = lastFormNode;
process.kill(dev.nodes[killed - 1].pid, 'SIGKILL');
const survivor = `--endpoint https://127.0.0.1:${port(1 + (killed % 3)) + 2}`;
await until(() => fetch(`http://127.0.0.1:${port(killed)}/health`).then(() => false, () => true));

const provisioning = page.waitForRequest((request) => request.method() === 'POST');
await button('Create tenant').click();
await page.getByRole('heading', { name: 'Initech <b> is ready' }).waitFor();
const secret = (name) => page.getByRole('group', { name }).innerText();
const [invitation, key] = [await secret('Invitation link'), await secret('API key')];
await check(page, 'tenant-ready');
assert.match(await (await fetch(invitation)).text(), /type="password"/);
assert.deepEqual((await ctl(`whoami ${survivor} --key ${key}`)).roles, ['admin']);
assert.equal((await ctl(`tenant provision initech --template unlimited ${survivor}`)).changed, false);

// The same form again creates nothing, and shows no secret.
const repeated = await page.evaluate(async ([url, body]) =>
  (await fetch(url, { method: 'POST', body: new URLSearchParams(body) })).text(), [(await provisioning).url(), (await provisioning).postData()]);
assert.ok(repeated.includes('The API key was created earlier') && !repeated.includes('secret='));
assert.equal((await ctl(`key list --tenant initech ${survivor}`)).length, 1);

const listTools = async () => (await post(`${site}/t/initech/mcp`, 'tools/list', {}, { key })).text();
await link('View tenant').click();
await confirm('Suspend');
await page.getByText('The tenant is suspended.').waitFor();
assert.match(await listTools(), /tenant_suspended/);
await check(page, 'tenant');
await confirm('Resume');
await page.getByText('The tenant is active again.').waitFor();
assert.match(await listTools(), /"tools"/);

await openMenu(page, 'Cluster');
await row('Nodes', `node-${killed}`).getByText('Unreachable').waitFor();
await row('Findings', 'NodeDown').getByText(`node-${killed}`, { exact: true }).waitFor();
await check(page, 'cluster-degraded');

await finish();
