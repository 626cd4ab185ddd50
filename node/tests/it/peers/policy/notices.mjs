// Approvers are told by mail, webhook and tickets, and decide on the page or in the ticket. A mail scanner decides nothing.
import assert from 'node:assert/strict';
import { OLD, apply, ask, at, binary, coded, ctl, folder, port, run, said } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { eventually, place, secret, tls, trusting, user } from '../sinks/kit.mjs';
import * as real from '../sinks/real.mjs';
import * as vendors from '../sinks/vendors.mjs';

const tenant = 'notices', password = 'seven green lanterns', signing = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
const own = (line, ...more) => ctl(line, ...more, '--tenant', tenant);
const [smtp, jira, servicenow, hook, server] = await Promise.all([
  real.smtp(place), vendors.jira({ user, secret, tls, project: 'OPS' }), vendors.servicenow({ user, secret, tls }),
  vendors.webhook({ secret: signing, tls }), serve(OLD, { tools: { drop: ({ table }) => text(`dropped ${table}`) } }),
]);
const people = ['ann', 'boss', 'eve'], approvers = { roles: ['lead'], relays: ['desk'] };
await ctl(`tenant create ${tenant} --name Notices --wait`);
await apply({
  providers: [{ id: 'own', type: 'password', address: at(1) }],
  principals: [
    ...people.map((id) => ({ id, email: `${id}@example.com`, display_name: `<i>${id}</i>` })),
    ...['desk', 'robot'].map((id) => ({ id, kind: 'service' })),
  ],
  roles: [{ id: 'lead', permissions: ['ServerView'] }],
  grants: [{ principal: 'ann', role: 'developer' }, ...['ann', 'boss'].map((principal) => ({ principal, role: 'lead' }))],
  upstreams: [{ id: 'db', transport: { http: server.url } }],
  restrictions: [{ id: 'drops', tools: 'db__drop', everyone: true, require_approval: true, approvers }],
  access_offers: [
    { id: 'look', roles: ['viewer'], approvers, for_max: '4h' },
    { id: 'glass', askers: ['developer'], roles: ['admin'], break_glass: true, for_max: '1h' },
  ],
}, tenant);
await Promise.all(people.map(async (id) => {
  const { invitation } = await own(`principal invite ${id} --wait`);
  assert.match((await (await browser()(invitation)).send({ password })).html, /You are logged in/);
}));
const to = (id, { url }, more) => ({ id, type: id, url, secret, ...trusting, ...more });
await apply({
  senders: [{ id: 'mail', url: smtp.url, user: smtp.user, password: smtp.password, from: 'gate@example.com', ...trusting }],
  sinks: [
    { id: 'mail', type: 'mail', to: ['leads@example.com'] }, to('webhook', hook, { secret: signing, filter: { action: '!*' } }),
    to('jira', jira, { user, project: 'OPS' }), to('servicenow', servicenow, { user }),
  ],
  alerts: [
    { id: 'calls', watch: 'approval', filter: { rule: 'drops' }, sinks: ['mail', 'webhook', 'jira'] },
    { id: 'roles', watch: 'approval', filter: { wanted: 'role' }, sinks: ['servicenow'] },
    { id: 'glass', watch: 'break_glass', severity: 'critical', sinks: ['mail'] },
  ],
}, tenant);
await assert.rejects(apply({ alerts: [{ id: 'no', watch: 'approval', text: '{arguments}' }] }, tenant), /unknown field.*link/);
const keyOf = async (who) => (await own(`key create --wait --principal ${who}`)).key;
const [key, desk, robot] = await Promise.all(['ann', 'desk', 'robot'].map(keyOf));

const byAnn = async (line, ...more) => JSON.parse((await run(binary, ['ctl', ...line.split(' '), ...more, '--output', 'json'], {
  env: { ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: key },
})).stdout);
const call = (table) => ask(at(1, '/mcp'), 'tools/call', { name: 'db__drop', arguments: { table } }, { key });
const parked = (table) => call(table).then(assert.fail, (error) => error.data.approval.id);
const found = (list, holds) => eventually(() => list().find(holds) ?? assert.fail(`not among ${JSON.stringify(list())}`));
const mailed = (subject, id) => found(smtp.mails, (mail) => subject.test(mail.subject) && mail.text.includes(id));
const statusOf = async (id) => (await byAnn(`approval show ${id}`)).status;

/** Keeps cookies and follows redirects. */
function browser() {
  const cookies = new Map();
  async function go(url, form) {
    const headers = { cookie: [...cookies.values()].join('; ') }, body = form && new URLSearchParams(form);
    const answer = await fetch(url, { redirect: 'manual', method: form ? 'POST' : 'GET', body, headers });
    for (const cookie of answer.headers.getSetCookie()) cookies.set(cookie.split('=')[0], cookie.split(';')[0]);
    if (answer.headers.has('location')) return go(new URL(answer.headers.get('location'), url));
    const html = await answer.text(), [first = '', action] = html.match(/<form[^>]*action="([^"]*)".*?<\/form>/s) ?? [];
    const hidden = Object.fromEntries([...first.matchAll(/"hidden" name="(\w+)" value="([^"]*)"/g)].map((one) => one.slice(1)));
    const send = (typed) => go(new URL(action, url), { ...hidden, ...typed });
    return { html, status: answer.status, headers: answer.headers, hidden, send, go };
  }
  return go;
}
/** The page as a node without a console serves it. */
const plain = (link) => `${link}?console=no`;
const logIn = async (name, link) => (await (await browser()(plain(link))).send()).send({ name, password });
const approval = { decision: 'approve', duration: 0, comment: 'agreed' };

