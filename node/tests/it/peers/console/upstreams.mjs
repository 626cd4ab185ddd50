// An upstream rewords a tool. An administrator finds the change, approves it, calls the tool, and sees the call counted.
import assert from 'node:assert/strict';

import { serve, text, tool } from '../mcp/server.mjs';
import { OLD, apply, check, connect, ctl, finish, logIn, openMenu, until } from './kit.mjs';

const TENANT = 'orchard';
const orchard = (line, ...more) => ctl(`${line} --tenant ${TENANT}`, ...more);
const button = (scope, name) => scope.getByRole('button', { name, exact: true });
const link = (scope, name) => scope.getByRole('link', { name, exact: true });

const received = [];
const inputSchema = {
  type: 'object', required: ['fruit', 'crates'],
  properties: { fruit: { enum: ['apples', 'pears'] }, crates: { type: 'integer', description: 'How many to order.' }, note: { type: 'string' } },
};
const order = (description) => tool({ description, inputSchema }, (args) => {
  received.push(args);
  return text(`<b>${args.crates} crates of ${args.fruit}</b>`);
});
const tools = { order: order('Orders fruit.'), stock: tool({ annotations: { readOnlyHint: true } }, () => text('plenty')) };
let isDown = false;
const server = await serve(OLD, { tools, guard: (_, response) => isDown && response.writeHead(500).end() });

await ctl(`tenant create ${TENANT} --tier professional`);
await orchard('principal create keeper --kind service --display-name Keeper');
await orchard('grant create --principal keeper --role admin');
const { key } = await orchard('key create --principal keeper --wait');

const page = await logIn(key);
await openMenu(page, 'Overview');
await page.getByRole('heading', { name: 'First steps' }).waitFor();
await check(page, 'overview-first-steps');

await apply({ catalogues: [{ id: 'default', pin_tools: true }] }, TENANT);
await orchard(`upstream add shop --url ${server.url} --wait`);
await orchard('price set shop-orders --tools shop__order --line call=0.25 --wait');
tools.order = order('Orders fruit for <i>delivery</i> tomorrow.');
const client = await connect('/mcp', { key });
const description = async () => (await client.tools()).find(({ name }) => name === 'shop__order').description;
await until(async () => {
  server.tell('tools/list_changed');
  assert.equal(await description(), 'Orders fruit.');
  return (await orchard('upstream tools diff shop')).tools.length === 1;
});

await page.reload();
await page.getByRole('list', { name: 'Needs attention' }).getByRole('link', { name: /1 tool change of shop/ }).click();
assert.match(await page.locator('.diff del').innerText(), /"Orders fruit\."/);
assert.match(await page.locator('.diff ins').innerText(), /for <i>delivery<\/i> tomorrow/);
await check(page, 'upstream-change');
await button(page, 'Approve order').click();
await page.getByText('Approved the new definition of order.').waitFor();
await until(async () => (await description()).includes('delivery'));

await page.getByLabel('Select shop__stock').check();
await button(page.locator('.bulk-bar'), 'Disable').click();
await button(page, 'Disable 1 tool').click();
await page.getByText('1 tool disabled.').waitFor();
assert.deepEqual((await orchard('upstream show shop')).disabled_tools, ['stock']);

await link(page, 'Try shop__order').click();
await page.getByLabel('fruit').selectOption({ label: 'pears' });
await page.getByLabel('crates').fill('a dozen');
await button(page, 'Call tool').click();
await page.getByText('Enter a whole number').waitFor();
await page.getByLabel('crates').fill('12');
await button(page, 'Call tool').click();
assert.equal(await page.getByRole('group', { name: 'Content', exact: true }).innerText(), '<b>12 crates of pears</b>');
assert.deepEqual(received, [{ fruit: 'pears', crates: 12 }]);
await page.getByText('$0.25', { exact: true }).waitFor();
await check(page, 'playground-result');
await page.getByRole('link', { name: /^Audit event \d+/ }).click();
await page.getByText('shop__order').first().waitFor();

await openMenu(page, 'Overview');
const figure = (label) => page.locator('.stat', { has: page.getByText(label, { exact: true }) }).locator('.stat-value').innerText();
assert.deepEqual([await figure('Calls'), await figure('Errors'), await figure('Spend')], ['1', '0', '$0.25']);
await link(page.getByRole('group', { name: 'Top callers' }), 'Keeper').waitFor();
await check(page, 'overview');

await openMenu(page, 'Upstreams');
await check(page, 'upstreams');
await link(page, 'shop').click();
await button(page, 'Test connection').click();
await page.getByText('The connection works. shop lists 2 tools.').waitFor();
isDown = true;
await button(page, 'Test connection').click();
await page.getByText('The test failed.').waitFor();
await check(page, 'upstream-failing');
await finish();
