// A FOCUS 1.2 export of priced and unpriced calls and a refund passes the FinOps Foundation's validator.
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { readFileSync, writeFileSync } from 'node:fs';
import { acme, apply, call, ctlText, eventually, folder, keys, place, run } from './kit.mjs';

// The validator demands both that InvoiceId is null (C-004) and that it is not (C-005), so no file passes both.
const ALLOWED = /^InvoiceId-C-005-/;
const python = `${place.peers}/bin/focus-python`;
const packages = dirname(dirname((await run(python, ['-c', 'import focus_validator; print(focus_validator.__file__)'])).stdout.trim()));

/** Returns the rules that fail. The validator exits with 0 in any case, and finds its rules only from this directory. */
async function failures(file) {
  const options = ['--data-file', file, '--validate-version', '1.2.0.1', '--block-download'];
  const { stdout } = await run(python, ['-m', 'focus_validator.main', ...options], { cwd: packages, maxBuffer: 1 << 26 });
  const [, passed, failed] = stdout.match(/Pass: (\d+) \| Fail: (\d+)/), rules = [...stdout.matchAll(/(\S+): FAIL /g)].map((found) => found[1]);
  assert(passed > 100 && rules.length === Number(failed), stdout);
  return rules.filter((rule) => !ALLOWED.test(rule));
}

await ctlText('tenant update acme --cost-tag env=prod --cost-center =R&D,"EU" --wait');
await acme('price metering set echo --tools demo__echo --model sample/echo --usage call --usage second --usage byte --bound second=30s --bound byte=100000 --wait');
await call('demo__echo', { key: keys.admin });
await acme('price set echo --tools demo__echo --line call=0.25 --line second=0.001 --line byte=0.000001 --wait');
await apply({ budgets: [{ id: 'all', amount: 100, period: 'month', measure: 'cost' }] });
await call();
await call();
const records = async () => (await ctlText('cost export --tenant acme --period 1d')).trim().split('\n').map((line) => JSON.parse(line));
const priced = await eventually(async () => {
  const found = (await records()).filter((record) => record.cost_usd !== '0');
  assert.equal(found.length, 2);
  return found;
});
await acme(`cost correct ${priced[0].id} --refund 0.1 --reason test --wait`);

const file = `${folder}/focus.csv`;
const { cost_usd: total } = await acme('cost export --period 1d --focus --file', file);
const csv = readFileSync(file, 'utf8'), pico = (usd) => BigInt(usd.replace(/\.(\d+)$/, (_, digits) => digits.padEnd(12, '0')));
console.log(csv);
assert.equal(csv.trim().split('\n').slice(1).reduce((sum, row) => sum + pico(row.split(',')[0]), 0n), pico(total));
for (const expected of [/,Usage,.*Refund.*demo__echo.*R&D/, /\(unpriced\)/, /,Seconds,/, /,B,/, /"'=R&D,""EU"""/]) assert.match(csv, expected);
assert.deepEqual(await failures(file), []);

// The check can fail.
writeFileSync(file, csv.replace('BillingCurrency', 'Currency'));
assert.match((await failures(file)).join(), /BillingCurrency/);
process.exit();
