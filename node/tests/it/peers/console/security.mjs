// An auditor follows a key's calls from the live tail to a proof, and an administrator revokes the key.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { ask, at, binary, check, coded, ctl, finish, folder, keys, logIn, openMenu, post, run, said, until } from './kit.mjs';

const [ID, NAME] = ['audited-bot', 'Audited Test Bot'];
const acme = (line, ...more) => ctl(line, ...more, '--tenant', 'acme');

await acme(`principal create ${ID} --kind service --display-name`, NAME);
await acme('role put audited-echo --permission ToolExecute(demo__echo)');
const { key, id: keyId } = await acme(`key create --principal ${ID} --label audited-key`);
const secondAuditor = await acme('key create --principal auditor --label audited-tail');
// Log time may lag by a second, and the explorer takes whole seconds.
await sleep(2200);
const beforeGrant = new Date(Date.now() - 1100).toISOString().slice(0, 19).replace(/:00$/, '');
await sleep(1100);
await acme(`grant create --principal ${ID} --role audited-echo --wait`);

const request = (name) => [at(2, '/mcp'), 'tools/call', { name, arguments: { text: 'hello' } }, { key }];
const button = (scope, name) => scope.getByRole('button', { name, exact: true });
const link = (scope, name) => scope.getByRole('link', { name, exact: true });

async function download(page, scope, name) {
  const [file] = await Promise.all([page.waitForEvent('download'), link(scope, name).click()]);
  const path = `${folder}/${file.suggestedFilename()}`;
  await file.saveAs(path);
  return path;
}

// The live tail, filtered by a part of the name.
const page = await logIn(keys.auditor);
await openMenu(page, 'Audit trail');
await link(page, 'Live tail').click();
await page.waitForURL(/audit\/live/);
await page.getByLabel('Person').fill('audited test');
await page.getByRole('combobox', { name: 'Show' }).selectOption('calls');
await page.waitForURL(/principal=/);
await page.locator('[data-live-status="Live"]').waitFor();
assert.equal(said(await ask(...request('demo__echo'))), 'hello');
await assert.rejects(ask(...request('demo__fail')), coded('no_permission'));
const rows = page.locator('tbody tr');
await until(async () => (await rows.count()) === 2);
assert.match(await rows.nth(0).innerText(), /Refused\s+Audited Test Bot tried to call demo__fail\s+No role allows this/);
assert.match(await rows.nth(1).innerText(), /Allowed\s+Audited Test Bot called demo__echo\s+Role audited-echo/);
await check(page, 'audit-live');

// Another node resumes after the last event that a browser has, and ends the stream with the viewer's key.
const [refusal, admission] = await rows.locator('td:last-child').allInnerTexts();
const headers = { authorization: `Bearer ${secondAuditor.key}`, 'last-event-id': admission };
const resumed = await fetch(at(3, await page.locator('[data-live]').getAttribute('data-live')), { headers });
let received = '';
for await (const text of resumed.body.pipeThrough(new TextDecoderStream())) {
  if (!received) await acme(`key revoke ${secondAuditor.id}`);
  received += text;
}
assert.deepEqual([...received.matchAll(/audit\/events\/(\d+)/g)].map((found) => found[1]), [refusal]);

// The search keeps the filter, and exports what it shows.
await link(page.getByRole('navigation', { name: 'Views of the audit trail' }), 'Search').click();
await page.waitForURL(/audit\?/);
await page.getByLabel('Outcome').selectOption('allowed');
await page.waitForURL(/outcome=allowed/);
assert.equal(await rows.count(), 1);
await check(page, 'audit-search');
await button(page, 'Export').click();
const csv = readFileSync(await download(page, page, 'Download CSV'), 'utf8').trim().split('\r\n');
assert.equal(csv.length, 2);
assert.match(csv[1], new RegExp(`^${admission},.*,${NAME},key:${keyId},.*demo__echo,success`));
await button(page, 'Close').click();

// From the side panel to the story, and from there to the proof.
const panel = page.locator('#panel');
await rows.getByRole('link').click();
await link(panel, 'Open the story').click();
await page.waitForURL(/audit\/calls/);
const story = page.locator('ol.story');
assert.match(await story.innerText(), new RegExp(`created key ${keyId}[^]*granted role audited-echo[^]*called demo__echo[^]*succeeded`));
assert.equal(await button(page, 'Revoke').count(), 0, 'an auditor changes nothing');
await check(page, 'audit-story');
await story.getByRole('link', { name: 'called demo__echo' }).click();
await link(panel, 'Open as a page').click();
await page.waitForURL(/audit\/events/);
await check(page, 'audit-event');
const [proof, signers] = [await download(page, page, 'Download proof'), await download(page, page, 'Download signing keys')];
assert.equal(JSON.parse(readFileSync(proof, 'utf8')).index, Number(admission));
await run(binary, ['audit', 'verify', '--proof', proof, '--keys', signers]);

// The explorer, now and before the grant.
await openMenu(page, 'Groups and roles', 'Access explorer');
await page.getByLabel('Tool', { exact: true }).fill('demo__echo');
await button(page, 'Apply').click();
await page.waitForURL(/tool=/);
const access = rows.filter({ hasText: NAME });
assert.match(await access.innerText(), /Allowed\s+audited-echo/);
await check(page, 'access-who');
await link(access, 'Why?').click();
await page.getByText(`${NAME} can call demo__echo.`).waitFor();
await page.getByLabel('As of (UTC)').fill(beforeGrant);
await button(page, 'Apply').click();
await page.getByText(`${NAME} could not call demo__echo.`).waitFor();

// A failed call is found by its key, although only its admission names that.
await acme('role put audited-fail --permission ToolExecute(demo__fail)');
await acme(`grant create --principal ${ID} --role audited-fail --wait`);
await (await post(at(2, '/mcp'), 'tools/call', { name: 'demo__fail', arguments: { reason: 'down' } }, { key })).text();
await until(async () => {
  await page.goto(page.url().replace(/\/acme\/.*/, `/acme/audit?outcome=failed&key=${keyId}`));
  return (await rows.count()) === 1;
});
assert.match(await rows.innerText(), /demo__fail/);

// An administrator disables and enables the account, and revokes the key, with two clicks each.
const admin = await logIn(keys.admin);
await openMenu(admin, 'People and login', 'API keys');
await admin.getByLabel('Key ID').fill(keyId);
await button(admin, 'Apply').click();
await admin.waitForURL(/key=/);
await check(admin, 'keys');
for (const [action, notice, works] of [['Disable owner', 'disabled', false], ['Enable owner', 'enabled', true], ['Revoke', 'revoked', false]]) {
  await button(admin, action).click();
  await button(admin.getByRole('dialog'), action).click();
  await admin.getByText(`is ${notice}. It is in effect on all nodes`).waitFor();
  const response = await post(...request('demo__echo'));
  assert.equal((await response.text()).includes('hello'), works, action);
}
assert.match(await admin.locator('tbody tr').innerText(), /audited-key[^]*Revoked/);
await finish();
