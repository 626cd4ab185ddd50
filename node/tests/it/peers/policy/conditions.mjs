// Conditions on calls, by the options and the file that the manual shows, as a client meets them in lists and calls.
import assert from 'node:assert/strict';
import { NEW, OLD, apply, ask, at, coded, connect, ctl, ctlText, said, until } from '../mcp/kit.mjs';
import { serve, text, tool } from '../mcp/server.mjs';

const tenant = 'conditions', reached = [];
const served = (annotations) => tool({ annotations }, (args) => (reached.push(args), text('done')));
const tools = { read: served({ readOnlyHint: true }), pay: served({ destructiveHint: false }), wipe: served() };
const { url } = await serve(OLD, { tools });
const admin = (line, ...more) => ctl(line, ...more, '--tenant', tenant, '--wait');
await ctl(`tenant create ${tenant} --name Conditions --tier enterprise --wait`);
await admin(`upstream add lab --url ${url} --environment development`);
await apply({
  upstreams: [{ id: 'live', transport: { http: url } }],
  projects: [{ id: 'trial', environment: 'development' }],
  principals: [{ id: 'ann', projects: ['trial', 'shop'] }, { id: 'bob' }],
  roles: [{ id: 'tinkerer', permissions: ['ToolAll'], constraints: { calls: { environments: ['development'] } } }],
  grants: [{ principal: 'ann', role: 'tinkerer' }],
  denies: [{ id: 'large', tools: '*__pay', subject: 'everyone', when: { arguments: [{ pointer: '/amount', min: 500 }] } }],
}, tenant);
await admin('role put reader --permission ToolAll --if-annotation readOnlyHint=true --if-argument', '*__read /path prefix /srv/');
await admin('grant create --principal ann --role reader');
await admin('grant create --principal bob --role developer --starts 1d');
await admin('deny put watch --tools * --everyone --observe --if-annotation destructiveHint=true');
await assert.rejects(admin('deny put bad --tools * --everyone --if-argument', '/a pattern a)|(b'), /is not a valid pattern/);
const [key, early] = await Promise.all(['ann', 'bob'].map(async (who) => (await admin(`key create --principal ${who}`)).key));

for (const version of [OLD, NEW]) {
  const client = await connect('/mcp', { key, version });
  await until(async () => (await client.names()).includes('live__read') && (await client.names()).includes('lab__read'));
  assert.deepEqual((await client.names()).filter((name) => !name.startsWith('demo__')).sort(), ['lab__pay', 'lab__read', 'lab__wipe', 'live__read']);
  reached.length = 0;
  const refused = async (name, args, reason, message = /./) => {
    await assert.rejects(client.call(name, args), (error) => coded(reason)(error) && message.test(error.message));
  };
  await refused('live__read', { path: '/etc/passwd' }, 'argument_not_allowed', /\/path starts with "\/srv\/"/);
  await refused('live__read', {}, 'argument_missing', /\/path is missing/);
  await refused('live__read', { path: '/srv/a', PATH: '/etc/passwd' }, 'argument_missing');
  await refused('live__wipe', {}, 'annotation_not_allowed', /readOnlyHint is true/);
  await refused('lab__pay', { amount: 5e2 }, 'explicit_deny', /rule large/);
  await refused('lab__pay', { amount: '900' }, 'argument_missing', /rule large/);
  assert.deepEqual(reached, []);
  for (const [name, args] of [['live__read', { path: '/srv/a' }], ['lab__pay', { amount: 499.99 }], ['lab__wipe', {}]]) {
    assert.equal(said(await client.call(name, args)), 'done');
  }
  await client.close();
}

const wipe = (key, project) =>
  ask(at(2, '/mcp'), 'tools/call', { name: 'lab__wipe' }, { key, headers: project && { 'x-only1mcp-project': project } });
assert.equal(said(await wipe(key, 'trial')), 'done');
await admin(`role put reader --permission ServerView`);
await assert.rejects(wipe(key, 'shop'), coded('environment_not_allowed'));
await assert.rejects(wipe(early), coded('grant_not_started'));
await admin('deny put later --tools * --everyone --starts 1d');
assert.equal(said(await wipe(key)), 'done');
await admin('deny put now --tools * --everyone --expires 1d');
await assert.rejects(wipe(key), coded('explicit_deny'));

const watched = () => ctl(`audit query --tenant ${tenant} --where details.would_refuse=watch`);
await until(async () => (await watched()).length === 4);
assert((await watched()).every(({ resource }) => resource.endsWith('lab__wipe')));
assert.match(await ctlText(`deny list --tenant ${tenant}`), /\/amount range 500\.\./);
process.exit();
