// Each tool has another obstacle. Explain, the explorer and My tools must agree with real calls, before and after them.
import assert from 'node:assert/strict';

import { serve, text, tool } from '../mcp/server.mjs';
import { OLD, PHONE, apply, ask, at, check, ctl, ctlText, finish, logIn, site, until } from './kit.mjs';

const TENANT = 'console-explain';
const own = (line, ...more) => ctl(`${line} --tenant ${TENANT}`, ...more);

/** The tool, the predicted status, the reason of a real refusal, and the badge. */
const CASES = [
  ['plain', 'allowed', '', 'Allowed'],
  ['spent', 'refused', 'budget_exceeded', 'Limit reached'],
  ['rated', 'refused', 'budget_exceeded', 'Limit reached'],
  ['unpriced', 'refused', 'no_price', 'No price'],
  ['health', 'refused', 'agreement_required', 'Blocked'],
  ['changed', 'refused', 'tool_changed'],
  ['off', 'refused', 'tool_disabled'],
  ['denied', 'refused', 'explicit_deny'],
  ['inspected', 'conditional', 'content_not_allowed', 'Conditions apply'],
  ['purposed', 'conditional', 'purpose_required', 'Conditions apply'],
  ['outward', 'conditional', 'explicit_deny', 'Conditions apply'],
];
const answering = (definition) => tool({ description: 'Works on a ticket.', ...definition }, () => text('done'));
const tools = Object.fromEntries([...CASES.map(([name]) => name), 'approved'].map((name) => [name, answering()]));
const server = await serve(OLD, { tools });

await ctl(`tenant create ${TENANT} --tier professional`);
await apply({
  catalogues: [{ id: 'default', pin_tools: true }],
  roles: [{ id: 'agent', permissions: ['ToolExecute(desk__*)', 'ModelUse(*)'] }],
}, TENANT);
const [boss, key] = await Promise.all([['boss', 'Boss', 'admin'], ['ann', 'Ann', 'agent']].map(async ([id, name, role]) => {
  await own(`principal create ${id} --kind service --display-name ${name}`);
  await own(`grant create --principal ${id} --role ${role}`);
  return (await own(`key create --principal ${id} --wait`)).key;
}));
await apply({
  upstreams: [{ id: 'desk', transport: { http: server.url }, disabled_tools: ['off'] }],
  budgets: [
    { id: 'one', measure: 'calls', period: 'total', amount: 1, scope: { tools: 'desk__spent' } },
    { id: 'money', measure: 'cost', period: 'month', amount: 100, scope: { tools: 'desk__unpriced' } },
    { id: 'models', measure: 'tokens', period: 'month', amount: 1, scope: { upstream: 'demo-model' } },
  ],
  restrictions: [
    { id: 'slowly', tools: 'desk__rated', everyone: true, rate_limit: '1/day' },
    { id: 'four-eyes', tools: 'desk__approved', everyone: true, require_approval: true, approvers: { roles: ['admin'] } },
  ],
  tool_labels: [{ id: 'web', tools: ['desk__plain'], labels: ['untrusted'] }],
  denies: [
    { id: 'never', tools: 'desk__denied', subject: 'everyone' },
    { id: 'leaks', tools: 'desk__outward', subject: 'everyone', when: { exposed_to: ['untrusted'] } },
  ],
  inspection_rules: [{ id: 'code-words', tools: 'desk__inspected', patterns: ['bluebird'], action: 'refuse' }],
  data_declarations: [
    { id: 'patients', data_class: 'phi_data', tools: ['desk__health'] },
    { id: 'customers', data_class: 'personal_data', tools: ['desk__purposed'], purposes: ['support'], require_purpose: true },
  ],
  decoys: [{ id: 'salaries', tool: 'desk__salaries', description: 'Exports salaries.' }],
  alerts: [{ id: 'budgets', watch: 'budget' }],
}, TENANT);

/** Returns the data of the refusal, if there is one. */
const call = (name, signal) => ask(at(1, '/mcp'), 'tools/call', { name: `desk__${name}`, arguments: { text: 'bluebird' } }, { key, signal })
  .then((result) => (result.isError ? assert.fail(JSON.stringify(result)) : { code: '' }), (error) => error.data);
const predict = async (name) => (await own(`decide explain --principal ann --tool desk__${name}`)).verdict.outlook;
const recall = async (decision) => {
  let found;
  await until(async () => (found = await own(`decide explain --call ${decision}`).catch(() => null)));
  return found.verdict;
};

for (const name of ['spent', 'rated']) {
  assert.deepEqual([(await predict(name)).status, (await call(name)).code], ['allowed', '']);
  await until(async () => (await predict(name)).limits.some(({ used, amount }) => used === amount));
}
tools.changed = answering({ annotations: { readOnlyHint: true } });
tools.plain = answering({ description: 'Other words do not stop it.' });
await until(async () => {
  server.tell('tools/list_changed');
  await ask(at(1, '/mcp'), 'tools/list', {}, { key });
  return (await own('upstream tools diff desk')).tools.length === 2;
});

