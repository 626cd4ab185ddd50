// From the root key to a working company by the first steps, by visible labels only. Each click or field is a step.
// Then the group's page shows its member's spend, and she is offboarded.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';

import { serve, text, tool } from '../mcp/server.mjs';
import { OLD, PHONE, ask, at, check, coded, ctl, dev, finish, kit, listen, logIn, newPage, openMenu, port, reply, said, site, until } from './kit.mjs';

const TENANT = 'initech';
const STEPS_MAX = 35;
const root = `${site}/console/${TENANT}`, issuer = `http://127.0.0.1:${port(6)}`;

const server = await serve(OLD, { tools: { search: tool({}, () => text('found')), purge: tool({}, () => text('purged')) } });
const models = await listen((request, response) => reply(response, 200, request.url === '/v1/models' ? { data: [{ id: 'big' }] } : {
  id: 'answer', object: 'chat.completion', model: 'big', usage: { prompt_tokens: 10, completion_tokens: 1000, total_tokens: 1010 },
  choices: [{ index: 0, finish_reason: 'stop', message: { role: 'assistant', content: 'Hello' } }],
}));
const priceMap = await listen((_, response) => reply(response, 200, {
  big: { litellm_provider: 'openai', input_cost_per_token: 5e-3, output_cost_per_token: 2e-4, max_input_tokens: 9000, max_output_tokens: 1000 },
}));
const peer = spawn(process.execPath, [`${import.meta.dirname}/../provider.mjs`, `${kit}/oidc-provider`, port(6), `${site}/t/${TENANT}/login/sso`]);
process.on('exit', () => peer.kill());
await once(peer.stdout, 'data');
await fetch(`${issuer}/people/ann?groups=engineering,oncall`);

const admin = await logIn(dev.root_key, undefined, 'America/Los_Angeles');
await admin.context().grantPermissions(['clipboard-read', 'clipboard-write']);
const main = (page = admin) => page.getByRole('main');
const sees = (words, page) => main(page).getByText(words).first().waitFor();
let steps = 0;
async function step(action) {
  await action;
  await admin.waitForLoadState();
  steps += 1;
}
const follow = (name) => step(main().getByRole('link', { name, exact: true }).first().click());
const press = (name) => step(main().getByRole('button', { name, exact: true }).click());
const field = (name) => main().getByLabel(name, { exact: true });
const fill = (name, value) => step(field(name).fill(value));
async function checkOnBoth(name, page = admin) {
  const size = page.viewportSize();
  await check(page, `company-${name}`);
  await page.setViewportSize(PHONE);
  await check(page, `company-${name}-phone`);
  await page.setViewportSize(size);
}
async function logInAtProvider(page) {
  await page.getByPlaceholder('Enter any login').fill('ann');
  await page.getByPlaceholder('and password').fill('any');
  await page.getByRole('button', { name: 'Sign-in' }).click();
  await page.getByRole('button', { name: 'Continue' }).click();
}

await checkOnBoth('system');
await follow('Create a tenant');
await fill('Tenant ID', TENANT);
await press('Review');
await press('Create tenant');
await follow('Switch to tenant');

await checkOnBoth('first-steps');
await follow('Add upstream');
await fill('URL or mcp.json', JSON.stringify({ mcpServers: { tickets: { url: server.url } } }));
await press('Test connection');
await press('Add upstream');

await step(openMenu(admin, 'First steps'));
await follow('Add model provider');
await step(main().getByRole('combobox', { name: 'Preset' }).selectOption('openai'));
// The two addresses are no steps: the defaults are the public ones.
await field('Base URL').fill(models);
await fill('API key', 'sample-key');
await press('Add and test');
await field('Price map').fill(priceMap);
await press('Import prices');
await sees('Imported 1 price.');

