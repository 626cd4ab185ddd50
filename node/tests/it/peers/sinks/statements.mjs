// Follows dashboards.mjs, with the nodes' clocks in a later month. The schedule of cost-reporting.yaml closes the month by
// itself, and statements arrive by mail with proofs that verify.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { acme, apply, binary, ctlText, eventually, folder, place, run, trusting } from './kit.mjs';
import * as real from './real.mjs';

const smtp = await real.smtp(place), month = new Date().toISOString().slice(0, 7);
await eventually(async () => assert.match(await ctlText(`statement list ${month} --tenant acme`), /is closed: 2 statements, 4,000\.50 USD/));

await apply({
  senders: [{ id: 'mail', url: smtp.url, user: smtp.user, password: smtp.password, from: 'gate@example.com', ...trusting }],
  schedules: [{ id: 'months', report: 'statements', frequency: 'on_demand', sinks: ['controller'] }],
});
await acme(`schedule run months --period ${month}`);
const { text, files } = await eventually(() => smtp.mails()[0] ?? assert.fail('no mail'));
assert.match(text, new RegExp(`Statements: 2\n  ${month}-0001 =R&D: USD 3,000.38\n  ${month}-0002 Sales: USD 1,000.12\n`));
for (const [name, hex] of Object.entries(files)) writeFileSync(`${folder}/${name}`, Buffer.from(hex, 'hex'));
await ctlText('audit keys --file', `${folder}/keys.json`);
for (const [number, name] of [['0001', '=R&D'], ['0002', 'Sales']]) {
  const options = ['--statement', `${folder}/acme-${month}-${number}.pdf`, '--keys', `${folder}/keys.json`];
  assert.match((await run(binary, ['audit', 'verify', ...options])).stdout, new RegExp(`for ${name}, total`));
}
process.exit();
