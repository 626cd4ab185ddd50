// One matter from its beginning to its end, in every channel.
import assert from 'node:assert/strict';
import { acme, apply, call, ctl, delivered, eventually, keys, place, secret, tls, trusting, user } from './kit.mjs';
import * as real from './real.mjs';
import * as vendors from './vendors.mjs';

const [smtp, twilio, own] = [await real.smtp(place), await vendors.twilio({ user: 'AC1', secret }), {}];
for (const type of ['slack', 'teams', 'pagerduty', 'jira', 'servicenow']) own[type] = await vendors[type]({ user, secret, tls, project: 'OPS' });
own.center = await vendors.jira({ secret, tls, dataCenter: true, project: 'OPS' });
const to = (id, more) => ({ id, type: id, url: own[id].url, secret, ...trusting, ...more });
const sinks = [
  ...['slack', 'teams'].map((id) => to(id, { url: null, secret: own[id].url })),
  to('pagerduty'), to('servicenow', { user }), to('center', { type: 'jira', project: 'OPS' }),
  to('jira', { user, project: 'OPS', fields: { labels: '["mcp"]' } }),
  { id: 'mail', type: 'mail', to: ['on-call@example.com', 'no address'] }, { id: 'sms', type: 'sms', to: ['+12025550100'] },
];
const refusals = {
  id: 'refusals', filter: { kind: 'AccessDenied' }, group_by: ['actor'], threshold: 3, repeat: '1s', severity: 'critical',
  sinks: sinks.map((sink) => sink.id), title: '<!channel> {actor}: {count} x {reason}',
};
const senders = [
  { id: 'mail', url: smtp.url, user: smtp.user, password: smtp.password, from: 'gate@example.com', ...trusting },
  { id: 'sms', url: twilio.url, user: 'AC1', password: secret, from: '+12025550199' },
];
await call();
await apply({ alerts: [refusals], sinks, senders });
assert.equal((await apply({ alerts: [refusals], sinks })).changes.length, 0);
await assert.rejects(acme('delete sink sms'), /is used by the alert refusals/);
await assert.rejects(apply({ alerts: [{ id: 'quiet', quiet_hours: ['Mars/Base Mon-Fri 22:00-06:00'] }] }), /Mars/);
await delivered();

// Jira makes the ticket, loses its answer, and does not find it for a while.
own.jira.lagMs = 1500;
[own.jira, own.servicenow].forEach((desk) => desk.faults.push('killed'));
[own.slack, own.teams, own.pagerduty, twilio].forEach((service) => service.faults.push('full'));
const refuse = () => assert.rejects(call('demo__echo', { key: keys.viewer }));
const told = (count) => eventually(() => assert.equal(smtp.mails().length, count));
await Promise.all([refuse(), refuse(), refuse()]);
await told(1);
await refuse();
await told(2);
assert.equal((await acme('alert show refusals'))[0].count, 4);
await apply({ alerts: [{ ...refusals, window: '1s' }] });
await told(3);
await delivered();
const subjects = smtp.mails().map((mail) => mail.subject);
assert.match(subjects.join(), /^<!channel> \w+: 3 x \w+,Still: .* 4 x \w+,Resolved: /);
assert.equal((await ctl(smtp.mails()[0].text.match(/ctl (audit story.*\d)/)[1])).find((one) => one.part === 'the event').kind, 'AccessDenied');
assert.match((await acme('sink show mail')).last_error, /^recipient 2/);
assert.deepEqual(twilio.got.map((one) => one.Body), subjects);
assert.deepEqual(own.teams.got.map((one) => one.attachments[0].content.body[0].inlines[0].text), subjects);
assert(own.slack.got.length === 3 && own.slack.got.every((one) => one.text.includes('&lt;!channel&gt;')));
assert.deepEqual([own.pagerduty.got.map((one) => one.event_action), own.pagerduty.open.size], [['trigger', 'trigger', 'resolve'], 0]);
for (const [id, state] of [['jira', 'done'], ['center', 'done'], ['servicenow', '6']]) {
  assert.deepEqual(own[id].got.map((one) => [one.state, /Still/.test(JSON.stringify(one.comments))]), [[state, true]], id);
  await acme(`sink test ${id}`);
  assert.equal(own[id].got[1].state, state);
}

// A first use, an export, a certificate, and a sink that lags until its address is right.
const siem = await vendors.otlp({ secret }), lagging = { id: 'siem', type: 'otlp', url: `${siem.url}/wrong`, secret };
await apply({ sinks: [lagging], alerts: [
  { id: 'new', watch: 'first_use' }, { id: 'lag', watch: 'sink_lag', window: '1s', filter: { item: 'siem' } },
  { id: 'exports', filter: { kind: 'AuditLogExport' } },
].map((alert) => ({ ...alert, sinks: ['mail'] })) });
await apply({ alerts: [{ id: 'ends', watch: 'certificate', threshold: 9999 }] }, 'system');
for (const key of [keys.developer, keys.admin, keys.admin]) await call('demo__echo', { key });
await acme('audit export --file', `${place.dir}/exported`);
await told(6);
await apply({ sinks: [{ ...lagging, url: siem.url }] });
await told(7);
assert.match(smtp.mails().slice(3).map((mail) => mail.subject).sort().join(), /^Resolved: The sink siem.*,The sink.*demo__echo for the first time,exports: 1 x/);
await eventually(async () => assert.equal((await ctl('alert list'))[0].open, 3));
process.exit();
