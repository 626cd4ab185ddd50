// From an empty tenant to a logged-in person's approved, priced call, by visible labels only. Each task starts at the
// overview, and each click or field is a step.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import { serve, text, tool } from '../mcp/server.mjs';
import { OLD, PHONE, bodyOf, check, ctl, dev, finish, kit, listen, logIn, newPage, openMenu, port, site, until } from './kit.mjs';

const TENANT = 'harbor';
const LAPTOP = { width: 1366, height: 660 };
const root = `${site}/console/${TENANT}`;
const issuer = `http://127.0.0.1:${port(5)}`;
const button = (page, name) => page.getByRole('main').getByRole('button', { name, exact: true });
const link = (page, name) => page.getByRole('link', { name, exact: true }).first();
const field = (page, name) => page.getByRole('main').getByLabel(name, { exact: true });

const called = [], messages = [];
const names = ['search', 'read', 'refund', 'purge'];
const server = await serve(OLD, { tools: Object.fromEntries(names.map((name) => [name, tool({}, () => text(`done ${called.push(name)}`))])) });
const slack = await listen(async (request, response) => {
  messages.push(await bodyOf(request));
  response.end('ok');
});

await ctl(`tenant create ${TENANT} --tier professional`);
await ctl(`principal create founder --tenant ${TENANT} --display-name Founder`);
await ctl(`grant create --tenant ${TENANT} --principal founder --role admin`);
const admin = await logIn((await ctl(`key create --tenant ${TENANT} --principal founder --wait`)).key, LAPTOP);

const counts = {};
/** Opens an entry of the sidebar from the overview, and counts the steps of `work`. */
async function task(name, entry, work, page = admin) {
  await page.goto(`${root}/overview`);
  counts[name] = 0;
  const step = async (action) => {
    await action;
    await page.waitForLoadState();
    counts[name] += 1;
  };
  await step(page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: entry, exact: true }).click());
  await work(step, page);
}

async function checkOnBoth(page, name) {
  await page.setViewportSize(PHONE);
  await check(page, `setup-${name}-phone`);
  await page.setViewportSize(LAPTOP);
  await check(page, `setup-${name}`);
}

async function logInAtProvider(page, person) {
  await page.getByPlaceholder('Enter any login').fill(person);
  await page.getByPlaceholder('and password').fill('any');
  await page.getByRole('button', { name: 'Sign-in' }).click();
  await page.getByRole('button', { name: 'Continue' }).click();
}

const doneSteps = () => admin.getByRole('main').getByText('Done', { exact: true }).count();
await checkOnBoth(admin, 'first-steps');
assert.equal(await doneSteps(), 0);
const menu = admin.getByRole('navigation', { name: 'Main' });
assert.ok(await menu.evaluate((nav) => nav.scrollHeight <= nav.clientHeight), 'the menu does not fit');

await task('server', 'Upstreams', async (step) => {
  await step(link(admin, 'Add upstream').click());
  await step(field(admin, 'URL or mcp.json').fill(JSON.stringify({ mcpServers: { tickets: { url: server.url } } })));
  await step(button(admin, 'Test connection').click());
  await admin.getByText('refund').first().waitFor();
  await checkOnBoth(admin, 'server');
  await step(button(admin, 'Add upstream').click());
  await field(admin, 'Select tickets__refund').waitFor();
});

await task('sso', 'People and login', async (step) => {
  await step(link(admin, 'Single sign-on').click());
  await step(admin.getByRole('link', { name: 'OpenID Connect' }).click());
  await admin.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await step(button(admin, 'Copy Redirect URI').click());
  const redirectUri = await admin.evaluate('navigator.clipboard.readText()');
  const script = fileURLToPath(new URL('../provider.mjs', import.meta.url));
  const provider = spawn(process.execPath, [script, `${kit}/oidc-provider`, port(5), redirectUri]);
  process.on('exit', () => provider.kill());
  await once(provider, 'spawn');
  await until(() => fetch(`${issuer}/people/ann?groups=support`).then(({ ok }) => ok, () => false));
  await step(field(admin, 'Issuer URL').fill(issuer));
  await step(field(admin, 'Client ID').fill('gateway'));
  await step(field(admin, 'Client secret').fill('secret'));
  await checkOnBoth(admin, 'sso');
  await step(button(admin, 'Save and test login').click());
  await logInAtProvider(admin, 'ann');
  await admin.getByRole('heading', { name: 'Test login succeeded' }).waitFor();
  await link(admin, 'support').waitFor();
  await checkOnBoth(admin, 'sso-result');
});

