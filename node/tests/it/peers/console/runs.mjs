// A developer and an administrator see a tree of runs, watch its spend grow, and stop it.
import assert from 'node:assert/strict';
import { OLD, PHONE, apply, ask, at, check, ctl, finish, logIn, post, site } from './kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'console-runs', server = await serve(OLD, { tools: { read: () => text('read') } });
await ctl(`tenant create ${tenant} --name Runs --wait`);
await apply({
  principals: [{ id: 'ada' }, { id: 'dev' }], grants: [{ principal: 'ada', role: 'admin' }, { principal: 'dev', role: 'developer' }],
  upstreams: [{ id: 'wiki', transport: { http: server.url } }], prices: [{ id: 'read', tools: 'wiki__read', lines: [{ meter: 'call', price: 2 }] }],
}, tenant);
const keyOf = async (who) => (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key;
async function start(subject_token, name) {
  const body = new URLSearchParams({ grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange', subject_token, name, budget_usd: 5 });
  return (await (await fetch(at(1, `/t/${tenant}/token`), { method: 'POST', body })).json()).access_token;
}
const [ada, developer] = [await keyOf('ada'), await keyOf('dev')];
const top = await start(developer, '<b>triage</b>'), child = await start(top, 'reviewer');
const call = [at(1, '/mcp'), 'tools/call', { name: 'wiki__read' }];

for (const [key, path, name, run, viewport] of [[developer, 'me/runs', 'reviewer', child, PHONE], [ada, 'runs', '<b>triage</b>', top]]) {
  const page = await logIn(key, viewport), row = page.getByRole('row').filter({ hasText: name });
  await page.goto(`${site}/console/${tenant}/${path}`);
  await page.locator('.nested').getByText('reviewer').waitFor();
  await ask(...call, { key: run });
  await row.getByText(run === top ? '4.00 of 5.00 USD' : '2.00 of 5.00 USD').waitFor();
  await check(page, path.replace('/', '-'));
  await row.getByRole('button', { name: 'Stop' }).first().click();
  await page.getByRole('dialog').getByRole('button', { name: 'Stop' }).click();
  await row.getByText('Ended').waitFor();
  assert.equal((await post(...call, { key: run })).status, 401);
}
await finish();
