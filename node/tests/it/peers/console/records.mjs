// An administrator creates a deny rule in the form, sees which past calls it would have refused, edits it as YAML while
// somebody else changes it, and deletes it. Then the secrets of an upstream and a webhook.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, check, ctl, ctlText, finish, logIn, openMenu, said, site, until } from './kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'console-records', root = `${site}/console/${tenant}`;
const server = await serve(OLD, { tools: { read: () => text('read'), erase: () => text('erased') } });
await ctl(`tenant create ${tenant} --name Records --wait`);
await apply({
  principals: [{ id: 'ada' }, { id: 'dev', display_name: 'Devi <b>Rao</b>' }],
  grants: [{ principal: 'ada', role: 'admin' }, { principal: 'dev', role: 'developer' }],
  upstreams: [{ id: 'disk', transport: { http: server.url }, headers: { 'X-Token': 'stored-hush' } }],
}, tenant, '--source', 'platform-repo');
const [adaKey, devKey] = await Promise.all(['ada', 'dev'].map(async (who) =>
  (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key));
const call = (name) => ask(at(2, '/mcp'), 'tools/call', { name, arguments: {} }, { key: devKey });
const stored = async (kind, id) => (await ctl(`get ${kind} ${id} --tenant ${tenant}`)).record;
for (const name of ['erase', 'erase', 'read']) await call(`disk__${name}`);

const page = await logIn(adaKey), main = page.locator('main');
const field = (name) => main.getByRole('textbox', { name, exact: true }).or(main.getByRole('combobox', { name, exact: true })).or(main.getByLabel(name, { exact: true }));
const shows = (content) => main.getByText(content).first().waitFor();
async function press(name, role = 'button') {
  await Promise.all([page.waitForEvent('load'), main.getByRole(role, { name, exact: true }).click()]);
}

// Create, with a mistake on the way, and a detour through YAML.
await openMenu(page, 'Advanced');
await main.getByRole('link', { name: /^Deny rules/ }).click();
await press('New deny rule', 'link');
await field('ID').fill('no-erase');
await press('Review changes');
assert.equal(await field('Tools').getAttribute('aria-invalid'), 'true');
await field('Tools').fill('disk__erase');
await main.getByText('Only for matching calls').click();
await field('Upstreams 1').fill('other');
await press('Add to Upstreams');
await field('Upstreams 2').fill('disk');
await press('Remove Upstreams 1');
await check(page, 'records-form');
await press('YAML');
assert.match(await field('Record as YAML').inputValue(), /tools: disk__erase.*upstreams:\s+- disk\n/s);
await press('Form');
await field('Tools').press('Enter');
await main.locator('ins', { hasText: 'tools: disk__erase' }).waitFor();
const affected = main.getByRole('group', { name: 'Affected calls' }).locator('tbody tr');
assert.match(await affected.innerText(), /Devi <b>Rao<\/b>\s+disk__erase\s+Allowed\s+Refused.*\s2\s/s);
await check(page, 'records-review');
assert.equal(said(await call('disk__erase')), 'erased', 'a review changes nothing');

const saving = page.waitForRequest((request) => request.postData()?.includes('_op=save'));
await press('Save');
await shows('The deny rule was created.');
await assert.rejects(call('disk__erase'));
const { revision } = await ctl(`get deny no-erase --tenant ${tenant}`);
const repeated = await page.evaluate(async ([url, body]) =>
  (await fetch(url, { method: 'POST', body: new URLSearchParams(body) })).text(), [(await saving).url(), (await saving).postData()]);
assert.match(repeated, /was already created/);
assert.equal((await ctl(`get deny no-erase --tenant ${tenant}`)).revision, revision);
await check(page, 'records-record');

// Edit as YAML, while somebody else changes the rule.
await press('Edit', 'link');
await press('YAML');
const yaml = await field('Record as YAML').inputValue();
await field('Record as YAML').fill(yaml.replace('tools: disk__erase', 'tool: disk__read'));
await press('Review changes');
await shows('did you mean "tools"?');
await check(page, 'records-yaml');
await field('Record as YAML').fill((await field('Record as YAML').inputValue()).replace('tool:', 'tools:'));
await press('Review changes');
await apply({ denies: [{ ...await stored('deny', 'no-erase'), description: 'Theirs' }] }, tenant);
await press('Save');
await shows('Your changes were merged');
assert.equal((await stored('deny', 'no-erase')).tools, 'disk__erase');
await press('Save');
assert.equal((await stored('deny', 'no-erase')).description, 'Theirs');
await assert.rejects(call('disk__read'));

await press('Delete', 'link');
await shows('Would be allowed');
await press('Delete');
await shows('No deny rules yet');
await until(() => call('disk__read').then(() => true, () => false));

// A stored secret is kept and never shown. One that is entered appears in no YAML or diff.
await page.goto(`${root}/records/upstream?q=DISK`);
await shows('platform-repo');
await page.goto(`${root}/records/upstream/disk/edit?return=records`);
await shows('managed by the files of system/platform-repo');
await press('Add to Headers');
await field('Headers 2, name').fill('X-Second');
await field('Headers 2, value').fill('typed-hush');
await check(page, 'records-upstream');
await press('YAML');
assert.doesNotMatch(await field('Record as YAML').inputValue(), /hush/);
await press('Review changes');
await main.locator('ins', { hasText: 'X-Second: (new secret)' }).waitFor();
assert.doesNotMatch(await main.textContent(), /hush/);
assert.doesNotMatch(await page.content(), /(stored|typed)-hush/);
await press('Save');
assert.equal(page.url(), `${root}/records`);
const headers = { 'X-Token': 'stored-hush', 'X-Second': 'typed-hush' };
const same = await apply({ upstreams: [{ id: 'disk', transport: { http: server.url }, headers }] }, tenant, '--dry-run');
assert.equal(same.unchanged, 1, JSON.stringify(same));

await page.goto(`${root}/new/webhook?id=ops&url=${encodeURIComponent('https://hooks.invalid/ops')}&disabled=true`);
await press('Review changes');
await shows('nothing to replay');
await press('Save');
await shows(/^whsec_/);
await press('Continue', 'link');
assert.doesNotMatch(await page.content() + await ctlText(`get webhook ops --tenant ${tenant}`), /whsec_/);

// A developer may read upstreams, and gets no control to change one.
const reader = (path) => fetch(`${root}/${path}`, { headers: { authorization: `Bearer ${devKey}` } });
assert.doesNotMatch(await (await reader('records')).text(), /records\/deny/);
assert.doesNotMatch(await (await reader('records/upstream/disk')).text(), /\/delete"/);
assert.equal((await reader('new/deny')).status, 403);
await finish();
