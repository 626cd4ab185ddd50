// Every kind of receiver gets the whole trail, though it is killed, full or slow, and a sending node is killed.
// `ONLY1MCP_CALLS` sets the number of calls.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, readdirSync } from 'node:fs';
import * as kit from './kit.mjs';
import * as real from './real.mjs';
import * as vendors from './vendors.mjs';

const { acme, apply, call, ctl, delivered, dev, events, eventually, folder, place, querySecret, secret, tls, trusting } = kit;
const CALLS = Number(process.env.ONLY1MCP_CALLS ?? 200), signing = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
const [syslog, database, collector] = await Promise.all([real.rsyslog(place), real.postgres(place), real.collector(place)]);
const own = { webhook: await vendors.webhook({ secret: signing, tls }), elastic: await vendors.elastic({ secret, tls }) };
for (const type of ['splunk', 'datadog', 'beats', 'otlp']) own[type] = await vendors[type]({ secret, querySecret, tls, ack: true });
const to = (type, more) => ({ id: type, type, url: own[type].url, secret, from_start: true, ...trusting, ...more });
const files = (id) => readdirSync(`${folder}/out`).filter((name) => name.startsWith(`acme.${id}.`))
  .sort((a, b) => (b.split('.')[3] ?? 0) - (a.split('.')[3] ?? 0));
const lines = (id) => files(id).flatMap((name) => readFileSync(`${folder}/out/${name}`, 'utf8').trim().split('\n'));
const logged = (input) => syslog.messages().filter((one) => one.input === input).map((one) => one.msg);
const [file, few] = [{ type: 'file', url: `file://${folder}/out` }, { filter: { action: '!tools/call|call.complete' } }];
mkdirSync(`${folder}/out`);

// What is wrong is said by `sink test`.
const postgres = { type: 'postgres', url: database.url, user: database.user, secret: database.password, ...trusting };
for (const [sink, told] of [
  ...['splunk', 'datadog', 'elastic', 'otlp'].map((type) => [to(type, { secret: 'wrong' }), /HTTP 40[13]: check the secret/]),
  [to('splunk', { certificate_authority: null }), /no trusted authority/],
  [{ type: 'syslog', url: syslog.tls }, /no trusted authority.*certificate_authority/],
  [{ ...postgres, secret: 'wrong' }, /28P01: check user and secret/],
]) {
  await apply({ sinks: [{ ...sink, id: 'wrong', from_start: false, filter: { action: 'none' } }] });
  await assert.rejects(acme('sink test wrong'), told);
}
await acme('delete sink wrong');
Object.values(own).forEach((receiver) => receiver.refused.splice(0));

const splunk = to('splunk', { acknowledge: true, query_url: own.splunk.url, query_secret: querySecret });
const sinks = [
  splunk, to('datadog', { query_secret: querySecret, personal: 'pseudonym' }), to('elastic'), to('beats', { secret: null }),
  to('otlp', { form: 'ocsf', personal: 'clear' }), to('webhook', { secret: signing, severity_min: 'notice' }),
  { id: 'collector', type: 'otlp', url: collector.url },
  { id: 'tls', type: 'syslog', url: syslog.tls, form: 'cef', personal: 'clear', ...trusting },
  { id: 'tcp', type: 'syslog', url: syslog.tcp, form: 'ocsf', ocsf_version: '1.1.0', bytes_max: 2048 },
  { id: 'udp', type: 'syslog', url: syslog.udp, ...few },
  { id: 'postgres', ...postgres, personal: 'clear' },
  { id: 'file', ...file, bytes_max: 4096, files_max: 1000 },
  { id: 'small', ...file, bytes_max: 4096, files_max: 1 },
].map((sink) => ({ ...sink, from_start: true }));
await apply({ sinks });
await delivered();
for (const { id } of sinks) await acme(`sink test ${id}`);
const pager = await vendors.pagerduty({ secret });
await apply({
  sinks: [{ id: 'pager', type: 'pagerduty', url: pager.url, secret }, { id: 'all', ...file, form: 'ocsf', tenants: ['*'], from_start: true, ...few }],
  alerts: [{ id: 'nodes', watch: 'node_lost', window: '2s', sinks: ['pager'] }],
}, 'system');

