// An HTTP API as an upstream, with its document in a file and at an address.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { apply, bodyOf, coded, connect, ctl, folder, listen, reply } from './kit.mjs';

const parameters = [{ name: 'id', in: 'path', required: true, schema: { type: 'string' } }, { name: 'X-Key', in: 'header', schema: {} }];
const body = (type) => ({ required: true, content: { [type]: { schema: { type: 'object' } } } });
const document = { openapi: '3.1.0', info: { title: 'Pets', version: '1' }, paths: { '/pets/{id}': {
  parameters,
  put: { operationId: 'putPet', parameters: ['Date', 'Date<'].map((name) => ({ name, in: 'query' })), requestBody: body('application/json') },
  post: { operationId: 'upload', requestBody: body('multipart/mixed') },
} } };
const api = await listen(async (request, response) => reply(response, request.url.endsWith('none') ? 404 : 200,
  { path: request.url, key: request.headers['x-key'], theirs: request.headers.authorization, body: await bodyOf(request) }));
const elsewhere = await listen((request, response) => reply(response, request.headers['x-key'] ? 500 : 200, document));
writeFileSync(`${folder}/pets.json`, `\ufeff${JSON.stringify(document)}`, 'utf16le');

const add = async (source) =>
  (await ctl(`upstream add pets --tenant acme --replace --wait --url ${api}/v1 --header-env X-Key=SECRET --openapi`, source)).trial;
for (const source of [`${folder}/pets.json`, elsewhere]) {
  const { tool_names, left_out } = await add(source), client = await connect('/mcp');
  assert.deepEqual([tool_names, left_out.length], [['putPet'], 1]);
  const result = await client.call('pets__putPet', { id: 'a b', 'X-Key': 'mine', body: { name: 'Rex' } });
  assert.deepEqual(result.structuredContent, { path: '/v1/pets/a%20b', key: 'client-hush', body: '{"name":"Rex"}' });
  assert(result._meta['only1mcp/receipt']);
  for (const id of ['..', 'none', undefined]) assert((await client.call('pets__putPet', { id, body: {} })).isError);
}
const when = { arguments: [{ pointer: '/Date_before', equals: 'old' }] }, caller = await connect('/mcp');
await apply({ denies: [{ id: 'old-pets', tools: 'pets__*', subject: 'everyone', when }] }, 'acme');
const byUnlistedName = (date) => caller.call('pets__putPet', { id: 'a', query_Date: date, body: {} });
assert.equal((await byUnlistedName('new')).structuredContent.path, '/v1/pets/a?Date%3C=new');
await assert.rejects(byUnlistedName('old'), coded('explicit_deny'));
await ctl('delete deny old-pets --tenant acme');
assert.match((await add(api)).error, /no usable OpenAPI document/);
await ctl('upstream remove pets --tenant acme');
process.exit();
