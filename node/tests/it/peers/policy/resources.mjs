// Every kind of rule follows a resource through the spellings of its URI, and legitimate URIs arrive unchanged.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, coded, ctl, ctlText } from '../mcp/kit.mjs';
import { serve } from '../mcp/server.mjs';

const tenant = 'resources';
let received;
const server = await serve(OLD, { read: (uri) => ((received = uri), { text: '{"name":"Ann","pay":7}' }) });
await ctl(`tenant create ${tenant} --name Resources --tier enterprise --wait`);
await apply({
  upstreams: [{ id: 'up', transport: { http: server.url } }],
  roles: [{ id: 'reader', permissions: ['file:///My%20Docs/*', 'git://*', 'urn:*'].map((uri) => `ToolExecute(up__${uri})`) }],
  principals: [{ id: 'ida' }],
  grants: [{ principal: 'ida', role: 'reader' }],
  denies: [{ id: 'vault', tools: 'up__GIT://p/ops%2fvault/*', subject: 'everyone' }],
  restrictions: [{ id: 'plans', tools: 'up__git://p/plans', everyone: true, require_approval: true }],
  masks: [{ id: 'pay', tools: 'up__file:///My Docs/staff', remove: ['/pay'] }],
  tool_labels: [{ id: 'inbox', tools: ['up__file:///My Docs/inbox/*'], labels: ['untrusted'] }],
}, tenant);
const { key } = await ctl(`key create --tenant ${tenant} --principal ida --wait`);
const read = async (uri) => (await ask(at(1, '/mcp'), 'resources/read', { uri: `up+${uri}` }, { key })).contents[0].text;

for (const uri of ['git://p/ops%2Ftools/src%2fmain.rs?ref=a..b', 'urn:isbn:1', 'file:///My%20Docs/%7Ea', 'file:///My Docs/100%']) {
  assert.match(await read(uri), /pay/);
  assert.equal(received, uri);
}
await assert.rejects(read('file:///My%20Docs/%2e%2e/payroll'), coded('argument_not_allowed'));
await assert.rejects(read('git://p/ops%2Fvault/key'), coded('explicit_deny'));
await assert.rejects(read('git://p//plans?'), (error) => error.data.approval.rule === 'plans');
assert.equal(await read('file:///My%20Docs/st%61ff#a'), '{"name":"Ann"}');
await read('file:///My%20Docs/%69nbox%2F1');
assert.equal((await ctl(`flow list --tenant ${tenant}`))[0].calls[0].item, 'up__file:///My%20Docs/inbox%2F1');

// Queries use the same evaluator.
const decided = await ctlText(`decide explain --tenant ${tenant} --principal ida --tool up__git://p/a/../b`).catch((error) => error.stdout);
assert.match(decided, /argument_not_allowed/);
process.exit();
