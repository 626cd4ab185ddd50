// Follows the console's links through the sample company, and checks one page of each route with axe-core in both
// themes. `routes.json` lists the paths of the routes.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { check, ctl, dev, finish, folder, logIn, site } from './kit.mjs';

const root = `${site}/console/sample/`;
const routes = JSON.parse(readFileSync(`${folder}/routes.json`)).sort((a, b) => a.split('{').length - b.split('{').length);
const routeOf = (url) => {
  const path = url.slice(root.length).split(/[?#]/)[0];
  return routes.find((route) => new RegExp(`^${route.replace(/\{\w+\}/g, '[^/]+')}$`).test(path));
};

const [busiest] = await ctl('sql --tenant sample',
  "SELECT user_id FROM cost_records WHERE user_id <> 'sample-agent' GROUP BY 1 ORDER BY count(*) DESC LIMIT 1");
await ctl(`grant create --tenant sample --principal ${busiest.user_id} --role admin`);
const { key } = await ctl(`key create --tenant sample --principal ${busiest.user_id} --wait`);

// A test login leaves the console; sso.mjs follows it.
const seen = new Set(['sso/{id}/test']), failures = [];
for (const credential of [key, dev.root_key]) {
  const page = await logIn(credential), queue = [`${root}overview`];
  for (const url of queue) {
    const response = await page.request.head(url);
    if (!response.ok()) failures.push(`${url} answers ${response.status()}`);
    if (!response.ok() || response.headers()['content-disposition']) continue;
    await page.goto(url);
    await check(page, routeOf(url).replace(/\W+/g, '-')).catch((error) => failures.push(error.message));
    for (const href of await page.locator('a[href]').evaluateAll((links) => links.map((one) => one.getAttribute('href')))) {
      const link = new URL(href, url).href, route = link.startsWith(root) && routeOf(link);
      if (route && !seen.has(route)) queue.push(link);
      seen.add(route);
    }
  }
}
assert.equal(failures.join('\n\n'), '');
assert.ok(seen.size > 40, `only ${seen.size} routes were reached`);
await finish();
