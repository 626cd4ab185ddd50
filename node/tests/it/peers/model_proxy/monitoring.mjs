// Model calls in sinks, alerts and metrics.
import assert from 'node:assert/strict';
import { at, bodyOf, dev, listen, reply, until } from '../mcp/kit.mjs';
import { END, SECRET, answers, begin, chat, eve, ok, open, prompt, put, refused, script, tenant, usage } from './kit.mjs';

const got = { otlp: '', ocsf: '', alerts: '' }, secret = `whsec_${btoa('s'.repeat(32))}`;
const url = await listen(async (request, response) => {
  const body = await bodyOf(request);
  got[request.url.split('/')[1]] += `${body}\n`;
  reply(response, 200, {});
});
await put({
  sinks: [
    { id: 'otlp', type: 'otlp', url: `${url}/otlp`, from_start: true },
    { id: 'ocsf', type: 'webhook', form: 'ocsf', url: `${url}/ocsf`, secret, from_start: true },
    { id: 'alerts', type: 'slack', secret: `${url}/alerts` },
  ],
  alerts: [
    { id: 'refusals', filter: { kind: 'AccessDenied' }, threshold: 2, sinks: ['alerts'], title: '{count} x {reason}' },
    { id: 'probing', watch: 'refused_tools', threshold: 2, sinks: ['alerts'], title: 'probing' },
  ],
});
script.push(answers(200, { usage: { ...usage, prompt_tokens_details: { cached_tokens: 30 }, completion_tokens_details: { reasoning_tokens: 5 } } }));
await ok(chat(prompt('a private question')));
for (const model of ['a/m', 'b/m']) await refused(chat({ model }, { key: eve }), 403, 'no_permission');
await until(() => /"gen_ai.request.model","value":{"stringValue":"a__m"/.test(got.otlp));
await until(() => /"uid":"a__m","type":"model"/.test(got.ocsf));
await until(() => /2 x no.*permission/.test(got.alerts));
await until(() => got.alerts.includes('probing'));
assert.doesNotMatch(JSON.stringify(got), new RegExp(`private question|${SECRET}`));

// Only the first of these streams has a first token.
const stream = await open();
stream.server.end(END);
await stream.rest();
script.push((response) => begin(response).end(END));
await ok(chat({ stream: true }));
async function samples(name) {
  const text = await (await fetch(at(1, '/metrics'), { headers: { authorization: `Bearer ${dev.root_key}` } })).text();
  const lines = text.matchAll(new RegExp(`^only1mcp_model_${name}{tenant="${tenant}",upstream="a",model="m"(?:,type="(\\w+)")?} (\\d+)`, 'gm'));
  return Object.fromEntries([...lines].map(([, type = 'all', count]) => [type, Number(count)]));
}
await until(async () => (await samples('tokens_total')).output === 55);
assert.deepEqual(await samples('tokens_total'), { uncached_input: 270, cache_read: 30, cache_write: 0, output: 55, reasoning: 5 });
assert.deepEqual(await samples('first_token_seconds_count'), { all: 1 });
process.exit();
