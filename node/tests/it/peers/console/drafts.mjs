// Input is neither lost nor altered: drafts, Back, secrets with several lines, concurrent edits, and an idle logout.
import assert from 'node:assert/strict';
import { PHONE, apply, check, ctl, dev, finish, logIn, site } from './kit.mjs';

const tenant = 'console-drafts', root = `${site}/console/${tenant}`;
await ctl(`tenant create ${tenant} --name Drafts --wait`);
const upstream = { id: 'disk', enabled: false, transport: { http: `${site}/first` }, headers: { 'X-Token': 'stored-hush' } };
await apply({
  principals: [{ id: 'ada' }, { id: 'bo', display_name: 'Bo Lind' }],
  grants: ['ada', 'bo'].map((principal) => ({ principal, role: 'admin' })),
  roles: [{ id: 'desk', permissions: ['AuditExport'] }],
  attributions: [{ id: 'principal/bo', cost_center: 'Research' }],
  upstreams: [upstream],
}, tenant);
const [adaKey, boKey] = await Promise.all(['ada', 'bo'].map(async (who) =>
  (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key));
const stored = async (kind, id) => (await ctl(`get ${kind} ${id} --tenant ${tenant}`)).record;

const page = await logIn(adaKey), other = await logIn(boKey);
const field = (name, at = page) => at.locator(`main [name="${name}"]`);
const shows = (content) => page.getByText(content).first().waitFor();
const restored = () => shows('Your unsaved input was restored.');
const drafts = () => page.evaluate('Object.keys(localStorage).filter((key) => key.includes("-draft ")).map((key) => localStorage[key]).join()');
async function press(name, at = page) {
  const target = at.getByRole('button', { name, exact: true }).or(at.getByRole('link', { name, exact: true }));
  await Promise.all([at.waitForEvent('load'), target.click()]);
}
async function paste(name, text) {
  await page.context().grantPermissions(['clipboard-write']);
  await field(name).focus();
  await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
  await page.keyboard.press('ControlOrMeta+V');
}
async function checkBothSizes(name) {
  const size = page.viewportSize();
  await check(page, name);
  await page.setViewportSize(PHONE);
  await check(page, `${name}-phone`);
  await page.setViewportSize(size);
}
async function logInAgain(key) {
  await page.getByLabel('API key').fill(key);
  await press('Log in');
}

// A draft with an added row survives Back and another page, and merges with what a colleague saved meanwhile.
const editRole = `${root}/records/role/desk/edit`;
await page.goto(editRole);
await field('description').fill('Mine');
await press('Add to Permissions');
await field('permissions.1').fill('ServerView');
await press('Review changes');
await page.goBack();
await restored();
await page.goto(`${root}/records`);
await other.goto(editRole);
await field('description', other).fill('Theirs');
await field('permissions.0', other).fill('CostViewOwn');
await press('Review changes', other);
await press('Save', other);
await page.goto(editRole);
await restored();
assert.equal(await field('permissions.1').inputValue(), 'ServerView');
await checkBothSizes('drafts-restored');
await press('Review changes');
assert.match(await page.locator('main').innerText(), /Bo Lind changed this role.*Keep mine\s+Mine\s+Keep theirs\s+Theirs/s);
await checkBothSizes('drafts-conflict');
await page.getByLabel('Keep mine').check();
await press('Review changes');
await press('Save');
const role = await stored('role', 'desk');
assert.deepEqual([role.description, role.permissions.sort(), await drafts()], ['Mine', ['CostViewOwn', 'ServerView'], '']);

// No secret of the form or of YAML reaches a draft.
await page.goto(`${root}/records/upstream/disk/edit`);
await field('headers.0.value').fill('typed-hush');
await press('Add to Headers');
assert.doesNotMatch(await page.content() + await drafts(), /-hush/);
await checkBothSizes('drafts-secret');
await page.reload();
await restored();
await press('YAML');
const yaml = await field('_yaml').inputValue();
assert.match(yaml, /X-Token: null/);
for (const secret of ['oauth: {client_secret: a-hush}', 'tls:\n    client_key: |\n      a-hush\n\n      b-hush', 'headers:\n    A: >\n      a-hush: x', 'headers:\n    A: a-hush']) {
  await field('_yaml').fill(`${yaml}  ${secret}\n  description: Kept\n`);
  assert.doesNotMatch(await drafts(), /-hush/);
}
await page.reload();
await restored();
assert.equal(await field('_yaml').inputValue(), `${yaml}  headers:\n    A: \${ENTER_SECRET_AGAIN}\n  description: Kept\n`);
await press('Cancel');
assert.equal(await drafts(), '');

// Neither an entered nor a stored secret follows a changed destination.
await page.goto(`${root}/records/upstream/disk/edit`);
await field('headers.0.value').fill('typed-hush');
await apply({ upstreams: [{ ...upstream, transport: { http: 'https://second.invalid/mcp' } }] }, tenant);
await press('Review changes');
await shows('This decides where the secret that you entered is sent.');
await press('Back to editing');
await page.getByLabel('Clear what I entered').check();
await field('transport.http').fill('https://third.invalid/mcp');
await press('Review changes');
await page.getByLabel('Keep mine').check();
await press('Review changes');
await shows('A stored secret is kept only while');
await press('Cancel');

// Pasted lines arrive as they are.
const lines = '-----BEGIN PRIVATE KEY-----\n  a b \n\nc\n-----END PRIVATE KEY-----\n';
const local = (value, args) => ({ upstreams: [{ id: 'local', enabled: false, transport: { stdio: { command: 'true', args, env: { KEY: value } } } }] });
await apply(local('old', ['x']), tenant);
await page.goto(`${root}/new/budget`);
await field('id').fill('left-behind');
await page.goto(`${site}/console/-/login`);
await logInAgain(dev.root_key);
await page.goto(`${root}/records/upstream/local/edit`);
await paste('transport.stdio.env.0.value', lines);
await field('transport.stdio.args.0').clear();
await paste('transport.stdio.args.0', 'one\n two');
await check(page, 'drafts-pasted');
for (const step of ['Review changes', 'Back to editing', 'YAML', 'Form', 'Review changes', 'Save']) await press(step);
assert.equal((await apply(local(lines, ['one\n two']), tenant, '--dry-run')).unchanged, 1);

// Another person in this browser gets no draft. Amounts are read as people type them, and references are offered.
await page.goto(`${root}/new/budget`);
await field('id').waitFor();
assert.equal(await field('id').inputValue(), '');
assert.equal(await field('amount').getAttribute('aria-required'), 'true');
for (const value of ['Research', 'disk', 'disk__*']) assert.equal(await page.locator(`datalist [value="${value}"]`).count(), 1, value);
await field('id').fill('all');
await field('amount').fill('1.000,50');
await press('Review changes');
await shows('Use a period before the decimals');
await checkBothSizes('drafts-amount');
await field('amount').fill('$1,000');
await press('Review changes');
await page.locator('ins', { hasText: /amount: '?1000/ }).waitFor();
await press('Cancel');

// Fields in a table, and a server's plain URL, are kept too.
for (const [path, selector, value] of [['tools', 'td input[type=text]', '0.25'], ['add-server', 'textarea', `${site}/mcp`]]) {
  await page.goto(`${root}/${path}`);
  await page.locator(selector).first().fill(value);
  await page.reload();
  await restored();
  assert.equal(await page.locator(selector).first().inputValue(), value);
  await press('Discard draft');
  assert.equal(await page.locator(selector).first().inputValue(), '');
}

// The note names a field that was not kept.
await page.locator('textarea').first().fill(`${site}/mcp?api_key=url-hush`);
assert.doesNotMatch(await drafts(), /-hush/);
await page.reload();
await shows(/Your input in “.+” was not kept/);
await press('Discard draft');

// A task asks before it causes an outage, keeps the input on the way back, and saves once.
await page.goto(`${root}/add-budget`);
await field('amount').fill('$2,000');
await press('Create budget');
await checkBothSizes('drafts-confirmation');
await press('Back to editing');
assert.equal(await field('amount').inputValue(), '$2,000');
await press('Create budget');
const saving = page.waitForRequest((request) => request.method() === 'POST');
await press('Save anyway');
const repeated = await page.evaluate(async ([url, body]) =>
  (await fetch(url, { method: 'POST', body: new URLSearchParams(body) })).text(), [(await saving).url(), (await saving).postData()]);
assert.match(repeated, /This form was already saved/);

// The warning offers to stay. After the session has ended, the login leads back to the form and its input.
await page.clock.install();
await page.goto(`${site}/console/-/login`);
await logInAgain(adaKey);
await page.goto(`${root}/models/-/new`);
await field('preset').selectOption('azure');
await field('key').fill('typed-hush');
await field('models').fill('a\nb');
await page.route('**/-/session', (route) => route.fulfill({ body: '100000' }));
await page.clock.fastForward('14:00');
await shows('You will be logged out in');
await check(page, 'drafts-expiry');
await page.unroute('**/-/session');
await page.getByRole('button', { name: 'Stay logged in' }).click();
await page.getByRole('dialog').waitFor({ state: 'hidden' });
await page.context().clearCookies();
await press('Add and test');
await logInAgain(adaKey);
await restored();
assert.deepEqual(await Promise.all(['preset', 'key', 'models'].map((name) => field(name).inputValue())), ['azure', '', 'a\nb']);

// Drafts expire, and end with a logout.
await page.clock.setSystemTime(Date.now() + 25 * 3_600_000);
await page.reload();
assert.equal(await drafts(), '');
await field('models').fill('c');
await press('Log out');
assert.equal(await drafts(), '');
await finish();