// What callers write must break no form.
await assert.rejects(call('demo__echo', { key: kit.keys.viewer, headers: { 'user-agent': 'a=b|c\\' } }));
await apply({ roles: [{ id: 'long', permissions: Array.from({ length: 99 }, (_, n) => `ToolView(demo__tool_number_${n})`) }] });
await call('demo__echo', { key: dev.tenants[1].keys.developer });
await delivered();
await eventually(() => assert(logged('tcp').some((line) => line.includes('"truncated":true'))));
await eventually(() => assert(logged('tls').some((line) => line.endsWith('requestClientApplication=a\\=b|c\\\\ src=127.0.0.1'))));

const calls = (count) => Promise.all(Array.from({ length: 10 }, async () => {
  for (let made = 0; made < count; made += 10) await call();
}));
Object.values(own).forEach((receiver) => receiver.faults.push('killed', 'slow', 'full'));
own.splunk.bytesMax = 300 * CALLS;
await syslog.kill();
await Promise.all([calls(CALLS / 2), database.kill()]);
await eventually(async () => assert.match((await acme('sink show tls')).last_error, /connection fails/));
// This script talks to node 1.
const victim = dev.nodes[(await acme('sink list')).findLast((sink) => sink.node > 1 && sink.lag).node - 1];
process.kill(victim.pid, 'SIGKILL');
await Promise.all([syslog.start(), database.start()]);
await eventually(call);
await calls(CALLS / 2);
await delivered(CALLS);
await eventually(() => assert.deepEqual(pager.got.map((one) => one.payload.summary), [`Node node-${victim.id} is not responding`]));

const trail = await events(), last = trail.at(-1).index, named = (event) => `${event.index} ${event.hash}`;
const json = (event) => [event.audit_index, event.event_hash], ocsf = ({ metadata }) => [metadata.sequence, metadata.uid];
const rows = async () => (await database.sql('SELECT audit_index, hash FROM audit_log ORDER BY 1')).split('\n').map((row) => row.split('|'));
const records = () => own.otlp.got.map((one) => JSON.parse(one.body.stringValue));
await delivered();
for (const [id, got, wanted = trail] of [
  ['splunk', () => own.splunk.got.map((one) => json(one.event))], ['datadog', () => own.datadog.got.map(json)],
  ['elastic', () => own.elastic.got.map((one) => one._id.split('-')).sort((a, b) => a[0] - b[0])],
  ['beats', () => own.beats.got.map(json)], ['otlp', () => records().map(ocsf)], ['postgres', rows],
  ['collector', () => collector.logs().map((one) => json(JSON.parse(one.body))).sort((a, b) => a[0] - b[0])],
  // rsyslog has several threads.
  ['tls', () => logged('tls').map((line) => line.match(/externalId=(\d+).* cs2=(\w+)/).slice(1)).sort((a, b) => a[0] - b[0])],
  ['tcp', () => logged('tcp').map((line) => ocsf(JSON.parse(line))).sort((a, b) => a[0] - b[0])],
  ['file', () => lines('file').map((line) => json(JSON.parse(line)))],
  ['webhook', () => own.webhook.got.map((one) => json(one.data)), trail.filter((one) => one.event.severity !== 'info')],
]) {
  await eventually(async () => {
    const all = (await got()).filter(([index]) => index > 0 && index <= last).map((pair) => pair.join(' '));
    const once = ['postgres', 'elastic'].includes(id) ? all : [...new Set(all)];
    assert(once.join() === wanted.map(named).join(), `${id} has ${once.length} of ${wanted.length}`);
    console.log(`${id}: ${once.length} events, ${all.length - once.length} repeated`);
  }, 20);
}
assert(logged('udp').length > 10 && logged('tcp').every((line) => Buffer.byteLength(line) < 2000));
assert(files('file').length > 2 && files('small').length === 2);
const unlinked = 'SELECT count(*) FROM audit_log a JOIN audit_log b ON b.audit_index = a.audit_index + 1 WHERE b.previous_hash <> a.hash';
assert.equal(await database.sql(unlinked), '0');
assert.equal(await database.sql("SELECT DISTINCT ip_address FROM audit_log WHERE action = 'tools/call'"), '127.0.0.1');
assert(own.splunk.got.every((one) => !one.event.personal));
assert.match(own.datadog.got.findLast((one) => one.audit.action === 'tools/call').audit.personal.ip_address, /^p-\w+$/);
assert.doesNotMatch(JSON.stringify([trail.slice(0, 200), await acme('get sinks')]), /hush|whsec_/);
const ofSystem = readFileSync(`${folder}/out/system.all.log`, 'utf8').trim().split('\n');
const samples = [...records(), ...[...logged('tcp'), ...ofSystem].map((line) => JSON.parse(line))];
const sorts = new Map(samples.map((one) => [`${one.metadata.version} ${one.metadata.event_code} ${one.status_id}`, one]));
assert.deepEqual(await real.validateOcsf(place, [...sorts.values()]), []);

