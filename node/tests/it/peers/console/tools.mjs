// An administrator sets access, approval and prices in the table of tools and on a role's page. Real calls confirm each.
import assert from 'node:assert/strict';

import { serve, text, tool } from '../mcp/server.mjs';
import { OLD, PHONE, apply, ask, at, check, ctl, finish, logIn, newPage, openMenu, site, until } from './kit.mjs';

const TENANT = 'helpdesk';
const run = (line) => ctl(`${line} --tenant ${TENANT}`);
const named = (names, description) => Object.fromEntries(names.map((name) => [name, tool({ description: description(name) }, () => text('ok'))]));
const LONG = 'W'.repeat(110);
const tickets = await serve(OLD, { tools: named(['close', 'comment', 'purge', 'read', 'search', LONG], (name) => `Runs ${name} on a ticket.`) });

await ctl(`tenant create ${TENANT} --tier enterprise`);
await apply({
  principals: ['owner', 'bot'].map((id) => ({ id, kind: 'service' })),
  roles: [{ id: 'staff', name: 'Staff', permissions: ['ServerView', 'ToolExecute(demo__e*)'] }],
  grants: [{ principal: 'owner', role: 'admin' }],
  denies: [{ id: 'no-purge', tools: 'tickets__purge', subject: 'everyone' }],
  providers: [{ id: 'example', title: 'Example', issuer: at(0, '/people'), client_id: 'only1mcp', address: site, roles: { sales: 'staff' } }],
}, TENANT);
await run(`upstream add tickets --url ${tickets.url} --wait`);
const [owner, bot] = await Promise.all(['owner', 'bot'].map(async (id) => (await run(`key create --principal ${id} --wait`)).key));
const call = (name) => ask(at(1, '/mcp'), 'tools/call', { name: `tickets__${name}` }, { key: bot })
  .then((result) => (result.isError ? JSON.stringify(result) : 'ok'), (error) => error.data.code);

const page = await logIn(owner);
const field = (label) => page.getByLabel(label, { exact: true });
const press = (name) => page.getByRole('button', { name, exact: true }).click();
const sees = (words) => page.getByText(words).first().waitFor();
const row = (name, on = page) => on.getByRole('row').filter({ hasText: `tickets__${name}` }).innerText();
async function choose(action, ...names) {
  await openMenu(page, 'Tools and models');
  for (const name of names) await field(`Select tickets__${name}`).check();
  await press(action);
  await page.getByRole('heading', { name: action }).waitFor();
}
async function checkWidths(name) {
  const desktop = page.viewportSize();
  await check(page, name);
  assert(await page.locator('.tools .table').evaluateAll((all) => all.every((table) => table.scrollWidth <= table.clientWidth)));
  await page.setViewportSize(PHONE);
  await check(page, `${name}-phone`);
  await page.setViewportSize(desktop);
}

// A group that nobody has logged in with.
await choose('Give access', 'read', 'search', 'comment');
await field('Group').fill('engineering');
await checkWidths('tools-give');
await press('Give access');
await sees(/Access was given to tickets__\w+ and 2 more\. The group is new here.*It applies at once/);
assert.match(await row('read'), /Enabled[^]*engineering/);
assert.match(await row('purge'), /Blocked[^]*no-purge[^]*Nobody/);
const ann = await newPage();
await ann.goto(`${site}/console/${TENANT}/me/tools`);
await ann.getByRole('link', { name: 'Continue with Example' }).click();
await ann.getByRole('link', { name: 'Ann' }).click();
assert.match(await row('search', ann), /Allowed/);

await choose('Give access', 'close', 'purge');
await field('Person').fill('bot');
await press('Give access');
await sees(/tickets__purge will be skipped\. The deny rule no-purge/);
await press('Save anyway');
await sees('Access was given to tickets__close. 1 was skipped.');
assert.equal(await call('close'), 'ok');

await choose('Remove access', 'close');
await field('Person').fill('owner');
await press('Remove access');
await sees('would still have access through the role admin');
await check(page, 'tools-obstacle');

await choose('Require approval', 'close');
await check(page, 'tools-approval');
await press('Require approval');
await sees('Approval is now required for tickets__close.');
assert.match(await call('close'), /approval_required/);

