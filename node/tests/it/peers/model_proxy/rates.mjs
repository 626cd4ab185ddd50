// A price of two lines is completed under a hard budget, and the provider decides region and tier.
import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { answers, chat, costOf, ok, own, put, script, seen, send, url, usage } from './kit.mjs';

const models = (preset, name, more) => ({ preset, models: [{ name, context_tokens_max: 10_000, output_tokens_max: 4_000 }], ...more });
const upstream = (id, settings) => ({ id, transport: { http: `${url}/${id}/v1` }, headers: { Authorization: 'Bearer sample' }, models: settings });
await put({
  roles: [{ id: 'all', permissions: ['ModelUse(*)', 'ProviderToolUse(*)'] }],
  upstreams: [upstream('gpt', models('openai', 'gpt-5.4')), upstream('aws', models('bedrock', 'open', { region: 'eu-north-1' }))],
  budgets: [{ id: 'all', amount: 100, period: 'month', measure: 'cost' }],
});
await own('price set gpt --model openai/gpt-5.4 --line uncached_input=1/1M --line output=10/1M --wait');

async function charged(model, body, ask = () => chat({ model })) {
  script.push(answers(200, { choices: [], usage, ...body }));
  const { micros, basis, lines } = await costOf(await ok(ask()));
  return [micros, basis, ...lines.filter((line) => !line.price).map((line) => line.meter)];
}

const cached = { usage: { ...usage, prompt_tokens_details: { cached_tokens: 50 } } };
assert.deepEqual(await charged('gpt/gpt-5.4', cached), [255, 'reported']);
assert.deepEqual(await charged('a/m', cached), [300, 'unpriced', 'cache_read']);

const tools = [{ type: 'web_search' }, { type: 'code_interpreter', container: { type: 'auto', memory_limit: '4g' } }];
const withTools = () => send('/v1/responses', { model: 'gpt/gpt-5.4', input: 'hi', tools });
const ran = (...output) => ({ choices: undefined, output, usage: { input_tokens: 100, output_tokens: 20 } });
assert.deepEqual(await charged('', ran(), withTools), [300, 'reported']);
const used = ran({ type: 'web_search_call' }, { type: 'code_interpreter_call', container_id: 'cntr_1' });
assert.deepEqual(await charged('', used, withTools), [130_300, 'reported']);

// The first answer shows the account's tier, so later requests hold its bound.
const priority = { service_tier: 'priority' };
assert.equal((await charged('gpt/gpt-5.4', priority))[1], 'unpriced');
assert.deepEqual(await charged('gpt/gpt-5.4', priority), [750, 'unpriced', 'uncached_input', 'output']);
assert.equal(seen.at(-1).body.service_tier, undefined);

const listed = (provider, input, more) => ({ litellm_provider: provider, input_cost_per_token: input, output_cost_per_token: 1e-5, ...more });
const file = join(mkdtempSync(join(tmpdir(), 'rates-')), 'prices.json');
writeFileSync(file, JSON.stringify({
  'gpt-5.4': listed('openai', 2e-6, {
    input_cost_per_token_priority: 4e-6, output_cost_per_token_priority: 2e-5, input_cost_per_audio_token: 2e-5, output_cost_per_image_token: 3e-5,
  }),
  open: listed('bedrock_converse', 1e-6),
  'bedrock/eu-north-1/open': listed('bedrock', 2e-6),
}));
await own(`price import ${file}`);
// Once the node has applied this, it has the import too.
await put({ principals: [{ id: 'joe' }] });
assert.deepEqual(await charged('gpt/gpt-5.4', priority), [600, 'reported']);
const media = { ...usage, prompt_tokens_details: { audio_tokens: 10 }, completion_tokens_details: { image_tokens: 10 } };
assert.deepEqual(await charged('gpt/gpt-5.4', { service_tier: 'default', usage: media }), [590, 'reported']);
assert.deepEqual(await charged('aws/open'), [400, 'reported']);
process.exit();
