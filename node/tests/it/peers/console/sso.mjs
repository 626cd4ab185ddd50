// In an empty tenant, an administrator invites a person, connects a real OpenID provider, tests it and gives its groups roles.
// The invited people log in, and one decides an approval through its link.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { OLD, PHONE, apply, ask, at, check, coded, ctl, finish, kit, logIn, newPage, port, site } from './kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { eventually, place, trusting } from '../sinks/kit.mjs';
import * as real from '../sinks/real.mjs';

const tenant = 'console-sso', root = `${site}/console/${tenant}`, issuer = `http://127.0.0.1:${port(1) + 8}`;
const own = (line) => ctl(`${line} --tenant ${tenant}`);
await ctl(`tenant create ${tenant} --name Initech --wait`);
await apply({
  principals: [{ id: 'ada' }],
  roles: [{ id: 'hiring', name: 'Hiring', permissions: ['UserCreate'] }, { id: 'reading', name: 'Reading', permissions: ['ServerView'] }],
  grants: [{ principal: 'ada', role: 'admin' }],
}, tenant);
const keyOf = async (who) => (await own(`key create --wait --principal ${who}`)).key;
const key = await keyOf('ada'), page = await logIn(key);
const follow = (name, on = page) => on.locator('main').getByRole('link', { name, exact: true }).first().click();
const press = (name, on = page) => on.getByRole('button', { name, exact: true }).click();
const sees = (words, on = page) => on.locator('main').getByText(words).first().waitFor();
const fact = (name) => page.locator(`dt:text-is("${name}") + dd`).innerText();
const box = (role, on = page) => on.getByLabel(role, { exact: true });
const openGroup = (name, on = page) => on.goto(`${root}/group?name=${name}`);
const rolesOf = async (who) => (await own(`grant list --principal ${who}`)).map(({ role }) => role).sort();

/** When pictures are taken, also on a phone. */
async function checkBoth(name, on = page) {
  const size = on.viewportSize();
  await check(on, name);
  if (!process.env.ONLY1MCP_PICTURES) return;
  await on.setViewportSize(PHONE);
  await check(on, `${name}-phone`);
  await on.setViewportSize(size);
}
async function saveGroup(on = page) {
  await press('Save group', on);
  await sees('The group was saved', on);
}
async function invite(email, label) {
  await page.goto(`${root}/invite`);
  await page.getByLabel('Email address').fill(email);
  await page.getByLabel(/^Role/).selectOption({ label });
  await press('Send invitation');
}
const invitation = () => page.getByRole('group', { name: 'Invitation link' }).innerText();
async function atProvider(name, on = page) {
  await on.locator('[name=login]').fill(name);
  await on.locator('[name=password]').fill('any');
  await press('Sign-in', on);
  await press('Continue', on);
}

// Without a provider or a mail server.
await invite('Pat+x@guest.example', 'Developer');
const pat = await newPage();
await pat.goto(await invitation());
await checkBoth('invite-done');
await pat.getByLabel('New password').fill('seven green lanterns');
await press('Set the password', pat);
await sees('You are logged in', pat);
await invite('pat+x@guest.example', 'Administrator');
await sees('already exists');
assert.deepEqual(await rolesOf('pat+x@guest.example'), ['developer']);

await page.goto(`${root}/sso`);
await checkBoth('sso-list');
await follow('SAML 2.0');
await page.getByLabel('Gateway address').fill('https://mcp.example.com/');
await sees(`https://mcp.example.com/t/${tenant}/saml/sso`);
await checkBoth('sso-saml');
await follow('Cancel');
await follow('OpenID Connect');
const back = `${site}/t/${tenant}/login/sso`;
await sees(back);
await checkBoth('sso-add');
const peer = spawn(process.execPath, [`${import.meta.dirname}/../provider.mjs`, `${kit}/oidc-provider`, new URL(issuer).port, back]);
process.on('exit', () => peer.kill());
await once(peer.stdout, 'data');
await fetch(`${issuer}/people/ann?groups=engineering,開発`);
await page.getByLabel('Issuer URL').fill(issuer);
await page.getByLabel('Client ID').fill('gateway');
await page.getByLabel('Client secret').fill('wrong');
await press('Save and test login');
await sees('rejects this client_id and client_secret');
await checkBoth('sso-problems');

