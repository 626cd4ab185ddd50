// Generates clients for Python and TypeScript with openapi-generator, and uses them.
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';

import { dev } from '../mcp/kit.mjs';
import { blockWith, directory, withGenerators } from './guide.mjs';

async function generate(command) {
  const log = await withGenerators(`export JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1\n${command}`);
  assert.deepEqual(log.match(/^.*\bERROR\b.*$/gm), null);
}

await generate(blockWith('sh', 'openapi-generator-cli'));
writeFileSync(`${directory}/example.py`, blockWith('python', 'import only1mcp'));
assert.equal(await withGenerators('clients-python example.py'), 'NOT_FOUND\n');
writeFileSync(`${directory}/root.key`, dev.root_key);
await withGenerators(`ONLY1MCP_KEY=$(cat root.key) clients-python '${import.meta.dirname}/openapi_client.py'`);

await generate('openapi-generator-cli generate -i openapi.json -g typescript-fetch -o typescript');
copyFileSync(`${import.meta.dirname}/openapi_client.ts`, `${directory}/typescript/main.ts`);
const output = await withGenerators(`tsc --strict --target es2022 --module commonjs typescript/main.ts
  NODE_EXTRA_CA_CERTS=$ONLY1MCP_CA node typescript/main.js`);
assert.deepEqual(JSON.parse(output), { limit: '12.5', created: ['ts-object', 'ts-text'], failure: [404, 'NOT_FOUND'] });
