// A cluster is used, neglected, and then loses node after node. Prometheus, a collector of traces and `doctor` watch.
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { NEW, apply, ask, at, binary, ctl, ctlText, dev, folder, keys, listen, offer, port, reply, run } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { eventually, place } from '../sinks/kit.mjs';
import { collector } from '../sinks/real_otlp.mjs';
import { HOST, beside, bin, homeIn, output, serve as start } from '../sinks/real_process.mjs';
import { checkRulesAndDashboards, firing, values, watch } from './prometheus.mjs';

const runbooks = readFileSync(beside('../../../../../deploy/manual/operations/runbooks.md'), 'utf8');
const admin = (node) => `https://${HOST}:${port(node) + 2}`;
const call = (node, name, _meta) => ask(at(node, '/mcp'), 'tools/call', { name, _meta });
const becomes = (get, expected) => eventually(async () => assert.deepEqual(await get(), expected));
const fires = (alert, ...summaries) => becomes(() => firing(alert), summaries);
const scrape = async (node) => (await fetch(at(node, '/metrics'), { headers: { authorization: `Bearer ${scraper}` } })).text();

function doctor(args = [], key = scraper, endpoint = admin(1)) {
  const env = { ONLY1MCP_ENDPOINT: endpoint, ONLY1MCP_CA: place.tls.ca, ONLY1MCP_KEY: key };
  return run(binary, ['doctor', ...args], { env }).then((ended) => ({ ...ended, code: 0 }), (ended) => ended);
}

/** Waits until `doctor` ends with that code and finds just that, beside what depends on the machine of the test. */
const finds = (code, ...expected) => becomes(async () => {
  const ended = await doctor(['--output', 'json']), { findings } = JSON.parse(ended.stdout);
  for (const { problem } of findings) assert(runbooks.includes(`\n### ${problem}\n`), problem);
  const own = findings.filter(({ problem }) => !['DiskFills', 'ClockStrays', 'CheckpointsLate'].includes(problem));
  return [ended.code, ...new Set(own.map(({ verdict, problem, subjects }) => `${verdict} ${problem} ${subjects}`))];
}, [code, ...expected]);

// The scraper's key, as the manual makes it.
await ctl('principal create prometheus --tenant system --kind service');
await ctl('grant create --tenant system --principal prometheus --role auditor --waive-mfa');
const [scraper] = (await ctlText('key create --tenant system --principal prometheus --wait')).match(/o1_k\S+/);
const [rotel] = await Promise.all([collector(place), watch(scraper)]);

// A tenant's administrator sees nothing of the cluster, on either port.
await finds(0, 'soon BackupOld cluster');
for (const [key, status] of [[keys.admin, '403'], ['o1_none', '401']]) {
  const refused = await doctor([], key);
  assert.deepEqual([refused.code, refused.stdout], [2, ''], refused.stderr);
  const session = connect(admin(1), { ca: readFileSync(place.tls.ca) });
  const request = session.request({ ':path': '/metrics', authorization: `Bearer ${key}` });
  assert.equal(String(await new Promise((done) => request.on('response', (headers) => done(headers[':status'])))), status);
  session.destroy();
  assert.equal(String((await fetch(at(1, '/metrics'), { headers: { authorization: `Bearer ${key}` } })).status), status);
}

// Node 3 gives a backup, and starts again with a collector and a certificate that ends soon.
await ctl(`backup create --plaintext --here --endpoint ${admin(3)} --to`, `${folder}/backups`);
await finds(0);
process.kill(dev.nodes[2].pid, 'SIGTERM');
appendFileSync(`${folder}/node-3.yaml`, `traces: { url: '${rotel.url}/v1/traces' }\n`);
await run(binary, ['pki', 'node', 'node-3', '--days', '5', '--force', '--dir', `${folder}/pki`]);
await eventually(() => assert.throws(() => process.kill(dev.nodes[2].pid, 0)));
const isReady = () => fetch(at(3, '/health/ready')).then((answer) => answer.ok, () => false);
const third = await start([binary, 'serve', '--config', `${folder}/node-3.yaml`], isReady, { home: homeIn(folder, 'third') });
const ending = 'soon CertificateEnds node-3 peer,node-3 admin';
await finds(0, ending);