await follow('Edit settings');
await sees(back);
await page.getByLabel('Client secret').fill('secret');
await check(page, 'sso-settings');
const counts = () => Promise.all(['principal', 'grant', 'key'].map(async (kind) => (await own(`${kind} list`)).length));
const before = await counts();
await press('Save and test login');
await atProvider('ann');
await sees('Test login succeeded');
assert.deepEqual([await fact('Email'), await fact('Groups')], ['ann@acme.example', 'engineering, 開発']);
await checkBoth('sso-result');
assert.deepEqual(await counts(), before);
const colleague = await logIn(key);
await colleague.goto(page.url());
await sees('started in another session', colleague);
for (const [group, roles] of [['engineering', ['Developer', 'Hiring']], ['開発', ['Viewer']]]) {
  await openGroup(group);
  for (const role of roles) await box(role).check();
  await saveGroup();
}

const smtp = await real.smtp(place);
await apply({ senders: [{ id: 'mail', url: smtp.url, user: smtp.user, password: smtp.password, from: 'gate@example.com', ...trusting }] }, tenant);
await invite('bob@acme.example', 'Administrator');
await sees('was sent by email');
await eventually(() => assert(smtp.mails()[0].text.includes(`${site}/t/${tenant}/account`)));
await smtp.kill();
const bob = await newPage();
await bob.goto(await invitation());
await press('Continue with Single sign-on', bob);
await atProvider('bob', bob);
await sees('You are logged in', bob);
assert.deepEqual(await rolesOf('bob@acme.example'), ['admin']);
await invite('guest@other.example', 'Viewer');
await sees('trusted only for acme.example');
await press('Back to editing');
await page.getByLabel('Password or passkey').check();
await checkBoth('invite');
await press('Send invitation');
assert.match(await invitation(), /secret=/);

// A member has the roles of her groups. Edits from an older page merge.
const ann = await newPage();
await ann.goto(`${root}/invite`);
await follow('Continue with Single sign-on', ann);
await atProvider('ann', ann);
await ann.getByLabel('Email address').fill('new@acme.example');
await press('Add person', ann);
await sees('The person was added', ann);
for (const on of [page, colleague]) await openGroup('engineering', on);
await box('Reading').check();
await saveGroup();
await box('Hiring', colleague).uncheck();
await saveGroup(colleague);
assert.deepEqual((await own('role show group-engineering')).inherits_from, ['developer', 'reading']);
assert.equal((await ann.goto(`${root}/sso/sso/test`)).status(), 403);

// The link of an approval, with a session and without one.
const done = () => text('done'), server = await serve(OLD, { tools: { drop: done, read: done, wipe: done } });
await apply({
  upstreams: [{ id: 'db', transport: { http: server.url } }],
  restrictions: [{ id: 'ask', tools: 'db__drop', everyone: true, require_approval: true }],
}, tenant);
const call = ask(at(1, '/mcp'), 'tools/call', { name: 'db__drop', arguments: { table: 'orders' } }, { key: await keyOf('ann@acme.example') });
const { id, link } = await call.then(assert.fail, (error) => error.data.approval);
await page.goto(link);
assert.equal(page.url(), `${root}/approvals/${id}`);
await checkBoth('approval');
await bob.goto(`${link}?console=no`);
await press('Continue with Single sign-on', bob);
await sees('orders', bob);
await checkBoth('approval-without-console', bob);
await bob.goto(link);
await follow('Continue with Single sign-on', bob);
await bob.waitForURL(page.url());
await bob.getByLabel('Comment').fill('Agreed');
await press('Approve', bob);
await sees('You approved', bob);
await ann.goto(link);
await sees('Make the call again', ann);

// Rules that name a role hold for those who have it through their group's role.
const byAnn = async (name) => ask(at(1, '/mcp'), 'tools/call', { name, arguments: {} }, { key: await keyOf('ann@acme.example') });
await apply({
  denies: [{ id: 'no', subject: { role: 'developer' }, tools: 'db__wipe' }],
  restrictions: [
    { id: 'only', tools: 'db__read', allowed_roles: ['developer'] },
    { id: 'ask', tools: 'db__drop', everyone: true, require_approval: true, approvers: { roles: ['developer'] } },
  ],
}, tenant);
await byAnn('db__read');
await assert.rejects(byAnn('db__wipe'), coded('explicit_deny'));
const ofAda = ask(at(1, '/mcp'), 'tools/call', { name: 'db__drop', arguments: {} }, { key });
await ann.goto(await ofAda.then(assert.fail, (error) => error.data.approval.link));
await sees('Your decision', ann);
await apply({ login_policies: [{ id: 'default', mfa_roles: ['developer'] }] }, tenant);
await assert.rejects(byAnn('db__read'), coded('mfa_required'));
await ann.reload();
await sees('not open to you', ann);
await finish();
