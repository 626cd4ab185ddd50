// A person follows a link into the console, logs in at the example company of `dev`, and logs out. Each step reaches another node.
import assert from 'node:assert/strict';

import { PHONE, apply, at, check, ctl, finish, keys, newPage, site } from './kit.mjs';

const tenant = 'logins';
const picture = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 8 8"><circle cx="4" cy="4" r="4" fill="#0a7d55"/></svg>';
await ctl(`tenant create ${tenant} --name Example --wait`);
await apply({
  providers: [{
    id: 'example', title: 'the example company', issuer: at(0, '/people'), client_id: 'only1mcp', address: site,
    roles: { engineering: 'developer' },
  }],
  login_policies: [{ colour: '#0a7d55', logo: `data:image/svg+xml;base64,${Buffer.from(picture).toString('base64')}` }],
}, tenant);
const statuses = async () => (await ctl(`key list --tenant ${tenant}`)).filter((key) => key.label === 'Console').map((key) => key.status);

const page = await newPage();
const press = (name) => page.getByRole('button', { name, exact: true }).click();
await page.goto(site);
await check(page, 'login');
await page.getByLabel('API key').fill(keys.viewer.slice(0, -1));
await press('Log in');
await page.getByText('not a complete API key').waitFor();
await check(page, 'login-wrong-key');
await page.getByLabel('Tenant', { exact: true }).fill('Logins');
await press('Continue');
await page.getByRole('link', { name: 'Continue with the example company' }).waitFor();

const wanted = `${site}/console/${tenant}/me/logins`;
await page.goto(wanted);
await check(page, 'login-tenant');
assert(await page.locator('img.logo').evaluate((image) => image.naturalWidth > 0));
await page.getByRole('link', { name: 'Continue with the example company' }).click();
await page.getByRole('link', { name: 'Ann' }).click();
await page.waitForURL(wanted);
await page.getByRole('cell', { name: /Console/ }).first().waitFor();
assert.deepEqual(await statuses(), ['active']);
assert(!(await page.evaluate('document.cookie')).includes('only1mcp-console'));

await page.goto(`${site}/console/acme/people`);
await page.getByText('logged in to another tenant').waitFor();
await page.getByRole('link', { name: 'Go to your start page' }).click();
await press('Log out');
await page.getByText('You are logged out.').waitFor();
assert.deepEqual(await statuses(), ['revoked']);

await page.setViewportSize(PHONE);
await page.goto(`${site}/t/${tenant}/account`);
await press('Continue with the example company');
await page.getByRole('link', { name: 'Ann' }).click();
await page.getByRole('heading', { name: 'Your account' }).waitFor();
await check(page, 'login-account');
await finish();
