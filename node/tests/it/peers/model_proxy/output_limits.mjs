// The manual's denies that limit output.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { folder } from '../mcp/kit.mjs';
import { own, prompt, send } from './kit.mjs';

const page = readFileSync(new URL('../../../../../deploy/manual/guides/models.md', import.meta.url), 'utf8');
writeFileSync(`${folder}/denies.yaml`, page.match(/### Output limits.*?```yaml records(.*?)```/s)[1].replaceAll('openai__gpt-*', 'a__*'));
await own('apply --wait', '-f', `${folder}/denies.yaml`);
const names = ['max_tokens', 'max_completion_tokens', 'max_output_tokens'];
for (const [path, known] of [['chat/completions', names.slice(0, 2)], ['messages', [names[0]]], ['responses', [names[2]]]]) {
  const expect = async (more, status) => assert.equal((await send(`/v1/${path}`, { ...prompt(), ...more })).status, status, `${path} ${JSON.stringify(more)}`);
  for (const name of known) {
    for (const [limit, status] of [[500, 200], [501, 403], [undefined, 403], [null, 403], [0, path === 'messages' ? 200 : 400], [-1, 400], ['501', 400]]) await expect({ [name]: limit }, status);
    for (const other of names.filter((one) => one !== name)) await expect({ [name]: 501, [other]: 1 }, 400);
    await expect({ [name.toUpperCase()]: 1 }, 400);
    await expect({ [name]: 500, n: 2 }, path === 'chat/completions' ? 403 : 400);
  }
  for (const other of names.filter((one) => !known.includes(one))) await expect({ [other]: 1 }, 400);
}
assert.equal((await send('/v1/messages/count_tokens', prompt())).status, 403);
process.exit();