// One trace reaches the collector from the gateway and from the upstream, which reports a span as an instrumented server does.
const [traceId, ofClient, spanId] = ['1234'.repeat(8), '5678'.repeat(4), '9abc'.repeat(4)];
async function traced(_, { headers }) {
  const [, traceId, parentSpanId] = headers.traceparent.split('-'), now = `${Date.now()}000000`;
  const spans = [{ traceId, spanId, parentSpanId, name: 'work', kind: 2, startTimeUnixNano: now, endTimeUnixNano: now }];
  const body = JSON.stringify({ resourceSpans: [{ scopeSpans: [{ spans }] }] });
  await fetch(`${rotel.url}/v1/traces`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
  return text('done');
}
const many = Array.from({ length: 201 }, (_, number) => `t${number}`);
let isBroken = false;
const guard = (_, response) => isBroken && reply(response, 503, {});
const tools = { traced, ...Object.fromEntries(many.map((name) => [name, () => text('done')])) };
await offer('notes', (await serve(NEW, { tools, guard })).url, { session_mode: 'shared_stateless' });
await call(3, 'notes__traced', { traceparent: `00-${traceId}-${ofClient}-01` });
await eventually(() => {
  const childOf = (parent) => rotel.spans().find((span) => span.traceId === traceId && span.parentSpanId === parent);
  const { name, resource, attributes, spanId: ofGateway } = childOf(ofClient);
  assert.deepEqual([name, resource['service.name']], ['tools/call notes__traced', 'only1mcp']);
  assert.deepEqual([attributes['only1mcp.tenant'], attributes['only1mcp.upstream']], ['acme', 'notes']);
  assert.equal(childOf(ofGateway).spanId, spanId);
});

// A tenant's 200th tool has a name, its 201st has none, and neither has one that a caller made up.
await assert.rejects(call(1, 'notes__made-up'));
await assert.rejects(call(1, 'demo__admin_only'));
for (let from = 0; from < 200; from += 20) await Promise.all(many.slice(from, from + 20).map((name) => call(1, `notes__${name}`)));
const tally = async () => (await scrape(1)).match(/^only1mcp_tool_calls_total\{.*/gm).map((line) => line.split('tool=')[1]);
assert.deepEqual((await tally()).sort(), ['"(other)"} 1', ...many.slice(0, 200).map((name) => `"${name}"} 1`)].sort());
await call(1, 'notes__t200');
assert.deepEqual([(await tally()).length, (await tally())[0]], [201, '"(other)"} 2']);
await becomes(() => values('sum(only1mcp_upstream_calls_total{tenant="acme", upstream="notes", outcome="success"})'), [202]);
await becomes(() => values('sum(only1mcp_tenant_refusals_total{tenant="acme", cause="denied"})'), [1]);
await becomes(() => values('only1mcp:tenant_available{tenant="acme"}'), [1]);
for (const alert of ['NodeDown', 'QuorumAtRisk', 'NoQuorum', 'ClusterSilent', 'BackupOld', 'UpstreamFailing']) await fires(alert);
await fires('CertificateEnds', ...['admin', 'peer'].map((name) => `The certificate of port ${name} of ${HOST}:${port(3)} ends within 14 days`));

const chat = { model: 'demo-model__echo', messages: [{ role: 'user', content: 'hi' }] };
await fetch(at(1, '/v1/chat/completions'), { method: 'POST', headers: { authorization: `Bearer ${keys.admin}`, 'content-type': 'application/json' }, body: JSON.stringify(chat) });
await becomes(() => values('only1mcp_model_up'), [1]);

// An upstream and a sink fail.
await call(1, 'notes__t0');
isBroken = true;
await apply({ sinks: [{ id: 'siem', type: 'otlp', from_start: true, url: await listen((_, response) => reply(response, 503, {})) }] });
await eventually(async () => {
  await Promise.allSettled([...many.slice(0, 30).map((name) => call(1, `notes__${name}`)), call(1, 'demo__admin_only')]);
  assert.deepEqual(await firing('UpstreamFailing'), ['More than a tenth of the calls of acme to notes fail']);
});
await fires('DeliveryFailing', 'The sink siem of acme takes no events');
const [sink, upstream] = ['wrong DeliveryFailing sink acme/siem', 'wrong UpstreamFailing node-1'];
await finds(1, sink, upstream, ending);
await output([bin(place.peers, 'promtool'), 'check', 'metrics'], { input: await scrape(1) });

// One node is lost: acme is served, and the tenant that had this node for itself is not.
await ctl('tenant update globex --isolation hybrid --dedicated-node 3 --wait');
await becomes(() => values('only1mcp_tenant_ready{tenant="globex"}'), [0, 0, 1]);
await third.kill();
await fires('NodeDown', `${HOST}:${port(3)} gives no metrics`);
await fires('QuorumAtRisk', 'The next voter that only1mcp loses stops all calls');
await fires('TenantUnavailable', 'No ready node runs the calls of globex');
await finds(1, sink, 'wrong NodeDown node-3', 'wrong TenantUnavailable globex', upstream, 'soon QuorumAtRisk cluster');
await becomes(() => values('only1mcp:tenant_available{tenant=~"acme|globex"}'), [1, 0]);

// A denial and a failing upstream are no failures of the cluster.
await becomes(() => values('only1mcp:tenant_call_availability:month{tenant="acme"}'), [1]);

// The majority is lost.
process.kill(dev.nodes[1].pid, 'SIGKILL');
await fires('NodeNotReady', `${HOST}:${port(1)} takes no calls`);
await finds(1, 'wrong NoQuorum cluster', sink, 'wrong NodeDown node-2', 'wrong NodeDown node-3', 'wrong NodeNotReady node-1', upstream);
assert.match((await doctor()).stdout, /^WRONG +cluster: no quorum: 1 of 3 voters answer.*\n +-> bring the voters back/m);
await fires('NoQuorum', 'No node of only1mcp reaches a majority: calls are refused');
await becomes(() => values('only1mcp:tenant_availability:month{tenant="acme"} < bool 0.9999'), [1]);
await assert.rejects(call(1, 'demo__echo'));
await fires('CallBudgetSpent', 'More calls of acme have failed this month than its target allows');

// Nobody is left to say so, and the tenant's downtime goes on.
process.kill(dev.nodes[0].pid, 'SIGKILL');
await fires('ClusterSilent', 'No node gives metrics: the cluster is down, or cannot be scraped');
const down = async () => (await values('sum(only1mcp:tenant_down_seconds:month{tenant="acme"})'))[0], before = await down();
await eventually(async () => assert(await down() > before + 15));
assert.equal((await doctor()).code, 2);
await checkRulesAndDashboards();
process.exit();
