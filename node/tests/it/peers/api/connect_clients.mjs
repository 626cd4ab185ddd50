// Generates Connect's clients for Python and Node.js, and uses them.
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

import { kit } from '../mcp/kit.mjs';
import { blockWith, directory, env, withGenerators } from './guide.mjs';

await withGenerators(blockWith('sh', '--connectrpc_out'));
writeFileSync(`${directory}/example.py`, blockWith('python', 'pyqwest'));
assert.match(await withGenerators('clients-python example.py'), /^model-user$/m);
await withGenerators(`clients-python '${import.meta.dirname}/connect_client.py'`);

await withGenerators('mkdir es; protoc -I "$PROTO" --es_out es --es_opt target=js,js_import_style=legacy_commonjs "$PROTO"/*.proto');
symlinkSync(`${kit}/clients-node/node_modules`, `${directory}/es/node_modules`);
const require = createRequire(`${directory}/es/`);
const { Code, createClient } = require('@connectrpc/connect');
const { compressionGzip, createConnectTransport } = require('@connectrpc/connect-node');
const headers = { authorization: `Bearer ${env.ONLY1MCP_KEY}` };

for (const [id, options] of Object.entries({
  http1: { httpVersion: '1.1' },
  http2: { httpVersion: '2' },
  json: { httpVersion: '2', useBinaryFormat: false, sendCompression: compressionGzip, compressMinBytes: 1 },
})) {
  const transport = createConnectTransport({ baseUrl: `https://${env.NODE}`, nodeOptions: { ca: readFileSync(env.ONLY1MCP_CA) }, ...options });
  const client = (service) => createClient(require(`./admin_${service.toLowerCase()}_pb.js`)[service], transport);
  const [records, roles, sql] = ['Records', 'Roles', 'Sql'].map(client);

  const watch = records.watchRecords({ kinds: ['role'] }, { headers })[Symbol.asyncIterator]();
  await watch.next();
  await roles.putRole({ role: { id, name: '日本' } }, { headers, timeoutMs: 30_000 });
  assert.equal((await watch.next()).value.changed[0].name.name, id);
  assert.equal((await roles.getRole({ role: id }, { headers })).record.role.name, '日本');
  const messages = await Array.fromAsync(sql.runQuery({ query: 'SELECT 4200 + 42' }, { headers }));
  assert.match(JSON.stringify(messages, (_, value) => (typeof value === 'bigint' ? `${value}` : value)), /4242/);

  const failure = (code) => (error) => error.code === code && error.details.some(({ type }) => type === 'google.rpc.ErrorInfo');
  await assert.rejects(roles.getRole({ role: 'nobody' }, { headers }), failure(Code.NotFound));
  await assert.rejects(Array.fromAsync(sql.runQuery({ query: 'SELEKT' }, { headers })), failure(Code.InvalidArgument));
  await assert.rejects(Array.fromAsync(sql.runQuery({ query: 'SELECT 1' })), failure(Code.Unauthenticated));
  await assert.rejects(Array.fromAsync(records.watchRecords({}, { headers, timeoutMs: 1000 })), { code: Code.DeadlineExceeded });
}
process.exit(0);
