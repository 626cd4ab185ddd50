// Approvals with fallbacks, and of prompts that are too large to store.
import assert from 'node:assert/strict';
import { ctlText } from '../mcp/kit.mjs';
import { answers, bob, chat, ok, own, prompt, put, refused, script, seen, tenant } from './kit.mjs';

await put({ restrictions: [{ id: 'ask', tools: '*', everyone: true, require_approval: true, approvers: { roles: ['second'] } }] });
const parked = async (body) => (await refused(chat(body), 403, 'approval_required')).error.message.match(/ctl approval wait (\w+)/)[1];
const approve = (id) => own(`approval approve ${id} --reason fine --wait --key ${bob}`);
const show = (id) => own(`approval show ${id} --key ${bob}`);

// Each provider that gets the prompt needs one approval.
async function fallBack(text) {
  const body = { ...prompt(text), model: 'both' };
  await approve(await parked(body));
  script.push(answers(503, {}));
  const second = await parked(body);
  assert.equal(await parked(body), second);
  await approve(second);
  assert.equal((await show(await parked({ ...body, seed: 1 }))).wanted, 'a__m');
  assert.equal((await ok(chat(body))).model, 'b__m');
  assert.equal((await show(await parked(body))).wanted, 'a__m');
  assert.deepEqual(seen.splice(0).map(({ url }) => url[1]), ['a', 'b']);
}
await fallBack('hi');

const filler = 'word '.repeat(20_000), large = (middle) => ({ ...prompt(`first ${filler}${middle}${filler} last`), max_tokens: 7 });
const id = await parked(large('A')), shown = JSON.parse((await show(id)).arguments), { messages, ...others } = shown.request;
assert.deepEqual(others, { model: 'a/m', max_tokens: 7 });
assert.match(messages.start + messages.end, /"first word.* last"/);
assert.match(shown.only1mcp_excerpt, new RegExp(`^${messages.bytes_not_shown} of the request's ${JSON.stringify(large('A')).length} bytes are NOT SHOWN`));
assert.match(await ctlText(`approval show ${id} --key ${bob} --tenant ${tenant}`), /Warning: .*parts that you cannot see/);
await approve(id);
assert.notEqual(await parked(large('B')), id);
await ok(chat(large('A')));
assert.deepEqual(seen.splice(0).map(({ body }) => body.messages), [large('A').messages]);

await put({ inspection_rules: [{ id: 'badges', tools: '*', patterns: ['HUSH-[0-9]+'], action: 'mask' }] });
await fallBack('see HUSH-1');
assert.doesNotMatch((await show(await parked(prompt(`${filler} HUSH-2`)))).arguments, /HUSH/);
process.exit();
