// Runs the examples of the admin API's guide, and compares their output with what the guide shows. There, `…` stands for
// any text.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

import { binary, dev, folder, keys, kit, port, run } from '../mcp/kit.mjs';

const root = fileURLToPath(new URL('../../../../..', import.meta.url));
const guide = readFileSync(`${root}deploy/manual/guides/admin-api.md`, 'utf8');
const blocks = (language) => [...guide.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\`$`, 'gms'))].map((match) => match[1]);
const SEPARATOR = '--- next example ---';

export const directory = `${folder}/admin-api`;
const nodes = dev.nodes.map((node) => `127.0.0.1:${port(node.id) + 2}`);
export const env = {
  PATH: `${kit}/bin:${dirname(binary)}:${process.env.PATH}`, HOME: directory, NODE: nodes[0], NODES: nodes.join(','),
  ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: keys.admin, PROTO: `${root}proto/proto`,
};
mkdirSync(directory, { recursive: true });
writeFileSync(`${directory}/client.py`, blocks('python')[0]);

/** Runs a script with the guide's variables, and returns the output of both streams. */
export async function shell(script) {
  const prelude = 'exec 2>&1; python() { grpc-python "$@"; }\n';
  return (await run('bash', ['-c', `${prelude}${script}\nexit 0`], { cwd: directory, env, maxBuffer: 1 << 26 })).stdout;
}

/** Returns the guide's block of code that contains `text`. */
export const blockWith = (language, text) => blocks(language).find((code) => code.includes(text));

/** Runs a script that can use the generators of clients, and returns its output. It throws if a command fails. */
export function withGenerators(script) {
  return shell(`set -e
    export PATH='${kit}/clients-python/bin:${kit}/clients-node/node_modules/.bin':$PATH PYTHONPATH=.:client
    only1mcp() { '${binary}' "$@"; }
    protoc() { grpc-python -m grpc_tools.protoc "$@"; }
    ${script}`).catch((error) => assert.fail(`${script}\n${error.stdout.slice(-4000)}`));
}

/** Runs the examples for one client (`curl`, `grpcurl` or `python`) in one shell. */
export async function runExamples(client) {
  const examples = blocks('console').filter((block) => (/^\$ (grpcurl|python) /.exec(block)?.[1] ?? 'curl') === client);
  assert.notEqual(examples.length, 0, `the guide has no example for ${client}`);
  // A command continues in lines that are indented by four spaces.
  const command = /^\$ (.*(?:\n {4}\S.*)*)\n/gm;
  const scripts = examples.map((block) => [...block.matchAll(command)].map((match) => match[1]).join('\n'));
  const outputs = (await shell(scripts.join(`\necho '${SEPARATOR}'\n`))).split(SEPARATOR);
  examples.forEach((block, index) => {
    let rest = outputs[index];
    for (const part of block.replace(command, '').split(/…|\n/)) {
      assert.ok(rest.includes(part), `${JSON.stringify(part)} is not in the output of\n${scripts[index]}\n${outputs[index]}`);
      rest = rest.slice(rest.indexOf(part) + part.length);
    }
  });
}
