// Declared health data reaches only providers with an agreement.
import assert from 'node:assert/strict';
import { until } from '../mcp/kit.mjs';
import { answers, chat, ok, own, put, refused, script, seen } from './kit.mjs';

await put({
  data_declarations: [{ id: 'charts', tools: ['*'], data_class: 'phi_data', purposes: ['treatment'], require_purpose: true, subject_arguments: ['/metadata/patient'] }],
});
const agree = (more) => put({ agreements: [{ id: 'baa', party: 'Example', reference: 'BAA-7', upstreams: ['b'], ...more }] });
const ask = (purpose = 'treatment') => chat({ model: 'both', metadata: { patient: 'PAT-1' } }, { headers: { 'x-only1mcp-purpose': purpose } });
await refused(ask(), 403, 'agreement_required');
await agree({ expires_at: '2020-01-01' });
await refused(ask(), 403, 'agreement_required');
await agree({ expires_at: 'unlimited' });
assert.match(await (await ask('curiosity')).text(), /purposes are treatment/);
assert.equal((await ok(ask())).model, 'b__m');
await agree({ upstreams: ['a'] });
script.push(answers(503, {}));
assert.equal((await ask()).status, 503);
assert.deepEqual(seen.map(({ url }) => url[1]), ['b', 'a']);

let rows;
await until(async () => (rows = await own('compliance data-access --patient PAT-1')).length === 2);
assert.deepEqual(rows.map((row) => `${row.tool} ${row.purpose} ${row.found_in}`), ['b__m treatment arguments', 'a__m treatment arguments']);
process.exit();
