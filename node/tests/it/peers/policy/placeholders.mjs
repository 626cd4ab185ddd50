// Masking damages no data: placeholders do not reach tools, and changed arguments are reported.
import assert from 'node:assert/strict';
import { IO, NEW, OLD, apply, ask, at, coded, connect, ctl, ctlText, said, until } from '../mcp/kit.mjs';
import { form, serve, text } from '../mcp/server.mjs';

const tenant = 'placeholders', reached = [], hidden = '[masked:pattern.1]', CODE = 'placeholder_not_allowed';
/** @param {unknown} input */
const save = (input) => (reached.push(input), text('done'));
/** @type {Record<string, (args: object, context: any) => unknown>} */
const tools = {
  read: () => text('LEVEL=info\nKEY=HUSH-1\n'),
  row: () => text('{"mail":"ann@example.com"}'),
  write: save,
  chat: save,
  fail: () => Promise.reject({ error: { code: -32050, message: 'disk full' } }),
  asks: async (_, context) => save(await context.ask({ who: form() })),
  tries: (_, context) => context.ask({ who: form() }).then(save, () => text('no answer')),
  slow: (_, context) => context.task(async (question) => save(await question({ who: form() }))),
};
const [old, modern] = await Promise.all([OLD, NEW].map((version) => serve(version, { tools })));
await ctl(`tenant create ${tenant} --name Placeholders --tier enterprise --wait`);
await apply({
  principals: [{ id: 'ann' }],
  grants: [{ principal: 'ann', role: 'developer' }],
  upstreams: [{ id: 'old', transport: { http: old.url } }, { id: 'new', transport: { http: modern.url } }],
}, tenant);
const { key } = await ctl(`key create --tenant ${tenant} --wait --principal ann`);
const capabilities = { elicitation: {}, extensions: { [`${IO}tasks`]: {} } };
/** @type {(method: string, params: object, node?: number) => Promise<any>} */
const send = (method, params, node = 1) => ask(at(node, '/mcp'), method, params, { key, capabilities });
/** @type {(name: string, content?: string, node?: number) => Promise<any>} */
const call = (name, content, node) => send('tools/call', { name, arguments: { content } }, node);
/** @param {any} result */
const assertRefused = (result) => assert.deepEqual([result.isError, result._meta?.['only1mcp/refusal']?.code], [true, CODE]);

// A tenant that never masked is not affected.
assert.equal(said(await call('old__write', `${hidden} [masked]`)), 'done');

await apply({
  masks: [{ id: 'mail', tools: 'old__row', mask: ['/mail'] }],
  inspection_rules: [
    { id: 'keys', tools: 'old__read', places: ['results'], patterns: ['HUSH-[0-9]+'], action: 'mask' },
    { id: 'chat', tools: '*__chat', allow_placeholders: true, action: 'observe' },
  ],
}, tenant);
const file = said(await call('old__read'));
assert.equal(said(await call('new__chat', file)), 'done');
reached.length = 0;
assert.match(said(await call('new__write', file, 2)), /Edit only the other lines.*\[masked:pattern\.1\] on line 2 at \/content/);
for (const content of [file, btoa(file), encodeURIComponent(file), 'a line\n'.repeat(6000) + file, said(await call('old__row'))]) {
  assertRefused(await call('new__write', content, 2));
}

// Answers to questions: in a session, in a later round, in advance, and for a task.
const who = { action: 'accept', content: { name: hidden } };
const answering = { key, capabilities: { elicitation: {} }, answers: { 'elicitation/create': () => who } };
assert.equal(said(await (await connect('/mcp', answering)).call('old__tries')), 'no answer');
assertRefused(await (await connect('/mcp', { ...answering, version: NEW })).call('new__asks'));
assertRefused(await send('tools/call', { name: 'new__asks', arguments: {}, inputResponses: { who } }));
await assert.rejects(send('tasks/update', { taskId: (await call('new__slow')).taskId, inputResponses: { who } }), coded(CODE));

// Agents still hold placeholders after their rule is gone.
await ctl(`inspection delete keys --tenant ${tenant} --wait`);
assertRefused(await call('old__write', file, 3));
assert.deepEqual(reached, []);

const rewriting = { id: 'rewrite', tools: '*', places: ['arguments'], patterns: ['HUSH-[0-9]+'], action: 'mask' };
assert.doesNotMatch(JSON.stringify(await apply({ inspection_rules: [{ ...rewriting, only: 'models' }] }, tenant)), /rewrites arguments/);
assert.match(JSON.stringify(await apply({ inspection_rules: [{ ...rewriting, only: 'unlimited' }] }, tenant)), /rewrites arguments/);
const note = /the gateway changed the arguments.*pattern\.1 at \/content/;
assert.equal((await call('old__write', 'plain')).content.length, 1);
assert.match((await call('old__write', 'HUSH-2')).content[1].text, note);
await assert.rejects(call('old__fail', 'HUSH-2'), note);
const { taskId } = await call('new__slow', 'HUSH-2');
await send('tasks/update', { taskId, inputResponses: { who: { action: 'decline' } } });
assert.match((await send('tasks/get', { taskId })).result.content[1].text, note);

for (const row of [/new__write +placeholders +refuse +arguments +placeholder +\/content/, /old__tries +placeholders +refuse/, /chat +observe +arguments +placeholder/]) {
  await until(async () => row.test(await ctlText(`inspection findings --tenant ${tenant} --limit 0`)));
}
process.exit();
