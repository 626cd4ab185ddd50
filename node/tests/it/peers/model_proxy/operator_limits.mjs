// A tenant's finance role cannot refill or lift the limits that only operators set.
import assert from 'node:assert/strict';
import { ctl, until } from '../mcp/kit.mjs';
import { ann, chat, costs, ok, own, put, refused, tenant } from './kit.mjs';

await put({ roles: [{ id: 'all', permissions: ['ModelUse(*)', 'CostView', 'CostBudgetSet', 'ServerModify', 'ServerView'] }] });
await ctl(`tenant update ${tenant} --quota max_tokens_per_day=700 --cost-limit-daily-usd 1 --wait`);
const small = () => chat({ max_tokens: 20 }), finance = (line) => own(line, '--key', ann);
const left = async () => (await ctl('budget mine', '--key', ann)).map((limit) => `${limit.limit} ${limit.left}`);
for (let count = 0; count < 6; count++) await ok(small());
await refused(small(), 429, 'budget_exceeded');
await until(async () => (await costs()).length === 6);
const spent = ['tenant/cost 0.9982', 'quota/tokens 0'];
assert.deepEqual(await left(), spent);

await finance(`cost correct ${(await costs())[0].id} --full --reason again --wait`);
await finance('cost refund --period today --reason again --yes');
assert.equal((await own('cost report --period today')).total.cost_usd, '0');
assert.deepEqual(await left(), spent);
await refused(small(), 429, 'budget_exceeded');

for (const line of ['price set m --model p/m --line uncached_input=0.5/1M --line output=5/1M', 'price delete m', 'model provider sync a --no-test --model m=real:1,price=p/free']) {
  await assert.rejects(finance(line), /CostBudgetSet of an operator/, line);
}
await own('price set m --model p/m --line uncached_input=2/1M --line output=10/1M');
process.exit();
