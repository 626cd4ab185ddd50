// Schedules deliver real cost reports to a mail server, two chats and a bucket, with the permissions of their principal.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { acme, apply, call, ctlText, events, eventually, folder, place, secret, tls, trusting } from './kit.mjs';
import * as real from './real.mjs';
import * as vendors from './vendors.mjs';

const [smtp, store, slack, teams] = await Promise.all([real.smtp(place), real.moto(place), vendors.slack({ secret, tls }), vendors.teams({ secret, tls })]);
// Alerts of earlier scripts use the same sender.
const mails = () => smtp.mails().filter((mail) => String(mail.to) === 'finance@example.com');
await store.s3('create_bucket', { Bucket: 'reports' });
const keys = async (Prefix) => (await store.s3('list_objects_v2', { Bucket: 'reports', Prefix })).Contents.map((one) => one.Key);
const read = async (Key) => (await store.s3('get_object', { Bucket: 'reports', Key })).Body;
const access = { endpoint: store.url, user: store.user, secret: store.secret };
await apply({
  principals: [{ id: 'reporting', kind: 'service' }], roles: [{ id: 'cost-reader', permissions: ['CostView'] }],
  senders: [{ id: 'mail', url: smtp.url, user: smtp.user, password: smtp.password, from: 'gate@example.com', ...trusting }],
  sinks: [
    { id: 'finance', type: 'mail', to: ['finance@example.com'] }, { id: 'files', type: 's3', url: 's3://reports', form: 'reports', ...access },
    { id: 'channel', type: 'slack', secret: slack.url, ...trusting }, { id: 'team', type: 'teams', secret: teams.url, ...trusting },
  ],
});
await acme('price set scheduled --tools demo__echo --line call=0.25 --wait');
await call();
await call();
const today = new Date().toISOString().slice(0, 10), period = `${today}..2100-01-01`;
const total = await eventually(async () => {
  const report = await acme(`cost report --period ${period}`);
  assert(Number(report.total.cost_usd) >= 0.5);
  return report.total.cost_usd;
});

// The permissions are checked at each run.
const sinks = '--sink finance --sink files --sink channel --sink team --run-as reporting';
await acme(`schedule create costs --report cost-report --by tool --frequency monthly --zone Europe/Berlin --day 2 ${sinks}`);
await assert.rejects(acme(`schedule create costs --report cost-export --frequency daily ${sinks}`), /already exists/);
assert.match((await acme('schedule show costs')).problem, /reporting is denied CostView/);
await assert.rejects(acme('schedule run costs'), (error) => /reporting is denied CostView/.test(error.stdout));
assert.deepEqual([mails(), slack.got], [[], []]);
await apply({ grants: [{ principal: 'reporting', role: 'cost-reader' }] });
console.log(await ctlText(`schedule run costs --tenant acme --period ${period}`));
console.log(await ctlText('schedule show costs --tenant acme'));

const [mail] = await eventually(() => (assert.equal(mails().length, 1), mails()));
const [[name, csv]] = Object.entries(mail.files), [manifest, file] = await keys('reports/acme/files/costs/');
assert.match(csv, new RegExp(`^\ufefftool,records,cost_usd,.*\ndemo__echo,\\d+,${total},`));
assert.deepEqual([await read(file), JSON.parse(await read(manifest)).files, file.endsWith(`/${name}`)], [csv.slice(1), [file], true]);
for (const text of [mail.text, slack.got[0].text, JSON.stringify(teams.got[0])]) assert.match(text, /demo__echo: \$.*has not ended/s);
await eventually(async () => assert.equal((await events('--principal', 'reporting', '--where', 'outcome=success')).length, 1));

// A start in the past is caught up like downtime: one run for each day, on one node of the three.
const start = new Date(Date.now() - 3 * 86_400_000).toISOString();
await acme(`schedule create days --report cost-export --frequency daily --start-at ${start} --sink channel --run-as reporting`);
await eventually(async () => assert(new Date((await acme('schedule show days')).next_run) > Date.now()));
const days = slack.got.slice(1).map((message) => message.text.split('\n')[0]);
assert.deepEqual([days.length, days], [3, [...new Set(days)].sort()]);
console.log(await ctlText('schedule list --tenant acme'));

// The specification's entries, with a bucket and credentials added.
const files = new URL('../../../../../proto/files/tests/it/files/', import.meta.url);
const finops = readFileSync(new URL('enterprise-integrations.yaml', files), 'utf8').replace(/\n {2}# Identity.*(?=\n {2}finops:)/s, '');
const more = (fields) => Object.entries({ ...fields, user: store.user, secret: store.secret }).map((pair) => `\n        ${pair.join(': ')}`).join('');
writeFileSync(`${folder}/finops.yaml`, finops
  .replace('cloudhealthtech.com', `$&${more({ s3_bucket: 'reports', s3_endpoint: store.url })}`)
  .replace('cost-exports', `reports${more({ endpoint: store.url })}`));
assert.equal((await acme('apply --wait -f', `${folder}/finops.yaml`)).changes.length, 5);
for (const id of ['apptio', 'cloudhealth']) await acme(`schedule run ${id} --period today`);
const apptio = (await keys('reports/acme/apptio-focus/')).filter((key) => key.endsWith('-Manifest.json')).at(-1);
assert.match(apptio, /\/apptio\/Only1MCP\/\d{6}01-\d{6}01\/\d{10}\/apptio-Manifest.json$/);
const { all_report_keys: [focus], root_dir: bucket, focus_version: version } = JSON.parse(await read(apptio));
assert.deepEqual([bucket, version], ['reports', '1.1']);
const month = today.slice(0, 7), exported = (version) => ctlText(`cost export --tenant acme --focus ${version} --period`, `${month}-01..${new Date(Date.now() + 86_400_000).toISOString().slice(0, 10)}`);
assert.match(await read(focus), /demo__echo call/);
assert.deepEqual([await read(focus), await read(`reports/acme/cloudhealth/cloudhealth/${month}/cloudhealth-${month}.csv`)], [await exported('1.1'), await exported('1.2')]);

for (const id of ['costs', 'days', 'apptio', 'cloudhealth']) await acme(`delete schedule ${id}`);
for (const id of ['finance', 'files', 'channel', 'team', 'apptio', 'apptio-focus', 'cloudhealth']) await acme(`delete sink ${id}`);
process.exit();
