// Codex gets the error forms that it displays without retrying. Other clients keep the API's usual ones.
import assert from 'node:assert/strict';
import { answers, begin, data, eve, ok, put, refused, script, send } from './kit.mjs';

const headers = { originator: 'codex_exec' }, body = { model: 'a/m', input: 'hi', stream: true };
const ask = (options) => send('/v1/responses', body, { headers, ...options });
const lastEvent = async (pending) => JSON.parse((await ok(pending)).text.split('data: ').at(-1));
const says = (delta) => (server) => begin(server).end(data({ type: 'response.output_text.delta', output_index: 0, content_index: 0, delta }));

await refused(ask({ key: eve }), 400, 'no_permission');
await refused(ask({ key: eve, headers: {} }), 403, 'no_permission');
await refused(ask({ key: 'wrong' }), 401, 'key_unknown');
script.push(answers(422, { error: { message: 'of the provider' } }, { 'x-should-retry': 'false' }));
assert.equal((await ask()).status, 422);

await put({ inspection_rules: [{ id: 'badges', tools: 'a__*', places: ['results'], patterns: ['HUSH-[0-9]+'], action: 'refuse' }] });
const forbidden = says(`HUSH-1 ${'and more '.repeat(100)}`);
script.push(forbidden, forbidden);
const usual = await lastEvent(ask({ headers: {} })), failed = await lastEvent(ask());
assert.deepEqual([usual.type, failed.type], ['error', 'response.failed']);
assert.deepEqual(failed.response.error, { code: 'invalid_prompt', message: usual.message });

await put({ budgets: [{ id: 'all', amount: 0.0001, period: 'month', measure: 'cost' }] });
assert.match((await refused(ask(), 400, 'budget_exceeded')).error.message, /budget\/all/);
process.exit();