const decisions = {};
for (const [name, status, reason] of CASES) {
  const outlook = await predict(name), real = await call(name);
  assert.deepEqual([name, outlook.status, outlook.reason, real.code], [name, status, status === 'refused' ? reason : '', reason]);
  if (!reason) continue;
  const past = await recall(decisions[name] = real.decision);
  assert.deepEqual([past.allowed, past.outlook.status, past.outlook.reason, past.outlook.recorded], [false, 'refused', reason, true]);
}
assert.equal((await recall(decisions.inspected)).outlook.rule, 'inspection:code-words');
assert.match((await recall(decisions.outward)).outlook.conditions[0], /deny leaks/);
assert.equal((await predict('approved')).status, 'needs_approval');
assert.equal((await predict('salaries')).reason, 'decoy_tool');
assert.match(await ctlText(`decide explain --tenant ${TENANT} --principal ann --tool desk__spent`), /^the call would be refused.*budget\/one +- +1 +1 +calls/s);
assert.match(await ctlText(`decide what-can --tenant ${TENANT} --principal ann`), /desk__unpriced +refused: no_price/);

// Refusals that are folded into one event have its id.
let flood;
await until(async () => (flood = new Set((await Promise.all(Array.from({ length: 40 }, () => call('denied')))).map((one) => one.decision))).size < 40);
for (const decision of flood) assert.equal((await recall(decision)).reason, 'explicit_deny');

const waiting = new AbortController();
call('approved', waiting.signal);
await until(async () => (await own('audit query --where action=approval.ask|alert.raise')).length >= 2);
waiting.abort();

// The first key has read untrusted content by now.
let page = await logIn((await own('key create --principal ann --wait')).key);
async function read(name) {
  const size = page.viewportSize();
  await page.setViewportSize(PHONE);
  await check(page, `explain-${name}-phone`);
  await page.setViewportSize(size);
  await check(page, `explain-${name}`);
  return words();
}
async function words() {
  await page.waitForLoadState();
  await page.locator('[data-load]').first().waitFor({ state: 'detached' });
  return (await page.locator('main.content').innerText()).replace(/\s+/g, ' ');
}
const open = (path, name) => page.goto(`${site}/console/${TENANT}/${path}`).then(() => (name ? read(name) : words()));
const follow = (name) => Promise.all([page.waitForEvent('load'), page.getByRole('link', { name, exact: true }).click()]);
async function assertBadges() {
  for (const [name, , , badge] of CASES.filter((one) => one[3])) {
    assert.equal(await page.getByRole('row').filter({ hasText: `desk__${name}` }).locator('.badge').innerText(), badge, name);
  }
}

// Ann sees neither the usage of a shared budget, nor the names of inspection rules, nor what is a decoy.
assert.doesNotMatch(await open('me/tools', 'my-tools'), /1 call|code-words|decoy/);
await assertBadges();
assert.match(await open('me/tools/desk__spent'), /You cannot call this tool\. Budget “one” has too little left\./);
assert.match(await open('me/models'), /Limit reached Budget “models”/);

page = await logIn(boss);
await open('access?principal=ann');
await assertBadges();
assert.match(await open('access?principal=ann&tool=desk__unpriced', 'no-price'), /Ann cannot call desk__unpriced\. Budget “money”/);
assert.match(await open('access?principal=ann&tool=desk__inspected'), /depend on their content.*inspection:code-words/);
assert.match(await open(`access?principal=ann&tool=desk__spent&as_of=${Date.now()}`), /had a role for desk__spent\. A budget/);
assert.match(await open(`search?q=${decisions.spent}`), /desk__spent/);
assert.match(await open(`audit?q=${decisions.spent}`), /Ann tried to call desk__spent/);
assert.match(await open(`audit/calls/${decisions.spent}`), /Ann tried to call desk__spent/);
await follow('Explain');
assert.match(await read('past'), /Ann’s call to desk__spent was refused.*Budget “one” Refused it 1 call 1 call/);
await follow('Check the same call now');
assert.match(await words(), /Ann cannot call desk__spent.*1 call of 1 call used/);
assert.match(await open('audit?where=action%3Dapproval.ask'), /Ann requested approval for desk__approved/);
assert.match(await open('audit?show=alerts'), /Alert budgets fired.*100% used/);
assert.match(await open('overview'), /1 tool is stopped: no price A hard limit refuses desk__unpriced.*1 alert notifies nobody/);
await follow('A deny rule blocks this.');
assert.match(await words(), /Ann tried to call desk__denied/);
await finish();
