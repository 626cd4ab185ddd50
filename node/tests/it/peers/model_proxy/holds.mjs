// What a request must reserve, and the requests that cannot be bounded.
import assert from 'node:assert/strict';
import { until } from '../mcp/kit.mjs';
import { answers, bob, chat, costOf, ok, open, own, prompt, provider, put, refused, script, seen, send, url } from './kit.mjs';

const large = (id, more) => {
  const record = provider(id), [model] = record.models.models;
  return { ...record, models: { ...record.models, models: [{ ...model, context_tokens_max: 1_000_000, output_tokens_max: 128_000 }], ...more } };
};
const limit = (amount) => put({ budgets: [{ id: 'day', amount, period: 'day', measure: 'cost' }] });
await put({ upstreams: [large('a'), large('b', { default_output_tokens: 2_000, refused_fields: ['options.turbo'] })] });
await own('price set m --model p/m --line uncached_input=1/1M --line cache_read=0.1/1M --line cache_write=1/1M --line output=10/1M');
await ok(chat({ multi_agent: { enabled: true } }));

const sentLimit = ({ body } = seen.at(-1)) => body.max_tokens ?? body.max_completion_tokens ?? body.max_output_tokens;
const unknown = large('d', { models: [{ name: 'm', price_provider: 'p', price_model: 'm' }] });
await put({ upstreams: [large('c', { preset: 'openai' }), unknown] });
await limit(200);
for (const [path, more] of [['chat/completions', prompt()], ['responses', { input: 'hi' }], ['messages', { ...prompt(), max_tokens: 128_000 }]]) {
  for (const model of path === 'messages' ? ['a/m', 'd/m'] : ['c/m', 'd/m']) {
    const { headers } = await ok(send(`/v1/${path}`, { ...more, model }));
    assert.deepEqual([sentLimit(), headers.get('x-only1mcp-output-limit')], [more.max_tokens, null], `${path} ${model}`);
  }
}
await limit(1);
await ok(chat());
assert(sentLimit() > 90_000 && sentLimit() < 95_000, `lowered to ${sentLimit()}`);
await ok(chat({ model: 'b/m' }));
assert.equal(sentLimit(), 2_000);

// A model that rejects the added limit has a lower one of its own.
script.push(answers(400, { error: { message: 'max_tokens is too large. This model supports at most 16384 completion tokens' } }));
assert.equal((await ok(chat({ model: 'd/m' }))).headers.get('x-only1mcp-output-limit'), null);
const [added, resent] = seen.slice(-2).map(sentLimit);
assert(added > 90_000 && resent === undefined, `sent ${added}, then ${resent}`);
script.push(answers(400, { error: { message: 'max_tokens is not supported' } }));
assert.equal((await chat({ model: 'd/m' })).status, 400);

for (const more of [{ multi_agent: { enabled: true } }, { reasoning: { mode: 'pro' } }]) {
  const { error } = await refused(send('/v1/responses', { model: 'a/m', input: 'hi', ...more }), 403, 'no_bound');
  assert.match(error.message, /(multi_agent|reasoning\.mode).*budget\/day/);
}
await ok(chat({ multi_agent: { enabled: false }, options: { turbo: true } }));
await own(`model provider add b --preset vllm --url ${url}/b/v1 --no-test --no-api-key --replace --wait`);
await ok(chat({ model: 'b/m', options: { turbo: false } }));
assert.match((await refused(chat({ model: 'b/m', Options: { turbo: 1 } }), 400, 'unsupported_request')).error.message, /options\.turbo/);

// 400,000 bytes are held as 0.40 USD until the provider has counted them as 0.05.
const first = prompt('word'.repeat(100_000)).messages, next = [...first, { role: 'assistant', content: 'a' }, { role: 'user', content: 'b' }];
script.push(answers(200, { usage: { prompt_tokens: 50_000, completion_tokens: 1 } }));
await ok(chat({ messages: first, max_tokens: 1_000 }));
await limit(0.43);
const turn = await ok(chat({ messages: next, max_tokens: 1_000 }, { node: 2 }));
assert.equal(turn.headers.get('x-only1mcp-budget'), 'budget/day');
assert.match(turn.headers.get('x-only1mcp-budget-remaining'), /^0\.37\d+ USD$/);
assert(Date.parse(turn.headers.get('x-only1mcp-budget-reset')) > Date.now());
for (const [more, options] of [
  [{ messages: [{ role: 'system', content: 'x' }, ...next] }],
  [{ messages: next, tools: [{ type: 'function', function: { name: 'f' } }] }],
  [{ messages: next, model: 'b/m' }],
  [{ messages: next, model: 'b/m' }, { key: bob }],
]) {
  const { error } = await refused(chat({ ...more, max_tokens: 1_000 }, options), 429, 'budget_exceeded');
  assert.match(error.message, /budget\/day.*0\.37\d+ USD left; resets at \d{4}-/);
}

// A stopped turn is charged as cached if the one before it was.
await limit(10);
const later = [...next, { role: 'assistant', content: 'c' }, { role: 'user', content: 'd' }];
script.push(answers(200, { usage: { prompt_tokens: 50_000, prompt_tokens_details: { cached_tokens: 49_000 }, completion_tokens: 1 } }));
await ok(chat({ messages: later, max_tokens: 1_000 }));
for (const [messages, least] of [[[...later, ...next.slice(1)], 6_000], [[...first, ...later.slice(3)], 51_000]]) {
  const stopped = await open({ messages, max_tokens: 1_000 });
  stopped.abort();
  const { micros, estimated } = await costOf(stopped);
  assert(estimated && micros >= least && micros < least + 500, `a stopped turn cost ${micros}`);
}

// A hosted provider caches what it was sent, whether or not it has reported a hit: whole turns on any node, and any beginning.
const system = { role: 'system', content: 'rule '.repeat(40_000) }, turn1 = [system, { role: 'user', content: 'one' }];
script.push(answers(200, { usage: { prompt_tokens: 50_000, completion_tokens: 1 } }));
await ok(chat({ model: 'c/m', messages: turn1, max_tokens: 100 }));
for (const [messages, node, isCached] of [
  [[...turn1, ...next.slice(1)], 2, true],
  [[system, { role: 'user', content: 'two' }], 1, true],
  [[{ ...system, content: `new ${system.content}` }], 1, false],
]) {
  const stopped = await open({ model: 'c/m', messages, max_tokens: 100 }, { node });
  stopped.abort();
  const { micros } = await costOf(stopped);
  assert(isCached ? micros >= 5_000 && micros < 10_000 : micros > 45_000, `a stopped call cost ${micros}`);
}

const refusal = (category) => ({ type: 'message', content: [], stop_reason: 'refusal', stop_details: { category }, usage: { input_tokens: 10, output_tokens: 0 } });
for (const [category, micros] of [['bio', 10], ['cyber', 0]]) {
  script.push(answers(200, refusal(category)));
  assert.equal((await costOf(await ok(send('/v1/messages', { ...prompt(), max_tokens: 10 })))).micros, micros, category);
}

script.push(answers(200, { usage: { prompt_tokens: 5_000, completion_tokens: 1 } }));
await ok(chat({ max_tokens: 1, temperature: 0, best_of_agents: 9 }));
await until(async () => JSON.stringify(await own('audit query --where action=budget.overrun')).includes('best_of_agents'));
process.exit();
