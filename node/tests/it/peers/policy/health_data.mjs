// Declared health data as a client, the upstream, a checker, two sinks and a privacy officer see it.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { OLD, apply, ask, at, bodyOf, coded, ctl, ctlText, folder, listen, reply, said, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'clinic', reached = [], checked = [], out = `${folder}/clinic-sinks`;
const tools = {
  read: (args) => (reached.push(args), text(JSON.stringify({ diagnosis: 'flu' }))),
  search: ({ count }) => text(JSON.stringify({ patients: Array.from({ length: count }, (_, n) => ({ id: `PAT-${n}` })) })),
  status: () => text('up'),
};
const upstream = await serve(OLD, { tools });
const hook = await listen(async (request, response) => {
  checked.push(await bodyOf(request));
  reply(response, 200, { decision: 'pass' });
});
mkdirSync(out);
await ctl(`tenant create ${tenant} --name Clinic --tier enterprise --wait`);
await apply({
  principals: ['ann', 'bob'].map((id) => ({ id })),
  roles: [{ id: 'billing', permissions: ['ToolExecute(ehr__read)'] }],
  grants: [{ principal: 'ann', role: 'developer' }, { principal: 'bob', role: 'billing' }],
  upstreams: [{ id: 'ehr', transport: { http: upstream.url } }],
  masks: [{ id: 'billing', tools: 'ehr__*', roles: ['billing'], remove: ['/diagnosis'] }],
  checkers: [{ id: 'names', type: 'webhook', url: hook, timeout: '1m' }],
  inspection_rules: [
    { id: 'detect', tools: '*', detectors: ['personal_data'], action: 'observe' },
    { id: 'names', tools: 'ehr__read', checker: 'names', places: ['arguments'], action: 'refuse' },
  ],
  data_declarations: [
    {
      id: 'charts', tools: ['ehr__*'], except_tools: ['ehr__status'], data_class: 'phi_data', purposes: ['treatment', 'payment'],
      require_purpose: true, subject_arguments: ['/patient'], subject_results: ['/patients/*/id'],
    },
  ],
  sinks: ['covered', 'uncovered'].map((id) => ({ id, type: 'file', url: `file://${out}`, from_start: true })),
}, tenant);
const keyOf = async (who) => (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key;
const [ann, bob] = await Promise.all(['ann', 'bob'].map(keyOf));
const call = (name, args, purpose, { node = 1, key = ann, headers } = {}) => {
  const _meta = purpose ? { 'only1mcp/purpose': purpose } : {};
  return ask(at(node, '/mcp'), 'tools/call', { name: `ehr__${name}`, arguments: args, _meta }, { key, headers });
};
const agreement = { id: 'ehr', party: 'Example Health', reference: 'BAA-7', upstreams: ['ehr'], sinks: ['covered'] };
const agree = (more) => apply({ agreements: [{ ...agreement, ...more }] }, tenant);
const read = (purpose, how) => call('read', { patient: 'PAT-1' }, purpose, how);

// Neither the upstream nor the checker sees anything until an agreement covers both.
await assert.rejects(read('treatment'), coded('agreement_required'));
await agree({});
await assert.rejects(read('treatment'), /no current agreement covers checker names/);
await agree({ checkers: ['names'], expires_at: '2020-01-01' });
await assert.rejects(read('treatment'), coded('agreement_required'));
assert.deepEqual(checked, []);
await agree({ checkers: ['names'], expires_at: 'unlimited' });
for (const purpose of ['', 'curiosity']) await assert.rejects(read(purpose), /purposes are treatment, payment/);
assert.deepEqual(reached, []);

// Roles and masks limit who gets what.
assert.match(said(await read('treatment')), /flu/);
assert.doesNotMatch(said(await read('', { node: 2, key: bob, headers: { 'x-only1mcp-purpose': 'payment' } })), /flu/);
await assert.rejects(call('search', { count: 1 }, 'payment', { key: bob }), coded('no_permission'));
await call('search', { count: 1000 }, 'treatment', { node: 3 });
await call('search', { patient: 'PAT-1', count: 2 }, 'treatment');
await assert.rejects(call('search', { count: 1001 }, 'treatment'), coded('too_many_subjects'));
await assert.rejects(call('read', { patient: Array.from({ length: 1001 }, (_, n) => n) }, 'treatment'), coded('too_many_subjects'));
await call('status', { note: 'MRN CC-884512' });
const viaCtl = (...more) => ctl(`call ehr__read --tenant ${tenant} --key ${ann}`, ...more);
await assert.rejects(viaCtl(), /purposes are treatment, payment/);
assert.match(said((await viaCtl('--purpose', 'treatment')).result), /flu/);

// Calls through all nodes are found under one hash, each once.
const report = (who) => ctl(`compliance data-access --tenant ${tenant} ${who}`);
await until(async () => (await report('--patient PAT-1')).every(({ outcome }) => outcome));
const rows = await report('--patient PAT-1'), hash = rows[0].subject_hash;
assert.deepEqual(rows.map((row) => [row.actor, row.tool, row.purpose, row.found_in, row.outcome].join(' ')), [
  'clinic/ann ehr__read treatment arguments success',
  'clinic/bob ehr__read payment arguments success',
  'clinic/ann ehr__search treatment result success',
  'clinic/ann ehr__search treatment arguments success',
  'clinic/ann ehr__read treatment unknown success',
]);
for (const nobody of ['--patient PAT-1000 --named-only', '--customer PAT-1', '--patient PAT-1 --to 2020-01-01']) assert.deepEqual(await report(nobody), []);
assert.deepEqual(await ctl('compliance data-access --tenant acme --patient PAT-1'), []);

// The specification's query.
const phi = await ctl(`sql --tenant ${tenant}`, "SELECT * FROM audit_log WHERE resource_type = 'phi_data' AND timestamp > NOW() - INTERVAL '7 days'");
assert.deepEqual([...new Set(phi.map((row) => row.resource_id))].sort(), ['ehr__read', 'ehr__search']);
assert(JSON.stringify(phi).includes(hash));

const undeclared = () => ctl(`compliance undeclared --tenant ${tenant}`);
await until(async () => (await undeclared()).length > 0);
assert.deepEqual((await undeclared()).map((row) => [row.data_class, row.tool, row.pointer]), [['phi_data', 'ehr__status', '/note']]);

// The trail has the look-ups, and no id.
const trail = () => ctlText(`audit query --tenant ${tenant} --limit 0 --output json`);
await until(async () => (await trail()).includes(`data access: phi_data subject ${hash}`));
assert.doesNotMatch(await trail(), /PAT-|CC-884512/);

const delivered = (id) => readdirSync(out).filter((name) => name.startsWith(`${tenant}.${id}.`)).map((name) => readFileSync(`${out}/${name}`, 'utf8')).join('');
await until(() => ['covered', 'uncovered'].every((id) => delivered(id).includes('data access: phi_data')));
assert.match(delivered('covered'), /subjects phi_data/);
assert.match(delivered('uncovered'), /"data_class":"phi_data"/);
assert.doesNotMatch(delivered('uncovered'), /subjects phi_data/);
assert(!delivered('uncovered').includes(hash));
process.exit();