await task('access', 'Tools and models', async (step) => {
  for (const name of names.slice(0, 3)) await step(field(admin, `Select tickets__${name}`).check());
  await step(button(admin, 'Give access').click());
  await step(field(admin, 'Group').fill('support'));
  await checkOnBoth(admin, 'access');
  await step(button(admin, 'Give access').click());
  await admin.getByRole('row', { name: /tickets__refund.*support/ }).waitFor();
});

await task('approval', 'Tools and models', async (step) => {
  await step(field(admin, 'Select tickets__refund').check());
  await step(button(admin, 'Require approval').click());
  await checkOnBoth(admin, 'approval');
  await step(button(admin, 'Require approval').click());
  await field(admin, 'Select tickets__refund').waitFor();
});

await task('price', 'Tools and models', async (step) => {
  await step(field(admin, 'Price per call of tickets__refund').fill('$0.25'));
  await step(button(admin, 'Save price of tickets__refund').click());
  await checkOnBoth(admin, 'tools');
});

// Only an operator may send to a receiver without TLS.
await task('alerts', 'Alerts and sinks', async (step, page) => {
  await step(link(page, 'Send alerts').click());
  await step(field(page, 'Webhook URL').fill(`${slack}/services/hook`));
  await checkOnBoth(page, 'alerts');
  await step(button(page, 'Send test message and save').click());
  await page.getByRole('heading', { name: 'Alerts', exact: true, level: 1 }).waitFor();
  assert.equal(messages.length, 1);
}, await logIn(dev.root_key, LAPTOP));

await task('invite', 'People and login', async (step) => {
  await step(link(admin, 'Invite a person').click());
  await step(field(admin, 'Email address').fill('bo@acme.example'));
  await step(admin.getByRole('combobox', { name: 'Role' }).selectOption({ label: 'Developer' }));
  await checkOnBoth(admin, 'invite');
  await step(button(admin, 'Send invitation').click());
  await admin.getByRole('group', { name: 'Invitation link' }).waitFor();
});

assert.deepEqual(counts, { server: 5, sso: 8, access: 7, approval: 4, price: 3, alerts: 4, invite: 5 });

// A member of the group logs in, and has exactly its tools.
const ann = await newPage(LAPTOP);
await ann.goto(`${root}/`);
await ann.getByRole('link', { name: 'Continue with Single sign-on' }).click();
await logInAtProvider(ann, 'ann');
await ann.getByText('tickets__refund').waitFor();
assert.deepEqual(await ann.getByRole('main').getByText(/^tickets__/).allInnerTexts(), ['tickets__read', 'tickets__refund', 'tickets__search']);
await openMenu(ann, 'Tools and models');
await ann.getByRole('link', { name: 'tickets__refund' }).click();
await button(ann, 'Call tool').click();
await until(() => messages.some((message) => message.includes('tickets__refund')));
assert.deepEqual(called, []);

// The link in Slack opens the request in the administrator's session.
await admin.goto(messages.join(' ').match(/http:[^"|> ]+\/approvals\/[\w-]+/)[0]);
await field(admin, 'Comment').fill('The customer was charged twice.');
await checkOnBoth(admin, 'request');
await button(admin, 'Approve').click();
await until(() => messages.some((message) => /Approved: .*tickets__refund/.test(message)));

await button(ann, 'Call tool').click();
await ann.getByRole('group', { name: 'Content', exact: true }).getByText('done 1').waitFor();
assert.deepEqual(called, ['refund']);
const costs = await ctl(`sql --tenant ${TENANT}`, 'SELECT tool_name, total_cost FROM cost_records');
assert.deepEqual(costs.map((row) => [row.tool_name, Number(row.total_cost)]), [['tickets__refund', 0.25]]);
await openMenu(admin, 'First steps');
assert.equal(await doneSteps(), 6);

// A pasted key finds its record, and a pasted secret is in no URL.
const urls = [];
admin.on('request', (request) => urls.push(request.url()));
const { key } = await ctl(`key create --tenant ${TENANT} --principal founder --label pasted-laptop --wait`);
for (const [pasted, result] of [[key, 'pasted-laptop'], ['correct-horse-battery', 'No results']]) {
  await admin.keyboard.press('/');
  await admin.getByRole('dialog').getByRole('searchbox').fill(pasted);
  await admin.keyboard.press('Enter');
  await admin.getByRole('main').getByText(result).first().waitFor();
  await check(admin, `setup-search-${result.length}`);
}
await openMenu(admin, 'Audit trail');
await field(admin, 'Contains').fill(key);
await button(admin, 'Apply').click();
await admin.waitForURL(new RegExp(`q=${key.split('_')[1]}$`));
assert.deepEqual(urls.filter((url) => url.includes(key.slice(-20)) || url.includes('horse')), []);
await finish();
