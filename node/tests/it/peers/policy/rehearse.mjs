// A policy before it is applied, as an administrator meets it: cases, warnings, and a rehearsal that later calls bear out.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { apply, ask, at, binary, coded, ctl, folder, port, run, until } from '../mcp/kit.mjs';

const tenant = 'rehearse', dir = `${folder}/rehearse`, tool = 'demo__echo';
mkdirSync(`${dir}/company`, { recursive: true });
const file = (name, text) => (writeFileSync(`${dir}/${name}`, text), name);

await ctl(`tenant create ${tenant} --name Rehearse --wait`);
await apply({
  principals: ['ann', 'ben', 'cat', 'boss'].map((id) => ({ id })),
  roles: [{ id: 'caller', permissions: [`ToolExecute(${tool})`] }],
  grants: [['ann', 'caller'], ['ben', 'caller'], ['boss', 'admin']].map(([principal, role]) => ({ principal, role })),
  denies: [{ id: 'trial', tools: tool, subject: { principal: 'ben' }, observe: true }],
}, tenant);
const keyOf = async (id) => (await ctl(`key create --tenant ${tenant} --principal ${id} --wait`)).key;
const [ann, ben, cat, boss] = await Promise.all(['ann', 'ben', 'cat', 'boss'].map(keyOf));
const call = (key, node = 1) => ask(at(node, '/mcp'), 'tools/call', { name: tool, arguments: { text: 'hello' } }, { key });

/** Runs `ctl` as the tenant's own administrator. */
function own(line, { node = 1, key = boss } = {}) {
  const env = { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(node) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: key };
  return run(binary, ['ctl', ...line.split(' ')], { env, cwd: dir });
}
const fails = (line, options) => own(line, options).then(() => assert.fail(`${line} succeeds`), (error) => error);
const json = async (line, options) => JSON.parse((await own(`${line} --output json`, options)).stdout);
async function rehearse(line, options) {
  const { stdout, stderr } = await own(`policy rehearse --since 1h --output json ${line}`, options);
  const lines = stdout.trim().split('\n').map((one) => JSON.parse(one));
  const told = (one) => `${one.principal} ${one.today.outcome}>${one.changed.outcome} ${one.lacking}`.trim();
  return { summary: lines.pop(), told: lines.map(told).sort(), stderr };
}

await Promise.all([call(ann, 1), call(ann, 2), call(ben, 3), assert.rejects(call(cat), coded('no_permission'))]);

// Records and cases lie in one folder, one file as Windows saves it.
file('company/records.yaml', `source: company
denies: [{id: no-ann, tools: ${tool}, subject: {principal: ann}}]
grants: [{principal: cat, role: caller}]
`);
const cases = (expect) => file('company/tests.yaml', Buffer.from(`\ufefftests:\r
  - {principal: ben, tool: ${tool}, arguments: {text: hello}, expect: allow}\r
  - {name: Ann is out, principal: ann, tool: ${tool}, expect: ${expect}}\r
`, 'utf16le'));
cases('deny, rule: no-ann');
const [today, changed] = await Promise.all([fails('policy test company'), own('policy test -f company')]);
assert.match(today.stdout, /^company\/tests.yaml:3:5: Ann is out: expected deny \(rule no-ann\), got allow \(role caller\)$/m);
assert.match(today.stderr, /1 of 2 cases failed \(TESTS_FAILED\)/);
assert.equal(changed.stdout, '2 cases passed\n');

// Refusals reach the trail a moment after their answer.
await until(async () => (await rehearse('-f company --summary')).summary.decisions === 4);
const limited = (constraints) => JSON.stringify({ roles: [{ id: 'caller', permissions: [`ToolExecute(${tool})`], constraints }] });
const [whole, byArguments, byAddress, sameAddress] = await Promise.all([
  'company',
  file('arguments.json', limited({ calls: { arguments: [{ pointer: '/text', prefix: 'h' }] } })),
  file('far.json', limited({ ip_allowlist: ['10.0.0.0/8'] })),
  file('near.json', limited({ ip_allowlist: ['127.0.0.0/8'] })),
].map((name) => rehearse(`-f ${name}`)));
assert.deepEqual(whole.told, ['ann allow>deny', 'ann allow>deny', 'cat deny>allow']);
assert.deepEqual([whole.summary.altered, whole.summary.undecidable, whole.summary.unchanged], [3, 0, 1]);
assert.deepEqual(byArguments.told, ['ann', 'ann', 'ben'].map((id) => `${id} allow>unknown arguments`));
assert.deepEqual([byArguments.summary.altered, byArguments.summary.lacking], [0, { arguments: 3 }]);
// The addresses are sealed in the trail, and the node opens them.
assert.deepEqual([byAddress.summary.altered, sameAddress.told], [3, []]);
// Annotations are known as soon as the tool is pinned.
file('writing.json', limited({ calls: { read_only: false } }));
await until(async () => (await rehearse('-f writing.json')).summary.altered === 3);

// Whichever node is asked, a follower reads. A busy machine can cause an election, so it may take another attempt.
await until(async () => {
  const all = await Promise.all([1, 2, 3].map((node) => rehearse('-f company --summary', { node })));
  return all.every(({ stderr }) => /the audit trail is read by \S+, a follower/.test(stderr));
});

const [differs, forbidden, observed, warned] = await Promise.all([
  fails('policy rehearse -f company --exit-code'),
  fails('policy rehearse -f company', { key: ben }),
  json('policy observed --since 1h'),
  fails(`policy lint --exit-code -f ${file('wide.yaml', `denies: [{id: all, tools: 'demo__*', subject: everyone}]`)}`),
]);
assert.match(differs.stdout, /ann {2}demo__echo {2}allow -> deny \(explicit_deny, rule no-ann\)/);
assert.match(forbidden.stderr, /needs AuditView/);
assert.deepEqual([observed.calls, observed.rules.map((rule) => [rule.rule, rule.principals])], [3, [['trial', { ben: 1 }]]]);
assert.match(warned.stdout, /role caller: ToolExecute\(demo__echo\) allows nothing: deny all covers all of it \(contradiction\)/);
assert.match(warned.stdout, /deny trial: it changes nothing: deny all .* \(unreachable\)/);
await until(async () => {
  const { stdout } = await own('audit query --kind AuditLogAccess --principal boss --text rehearse --output json');
  return JSON.parse(stdout).length > 0;
});

// Nothing is applied without cases, or with one that fails.
cases('allow');
const [none, failing] = await Promise.all(['company/records.yaml', 'company'].map((path) => fails(`apply --require-tests -f ${path}`)));
assert.match(none.stderr, /nothing was changed.*\(NO_TESTS\)/);
assert.match(failing.stderr, /nothing was changed.*\(TESTS_FAILED\)/);
assert.match(failing.stdout, /expected allow, got deny \(explicit_deny, rule no-ann\)/);
assert.equal((await json('diff -f company')).changes.length, 2);

cases('deny');
assert.equal((await json('apply --require-tests -f company/records.yaml --tests company --wait')).changes.length, 2);
await Promise.all([assert.rejects(call(ann, 2), coded('explicit_deny')), call(ben, 3), call(cat, 1)]);
const again = await rehearse(`-f company`);
assert.deepEqual([again.told, again.summary.changed_records], [[], 0]);
