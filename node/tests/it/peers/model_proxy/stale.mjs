// A node without a quorum releases nothing, and its calls are still charged.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { dev, until } from '../mcp/kit.mjs';
import { COST, DONE, END, answers, chat, costOf, costs, delta, open, refused, script, usage } from './kit.mjs';

// Node 3 was restarted, so `dev` lacks its pid.
const cutOff = { node: 3 };
const signalOthers = (signal) => dev.nodes.slice(0, 2).forEach(({ pid }) => process.kill(pid, signal));
process.on('exit', () => signalOthers('SIGCONT'));
const arrived = new Promise((resolve) => script.push(resolve)), whole = chat({}, cutOff), server = await arrived;
const [running, ending, delayed] = [await open({}, cutOff), await open({}, cutOff), await open({}, cutOff)];
signalOthers('SIGSTOP');
// Longer than the staleness bound.
await sleep(3_000);
running.server.write(delta('late'));
ending.server.end(delta('late') + END);
answers(200, { choices: [], usage })(server);
await refused(whole, 503, 'stale', true);
for (const stream of [running, ending]) assert.match(await stream.rest(), /^data: {"error".*"stale".*\n\n$/);

delayed.server.end(delta('late') + END);
await sleep(100);
signalOthers('SIGCONT');
assert.equal(await delayed.rest(), delta('late') + DONE);
const { estimated, micros } = await costOf(running);
assert(estimated && micros > 0);
await until(async () => (await costs()).filter(({ micros }) => micros === COST).length === 3);
process.exit();