// Prices survive a reload and an error, and are saved together.
await field('Price per call of tickets__close').fill('$0.05');
await page.reload();
await sees('Your unsaved input was restored.');
await field('Price per call of tickets__read').fill('1,250');
await press('Save price of tickets__close');
await sees('Use a period before the decimals');
await check(page, 'tools-price-error');
await field('Price per call of tickets__read').fill('0');
await press('Set price');
await sees('The price was set for tickets__close and 1 more.');
assert.equal(await field('Price per call of tickets__close').inputValue(), '$0.05');
assert.equal(await field('Price per call of tickets__read').inputValue(), 'Free');
await checkWidths('tools');

await run('price set other --tools tickets__close --line call=3 --wait');
await field('Price per call of tickets__close').fill('0.06');
await press('Save price of tickets__close');
await sees('was changed to $3.00 after you opened the page');
await press('Save anyway');
await sees('The price was set for tickets__close.');
assert.equal((await run('price list')).length, 4);

await choose('Stop requiring approval', 'close');
await press('Stop requiring approval');
await sees('Approval is no longer required');
assert.equal(await call('close'), 'ok');

await choose('Disable', 'close', 'purge');
await press('Disable 2 tools');
await until(async () => (await call('close')) === 'tool_disabled');
for (const name of ['close', 'purge']) await field(`Select tickets__${name}`).check();
await press('Enable');
await sees('Calls of tickets__purge still fail');

// A colleague's change and the permissions without a checkbox stay.
await page.goto(`${site}/console/${TENANT}/roles/staff`);
await apply({ roles: [{ id: 'staff', name: 'Staff', permissions: ['ServerView', 'ToolExecute(demo__e*)', 'ToolExecute(tickets__search)'] }] }, TENANT);
await field('tickets__close').check();
await field('engineering').check();
await press('Save role');
await sees('The role was saved.');
assert.deepEqual((await run('role show staff')).permissions.sort(), ['ServerView', ...['demo__e*', 'tickets__close', 'tickets__search'].map((name) => `ToolExecute(${name})`)]);
assert(await field('engineering').isChecked());
await checkWidths('role-tools');
await ann.reload();
assert.match(await row('close', ann), /Allowed/);

await page.goto(`${site}/console/${TENANT}/roles/-/new`);
await field('Name').fill('サポート');
await field('tickets__comment').check();
await field('Add a group').fill('東京');
await checkWidths('role-new');
await press('Create role');
await page.getByRole('heading', { name: 'サポート' }).waitFor();
assert(await field('東京').isChecked());

// Whoever is granted a group's role is a member, and gains what the group gains.
await run('grant create --principal bot --role group-engineering --wait');
await choose('Give access', LONG);
await field('Group').fill('engineering');
await press('Give access');
await sees('It applies at once');
assert.equal(await call(LONG), 'ok');
await ann.goto(`${site}/console/${TENANT}/me/tools`);
assert.match(await row(LONG, ann), /Allowed/);

await page.goto(`${site}/console/${TENANT}/new/restriction`);
assert(await field('Everyone').isChecked());
await sees('Who decides if approval is required');
await check(page, 'restriction-new');
await page.goto(`${site}/console/${TENANT}/new/price`);
await field('Price per call').waitFor();
await check(page, 'price-new');

await run('budget create all --amount 1000USD --per-period month --wait');
await page.goto(`${site}/console/${TENANT}/upstreams/tickets`);
assert.match(await row('search'), /No price/);
assert.match(await row('close'), /Enabled/);
await checkWidths('upstream-tools');

const many = await serve(OLD, { tools: named(Array.from({ length: 5000 }, (_, number) => `t${1000 + number}`), () => 'One of many.') });
await run(`upstream add many --url ${many.url} --wait`);
await page.goto(`${site}/console/${TENANT}/tools?upstream=many&sort=-name`);
await sees('1–50 of 5,000 tools');
await field('Select all').check();
assert(await field('Select many__t5999').isChecked());
await press('Set price');
await page.getByRole('heading', { name: 'Set price' }).waitFor();
await field('Price per call').fill('2');
await press('Set price');
await sees(/The price was set for many__t\d+ and 49 more/);
await run('upstream disable many');
await finish();
