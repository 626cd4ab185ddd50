// Approvers and askers at the command line: a call, a standing approval, a role, a tool, a relay, and break-glass.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, binary, coded, ctl, ctlText, folder, port, run, said, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'approvals', done = () => text('done');
const server = await serve(OLD, { tools: { drop: done, read: done } });
const approvers = { roles: ['lead'], relays: ['desk'] }, people = ['ann', 'boss', 'reader', 'joe'];
await ctl(`tenant create ${tenant} --name Approvals --wait`);
await apply({
  principals: [...people.map((id) => ({ id })), { id: 'desk', kind: 'service' }],
  roles: [{ id: 'lead' }, { id: 'reads', permissions: ['GlobalRead'] }],
  grants: [['ann', 'developer'], ['boss', 'lead'], ['reader', 'reads']].map(([principal, role]) => ({ principal, role })),
  upstreams: [{ id: 'db', transport: { http: server.url } }],
  restrictions: [{ id: 'drops', tools: 'db__drop', everyone: true, require_approval: true, approvers }],
  access_offers: [
    { id: 'more', roles: ['reads'], tools: ['db__r*'], approvers, for_max: '4h' },
    { id: 'glass', askers: ['developer'], roles: ['admin'], approvers, for_max: '2h', break_glass: true },
  ],
  alerts: [{ id: 'glass', watch: 'break_glass' }],
}, tenant);
const keys = Object.fromEntries(await Promise.all([...people, 'desk'].map(async (who) =>
  [who, (await ctl(`key create --tenant ${tenant} --wait --principal ${who}`)).key])));

// Each command goes to the next node.
let turn = 0;
const typed = (who, line, ...more) => run(binary, ['ctl', ...line.split(' '), ...more], {
  env: { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1 + (turn++ % 3)) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: keys[who] },
});
const table = async (...args) => {
  const { stdout, stderr } = await typed(...args);
  if (process.env.SHOW) console.log(`$ ${args.join(' ')}\n${stderr}${stdout}`);
  return stdout;
};
const json = async (...args) => JSON.parse((await typed(...args, '--output', 'json')).stdout);
const fails = (words, ...args) => assert.rejects(typed(...args), (error) => (assert.match(error.stderr, words), true));
const call = (who, name, args = {}) => ask(at(1, '/mcp'), 'tools/call', { name, arguments: args }, { key: keys[who] });
const parked = (args) => call('ann', 'db__drop', args).then(assert.fail, (error) => {
  assert.equal(error.data?.code, 'approval_required', error.message);
  return error.data.approval.id;
});
const story = async (id) => {
  if (process.env.SHOW) console.log(await ctlText(`audit story --tenant ${tenant} --approval ${id}`));
  return (await ctl(`audit story --tenant ${tenant} --approval ${id}`)).map((one) => `${one.part}: ${one.action} ${one.reason}`.trim()).join();
};

