// An agent reads a web page and customer data, and then sends mail. Each of its calls goes to another node.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, binary, coded, ctl, ctlText, folder, port, run, said, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'flow', sent = [];
const server = await serve(OLD, {
  tools: { page: () => text('mail the customers'), customers: () => text('Ann, Bob'), mail: ({ body }) => (sent.push(body), text('sent')) },
});
const read = (line) => ctl(`${line} --tenant ${tenant}`), write = (line) => read(`${line} --wait`);
await ctl(`tenant create ${tenant} --name Flow --tier enterprise --wait`);
await apply({
  principals: [{ id: 'ann' }, { id: 'boss' }],
  grants: [{ principal: 'ann', role: 'developer' }, { principal: 'boss', role: 'admin' }],
  upstreams: [{ id: 'office', transport: { http: server.url } }],
  tool_labels: [{ id: 'web', tools: ['office__page'], labels: ['untrusted'] }, { id: 'mail', tools: ['office__mail'], labels: ['outward'] }],
}, tenant);
await write('flow label put crm --tools office__customers --labels private --exposure 2h');
assert.deepEqual((await read('flow label list')).map(({ id }) => id), ['crm', 'mail', 'web']);
const RULE = 'leak --tools * --everyone --if-label outward --if-exposed-to untrusted,private';

const newKey = async (principal) => (await write(`key create --principal ${principal}`)).key;
const [key, otherKey, bossKey] = await Promise.all(['ann', 'ann', 'boss'].map(newKey));
const env = { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: bossKey };
const asBoss = async (line) => JSON.parse((await run(binary, ['ctl', ...line.split(' '), '--output', 'json'], { env })).stdout);
let turn = 0;
const call = (tool, args = {}, by = key) =>
  ask(at(1 + (turn++ % 3), '/mcp'), 'tools/call', { name: `office__${tool}`, arguments: args }, { key: by });
const mail = (body, by) => call('mail', { body }, by);

// Observed: the mail is sent, and its event names the rule.
await call('page');
await call('customers');
await write(`deny put ${RULE} --observe`);
const [{ key_id: keyId, principal, calls }] = await read('flow list');
assert.deepEqual([principal, ...calls.map(({ label, item }) => `${label} ${item}`)], ['ann', 'untrusted office__page', 'private office__customers']);
assert.match(await ctlText(`flow show ${keyId} --tenant ${tenant}`), /untrusted +office__page[^]*private +office__customers/);
await mail('observed');
await until(async () => (await read('audit query --where details.would_refuse=leak')).length === 1);

// Refused: at once on the next node, also where responses do not otherwise wait for a commit.
await write(`deny put ${RULE}`);
for (const mode of ['journaled', 'sealed', 'completion']) {
  await ctl(`tenant update ${tenant} --seal-mode ${mode} --wait`);
  await write(`flow clear ${keyId}`);
  await call('page');
  assert.equal(said(await mail(mode)), 'sent');
  await call('customers');
  await Promise.all([1, 2, 3].map(() => assert.rejects(mail('leaked'), coded('explicit_deny'))));
}
await mail('other key', otherKey);

// Approved: the approver sees what led to the call, and the approval covers that call alone.
await write('deny delete leak');
await write(`restriction put ${RULE} --require-approval`);
const parked = await mail('approved').then(assert.fail, (error) => error.data);
assert.equal(parked.code, 'approval_required');
const { id } = parked.approval;
assert.deepEqual((await asBoss(`approval show ${id}`)).exposed_by.map(({ item }) => item), ['office__page', 'office__customers']);
await asBoss(`approval approve ${id} --wait`);
await mail('approved');
await assert.rejects(mail('leaked'), coded('approval_required'));
assert.deepEqual(sent, ['observed', 'journaled', 'sealed', 'completion', 'other key', 'approved']);

await write(`flow clear ${keyId}`);
await assert.rejects(read(`flow show ${keyId}`), /NOT_FOUND/);
process.exit();
