// The guide's examples in grpcurl and Python, the latter with its first node dead. Other implementations of OpenAPI and
// ProtoJSON check the document and real responses.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { binary, dev } from '../mcp/kit.mjs';
import { directory, runExamples, shell } from './guide.mjs';

await runExamples('grpcurl');

writeFileSync(`${directory}/root.key`, dev.root_key);
const conformance = fileURLToPath(new URL('conformance.py', import.meta.url));
const output = await shell(`'${binary}' openapi > openapi.json
  python -m grpc_tools.protoc -I "$PROTO" --include_imports -o descriptors.bin "$PROTO"/admin*.proto
  ONLY1MCP_KEY=$(cat root.key) python '${conformance}'`);
assert.match(output, /^\d+ methods conform\n$/);
console.log(output);

process.kill(dev.nodes[0].pid, 'SIGKILL');
await runExamples('python');
