// Alerts and approval requests are sent to a mock of Slack. It has no TLS, so an operator has to add it.
import assert from 'node:assert/strict';

import { PHONE, apply, bodyOf, check, ctl, ctlText, dev, finish, keys, listen, logIn, reply, site, until } from './kit.mjs';

const messages = [];
const slack = await listen(async (request, response) => {
  const isKnown = request.url === '/services/hush';
  if (isKnown) messages.push(JSON.parse(await bodyOf(request)).text);
  reply(response, isKnown ? 200 : 404, isKnown ? 'ok' : 'no_service');
});

let page = await logIn(keys.admin, PHONE);
const field = (name) => page.getByRole('textbox', { name, exact: true });
const press = (name, role = 'button') => page.locator('main').getByRole(role, { name, exact: true }).click();
async function shows(text) {
  await page.locator('main').getByText(text).first().waitFor();
  assert.doesNotMatch(await page.content(), /hush/);
}
async function send(url, expected) {
  await field('Webhook URL').fill(url);
  await press('Send test message and save');
  await shows(expected);
}

await page.goto(`${site}/console/acme/notify`);
await send(`${slack}/services/hush`, 'Only an operator');
await check(page, 'notify-phone');
assert.deepEqual(messages, []);

const tenant = 'chatty', root = `${site}/console/${tenant}`;
await apply({
  tenants: [{ id: tenant }],
  principals: [{ id: 'ann', display_name: 'Ann Lee' }],
  access_offers: [{ id: 'audit', roles: ['viewer'], for_max: '1h' }],
  alerts: [{ id: 'spikes', watch: 'spike' }, { id: 'limits', watch: 'capacity' }],
}, tenant);
page = await logIn(dev.root_key);
await page.goto(`${root}/alerts`);
await shows('2 enabled alerts notify nobody');
await check(page, 'alerts-unheard');
await press('Choose where to send alerts', 'link');
await page.getByLabel('Limits').uncheck();
await send(`${slack}/services/hush-typo`, 'nothing was saved');
await check(page, 'notify');
await assert.rejects(ctl(`get sink slack --tenant ${tenant}`));
await send(`${slack}/services/hush`, '1 enabled alert notifies nobody');
assert.equal(messages.length, 1);

const [key] = (await ctlText(`key create --tenant ${tenant} --principal ann --output json`)).match(/o1[\w-]{30,}/);
const ann = await logIn(key);
for (const [step, outcome] of [['refuse --reason no', 'Denied'], ['withdraw', 'Withdrawn'], ['approve --reason ok', 'Approved']]) {
  messages.length = 0;
  await ann.goto(`${root}/me/access?role=viewer`);
  await ann.getByLabel('Reason').fill('Audit');
  await ann.locator('main .button.primary').click();
  await until(() => messages.length === 1);
  await ctl(`approval ${step} ${messages[0].match(/Approval (\w+)/)[1]} --tenant ${tenant}`);
  await until(() => messages.length === 2);
  assert.equal(messages[1].split('\n')[0], `${outcome}: Ann Lee, viewer`);
}

// The generated editor names fields by type, and creates a sink within an alert.
await page.goto(`${root}/new/sink?type=slack`);
await field('Webhook URL').waitFor();
await page.goto(`${root}/new/alert?id=early`);
await page.getByRole('combobox', { name: 'Watch' }).selectOption('budget');
await page.getByLabel('Threshold (percent of the budget)').fill('50');
await page.getByText('Notify a new').click();
await field('Webhook URL').fill(`${slack}/services/hush`);
await press('Review changes');
await shows('Create the new sink first');
await check(page, 'alert-editor');
await press('Send test message and create sink');
await shows('slack-2 was created');
await press('Review changes');
await press('Save');
await shows('The alert was created');
assert.match(await ctlText(`get alert early --tenant ${tenant} --output yaml`), /slack-2.*threshold: 50/s);

for (const id of ['early', 'spikes', 'approvals', 'budgets', 'break-glass']) await ctl(`delete alert ${id} --tenant ${tenant}`);
await finish();
