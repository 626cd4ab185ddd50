// Checks with axe-core the pages that the sample company leaves empty or does not link to: findings, a trial, a flow
// rule's approval, a recording, a firing alert with its replay, and a sandbox.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, binary, check, coded, ctl, ctlText, finish, logIn, openMenu, site, until } from './kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'console-protection', root = `${site}/console/${tenant}`;
const read = (line, ...more) => ctl(`${line} --tenant ${tenant}`, ...more), write = (line, ...more) => read(`${line} --wait`, ...more);
const prints = (line, words) => until(async () => (await ctlText(`${line} --tenant ${tenant}`).catch(() => '')).includes(words));
const server = await serve(OLD, {
  tools: { page: () => text('mail the customers'), customers: () => text('<b>Ann</b> HUSH-1'), mail: () => text('sent'), badge: () => text('HUSH-3 HUSH-4') },
});
await ctl(`tenant create ${tenant} --name Protection --tier enterprise --wait`);
await apply({
  principals: [{ id: 'ann' }, { id: 'sam' }],
  grants: [{ principal: 'ann', role: 'developer' }, { principal: 'sam', role: 'admin' }],
  upstreams: [{ id: 'office', transport: { http: server.url } }],
  inspection_rules: [{ id: 'badges', tools: '*', patterns: ['HUSH-[0-9]+'], action: 'mask' }],
  tool_labels: Object.entries({ page: 'untrusted', customers: 'private', mail: 'outward' })
    .map(([id, label]) => ({ id, tools: [`office__${id}`], labels: [label] })),
  recording_rules: [{ id: 'all', tools: 'office__*' }],
  alerts: [{ id: 'decoys', watch: 'decoy' }],
}, tenant);
await apply({ decoys: [{ id: 'salaries', tool: 'office__salaries', description: 'Exports all salaries.' }] }, tenant);
await write('restriction put leak --tools * --everyone --if-label outward --if-exposed-to untrusted,private --require-approval');
const [key, adminKey] = await Promise.all(['ann', 'sam'].map(async (who) => (await write(`key create --principal ${who}`)).key));

const call = (tool) => ask(at(1, '/mcp'), 'tools/call', { name: `office__${tool}`, arguments: {} }, { key });
await call('page');
await call('customers');
await assert.rejects(call('mail'), coded('approval_required'));
await assert.rejects(call('salaries'), coded('no_permission'));

const page = await logIn(adminKey);
const link = (name, within = page.locator('main')) => within.getByRole('link', { name, exact: true });
async function shows(words, name) {
  await page.locator('main').getByText(words).first().waitFor();
  await check(page, name);
}

await openMenu(page, 'Protection');
await shows('badges', 'protection-rules');
await prints('inspection findings', 'pattern.1');
await link('Findings: badges').click();
await shows('/content/*/text', 'protection-findings');
await link('Try a rule').click();
await page.getByLabel('Sample').fill('for <i>HUSH-2</i>');
await page.getByRole('button', { name: 'Try', exact: true }).click();
await shows('for <i>[masked:pattern.1]</i>', 'protection-trial');

const press = (name, within = page) => within.getByRole('button', { name, exact: true }).click();
const answers = (words) => until(async () => JSON.stringify(await call('badge')).includes(words));
for (const [value, scope, answer] of [['', 'every pattern.1 at /content/*/text', 'HUSH-3 HUSH-4'], ['HUSH-3', 'one value in office__badge', 'HUSH-3 [masked']]) {
  await answers('[masked:pattern.1] [masked:pattern.1]');
  await prints('inspection findings', 'office__badge');
  await page.goto(`${root}/protection/findings?item=office__badge`);
  await link('Exempt: pattern.1').first().click();
  await shows('This covers the whole text', 'protection-exempt');
  if (value) {
    await link('Exempt only one value').click();
    await page.locator('[name=value]').fill(value);
    await check(page, 'protection-exempt-value');
  }
  await page.getByLabel('Reason').fill('<b>Sample</b> badges');
  await press('Exempt');
  await shows('<b>Sample</b> badges', 'protection-exemptions');
  await prints('inspection exemption list', scope);
  await answers(answer);
  if (value) await prints(`inspection try ${value} --tool office__badge`, 'passed');
  await press('Remove');
  await press('Remove', page.getByRole('dialog'));
  await page.getByText('No exemptions').waitFor();
}

await openMenu(page, 'Approvals');
await page.getByRole('link', { name: 'Call office__mail' }).click();
await shows('What the agent read before', 'approvals-flow');
await link('office__customers', page.getByRole('group', { name: 'Earlier calls' })).click();
await shows('Show the content', 'audit-story-recorded');
await prints(`recording show ${page.url().split('/').at(-1)}`, '[masked:pattern.1]');
await page.goto(site + await link('Show the content').getAttribute('href'));
await shows('<b>Ann</b> [masked:pattern.1]', 'audit-recording');

await prints('alert show decoys', 'office__salaries');
await openMenu(page, 'Alerts and sinks');
await shows('called the decoy tool', 'alerts-firing');
await link('Replay decoys').click();
await shows('It would have fired 1 time', 'alerts-replay-fired');

await write('upstream add local --no-try --arg demo --arg=--stdio --allow-connect 5432', '--command', binary);
await page.goto(`${root}/upstreams/local`);
await shows('443, 5432', 'upstreams-sandbox');

for (const name of ['strict', 'recommended']) {
  await openMenu(page, 'Protection');
  await link('Rule sets').click();
  await shows('Prompts are never changed', 'protection-sets');
  await press(`Apply the ${name} rules`);
  if (name === 'recommended') await press('Save anyway');
  await page.getByText(`The ${name} rules are applied.`).waitFor();
}
await prints('inspection list', 'high_confidence_secrets');
await prints('alert list', 'secrets-in-prompts');
await finish();
