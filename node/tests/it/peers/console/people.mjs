// An administrator adds a service account, grants it a role, creates its key, finds it by keyboard, and revokes the role.
// Groups come from a real SCIM endpoint.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, check, ctl, finish, logIn, openMenu, said, site, until } from './kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'console-people', root = `${site}/console/${tenant}`;
const server = await serve(OLD, { tools: { build: () => text('built') } });
await ctl(`tenant create ${tenant} --name People --wait`);
await apply({
  principals: [{ id: 'ada', display_name: 'Ada Admin' }, { id: 'vic' }, { id: 'directory', kind: 'service' }],
  roles: [{ id: 'builder', name: 'Builder', permissions: ['ToolExecute(ci__*)'], inherits_from: ['viewer'] }],
  grants: [{ principal: 'ada', role: 'admin' }, { principal: 'vic', role: 'viewer' }],
  upstreams: [{ id: 'ci', transport: { http: server.url } }],
  providers: [{ id: 'own', type: 'password', address: at(1), roles: { Engineering: 'builder' }, scim_principal: 'directory' }],
}, tenant);
const [adaKey, vicKey, directoryKey] = await Promise.all(['ada', 'vic', 'directory'].map(async (who) =>
  (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key));
async function provision(kind, body) {
  const response = await fetch(at(1, `/t/${tenant}/scim/own/${kind}s`), {
    method: 'POST', headers: { authorization: `Bearer ${directoryKey}`, 'content-type': 'application/scim+json' },
    body: JSON.stringify({ schemas: [`urn:ietf:params:scim:schemas:core:2.0:${kind}`], ...body }),
  });
  assert.equal(response.status, 201);
  return (await response.json()).id;
}
const zoe = await provision('User', { userName: 'zoe@example.com', displayName: 'Zoë <i>Müller</i>', active: true });
const group = await provision('Group', { displayName: 'Engineering', members: [{ value: zoe }] });

const page = await logIn(adaKey), main = page.locator('main');
const follow = (name) => main.getByRole('link', { name }).first().click();
const press = (name, within = main) => within.getByRole('button', { name }).first().click();
const sees = (words) => main.getByText(words).first().waitFor();
const roles = async () => (await ctl(`grant list --tenant ${tenant} --principal release-bot`)).map(({ role }) => role);

await openMenu(page, 'People and login');
await check(page, 'people-list');
await follow('Add service account');
await page.getByLabel('ID', { exact: true }).fill('release bot');
await page.getByLabel('Name', { exact: true }).fill('Release robot');
await press('Add service account');
await sees('This is not a valid ID');
await check(page, 'people-add');
await page.getByLabel('ID', { exact: true }).fill('release-bot');
await press('Add service account');

await press('Grant role');
await page.getByRole('dialog').getByRole('combobox', { name: 'Role' }).selectOption('builder');
await press('Grant role', page.getByRole('dialog'));
await sees('Ada Admin');
assert.deepEqual(await roles(), ['builder']);

await follow('Create key');
await page.getByLabel('Name', { exact: true }).fill('Pipeline');
await press('Create key');
const key = await page.getByRole('group', { name: 'The new key' }).innerText();
const call = () => ask(at(1, '/mcp'), 'tools/call', { name: 'ci__build', arguments: {} }, { key });
assert.equal(said(await call()), 'built');
await follow('Done');
await sees('Pipeline');
assert.ok(!(await page.content()).includes(key), 'the key is shown once');

await page.keyboard.press('/');
await page.keyboard.type('ROBOT release');
await page.keyboard.press('Enter');
await sees('People and service accounts');
await check(page, 'people-search');
await page.keyboard.press('j');
await page.keyboard.press('Enter');
await page.getByRole('heading', { name: 'Release robot' }).waitFor();
await check(page, 'people-person');

await follow(/^builder$/);
for (const words of ['Call tools that match', 'Inherited from viewer', 'A SCIM group of own']) await sees(words);
await check(page, 'people-role');
await page.getByLabel('Select Release robot: builder').check();
await press('Revoke selected');
await press('Revoke 1 grant');
await until(async () => (await roles()).length === 0);

await page.goto(`${root}/groups`);
await check(page, 'people-groups');
await follow('Engineering');
await sees('1 member');
await follow('Zoë <i>Müller</i>');
await sees('Engineering');
const ids = async (...filter) => (await ctl(`principal list --tenant ${tenant}`, ...filter)).map(({ id }) => id);
assert.deepEqual([await ids('--search', 'MÜLLER zoë'), await ids('--group', group)], [[zoe], [zoe]]);
const [{ name, members }] = await ctl(`group list --tenant ${tenant} --principal ${zoe}`);
assert.deepEqual([name, members], ['Engineering', 1]);

await page.goto(`${root}/people/vic`);
await press('Invite');
await press('Invite', page.getByRole('dialog'));
assert.match(await page.getByRole('group', { name: 'Invitation link' }).innerText(), /\/invitation\?person=vic&secret=/);

// Excel on Windows saves this encoding.
await page.goto(`${root}/people`);
await follow('Import');
await check(page, 'people-import');
const buffer = Buffer.from('Email;Name;Cost center\r\njo@example.com;Jörg <b>;4711\r\n', 'latin1');
await page.getByLabel('CSV file').setInputFiles({ name: 'staff.csv', mimeType: 'text/csv', buffer });
await press('Preview');
await sees('Jörg <b>');
await check(page, 'people-import-preview');
assert.deepEqual(await ids('--search', 'Jörg'), []);
await press('Import');
await sees('Imported 2 changes');
assert.equal((await ids('--search', 'Jörg')).length, 1);

// The search shows a viewer upstreams, but no people.
const searchAsViewer = async (words) => (await fetch(`${root}/search?q=${words}`, { headers: { authorization: `Bearer ${vicKey}` } })).text();
assert.ok(!(await searchAsViewer('robot')).includes('release-bot'));
assert.ok((await searchAsViewer('ci')).includes('/upstreams/ci"'));
await finish();