async function calls() {
  const args = { table: 'hush', note: '\x1b[2J\x9b\u202e\u200b\u3164\u{e0041}\n"}', to: '\u0430cme', rows: [1, {}] };
  const id = await parked(args);
  await Promise.all([
    table('boss', 'approval list --to-decide').then((shown) => assert.match(shown, new RegExp(`${id} +waiting +ann +call +db__drop`))),
    table('boss', `approval show ${id}`).then((shown) => {
      assert.match(shown, /"table": "hush",\n.*\\u009b\\u202e\\u200b\\u3164\\udb40\\udc41\\n.*\n.*\u0430cme[^]*--ascii/);
      assert.doesNotMatch(shown, /[^\n -~\u0430]/);
    }),
    json('ann', `approval show ${id} --ascii`).then((shown) => {
      assert.match(shown.arguments, /^[ -~]+$/);
      assert.deepEqual(JSON.parse(shown.arguments), args);
    }),
    table('reader', `approval show ${id}`).then((shown) => assert.match(shown, /arguments: shown only to/)),
    typed('reader', 'get approval --output json').then(({ stdout }) => assert(stdout.includes(id) && !/hush|ciphertext/.test(stdout))),
    fails(/was used or has ended.*NOT_FOUND/, 'joe', `approval show ${id}`),
    fails(/your own request.*NOT_APPROVER/, 'ann', `approval approve ${id}`),
    fails(/role lead.*NOT_APPROVER/, 'reader', `approval approve ${id}`),
    fails(/is still pending/, 'ann', `approval wait ${id} --at-most 1ms`),
  ]);
  assert.match(await table('boss', `approval approve ${id} --wait --reason agreed`), /ann may make this call of db__drop once/);
  assert.equal(said(await call('ann', 'db__drop', args)), 'done');
  await until(async () => /call.complete/.test(await story(id)));
  assert.match(await story(id), /^the approval: approval.ask,the approval: approval.approve agreed,the call: tools.call.*,result: call.complete/);

  const again = await parked(args);
  await table('desk', `approval refuse ${again} --wait --on-behalf-of boss --reason OPS-17`);
  await fails(/refused by approvals\/boss: OPS-17/, 'ann', `approval wait ${again}`);
  assert.equal((await json('boss', `approval show ${again}`)).arguments_status, 'none');

  const standing = await parked({ table: 'first' });
  assert.match(await table('boss', `approval approve ${standing} --wait --standing 2h`), /ann may use db__drop until/);
  assert.equal(said(await call('ann', 'db__drop', { table: 'other' })), 'done');
  await table('boss', `approval withdraw ${standing} --wait`);
  await parked({ table: 'other' });
  assert.match(await story(standing), /approval.approve,meanwhile: tools.call.*approval.end/);
}

async function asking() {
  assert.deepEqual((await json('joe', 'approval offers')).map((offer) => offer.id), ['more']);
  await fails(/NOT_OFFERED[^]*approval offers/, 'joe', 'approval ask --role admin --reason please');
  await fails(/240 minutes/, 'joe', 'approval ask --tool db__read --for 5h --reason please');
  await assert.rejects(call('joe', 'db__read'), coded('no_permission'));
  const id = (await table('joe', 'approval ask --tool db__read --for 2h --reason', 'report \u202e7')).trim();
  const waits = table('joe', `approval wait ${id}`);
  assert.match(await table('boss', 'approval list --principal joe'), /2h .* report \\u202e7/);
  await table('boss', `approval approve ${id} --wait --for 1h --reason fine`);
  assert.match(await waits, /joe may use db__read until .*\nby approvals\/boss: fine/);
  assert.equal(said(await call('joe', 'db__read')), 'done');
  await assert.rejects(call('joe', 'db__drop'), coded('no_permission'));
}

async function glass() {
  await table('ann', 'approval offers');
  await fails(/NOT_OFFERED/, 'reader', 'break-glass --role admin --reason fire');
  await fails(/NO_PERMISSION/, 'ann', 'role put rescue');
  const id = (await table('ann', 'break-glass --role admin --reason fire')).trim();
  await typed('ann', 'role put rescue');
  assert.doesNotMatch(await ctlText(`export --tenant ${tenant}`), /approved:/);
  await until(async () => (await ctl(`alert show glass --tenant ${tenant}`)).length > 0);
  await table('ann', `approval withdraw ${id}`);
  assert.match(await story(id), /approval.break_glass fire,.*meanwhile: role.put.*approval.end/);
  const short = await json('ann', 'break-glass --role admin --for 1s --reason smoke');
  await until(async () => /approval.end expired/.test(await story(short.id)));
  await fails(/NO_PERMISSION/, 'ann', 'role put rescue');
  assert(!(await ctl(`grant list --tenant ${tenant} --principal ann`)).some((grant) => grant.role === 'admin'));
}

await Promise.all([calls().then(glass), asking()]);
process.exit();
