// A webhook checker from a file, as a client, the upstream, the webhook and the audit trail see it.
import assert from 'node:assert/strict';
import { OLD, apply, bodyOf, coded, connect, ctl, ctlText, listen, reply, said, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';

const tenant = 'checkers', reached = [], asked = [];
const awsKey = ['AKIA', 'Q7RZ3M5KD2WX6TPB'].join('');
const tools = {
  echo: (args) => (reached.push(args), text('done')),
  leak: (_, { notify, meta }) => {
    notify('progress', { progressToken: meta.progressToken, progress: 1, message: 'CODENAME' });
    return text('CODENAME');
  },
  fail: () => Promise.reject({ error: { code: -32050, message: 'CODENAME' } }),
  forbidden: () => text('FORBIDDEN'),
};
const upstream = await serve(OLD, { tools });
const replacements = { CODENAME: 'a project', '/alias': '/etc/passwd', FETCH_KEY: awsKey };
const hook = await listen(async (request, response) => {
  const question = JSON.parse(await bodyOf(request)), before = JSON.stringify(question.content);
  asked.push(question);
  if (request.headers.authorization !== 'Bearer HOOK-SECRET' || before.includes('CRASH')) return reply(response, 500, {});
  if (before.includes('FORBIDDEN')) return reply(response, 200, { decision: 'refuse', kind: 'forbidden_word' });
  const after = Object.entries(replacements).reduce((json, [old, fresh]) => json.replaceAll(old, fresh), before);
  reply(response, 200, after === before ? { decision: 'pass' } : { decision: 'change', content: JSON.parse(after) });
});

await ctl(`tenant create ${tenant} --name Checkers --tier enterprise --wait`);
const checker = { id: 'guard', type: 'webhook', url: hook, secret: 'HOOK-SECRET', timeout: '1m' };
await apply({
  principals: [{ id: 'ann' }],
  grants: [{ principal: 'ann', role: 'developer' }],
  upstreams: [{ id: 'up', transport: { http: upstream.url } }],
  denies: [{ id: 'etc', tools: 'up__echo', subject: 'everyone', when: { arguments: [{ pointer: '/path', prefix: '/etc/' }] } }],
  inspection_rules: [
    { id: 'guard', tools: 'up__*', checker: 'guard', action: 'refuse' },
    { id: 'keys', tools: 'up__*', detectors: ['secrets'], action: 'refuse' },
    { id: 'cards', tools: 'up__*', detectors: ['payment_card'], action: 'mask' },
  ],
  checkers: [checker],
}, tenant);
const { key } = await ctl(`key create --tenant ${tenant} --wait --principal ann`);
const client = await connect('/mcp', { key });
const echo = (note, path = '/srv/a') => client.call('up__echo', { path, note });

// Local rules mask first, and the upstream gets what the checker returned.
assert.equal(said(await echo('CODENAME 4111 1111 1111 1111')), 'done');
assert.deepEqual(asked[0], {
  version: 1, tenant, principal: 'ann', tool: 'up__echo', rule: 'guard', place: 'arguments',
  content: { path: '/srv/a', note: 'CODENAME [masked:payment_card]' },
});
assert.deepEqual(reached.splice(0), [{ path: '/srv/a', note: 'a project [masked:payment_card]' }]);

// Changed arguments pass conditions and detectors again.
await assert.rejects(echo('', '/alias'), coded('explicit_deny'));
await assert.rejects(echo('FETCH_KEY'), coded('content_not_allowed'));
await assert.rejects(echo('FORBIDDEN'), /webhook\.forbidden_word/);
await assert.rejects(echo('CRASH'), coded('inspection_failed'));
await assert.rejects(echo(awsKey), coded('content_not_allowed'));
assert.deepEqual(reached, []);
assert(!JSON.stringify(asked).includes(awsKey));

const progress = [];
const leaked = await client.callTool({ name: 'up__leak', arguments: {} }, { onprogress: ({ message }) => progress.push(message) });
assert.equal(said(leaked), 'a project');
assert(asked.some(({ place }) => place === 'progress') && !progress.includes('CODENAME'));
await assert.rejects(client.call('up__fail'), /a project/);
await assert.rejects(client.call('up__forbidden'), coded('content_not_allowed'));

await apply({ checkers: [{ ...checker, fail_open: true }] }, tenant);
assert.equal(said(await echo('CRASH')), 'done');

const trail = () => ctlText(`audit query --tenant ${tenant} --limit 0 --output json`);
for (const finding of ['action=mask place=progress kind=webhook.changed', 'action=observe place=arguments kind=not_checked']) {
  await until(async () => (await trail()).includes(`rule=guard ${finding}`));
}
assert.doesNotMatch(await trail() + await ctlText(`get checkers --tenant ${tenant} --output json`), /CODENAME|HOOK-SECRET|4111 1111/);
await assert.rejects(ctl(`delete checker guard --tenant ${tenant}`), /used by the inspection rule guard/);
process.exit();