function relay(id, told, bearer = desk, of = tenant) {
  const headers = { 'content-type': 'application/json', ...(bearer && { authorization: `Bearer ${bearer}` }) };
  return fetch(at(2, `/t/${of}/approvals/${id}`), { method: 'POST', headers, body: JSON.stringify(told) });
}

const table = 'hush</pre><script>', [byMail, byTicket, standing] = await Promise.all([table, 'hush-2', 'hush-3'].map(parked));

async function linkInMail() {
  const mail = await mailed(/^ann of notices waits for an approval: call db__drop$/, byMail), [link] = mail.text.match(/^http\S+/m);
  const scanner = browser(), query = `?${new URLSearchParams(approval)}`;
  const seen = await Promise.all([scanner(link), scanner(link + query), scanner(link, approval), scanner(`${link.slice(0, -4)}none`)]);
  for (const { html } of seen) assert(/Log in to (see|the console)/.test(html) && !/db__drop|hush|\bann\b/.test(html), html);
  const [boss, ann, eve] = await Promise.all(['boss', 'ann', 'eve'].map((name) => logIn(name, link)));
  assert.match(boss.html, /Call db__drop.*&lt;i&gt;ann.*hush&lt;\/pre&gt;&lt;script.*Approve/s);
  assert.match(boss.headers.get('content-security-policy'), /frame-ancestors 'none'/);
  assert(/waiting for an approver/.test(ann.html) && !/<form|<button/.test(ann.html), ann.html);
  assert.deepEqual([eve.status, eve.html], [404, (await eve.go(plain(`${link.slice(0, -4)}none`))).html]);

  // Another site can make the approver's browser follow a link or send a form, but does not know the login's id.
  await boss.go(`${link}${query}&console=no&request=${boss.hidden.request}`);
  assert.match((await boss.go(link, approval)).html, /Nothing was decided/);
  assert.match((await scanner(link, { ...boss.hidden, ...approval })).html, /Nothing was decided/);
  assert.equal(await statusOf(byMail), 'waiting');

  assert.match((await boss.send(approval)).html, /You approved/);
  assert.match((await ann.go(plain(link))).html, /Make the call again.*Decided by.*boss.*agreed/);
  assert.equal(said(await call(table)), `dropped ${table}`);
  assert.match((await mailed(/^Approved: <i>ann<\/i>, db__drop$/, byMail)).text, /^Approved by notices\/boss\. agreed/);
  return () => boss.go(plain(at(3, `/t/${tenant}/approvals/${standing}`)));
}

async function tickets() {
  // As the manual has Jira's automation and a flow of ServiceNow read the id.
  const ticket = await found(() => jira.got, ({ fields }) => fields.description.split('Approval ')[1].split(' ')[0] === byTicket);
  const told = { decision: 'refuse', approver: 'Boss@example.com', reason: `${ticket.key}:\nnot today` };
  for (const [status, ...request] of [
    [401, told, ''], [401, told, 'o1_wrong'], [404, told, robot], [404, told, key], [404, told, desk, 'acme'],
    [400, { ...told, decision: 'maybe' }], [400, { ...told, reason: '' }], [413, { ...told, reason: 'r'.repeat(66_000) }],
    ...['eve', 'ann', 'ann@example.com', 'desk', 'nobody@example.com'].map((approver) => [403, { ...told, approver }]),
  ]) assert.equal((await relay(byTicket, ...request)).status, status, JSON.stringify(request).slice(0, 200));
  for (const _ of ['once', 'again']) {
    assert.deepEqual(await (await relay(byTicket, told)).json(), { id: byTicket, status: 'refused', decided_by: 'notices/boss' });
  }
  assert.equal((await relay(byTicket, { ...told, decision: 'approve' })).status, 409);
  await eventually(() => assert.equal(ticket.state, 'done'));
  assert.match(ticket.comments.join(), /Refused by notices\/boss\. OPS-\d+: not today/);
  await eventually(() => assert.rejects(call('hush-2'), coded('approval_refused')));
  await eventually(async () => assert((await own('audit query --kind AccessDenied --principal robot')).length));
}

async function roleInIncident() {
  const { id } = await byAnn('approval ask --role viewer --for 2h --reason', 'to look at 4711');
  const incident = await found(() => servicenow.got, ({ description }) => description.split(' ')[1] === id);
  assert.match(incident.description, /For 2h\. The reason given: to look at 4711$/);
  assert.equal((await relay(id, { decision: 'approve', approver: 'boss' })).status, 200);
  assert.equal(await statusOf(id), 'granted');
  await eventually(() => assert.equal(incident.state, '6'));
}

async function breakGlass() {
  for (const reason of ['payments are down', 'and again']) {
    const { id } = await byAnn('break-glass --role admin --for 30m --reason', reason);
    await byAnn(`approval withdraw ${id}`);
    await mailed(new RegExp(`^ann of notices has taken the role admin by break-glass: ${reason}$`), id);
  }
}

const [nextLink] = await Promise.all([linkInMail(), tickets(), roleInIncident(), breakGlass()]);

// The same login serves the next link, on any node.
const next = await nextLink();
assert.match((await next.send({ ...approval, duration: 7_200_000 })).html, /You approved/);
await eventually(async () => assert.equal(said(await call('any')), 'dropped any'));
await eventually(() => assert.deepEqual(jira.got.map(({ state }) => state), ['done', 'done', 'done']));
await found(() => hook.got, ({ type, data }) => type === 'alert.raise' && data.after_state.includes(`/approvals/${standing}`));
assert.equal(servicenow.got.length, 1);
assert.doesNotMatch(JSON.stringify([smtp.mails(), jira.got, servicenow.got, hook.got]), /hush/);
await smtp.kill();
process.exit();
