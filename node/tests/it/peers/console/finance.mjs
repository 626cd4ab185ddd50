// Someone in finance follows a total down to its records, checks a budget, opens a dashboard, runs and saves a query,
// previews the month's statements, and closes the last month.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { apply, ask, at, check, ctl, ctlText, dev, finish, logIn, openMenu, until } from './kit.mjs';

const CALLS = 53;
const BY_TOOL = 'SELECT tool_name, sum(total_cost) AS cost FROM cost_records WHERE user_id = $person GROUP BY 1 ORDER BY 1';
await apply({
  principals: [{ id: 'finance-fay', display_name: '=Fay' }],
  grants: [{ principal: 'finance-fay', role: 'developer' }],
  budgets: [{ id: 'finance-fay', scope: { principal: 'finance-fay', tools: 'demo__echo' }, measure: 'cost', period: 'month', amount: 20, soft: true }],
  dashboards: [{
    id: 'finance-tools', title: 'Tools of one person', params: { person: 'finance-fay' },
    widgets: [{ id: 'by_tool', type: 'bar_chart', query: BY_TOOL }, { id: 'constant', type: 'metric', query: 'SELECT 4711 AS n' }],
  }],
}, 'globex');
await ctl('price set finance-echo --tenant globex --tools demo__echo --line call=0.25 --wait');
await ctl('price metering set finance-big --tenant globex --tools demo__big --model demo/big --usage call --wait');
const { key } = await ctl('key create --tenant globex --principal finance-fay --wait');
const call = (name, args) => ask(at(1, '/mcp'), 'tools/call', { name, arguments: args }, { key, headers: { 'x-only1mcp-session': 'run-1' } });
await Promise.all(Array.from({ length: CALLS }, () => call('demo__echo', { text: 'hello' })));
await call('demo__big', { bytes: 1 });
await until(async () => (await ctl('cost report --tenant globex --where principal=finance-fay')).total.records === CALLS + 1);

const page = await logIn(dev.tenants[1].keys.admin);
const main = page.getByRole('main');
const row = (text) => main.getByRole('row').filter({ hasText: text });
const follow = (name) => main.getByRole('link', { name, exact: true }).click();
const press = (name) => main.getByRole('button', { name, exact: true }).click();
async function download(control) {
  const [file] = await Promise.all([page.waitForEvent('download'), control.click()]);
  return readFileSync(await file.path(), 'utf8');
}