// Receivers lose events, and get them again.
const lost = [trail[5].index, trail.at(-9).index], indexOf = (one) => one.audit_index ?? one.event?.audit_index ?? parseInt(one._id);
await database.sql(`DELETE FROM audit_log WHERE audit_index IN (${lost})`);
own.datadog.pageMax = 300;
for (const id of ['splunk', 'datadog', 'elastic', 'postgres']) {
  own[id]?.got.splice(0).forEach((one) => lost.includes(indexOf(one)) || own[id].got.push(one));
  for (const [flag, missing] of [[' --dry-run', lost], ['', lost], ['', []]]) {
    assert.deepEqual((await acme(`sink reconcile ${id}${flag}`)).indexes, missing, id);
  }
}
await assert.rejects(acme('sink reconcile tls'), /cannot be queried/);
assert.equal((await acme(`sink reconcile tls --all --from-index ${last} --to-index ${last}`)).sent, 1);

// A changed address needs the secret again, and goes on where the old one stopped. Old months go.
const moved = await vendors.splunk({ secret, tls, ack: true });
await assert.rejects(apply({ sinks: [{ ...splunk, url: moved.url, secret: null }] }), /give it again/);
await database.sql("CREATE TABLE audit_log_2020_01 PARTITION OF audit_log FOR VALUES FROM ('2020-01-01') TO ('2020-02-01')");
await apply({ sinks: [{ id: 'guest', ...postgres, retention_days: 1 }] });
await delivered();
assert.match((await acme('sink show guest')).last_error, /^old months stay/);
own.otlp.faults.splice(0, 9, 'partial');
await apply({ sinks: [{ ...splunk, url: moved.url }, { id: 'postgres', ...postgres, retention_days: 30 }] });
await delivered();
assert(moved.got[0].event.audit_index > last);
assert.match((await acme('sink show otlp')).last_error, /rejected \d+ of the events/);
// Old months are dropped after a delivery, and the sink may have delivered its own change with the old settings.
await apply({ roles: [{ id: 'after-retention' }] });
await delivered();
assert.equal(await database.sql("SELECT to_regclass('audit_log_2020_01'), count(*) > 0 FROM audit_log"), '|t');

// The node's disk, and sockets without TLS, are the operators'.
for (const sink of [file, { type: 'syslog', url: syslog.tcp }]) {
  await assert.rejects(apply({ sinks: [{ id: 'mine', ...sink }] }, 'acme', '--key', kit.keys.admin), /GlobalAdmin|CROSS_TENANT/);
}
await apply({ sinks: [to('elastic', { id: 'mine' })] }, 'acme', '--key', kit.keys.admin);
assert((await ctl('audit verify')).valid);
process.exit();
