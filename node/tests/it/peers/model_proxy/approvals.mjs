// Approvals with fallbacks, and of prompts that are too large to store.
import assert from 'node:assert/strict';
import { ctlText } from '../mcp/kit.mjs';
import { answers, bob, chat, ok, own, prompt, put, refused, script, seen, tenant } from './kit.mjs';

await put({ restrictions: [{ id: 'ask', tools: '*', everyone: true, require_approval: true, approvers: { roles: ['second'] } }] });
const parked = async (body) => (await refused(chat(body), 403, 'approval_required')).error.message.match(/only1 approval wait (\w+)/)[1];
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

// The excerpt shows what a rule has found in the part that it leaves out.
await put({
  restrictions: [{ id: 'ask', tools: 'b__*', everyone: true, require_approval: true, approvers: { roles: ['second'] } }],
  inspection_rules: [{ id: 'plans', tools: '*', patterns: ['PLAN-[0-9]', 'RARE'], action: 'require_approval', approvers: { roles: ['second'] } }],
});
const { findings } = JSON.parse((await show(await parked(large(`${'PLAN-1 HUSH-3 '.repeat(9)}${filler}RARE`)))).arguments);
assert.deepEqual(findings.places, [1, 2].map((n) => ({ rule: 'plans', kind: `pattern.${n}`, pointer: '/messages/*/content' })));
assert.deepEqual([findings.matches.length, findings.matches_not_shown, findings.matches[0].offset], [9, 1, 100_006]);
assert.equal(findings.matches[1].text, `${'word '.repeat(24)}RARE${'word '.repeat(24)}`);
assert.doesNotMatch(JSON.stringify(findings), /HUSH/);
process.exit();
