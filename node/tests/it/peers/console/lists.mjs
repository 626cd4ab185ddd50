// An administrator in Berlin sorts lists, acts on several rows at once, and enters times.
import assert from 'node:assert/strict';
import { PHONE, apply, check, ctl, finish, logIn, site } from './kit.mjs';

const tenant = 'console-lists', root = `${site}/console/${tenant}`;
const NAMES = ['森川\u3000太郎', 'علی\u200cرضا', 'कृष्ण 👩\u200d💻'];
// The second 02:30 of that night in Berlin.
const REPEATED_HOUR = '2036-10-26T01:30:00.250Z';
const numbers = (length) => Array.from({ length }, (_, index) => index + 1);
await ctl(`tenant create ${tenant} --name Lists --tier enterprise --wait`);
await apply({
  principals: [{ id: 'ada', display_name: 'Ada Admin' }, ...numbers(60).map((n) => ({ id: `p${n}`, display_name: NAMES[n - 1] ?? `Person ${n}` }))],
  roles: ['used', 'spare', 'edited'].map((id) => ({ id, name: id, permissions: ['ServerView'] })),
  grants: [{ principal: 'ada', role: 'admin' }, ...numbers(3).map((n) => ({ id: `g${n}`, principal: `p${n}`, role: 'used', expires_at: REPEATED_HOUR }))],
  budgets: numbers(60).map((n) => ({ id: `b${n}`, measure: 'cost', period: 'month', amount: String(n * 25), soft: true })),
  access_reviews: [{ id: 'all', title: 'All access', reviewers: ['ada'] }],
}, tenant);
const keys = [];
for (const label of ['own', 'deploy one', 'deploy two', 'deploy three', 'W'.repeat(120)]) {
  keys.push(await ctl(`key create --tenant ${tenant} --wait --principal ${keys.length ? `p${keys.length}` : 'ada'} --label`, label));
}

const page = await logIn(keys[0].key, undefined, 'Europe/Berlin'), main = page.locator('main');
const open = (path) => page.goto(`${root}/${path}`);
const navigate = (control) => Promise.all([page.waitForEvent('load'), control.click()]);
const follow = (name) => navigate(main.getByRole('link', { name, exact: true }));
const press = (name) => navigate(main.getByRole('button', { name, exact: true }));
const sees = (words) => page.getByText(words).first().waitFor();
const select = (name) => main.getByLabel(`Select ${name}`, { exact: true }).check();
const firstCells = async () => (await main.locator('tbody td:first-child').allInnerTexts()).map((text) => text.trim().split('\n')[0]);
async function checkBothSizes(name) {
  const size = page.viewportSize();
  await check(page, `lists-${name}`);
  await page.setViewportSize(PHONE);
  await check(page, `lists-${name}-phone`);
  await page.setViewportSize(size);
}

// Amounts sort by value, across pages.
await open('budgets');
await follow('Limit');
await follow('Limit');
await sees('1–50 of 60 budgets');
assert.deepEqual((await firstCells()).slice(0, 2), ['b60', 'b59']);
await follow('Next');
assert.deepEqual(await firstCells(), numbers(10).reverse().map((n) => `b${n}`));
await check(page, 'lists-budgets');

await open('people');
await follow('Name');
await sees('1–50 of 61 people');
assert.deepEqual((await firstCells()).slice(0, 3), [NAMES[0], NAMES[2], NAMES[1]]);
await follow('Next');
assert.equal((await firstCells()).at(-1), 'Ada Admin');
await select('Person 12');
await main.getByLabel('Select Person 10').click({ modifiers: ['Shift'] });
await sees('3 selected');
await checkBothSizes('people');
await press('Disable selected');
await press('Disable 3 people');
await sees('3 people disabled.');
assert.deepEqual((await ctl(`principal list --tenant ${tenant}`)).filter(({ enabled }) => !enabled).map(({ id }) => id), ['p10', 'p11', 'p12']);

await open('keys?type=keys');
assert.deepEqual((await firstCells()).slice(1), ['deploy three', 'deploy two', 'deploy one', 'own']);
assert.ok(await main.locator('.table').evaluate((table) => table.scrollWidth <= table.clientWidth), 'a long word wraps');
await checkBothSizes('keys');
await follow('Key');
await main.getByLabel('Name or key ID').fill('DEPLOY');
await press('Apply');
assert.deepEqual(await firstCells(), ['deploy one', 'deploy three', 'deploy two']);
await select('all');
await press('Revoke selected');
await ctl(`key revoke ${keys[1].id} --tenant ${tenant} --wait`);
await press('Revoke 3 keys');
await main.getByRole('heading', { name: '2 of 3 keys revoked' }).waitFor();
await sees('It is already revoked.');
await check(page, 'lists-report');
await follow('Back to the list');
await sees('No keys match');
await follow('Create key');
await main.getByLabel('Owner').fill('Person 44');
await check(page, 'lists-owner');
await press('Continue');
assert.equal(page.url(), `${root}/people/p44/new-key`);

// A role that is in use is skipped, and one that a colleague changes meanwhile stays.
await open('records/role');
await select('all');
await press('Delete selected');
await sees('1 role will be skipped.');
await checkBothSizes('confirmation');
await apply({ roles: [{ id: 'edited', name: 'renamed', permissions: ['ServerView'] }] }, tenant);
await press('Delete 2 roles');
await sees('Somebody changed it');
await follow('Back to the list');
assert.deepEqual(await firstCells(), ['renamed', 'used']);

await ctl(`compliance review start all --tenant ${tenant}`);
await open('compliance/reviews');
await navigate(main.getByRole('group', { name: 'Campaigns' }).locator('tbody a').first());
assert.match(await main.getByRole('group', { name: 'Reviewers' }).innerText(), /Ada Admin\s+3\s+Nobody[^]*1/);
await checkBothSizes('campaign');

await open('records/grant/g1/edit');
assert.equal(await main.locator('[name=expires_at]').inputValue(), '2036-10-26T02:30:00');
await press('Review changes');
await sees('Nothing would change');
await open('roles/used');
await main.getByRole('group', { name: 'Grants' }).getByLabel('Select all').check();
await press('Revoke selected');
await press('Revoke 3 grants');
await sees('3 grants revoked.');

// A link holds instants, whatever the zone of its reader.
await open(`audit?to=${REPEATED_HOUR}`);
await main.getByLabel('From (Europe/Berlin)').fill('2026-07-01T12:00');
await press('Apply');
assert.deepEqual(Object.fromEntries(new URL(page.url()).searchParams), { from: '2026-07-01T10:00:00Z', to: '2036-10-26T01:30:00.25Z' });
assert.match(await main.locator('tbody time').first().innerText(), / CES?T$/);
await check(page, 'lists-audit');
await navigate(page.getByRole('button', { name: 'Time zone: Europe/Berlin' }));
assert.match(await main.getByLabel('From (UTC)').inputValue(), /^2026-07-01T10:00/);
assert.match(await main.locator('tbody time').first().innerText(), / UTC$/);
await finish();