await step(openMenu(admin, 'First steps'));
await follow('Set up single sign-on');
await follow('OpenID Connect');
await press('Copy Redirect URI');
await fill('Issuer URL', issuer);
await fill('Client ID', 'gateway');
await fill('Client secret', 'secret');
await press('Save and test login');
await logInAtProvider(admin);
await sees('Test login succeeded');

await follow('engineering');
await step(field('tickets__search').check());
await step(field('All models of openai, including future ones').check());
await fill('US dollars a month', '2,000');
await checkOnBoth('group-new');
await press('Save group');
await checkOnBoth('group-unpriced');
await press('Treat as free and save');
await sees('The group was saved.');
const groupPage = admin.url();

// A member connects her agent without anybody's help.
const ann = await newPage();
await ann.goto(`${root}/me/keys`);
await ann.getByRole('link', { name: 'Continue with Single sign-on' }).click();
await logInAtProvider(ann);
await step(main(ann).getByRole('link', { name: 'Create key' }).first().click());
await step(ann.getByRole('textbox', { name: 'Name' }).fill('Laptop'));
await step(ann.getByRole('button', { name: 'Create key' }).click());
const key = await ann.getByRole('group', { name: 'Your new key' }).innerText();
console.log(`${steps} steps`);
assert(steps <= STEPS_MAX);

const call = (name) => ask(at(1, '/mcp'), 'tools/call', { name, arguments: {} }, { key });
assert.equal(said(await call('tickets__search')), 'found');
await assert.rejects(call('tickets__purge'), coded('no_permission'));
const answer = await fetch(at(1, '/v1/chat/completions'), {
  method: 'POST', headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
  body: JSON.stringify({ model: 'openai__big', messages: [{ role: 'user', content: 'Hi' }] }),
});
assert.equal(answer.status, 200, await answer.text());

const row = (words) => main().getByRole('row').filter({ hasText: words });
await until(async () => {
  await admin.goto(groupPage);
  return (await row('ann of Acme').innerText()).includes('$0.25');
});
await sees('Of $2,000');
await checkOnBoth('group');
await openMenu(admin, 'First steps');
assert.equal(await main().getByText('Done', { exact: true }).count(), 5);

// A group that nothing named at her login knows her too, so its first budget counts her calls.
await admin.goto(`${root}/group?name=oncall`);
await row('ann of Acme').waitFor();

await ctl(`principal create nightly --tenant ${TENANT} --kind service`);
const members = async () => (await ctl(`principal list --tenant ${TENANT} --members-of engineering`)).length;
await admin.goto(groupPage);
await fill('Add a member', 'nightly');
await press('Add member');
assert.equal(await members(), 2);
await press('Remove nightly');
if (await main().getByRole('button', { name: 'Save anyway' }).count()) await press('Save anyway');
assert.equal(await members(), 1);

// "Yesterday" is a day in the viewer's time zone.
await admin.goto(`${root}/audit?since=yesterday`);
assert.match(await main().locator('[name=since] :checked').innerText(), /Los.Angeles/);

await openMenu(admin, 'People and login');
await field('Select ann of Acme').check();
await press('Delete selected');
await sees(/can log in again.*offboard/is);
await checkOnBoth('delete');
await admin.goto(groupPage);
await follow('ann of Acme');
await press('Offboard');
await checkOnBoth('offboard');
await press('Offboard 1 person');
await assert.rejects(call('tickets__search'));
await ann.goto(`${root}/me/keys`);
await ann.getByRole('link', { name: 'Continue with Single sign-on' }).click();
await ann.getByText(/disabled/).waitFor();
await admin.goto(`${root}/audit?principal=ann@acme.example`);
await sees('tickets__search');

await ctl(`group update engineering --tenant ${TENANT} --add-member nightly`);
await admin.goto(groupPage);
await press('Delete group');
await admin.getByRole('dialog').getByRole('button', { name: 'Delete group' }).click();
await press('Save anyway');
await sees('The group was deleted.');
for (const kind of ['group', 'budget']) assert.deepEqual(await ctl(`${kind} list --tenant ${TENANT}`), []);
await finish();
