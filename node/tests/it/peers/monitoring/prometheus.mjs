// A real Prometheus that scrapes the three nodes, with the shipped rules. It only looks more often, and alerts do not wait.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { folder, kit, port } from '../mcp/kit.mjs';
import { HOST, beside, bin, homeIn, serve } from '../sinks/real_process.mjs';

const shipped = beside('../../../../../deploy/monitoring');
const read = (name) => readFileSync(`${shipped}/${name}`, 'utf8');
const address = `${HOST}:${port(5)}`, start = Date.now() / 1000;

async function api(path, params) {
  const request = params && { method: 'POST', body: new URLSearchParams(params) };
  const { status, data, error } = await (await fetch(`http://${address}/api/v1/${path}`, request)).json();
  assert.equal(status, 'success', `${params?.query}: ${error}`);
  return data;
}

export function watch(key) {
  const home = homeIn(folder, 'prometheus'), rule_files = ['alerts.yaml', 'availability.yaml'];
  for (const name of rule_files) writeFileSync(`${home}/${name}`, read(name).replace(/^ *(for|interval): .*\n/gm, ''));
  const static_configs = [{ targets: [1, 2, 3].map((node) => `${HOST}:${port(node)}`), labels: { namespace: 'test' } }];
  writeFileSync(`${home}/prometheus.yml`, JSON.stringify({
    global: { scrape_interval: '1s', evaluation_interval: '500ms' }, rule_files,
    scrape_configs: [{ job_name: 'only1mcp', authorization: { credentials: key }, static_configs }],
  }));
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
  const isReady = () => fetch(`http://${address}/-/ready`).then((answer) => answer.ok, () => false);
  return serve([bin(kit, 'prometheus'), ...flags], isReady, { home });
}

/** The values that a query gives now, in the order of their labels. */
export async function values(query) {
  const { result } = await api('query', { query });
  return result.sort((a, b) => JSON.stringify(a.metric).localeCompare(JSON.stringify(b.metric))).map(({ value }) => Number(value[1]));
}

/** The summaries of the alerts of that name that fire. */
export async function firing(name) {
  const alerts = (await api('alerts')).alerts.filter((alert) => alert.labels.alertname === `Only1mcp${name}`);
  return alerts.filter((alert) => alert.state === 'firing').map((alert) => alert.annotations.summary).sort();
}

/** Every rule runs, every metric that a rule or dashboard names has been seen, and every panel has had something to show. */
export async function checkRulesAndDashboards() {
  // The recovery point has a sample only with a backup schedule, and a task only while it hangs.
  const known = new Set([...await api('label/__name__/values'), 'only1mcp_backup_recovery_point_age_seconds', 'only1mcp_task_hung']);
  const checkNames = (query) => assert.deepEqual(query.match(/only1mcp[_:][\w:]+/g)?.filter((name) => !known.has(name)) ?? [], [], query);
  for (const { name, health, lastError, query } of (await api('rules')).groups.flatMap((group) => group.rules)) {
    assert.equal(health, 'ok', `${name}: ${lastError}`);
    checkNames(query);
  }
  const boards = readdirSync(`${shipped}/dashboards`).map((name) => JSON.parse(read(`dashboards/${name}`)));
  assert(boards.length);
  for (const { templating, panels } of boards) {
    const variables = { __range: '90d', __interval: '1m', __rate_interval: '1m' };
    const filled = (query) => query.replace(/\$(\w+)/g, (_, name) => variables[name] ?? assert.fail(`${query} has no ${name}`));
    for (const { name, query, allValue } of templating.list.filter(({ type }) => type === 'query')) {
      const [, series, label] = filled(query).match(/^label_values\((.*), (\w+)\)$/);
      const offered = await api(`label/${label}/values?${new URLSearchParams({ 'match[]': series })}`);
      assert(offered.length, query);
      variables[name] = allValue ?? offered[0];
    }
    for (const query of panels.flatMap((panel) => panel.targets).map(({ expr }) => filled(expr))) {
      checkNames(query);
      const { result } = await api('query_range', { query, start, end: Date.now() / 1000, step: 0.5 });
      assert(result.length, `nothing to show: ${query}`);
    }
  }
}
