// The entry point inside the namespaces: runs the sessions on one side, and writes a record of each.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { RECORDS, settings } from './isolation.mjs';
import { Cluster } from './routes/cluster.mjs';
import { Direct } from './routes/direct.mjs';
import { Gateway } from './routes/gateway.mjs';
import { Site } from './site.mjs';

const SESSION_MS_MAX = 360_000;

assert.deepEqual(Object.keys(networkInterfaces()), ['lo'], 'third-party clients must have no network');
const { suite, side, names, jobs } = settings();
const { SESSIONS } = await import(`./${suite}/index.mjs`);
const cluster = side === 'direct' ? undefined : await Cluster.start();

/** @param {string} name */
async function run(name) {
  const started = Date.now();
  const route = cluster ? await Gateway.create(cluster, name, side === 'rules') : new Direct();
  const site = new Site(name, Object.keys(SESSIONS).indexOf(name), route);
  const hangs = sleep(SESSION_MS_MAX).then(() => assert.fail('the session hangs'));
  // A session checks its own results, so that two sides that fail alike are not taken for equal.
  await Promise.race([SESSIONS[name](site), hangs]).catch((error) => site.fail(error));
  writeFileSync(`${RECORDS}/${name}.json`, JSON.stringify(await site.finish(), null, 1));
  console.log(`ran ${name} (${side}) in ${Math.round((Date.now() - started) / 1000)} s`);
}

const waiting = [...names];
async function work() {
  for (let name = waiting.shift(); name; name = waiting.shift()) await run(name);
}
await Promise.all(Array.from({ length: jobs }, work));
process.exit();
