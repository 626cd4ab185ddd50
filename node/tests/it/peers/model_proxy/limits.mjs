// How concurrency, inspection, approvals, budgets and network rules look to a client.
import assert from 'node:assert/strict';
import { apply, ctl } from '../mcp/kit.mjs';
import { END, answers, bob, chat, keyOf, ok, open, own, prompt, provider, put, refused, script, seen, send } from './kit.mjs';

await put({ upstreams: [provider('a', { concurrency_max: 1 })] });
const stream = await open();
await refused(chat(), 503, 'overloaded', true);
stream.server.end(END);
await ok(chat());

await put({
  inspection_rules: [{ id: 'badges', tools: 'a__*', patterns: ['HUSH-[0-9]+'], action: 'mask' }],
  restrictions: [{ id: 'ask', tools: 'b__m', everyone: true, require_approval: true, approvers: { roles: ['all'] } }],
});
await ok(chat(prompt('see HUSH-1')));
assert.match(seen.at(-1).body.messages[0].content, /^see (?!HUSH)/);
const guarded = () => chat({ model: 'b/m' }, { key: bob });
const [, approval] = (await refused(guarded(), 403, 'approval_required')).error.message.match(/only1 approval wait (\w+)/);
await own(`approval approve ${approval} --reason fine --wait`, '--key', await keyOf('ann'));
await ok(guarded());

await put({ budgets: [{ id: 'all', amount: 0.02, period: 'month', measure: 'cost' }] });
script.push((response) => answers(200, { usage: { prompt_tokens: 10, completion_tokens: seen.at(-1).body.max_tokens } })(response));
const limit = Number((await ok(chat({ max_tokens: 4_000 }))).headers.get('x-only1mcp-output-limit'));
assert(limit >= 256 && limit < 2_000 && limit === seen.at(-1).body.max_tokens, `lowered to ${limit}`);
await put({ budgets: [{ id: 'all', amount: 0.01, period: 'month', measure: 'cost' }] });
for (const [path, type] of [['chat/completions', 'insufficient_quota'], ['messages', 'billing_error']]) {
  const { error, headers } = await refused(send(`/v1/${path}`, { ...prompt(), max_tokens: 4_000 }), 429, 'budget_exceeded');
  assert.deepEqual([error.type, headers.has('retry-after')], [type, true]);
}

await apply({ network_rules: [{ id: 'guessing', limits: ['1/hour'], unauthenticated_only: true }] }, 'system');
await chat({}, { key: 'wrong' });
assert.equal((await chat({}, { key: 'wrong' })).status, 429);
await ok(send('/v1/models'));
await ctl('delete network_rule guessing --tenant system --wait');
process.exit();
