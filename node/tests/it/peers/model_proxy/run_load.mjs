// Prints how long a run takes to start, and the nodes' CPU time for a call at depth three beside one with a plain key.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { at, dev } from '../mcp/kit.mjs';
import { ann, chat, ok, own, seen, tenant } from './kit.mjs';

const CALLS = Number(process.env.CALLS ?? 400), CLIENTS = 8, ROUNDS = 3, times = [];
async function start(subject_token, node) {
  const body = new URLSearchParams({ grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange', subject_token, budget_usd: 1000 });
  const began = performance.now(), answer = await (await fetch(at(node, `/t/${tenant}/token`), { method: 'POST', body })).json();
  times.push(performance.now() - began);
  assert(answer.access_token, answer.error_description);
  return answer.access_token;
}
const ticksOf = ({ pid }) => readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 13).map(Number);
const cpu = () => dev.nodes.flatMap(ticksOf).reduce((sum, ticks) => sum + ticks);
async function spend(key) {
  const before = cpu();
  await Promise.all(Array.from({ length: CLIENTS }, async (_, client) => {
    for (let call = 0; call < CALLS / CLIENTS; call++) await ok(chat({}, { key, node: 1 + (client % 3) }));
  }));
  seen.length = 0;
  return cpu() - before;
}

await own('budget set ann --amount 1000USD --per-period month --principal ann --wait');
for (let count = 0; count < CALLS / 4; count++) await start(ann, 1 + (count % 3));
const deep = await start(await start(await start(ann, 1), 2), 3), used = { plain: 0, deep: 0 };
for (const key of [ann, deep]) await spend(key);
for (let round = 0; round < ROUNDS; round++) {
  used.plain += await spend(ann);
  used.deep += await spend(deep);
}
times.sort((a, b) => a - b);
const share = (part) => times[Math.floor(part * times.length)].toFixed(0);
console.log(`a run starts in ${share(0.5)} ms (p99: ${share(0.99)} ms); a call at depth three takes ${(used.deep / used.plain).toFixed(2)} times the CPU time`);
process.exit();