await openMenu(page, 'Costs');
await check(page, 'costs');
await follow('demo');
assert.match(await row('demo__big').innerText(), /Unpriced$/);
await follow('demo__echo');
assert.match(await row('=Fay').innerText(), /\$13\.25$/);
assert.match(await download(main.getByRole('link', { name: 'Download CSV' })), /^finance-fay,'=Fay,53,0,13\.25,13\.25,0,0,0$/m);
await follow('=Fay');
await main.getByRole('heading', { name: '$13.25 in 53 records' }).waitFor();
await check(page, 'cost-records');
const amounts = await main.locator('td data').allInnerTexts();
await follow('Next');
await main.getByText('3 records · $0.75 on this page').waitFor();
amounts.push(...await main.locator('td data').allInnerTexts());
assert.deepEqual(amounts, Array(CALLS).fill('$0.25'));
assert.equal((await download(main.getByRole('link', { name: 'Download CSV' }))).match(/,0\.25,no,.*,no,reported,,finance-fay\/run-1,,,,,[^,]+Z,,,[^,]*\n/g).length, CALLS);
await main.locator('td a').first().click();
await page.getByRole('dialog', { name: 'Details' }).getByText('demo__echo').first().waitFor();
await page.keyboard.press('Escape');

await page.goto(page.url().replace(/\/costs.*/, '/costs?by=session'));
await follow('=Fay · run-1');
assert.match(await row('demo__echo').innerText(), /\$13\.25$/);
await page.goto(page.url().replace(/\/costs.*/, '/audit/people/finance-fay'));
await main.getByText('Session run-1').first().waitFor();

await openMenu(page, 'Budgets and prices');
assert.match(await row('finance-fay').innerText(), /\$20\.00.*\$13\.25\s+66%/s);
await check(page, 'budgets');
await follow('finance-fay');
await main.getByText('Forecast for the period').waitFor();
await check(page, 'budget');
await follow('$13.25');
await main.getByRole('link', { name: /^Total cost \$13\.25/ }).waitFor();

await openMenu(page, 'Costs', 'Dashboards');
await follow('Tools of one person');
await check(page, 'dashboard');
assert.match(await main.getByRole('link', { name: '4,711' }).getAttribute('href'), /\/sql\?dashboard=finance-tools&widget=constant$/);
await follow('demo__echo');
await main.getByRole('heading', { name: '$13.25 in 53 records' }).waitFor();

await openMenu(page, 'Costs', 'SQL');
const editor = main.getByRole('textbox', { name: 'Query' });
await editor.fill('SELECT nothing FROM cost_records');
await editor.press('Control+Enter');
await main.getByRole('alert').getByText('SQL_INVALID').waitFor();
const query = BY_TOOL.replace('tool_name,', "tool_name, '=1+1' AS formula,");
await editor.fill(query);
await press('Run');
await main.getByRole('textbox', { name: '$person' }).fill('finance-fay');
await press('Run');
assert.match(await row('demo__echo').innerText(), /=1\+1\s+13\.25$/);
await check(page, 'sql');
const csv = await download(main.getByRole('button', { name: 'Download CSV' }));
assert.equal(csv, '\ufeff' + await ctlText('sql --tenant globex --output csv --param person=finance-fay', query));
assert.match(csv, /,'=1\+1,/);
await press('Save…');
await main.getByRole('textbox', { name: 'Name' }).fill('Finance test');
await check(page, 'sql-save');
await press('Save query');
await main.getByText('The query Finance test is saved.').waitFor();
const saved = await ctl('dashboard show query-finance-test --tenant globex');
assert.deepEqual(saved.widgets[0].rows.at(-1), ['demo__echo', '=1+1', '13.25']);
await openMenu(page, 'Costs', 'SQL');
await follow('Finance test');
await main.getByRole('heading', { name: 'Finance test' }).waitFor();
assert.equal(await editor.inputValue(), query);
assert.equal(await main.getByRole('heading', { name: 'Result' }).count(), 0, 'a link runs no query');
await press('Delete');
await page.getByRole('dialog', { name: 'Delete this query?' }).getByRole('button', { name: 'Delete' }).click();
await main.getByText('The query Finance test is deleted.').waitFor();
await assert.rejects(ctl('dashboard show query-finance-test --tenant globex'));

await openMenu(page, 'Costs', 'Statements');
await check(page, 'statements');
await row('Current month').getByRole('link', { name: 'Preview' }).click();
await check(page, 'statement-preview');
const [draft] = (await ctl('statement preview this-month --tenant globex')).statements;
const first = main.locator('tbody tr').first();
assert.ok((await first.innerText()).includes(`$${draft.total}`));
assert.match(await download(first.getByRole('link', { name: /^Download PDF/ })), /^%PDF/);
assert.match(await download(first.getByRole('link', { name: /^Download HTML/ })), /<html/i);
assert.equal(await main.getByRole('button', { name: 'Close month' }).count(), 0);

// Closing an earlier month makes the last one due, although it has no costs.
const monthsAgo = (count) => new Date(Date.UTC(new Date().getUTCFullYear(), new Date().getUTCMonth() - count)).toISOString().slice(0, 7);
await ctl(`statement close ${monthsAgo(2)} --tenant globex`);
await openMenu(page, 'Costs', 'Statements');
await row('Ended, not closed').getByRole('link', { name: 'Preview' }).click();
await press('Close month');
await page.getByRole('dialog').filter({ hasText: 'This is final.' }).getByRole('button', { name: 'Close month' }).click();
await main.getByText('is closed, with 0 statements.').waitFor();
assert.equal((await ctl(`statement list ${monthsAgo(1)} --tenant globex`)).status, 'closed');
await finish();
