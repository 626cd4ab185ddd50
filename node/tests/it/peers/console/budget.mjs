// An administrator adds a first budget, is warned of the unpriced tools, and keeps them working. Each warning is borne out
// by a call.
import assert from 'node:assert/strict';
import { OLD, PHONE, apply, ask, at, check, coded, ctl, dev, finish, logIn, openMenu, site, until } from './kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'console-budget', root = `${site}/console/${tenant}`;
const server = await serve(OLD, { tools: { read: () => text('read'), search: () => text('found') } });
const upstream = (id) => ({ id, transport: { http: server.url } });
await ctl(`tenant create ${tenant} --name Budget --wait`);
await apply({
  principals: [{ id: 'ada' }], grants: [{ principal: 'ada', role: 'admin' }], upstreams: [upstream('tickets')],
  prices: [{ id: 'search', tools: 'tickets__search', lines: [{ meter: 'call', price: 2 }] }],
}, tenant);
const { key } = await ctl(`key create --tenant ${tenant} --wait --principal ada`);
const call = (name) => ask(at(1, '/mcp'), 'tools/call', { name, arguments: {} }, { key });
for (let node = 1; node <= dev.nodes.length; node++) await ask(at(node, '/mcp'), 'tools/list', {}, { key });
for (const name of ['read', 'search', 'search']) await call(`tickets__${name}`);

const page = await logIn(key), main = page.locator('main');
const shows = (content) => main.getByText(content).first().waitFor();
const press = (name) => Promise.all([page.waitForEvent('load'), main.getByRole('button', { name, exact: true }).click()]);

// The editor's review warns, and replays past calls against the budget.
await page.goto(`${root}/new/budget?id=all&amount=1000`);
await press('Review changes');
await shows(/calls to \d+ tools? .* will be refused with no_price/);
await main.getByText('Affected tools and models').click();
await main.locator('details').getByText('tickets__read', { exact: true }).waitFor();
await shows('Would be refused');
await check(page, 'budget-review');

await openMenu(page, 'Budgets and prices');
await main.getByRole('link', { name: 'Add budget' }).first().click();
await main.getByLabel('Amount').fill('$1,000');
await main.getByText('Count only some calls').click();
await main.getByLabel('Upstream or model provider', { exact: true }).fill('tikets');
await check(page, 'budget-add');
await press('Create budget');
await shows('there is no upstream tikets (did you mean "tickets"?)');
await press('Back to editing');
await page.setViewportSize(PHONE);
await check(page, 'budget-add-phone');
await main.getByLabel('Upstream or model provider', { exact: true }).fill('');
await press('Create budget');
await check(page, 'budget-confirm-phone');
await press('Treat as free and save');
await shows('The budget was created.');
await call('tickets__read');

// A new server under the budget: `ctl` warns, and the editor offers the same remedy.
const added = await ctl(`upstream add wiki --tenant ${tenant} --wait --url ${server.url}`);
assert.match(added.warnings.join(), /^budget monthly-cost-\w{6}: calls to .*wiki.* will be refused with no_price/);
await assert.rejects(call('wiki__read'), coded('no_price'));
await page.goto(`${root}/records/price/search/delete`);
await press('Treat as free and delete');
await call('tickets__search');

// A budget that counts earlier usage can be used up from the start.
const late = async (amount) => (await apply({
  budgets: [{ id: 'late', measure: 'cost', period: 'total', amount, count_earlier: true }],
}, tenant, '--dry-run')).warnings.join();
await until(async () => (await late(3)).includes('the amount of 3 USD is already used up, with 4 USD'));
assert.equal(await late(100), '');
await finish();
