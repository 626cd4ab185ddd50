// Holds `required` and `readOnly` of the OpenAPI document against a node. Each example is also sent without each of its
// members. A property is required exactly if no accepted request lacks it, and so is a oneof.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import https from 'node:https';
import { json, text } from 'node:stream/consumers';

import { apply, binary, dev, folder, keys, port, run } from '../mcp/kit.mjs';
import { plain, stored, typed } from './records.mjs';
import { sendExamples } from './requests.mjs';

const PREFIX = '/only1mcp.admin.v1.';
const { paths, components: { schemas } } = JSON.parse((await run(binary, ['openapi'], { maxBuffer: 1 << 26 })).stdout);
const agent = new https.Agent({ keepAlive: true, ca: readFileSync(`${folder}/pki/ca.pem`) });
const nameOf = (property) => (property.items ?? property).$ref?.split('/').pop();
const inputOf = (method) => nameOf(paths[PREFIX + method].post.requestBody.content['application/json'].schema);
const methods = Object.keys(paths).map((path) => path.slice(PREFIX.length));
const untried = new Set(methods);
/** By schema, the objects that the node accepted. */
const accepted = new Map();
const problems = [];

/** Sends a request as a tenant's administrator, or as the operator if it takes one. A failure is returned in `failure`. */
async function call(method, request, key = keys.admin) {
  const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' };
  const sent = https.request(`https://127.0.0.1:${port(1) + 2}${PREFIX}${method}`, { method: 'POST', agent, headers });
  const [response] = await once(sent.end(JSON.stringify(request)), 'response');
  if (response.headers['content-type'] === 'text/event-stream') {
    const events = method.includes('/Watch') ? '' : await text(response);
    response.destroy();
    const error = /^event: error\ndata: (.*)/m.exec(events);
    return error ? { failure: JSON.parse(error[1]) } : {};
  }
  const body = await json(response);
  if (response.statusCode === 403 && key === keys.admin) return call(method, request, dev.root_key);
  return response.statusCode === 200 ? body : { failure: body };
}

/** Yields each object in a request with the name of its schema. */
function* objects(name, value) {
  if (!schemas[name]?.properties) return;
  for (const object of [value].flat()) {
    yield [name, object];
    for (const [member, inner] of Object.entries(object)) yield* objects(nameOf(schemas[name].properties[member] ?? {}), inner);
  }
}

function* withoutOneMember(name, request) {
  const copy = JSON.parse(JSON.stringify(request));
  for (const [, object] of [...objects(name, copy)]) {
    for (const [member, value] of Object.entries(object).filter(([member]) => member !== 'dryRun')) {
      delete object[member];
      yield structuredClone(copy);
      object[member] = value;
    }
  }
}

async function check(method, request, fails, caller = keys.admin) {
  untried.delete(method);
  const key = JSON.stringify(request).includes('"tenant":"system"') ? dev.root_key : caller;
  const outcomes = [];
  for (const variant of [...withoutOneMember(inputOf(method), request), request]) {
    outcomes.push([variant, (await call(method, variant, key)).failure]);
  }
  const [, expected] = outcomes.at(-1);
  if (expected?.reason !== fails) problems.push(`${method} ${JSON.stringify(request)}: ${expected?.reason} ${expected?.message}`);
  for (const [variant] of outcomes.filter(([, failure]) => !failure || failure.message === expected?.message)) {
    for (const [name, object] of objects(inputOf(method), variant)) accepted.set(name, [...accepted.get(name) ?? [], object]);
  }
}

async function example(names, request, fails, key) {
  const [service, list] = names.split('/');
  for (const method of list.split(' ')) await check(`${service}/${method}`, request, fails, key);
}

/** Checks a record in dry runs, and that the node ignores its read-only texts and numbers. */
async function checkRecord(record) {
  const request = { dryRun: true, records: [{ record: structuredClone(record) }] };
  await check('Records/Apply', request);
  for (const [name, object] of objects(inputOf('Records/Apply'), request)) {
    for (const [member, { readOnly, type }] of Object.entries(schemas[name].properties)) {
      if (readOnly && type === 'string') object[member] = '424242';
    }
  }
  const response = JSON.stringify(await call('Records/Apply', request));
  if (/"424242"|"failure"/.test(response)) problems.push(`a read-only field has an effect: ${response}`);
}

function compare(name, seen) {
  if (seen.has(name) || !schemas[name]?.properties) return;
  seen.add(name);
  const { properties, required = [], description = '' } = schemas[name];
  if (!accepted.has(name)) problems.push(`${name} has no example`);
  const isNeeded = (members) => accepted.get(name)?.every((object) => members.some((member) => member in object)) ?? false;
  const needed = Object.keys(properties).filter((member) => isNeeded([member]));
  if (`${needed.toSorted()}` !== `${required.toSorted()}`) problems.push(`${name} requires [${needed}], not [${required}]`);
  for (const [sentence, count, members] of description.matchAll(/(Exactly|At most) one of (.*) is set/g)) {
    if (isNeeded(members.match(/\w+/g)) !== (count === 'Exactly')) problems.push(`${name}: it is false that ${sentence}`);
  }
  Object.values(properties).filter(({ readOnly }) => !readOnly).forEach((property) => compare(nameOf(property), seen));
}

await apply(stored, 'acme');
for (const [kind, records] of Object.entries({ ...typed, ...plain })) {
  for (const record of records) await checkRecord(kind in plain ? { plain: { [kind]: record } } : { [kind]: record });
}
await sendExamples(example, call);
// With `{}`, the node would download LiteLLM's map. `prices/history.rs` tests imports on loopback.
untried.delete('Prices/ImportPrices');
accepted.set(inputOf('Prices/ImportPrices'), [{}]);
for (const method of untried) await check(method, {});
const seen = new Set();
methods.forEach((method) => compare(inputOf(method), seen));
assert.ok(problems.length === 0, problems.join('\n'));
process.exit(0);
