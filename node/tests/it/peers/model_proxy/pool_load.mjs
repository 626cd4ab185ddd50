// Fifty agents use three deployments with token quotas, and prints what they got. Time is compressed: a quota refills within
// two seconds. Clients repeat a request twice when it says so, as the vendors' SDKs do.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { bodyOf, listen, reply } from '../mcp/kit.mjs';
import { DONE, begin, chat, data, delta, put } from './kit.mjs';

const AGENTS = 50, TURNS = 6, FIRST_TOKENS = 2_500, TURN_TOKENS = 100, TOKENS_PER_SECOND = 25_000, LOAD = 0.9;
const tokensOf = (turn) => FIRST_TOKENS + turn * TURN_TOKENS;
const deployments = new Map();
const url = await listen(async (request, response) => {
  const { messages } = JSON.parse(await bodyOf(request)), deployment = deployments.get(request.url.split('/')[1]);
  if (deployment.isHung) return;
  const tokens = tokensOf(messages.length - 1), now = performance.now(), { rate } = deployment;
  deployment.left = Math.min(2 * rate, deployment.left + (rate * (now - deployment.at)) / 1_000);
  deployment.at = now;
  if (deployment.left < tokens) {
    return reply(response, 429, { error: { code: 'rate_limit_exceeded' } }, { 'retry-after-ms': Math.ceil((1_000 * (tokens - deployment.left)) / rate) });
  }
  deployment.left -= tokens;
  const digests = messages.map((_, turn) => createHash('sha1').update(JSON.stringify(messages.slice(0, turn + 1))).digest('hex'));
  const known = digests.findLastIndex((digest) => deployment.cache.has(digest));
  deployment.cache.add(digests.at(-1));
  const usage = { prompt_tokens: tokens, completion_tokens: 1, prompt_tokens_details: { cached_tokens: known < 0 ? 0 : tokensOf(known) } };
  begin(response).end(delta('ok') + data({ choices: [], usage }) + DONE);
});

/** `shares`: each deployment's quota, in units of the usual one. 0 stands for one that hangs. */
async function measure(name, shares) {
  const ids = shares.map((_, position) => `${name}-${position}`);
  ids.forEach((id, position) => {
    const rate = shares[position] * TOKENS_PER_SECOND;
    deployments.set(id, { rate, isHung: rate === 0, left: 2 * rate, at: performance.now(), cache: new Set() });
  });
  const models = { preset: 'vllm', first_byte_timeout: '2s', models: [{ name: 'm', price_provider: 'p', price_model: 'm' }] };
  const targets = ids.map((id) => `${id}__m`);
  await put({
    upstreams: ids.map((id) => ({ id, transport: { http: `${url}/${id}/v1` }, models })),
    model_aliases: [{ id: name, targets, weights: Object.fromEntries(targets.map((target) => [target, 1])) }],
  });
  const quota = TOKENS_PER_SECOND * shares.reduce((sum, share) => sum + share), started = performance.now();
  const totals = { served: 0, retried: 0, errors: 0 };
  let due = started, requests = 0;
  async function agent(number) {
    const messages = [], session = { targets: new Set(), tokens: 0, cached: 0 };
    for (let turn = 0; turn < TURNS; turn++) {
      messages.push({ role: 'user', content: `${name} ${number} ${turn}`.padEnd(4 * (turn ? TURN_TOKENS : FIRST_TOKENS), '.') });
      due += (1_000 * tokensOf(turn)) / (LOAD * quota);
      await sleep(due - performance.now());
      for (let tries = 1; ; tries++) {
        const options = { node: 1 + (requests++ % 3), headers: { 'session-id': `${name}-${number}` } };
        const answer = await chat({ model: name, messages, stream: true, stream_options: { include_usage: true } }, options);
        const text = await answer.text();
        if (answer.ok) {
          session.targets.add(answer.headers.get('x-only1mcp-model'));
          session.tokens += tokensOf(turn);
          session.cached += Number(/"cached_tokens":(\d+)/.exec(text)[1]);
          totals.served += tokensOf(turn);
          break;
        }
        assert.equal(answer.status, 429, text);
        totals[tries < 3 ? 'retried' : 'errors']++;
        if (tries === 3) break;
        await sleep(Number(answer.headers.get('retry-after-ms')));
      }
    }
    return session;
  }
  const sessions = await Promise.all(Array.from({ length: AGENTS }, (_, number) => agent(number)));
  const undisturbed = sessions.filter(({ targets }) => targets.size === 1);
  const hitRate = (all) => all.reduce((sum, one) => sum + one.cached, 0) / all.reduce((sum, one) => sum + one.tokens, 0);
  const used = totals.served / ((quota * (performance.now() - started)) / 1_000), percent = (part) => `${(100 * part).toFixed(1)}%`;
  console.log(
    `${name}: ${percent(used)} of the quota used, ${totals.retried} retries, ${totals.errors} errors; cache hits ${percent(hitRate(sessions))},`,
    `and ${percent(hitRate(undisturbed))} in the ${undisturbed.length} undisturbed sessions`,
  );
  return { errors: totals.errors, hitRate: hitRate(undisturbed.filter(({ tokens }) => tokens === sessions[0].tokens)) };
}

const single = await measure('single', [3]);
for (const [name, shares] of [['healthy', [1, 1, 1]], ['degraded', [1, 0, 0.25]]]) {
  assert.deepEqual(await measure(name, shares), single);
}
process.exit();
