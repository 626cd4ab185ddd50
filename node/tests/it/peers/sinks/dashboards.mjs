// The specification's cost-reporting.yaml applies as it stands. Its dashboards show the right values, and schedules deliver
// a dashboard, a query and a cost report with several dimensions.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { acme, apply, call, ctlText, eventually, folder, place, trusting } from './kit.mjs';
import * as real from './real.mjs';

const FILE = fileURLToPath(new URL('../../../../../proto/files/tests/it/files/cost-reporting.yaml', import.meta.url));
const smtp = await real.smtp(place);
await acme('apply --wait -f', FILE);
assert.deepEqual((await acme('apply --wait -f', FILE)).changes, []);
assert.deepEqual((await acme('dashboard list')).map(({ id }) => id), ['executive', 'team_lead', 'usage']);

await apply({
  principals: [{ id: 'analyst', kind: 'service', projects: ['alpha', 'beta'] }],
  roles: [{ id: 'analyst', permissions: ['CostView', 'ToolExecute(demo__echo)'] }],
  grants: [{ principal: 'analyst', role: 'analyst' }],
  attributions: [{ id: 'project/alpha', cost_center: '=R&D', team: 'search' }, { id: 'project/beta', cost_center: 'Sales' }],
  senders: [{ id: 'mail', url: smtp.url, user: smtp.user, password: smtp.password, from: 'gate@example.com', ...trusting }],
  sinks: [{ id: 'controller', type: 'mail', to: ['controller@example.com'] }],
});
const { key } = await acme('key create --principal analyst --wait');
await acme('price set scheduled --tools demo__echo --line call=1000.125 --wait');
for (const project of ['alpha', 'alpha', 'alpha', 'beta']) await call('demo__echo', { key, headers: { 'x-only1mcp-project': project } });
const report = await eventually(async () => {
  const found = await acme('cost report --by project');
  assert.equal(found.groups.find((group) => group.key === 'beta')?.cost_usd, '1000.125');
  assert.equal(found.groups.find((group) => group.key === 'alpha')?.cost_usd, '3000.375');
  return found;
});

/** Returns the rows of each widget, without trailing zeros. */
async function widgets(line) {
  const exact = (cell) => cell?.replace(/^(\d+\.\d*?)0+$/, '$1').replace(/\.$/, '') ?? null;
  return (await acme(`dashboard show ${line}`)).widgets.map(({ rows }) => rows.map((row) => row.map(exact)));
}
const [total, departments, trend] = await widgets('executive');
assert.deepEqual(total, [[report.total.cost_usd]]);
assert.deepEqual(departments.filter(([name]) => name).sort(), [['=R&D', '3000.375'], ['Sales', '1000.125']]);
assert.deepEqual(trend.map(([, spend]) => spend), (await acme('cost report --by day')).groups.map((day) => day.cost_usd));
assert.deepEqual(await widgets('team_lead --param project_id=alpha'), [[['analyst', '3', '0', '3000.375']], [[null, '3', '3000.375']]]);
await assert.rejects(acme('dashboard show team_lead'), /project_id/);
assert.match(await ctlText('dashboard show executive --tenant acme'), /=R&D +\$3,000\.38 +75\.0%/);
await acme('dashboard show executive --html', `${folder}/executive.html`);
assert.match(readFileSync(`${folder}/executive.html`, 'utf8'), /<svg.*=R&amp;D.*\$3,000\.38/s);

const query = `SELECT cost_center, sum(total_cost) AS cost FROM cost_records
  WHERE project_id = $project AND timestamp >= $period_start AND timestamp < $period_end GROUP BY 1`;
const common = { frequency: 'on_demand', sinks: ['controller'], run_as: 'analyst' };
const params = { project: 'alpha', period_start: '2020-01-01T00:00:00Z', period_end: '2020-01-02T00:00:00Z' };
await apply({
  dashboards: [{ id: 'period', params, widgets: [{ id: 'cost', type: 'metric', query }] }],
  schedules: [
    { id: 'rows', report: 'sql', query, params: { project: 'alpha' }, ...common },
    { id: 'page', report: 'dashboard', dashboard: 'period', ...common },
    { id: 'groups', report: 'cost_report', by: ['cost-center', 'team'], ...common },
    { id: 'trail', report: 'sql', query: 'SELECT count(*) FROM audit_log', ...common },
    { id: 'months', report: 'statements', frequency: 'on_demand' },
  ],
});

/** Runs a schedule, and returns the text of its mail with the content of the only attachment. */
async function deliver(id, period = 'this-month') {
  const mails = () => smtp.mails().filter(({ to }) => to === 'controller@example.com'), position = mails().length;
  await acme(`schedule run ${id} --period ${period}`);
  const { text, files } = await eventually(() => mails()[position] ?? assert.fail('no mail'));
  assert.equal(Object.keys(files).length, 1);
  return { text, file: Object.values(files)[0] };
}
assert.match((await deliver('rows')).file, /^\ufeffcost_center,cost\n'=R&D,3000\.3750*\n$/);
assert.equal((await deliver('rows', 'last-month')).file, '\ufeffcost_center,cost\n');
const page = await deliver('page');
assert.match(page.text, /Cost: =R&D, \$3,000\.38/);
assert.match(page.file, new RegExp(`period_start = ${new Date().toISOString().slice(0, 7)}-01T.*\\$3,000\\.38`, 's'));
assert.match((await deliver('groups')).file, /^\ufeffcost_center,team,records,.*\n'=R&D,search,3,3000\.375,.*\nSales,,1,1000\.125,/);
await assert.rejects(acme('schedule run trail'), (error) => /AuditView/.test(error.stdout));

// A month before a closed one can never be closed, and must not hold up those after it.
await acme('schedule run months');
const start = new Date(Date.now() - 100 * 86_400_000).toISOString();
await acme(`schedule create backlog --report statements --frequency monthly --start-at ${start}`);
await eventually(async () => assert(new Date((await acme('schedule show backlog')).next_run) > Date.now()));
await acme('delete schedule backlog');
process.exit();
