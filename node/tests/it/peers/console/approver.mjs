// An approver on a phone: a parked call is read and approved, and requests for access are made, rejected and withdrawn.
import assert from 'node:assert/strict';
import { OLD, PHONE, apply, ask, at, check, coded, ctl, finish, logIn, openMenu, said, site } from './kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'console-approver', root = `${site}/console/${tenant}`;
const server = await serve(OLD, { tools: { drop: ({ table }) => text(`dropped ${table}`) } });
const approvers = { roles: ['lead'] };
await ctl(`tenant create ${tenant} --name Approvals --wait`);
await apply({
  principals: [{ id: 'ann', display_name: 'Ann <b>Asker</b>' }, { id: 'lee', display_name: 'Lee Lead' }],
  roles: [
    { id: 'lead' }, { id: 'dba', permissions: ['ToolExecute(db__*)'] },
    { id: 'reader', description: 'Reads everything', permissions: ['GlobalRead'], inherits_from: ['viewer'] },
  ],
  grants: [{ principal: 'ann', role: 'dba' }, { principal: 'lee', role: 'lead' }],
  upstreams: [{ id: 'db', transport: { http: server.url } }],
  restrictions: [{ id: 'drops', tools: 'db__drop', everyone: true, require_approval: true, approvers, description: 'Drops cannot be undone' }],
  access_offers: [
    { id: 'more', roles: ['reader'], tools: ['logs__*'], approvers, for_max: '4h' },
    { id: 'glass', askers: ['dba'], roles: ['viewer'], approvers, for_max: '2h', break_glass: true },
  ],
}, tenant);
const [annKey, leeKey] = await Promise.all(['ann', 'lee'].map(async (who) =>
  (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key));
const [ann, lee] = await Promise.all([logIn(annKey, PHONE), logIn(leeKey, PHONE)]);

const press = (page, name, within = page) => within.getByRole('button', { name, exact: true }).click();
const sees = (page, words) => page.locator('main').getByText(words).first().waitFor();
const open = async () => (await ctl(`approval list --tenant ${tenant}`)).map(({ wanted, status }) => `${wanted} ${status}`);

// A call waits, and runs once it is approved.
const call = () => ask(at(1, '/mcp'), 'tools/call', { name: 'db__drop', arguments: { table: 'orders', note: 'a\u202eb<i>' } }, { key: annKey });
await assert.rejects(call(), coded('approval_required'));
await openMenu(lee, 'Approvals');
await sees(lee, 'Ann <b>Asker</b>');
await check(lee, 'approvals-inbox');
await lee.getByRole('link', { name: 'Call db__drop' }).click();
assert.match(await lee.getByRole('group', { name: 'Arguments' }).innerText(), /"table": "orders",\s+"note": "a\\u202eb<i>"/);
await sees(lee, 'invisible characters');
await sees(lee, 'Drops cannot be undone');
await check(lee, 'approvals-call');
await ann.goto(lee.url());
await sees(ann, 'waiting for an approver');
assert.equal(await ann.getByRole('button', { name: 'Approve' }).count(), 0);
await lee.getByLabel('Comment').fill('Archived last week');
await press(lee, 'Approve');
await sees(lee, 'You approved the request');
assert.equal(said(await call()), 'dropped orders');
assert.equal((await ann.reload()).status(), 404, 'the approval is used up');

// A role is requested, and rejected with a comment that the requester sees.
await ann.goto(`${root}/me/access`);
await check(ann, 'approvals-offers');
await ann.getByRole('link', { name: 'reader', exact: true }).click();
await ann.getByLabel('Duration').selectOption({ label: '2 hours' });
await ann.getByLabel('Reason').fill('Quarterly\nreview');
await check(ann, 'approvals-ask');
await press(ann, 'Send request');
await sees(ann, 'waiting for an approver');
await lee.reload();
await lee.getByRole('link', { name: 'Role reader for 2 hours' }).click();
for (const words of ['Quarterly review', 'Read all records', 'See every tool']) await sees(lee, words);
await lee.getByLabel('Comment').fill(' ');
await press(lee, 'Reject');
await sees(lee, 'Say why you approve or reject this.');
await lee.getByLabel('Comment').fill('Use the monthly report');
await press(lee, 'Reject');
await sees(lee, 'You rejected the request');
await ann.reload();
await sees(ann, 'Use the monthly report');
assert.deepEqual(await open(), ['reader refused']);

// A link names a tool. One that is offered fills the form, and for another the page says whom to ask.
await ann.goto(`${root}/me/access?tool=payroll__export`);
await sees(ann, 'Ask an administrator');
await ann.goto(`${root}/me/access?tool=logs__tail`);
await ann.getByLabel('Reason').fill('Incident');
await press(ann, 'Send request');
await sees(ann, 'Access to logs__tail');
await press(ann, 'Withdraw request');
await press(ann, 'Withdraw request', ann.getByRole('dialog'));
await sees(ann, 'The request is withdrawn');

await ann.goto(`${root}/me/access?break_glass=viewer`);
await ann.getByLabel('Reason').fill('Outage');
await press(ann, 'Take the role now');
await sees(ann, 'You have the role');
assert.deepEqual(await open(), ['reader refused', 'viewer granted']);
await finish();
