// Budgets of groups, teams and keys, their overrides and warnings, and what their people see.
import assert from 'node:assert/strict';
import { at, ctl, until } from '../mcp/kit.mjs';
import { ann, chat, costOf, keyOf, ok, own, put, refused, tenant } from './kit.mjs';

const address = at(1);
await put({
  principals: [{ id: 'directory', kind: 'service' }],
  providers: [{ id: 'sso', issuer: address, client_id: 'gateway', address, roles: { '*': 'all' }, scim_principal: 'directory' }],
});
const directory = await keyOf('directory');
async function scim(method, path, body) {
  const headers = { authorization: `Bearer ${directory}`, 'content-type': 'application/scim+json' };
  const answer = await fetch(at(1, `/t/${tenant}/scim/sso/${path}`), { method, headers, body: JSON.stringify(body) });
  assert(answer.ok, `${path}: ${answer.status}`);
  return answer.json();
}
const schemas = (name) => [`urn:ietf:params:scim:schemas:core:2.0:${name}`];
const [cy, di] = await Promise.all(['cy', 'di'].map(async (name) => {
  const { id } = await scim('POST', 'Users', { schemas: schemas('User'), userName: `${name}@example.com` });
  return { id, key: await keyOf(id) };
}));
const group = (displayName, ...people) => ({ schemas: schemas('Group'), displayName, members: people.map(({ id }) => ({ value: id })) });
const search = await scim('POST', 'Groups', group('Search & Ads', cy, di));
const oncall = await scim('POST', 'Groups', group('Pager', cy));
for (let number = 0; number < 9; number++) await scim('POST', 'Groups', group(`App-${number}`, cy));

const set = async (line, ...more) => (await own(`budget set ${line} --per-period day --wait`, ...more)).warnings?.join('\n') ?? '';
const allows = async (key, calls) => {
  for (let count = 0; count < calls; count++) await ok(chat({}, { key }));
  await refused(chat({}, { key }), 429, 'budget_exceeded');
};
const remove = (id) => own(`budget delete ${id} --wait`);
const mine = async (key) => (await ctl('budget mine', '--key', key)).filter(({ limit }) => limit.startsWith('budget/'))
  .map(({ limit, subject, left, amount, shared }) => [limit, subject, left, amount, shared]);

assert.equal(await set('search --amount 3calls', '--group', 'Search & Ads'), '');
await ok(chat({}, { key: cy.key }));
await allows(di.key, 2);
await ok(chat());
await until(async () => (await mine(cy.key))[0][2] === '0');
assert.deepEqual([await mine(cy.key), await mine(ann)], [[['budget/search', '', '0', '3', true]], []]);
await scim('PUT', `Groups/${search.id}`, group('Discovery', cy, di));
await allows(di.key, 0);
await assert.rejects(own(`group update Discovery --remove-member ${di.id}`), /remove them there/);
await scim('PUT', `Groups/${search.id}`, group('Search & Ads', cy));
await ok(chat({}, { key: di.key }));
await remove('search');

await set('groups --amount 2calls --each group');
await own('budget override set groups Pager --amount 1calls --wait');
await allows(cy.key, 1);
await scim('PUT', `Groups/${oncall.id}`, group('Oncall', cy));
await allows(cy.key, 0);
await own('budget override set groups Oncall --amount 1calls --expires 1h --wait');
assert.deepEqual((await own('budget override list')).map(({ subject }) => subject), ['Pager']);
await own('budget override delete groups/Pager --wait');
await allows(cy.key, 1);
assert.match((await own('budget override set groups Oncal --amount 1calls')).warnings[0], /nobody is known/);
assert.match(await set('groups --amount 3calls --each group'), /overrides keep their own amounts/);
await remove('groups');

await own('cost attribution set --team search --cost-center 4711 --wait', 'group/Search & Ads');
assert.deepEqual((await own('cost attribution list')).map(({ id }) => id), ['group/Search & Ads']);
assert.equal(await set('team --amount 1calls --team search'), '');
const { team, cost_center: center } = await costOf(await ok(chat({}, { key: cy.key })));
assert.deepEqual([team, center], ['search', '4711']);
await allows(cy.key, 0);
await ok(chat({}, { key: di.key }));
await remove('team');
assert.match((await own('cost attribution set group/App-1 --team apps')).warnings[0], /both App-1 and Search & Ads are attributed by App-1/);
assert.match(await set('shadowed --amount 9calls --team search'), /attributed by App-1/);
await remove('shadowed');
await own('cost attribution delete group/App-1 --wait');

const old = await keyOf('ann'), idOf = (key) => key.split('_')[1];
await set(`key --amount 2calls --key-id ${idOf(old)}`);
await ok(chat({}, { key: old }));
const { key: successor } = await own(`key rotate ${idOf(old)} --wait`);
await allows(successor, 1);
await ok(chat());
await remove('key');

await set('keys --amount 1calls --each key');
await own(`budget override set keys ${idOf(successor)} --amount 2calls --wait`);
await allows(successor, 2);
await allows(ann, 1);
await remove('keys');
assert.deepEqual(await own('budget override list'), []);

await set('people --amount 1calls --each principal --upstream a');
assert.deepEqual(await mine(di.key), [['budget/people', '', '1', '1', false]]);
await allows(di.key, 1);
await own('budget override set people di@example.com --amount 100calls --expires 3s --wait');
await ok(chat({}, { key: di.key }));
await allows(cy.key, 1);
await until(async () => (await chat({}, { key: di.key })).status === 429);
await assert.rejects(own('budget override set people ann --amount 5USD'), /another unit/);
await assert.rejects(own('budget override set people ann --amount 5calls --expires 2020-01-01'), /has passed/);
await remove('people');

await put({ login_policies: [{ own_keys_max: 4 }] });
const child = await ctl('key create --label child --ttl 1h --wait', '--key', successor);
await assert.rejects(set(`child --amount 1calls --key-id ${child.id}`), /counts together with it/);
await own(`key revoke ${idOf(ann)} --wait`);
for (const [index, [options, warning]] of [
  ['--project apollo', /header X-Only1MCP-Project/],
  ['--each key', /each new key gets the whole amount/],
  ['--each project', /share one amount/],
  ['--group oncall', /nobody is known to be in the group oncall/],
  ['--model m*', /a model is an exact name/],
  ['--model other --upstream a', /the model provider a has no model other/],
  ['--principal ann --group Oncall', /is not in the group/],
  ['--principal ann --team search', /is not attributed to the team/],
  [`--principal bob --key-id ${idOf(successor)}`, /does not own the key/],
  ['--team serch', /there is no team serch.*search/],
  [`--key-id ${idOf(ann)}`, /revoked or expired/],
].entries()) assert.match(await set(`empty-${index} --amount 9calls ${options}`), warning);
process.exit();
