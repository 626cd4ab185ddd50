// An administrator adds a model provider, corrects its key, and prices its models. A colleague finds what they may use.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';

import { PHONE, at, check, ctl, ctlText, finish, folder, listen, logIn, openMenu, reply, site } from './kit.mjs';

const TENANT = 'atelier';
const atelier = (line, ...more) => ctl(`${line} --tenant ${TENANT}`, ...more);
const KEYS = /hush-(good|wrong)-key/;

const provider = await listen((request, response) => {
  const { authorization } = request.headers;
  if (authorization !== 'Bearer hush-good-key') return reply(response, 401, { error: { message: `bad ${authorization}` } });
  reply(response, request.url === '/v1/models' ? 200 : 404, { data: [{ id: 'big-2026-01-01' }, { id: 'small:1b' }] });
});

await ctl(`tenant create ${TENANT} --tier professional`);
for (const id of ['owner', 'writer']) await atelier(`principal create ${id} --kind service`);
await atelier('grant create --principal owner --role admin');
const [owner, writer] = await Promise.all(['owner', 'writer'].map(async (id) => (await atelier(`key create --principal ${id} --wait`)).key));

let page = await logIn(owner);
const main = () => page.locator('main.content');
const row = (text) => main().getByRole('row').filter({ hasText: text });
const field = (name) => main().locator(`[name="${name}"]`);
const errorAt = (name) => main().locator(`.field:has([name=${name}]) .field-error`).innerText();
const words = async (locator) => (await locator.innerText()).replace(/\s+/g, ' ');
async function press(role, name) {
  await Promise.all([page.waitForEvent('load'), main().getByRole(role, { name, exact: true }).last().click()]);
  assert.doesNotMatch(page.url() + await page.content(), KEYS);
}
async function checkBothSizes(name) {
  const size = page.viewportSize();
  await check(page, name);
  await page.setViewportSize(PHONE);
  await check(page, `${name}-phone`);
  await page.setViewportSize(size);
}
async function submit(fields, button = 'Add and test') {
  for (const [name, value] of Object.entries(fields)) await field(name).fill(value);
  await press('button', button);
}

await openMenu(page, 'Model providers');
assert.match(await words(main()), /not a language model.*demo-model__echo.*Input 3 USD, output 15 USD 200,000 4,096/);
await press('link', 'Add model provider');
await field('preset').selectOption('azure');
const valid = { url: provider, key: 'hush-wrong-key', id: '', models: 'a' };
for (const [name, value, error] of [
  ['url', `${provider}?key=hush-wrong-key`, /without a username or query/],
  ['key', '', /Enter the API key/],
  ['key', '${vault:hush-wrong-key}', /reference without a key/],
  ['id', 'My models', /lowercase letters/],
  ['id', 'demo', /with this ID exists/],
  ['models', '', /does not list deployments/],
]) {
  if (name === 'key' && !value) await page.getByLabel('Clear what I entered').check();
  await submit({ ...valid, [name]: value });
  assert.match(await errorAt(name), error);
}
await field('preset').selectOption('openai');
await submit({ ...valid, models: '' });
assert.match(await words(main()), /The test failed\. The model provider answered HTTP 401/);
await checkBothSizes('models-add');
assert.equal(await field('url').inputValue(), `${provider}/`);
await submit({ key: 'hush-good-key' }, 'Save and test again');
await page.getByText('The connection works. openai has 2 models, 0 with a price.').waitFor();
assert.match(await words(row('openai__small-1b')), /small:1b Idle Unpriced Unknown Unknown/);
await checkBothSizes('models-provider');

for (const [key, result] of [['hush-wrong-key', /HTTP 401/], ['hush-good-key', /The connection works/]]) {
  await main().getByRole('button', { name: 'Replace API key' }).click();
  await main().getByLabel('New API key').fill(key);
  await press('button', 'Replace API key');
  assert.match(await words(main()), result);
}
await page.goto(`${site}/console/${TENANT}/models/openai`);

async function upload(content) {
  await field('file').setInputFiles({ name: 'prices.json', mimeType: 'application/json', buffer: Buffer.from(JSON.stringify(content)) });
  await press('button', 'Import prices');
}
const big = { litellm_provider: 'openai', input_cost_per_token: 2.5e-6, output_cost_per_token: 1e-5, max_input_tokens: 9000, max_output_tokens: 900 };
await upload([]);
assert.match(await errorAt('file'), /JSON object of models/);
await upload({ other: big });
assert.match(await errorAt('file'), /none of the missing prices/);
await upload({ big: { ...big, input_cost_per_image: 1 }, other: big });
assert.match(await words(main()), /Imported 1 price\. Some rates were left out/);
assert.match(await words(row('openai__big')), /Input 2\.5 USD, output 10 USD 9,000 900/);
assert.deepEqual((await atelier('price list')).map(({ id }) => id), ['openai/big']);

await atelier('model alias set smart openai__big-2026-01-01 openai__gone');
await openMenu(page, 'Model providers');
assert.match(await words(row('smart')), /openai__gone priority 2 Not declared/);
await checkBothSizes('models');
await press('link', 'Set price of openai__small-1b');
await submit({ input: '0.1', output: '0.4' }, 'Set price');
assert.match(await words(row('openai__small-1b')), /Input 0\.1 USD, output 0\.4 USD/);
await page.goto(`${site}/console/${TENANT}/models/openai`);
await main().getByRole('button', { name: 'Discover models' }).click();
await press('button', 'Discover models');
await page.getByText('openai has 2 models, 2 with a price.').waitFor();
await main().getByLabel('Select all').check();
await press('button', 'Give access');
await main().getByLabel('Person', { exact: true }).fill('writer');
await press('button', 'Give access');

// Models have the rows and buttons of tools, and their prices have a history.
await press('link', 'Who has access');
assert.match(await words(row('openai__small-1b')), /writer.*Input \$0\.10 per 1M/);
await checkBothSizes('models-in-tools');
await press('link', 'Set price of openai__small-1b');
await submit({ input: '0.2', output: '0.4' }, 'Set price');
await press('link', 'Price history of openai__small-1b');
assert.match(await words(row('In force')), /\$0\.20 per 1M/);
assert.doesNotMatch(await words(row('$0.10 per 1M')), /In force/);
await checkBothSizes('price-history');
await openMenu(page, 'Upstreams');
assert.match(await words(row('openai')), /Idle/);

// A cloud needs no model list. The provider of an alias's target fails.
await openMenu(page, 'Model providers');
await press('link', 'Add model provider');
await field('preset').selectOption('vertex');
await submit({ url: provider, key: '{}', models: 'claude' });
assert.match(await errorAt('region'), /Enter the region/);
await checkBothSizes('models-add-cloud');
await field('preset').selectOption('bedrock');
await submit({ region: 'us-east-1', key: 'hush-wrong-key' });
assert.match(await words(main()), /The test failed\. The model provider answered HTTP 401/);
await atelier('model alias set pool bedrock__claude,weight=2 --wait');
await fetch(at(1, '/v1/messages'), { method: 'POST', headers: { 'x-api-key': owner }, body: '{"model":"pool","messages":[]}' });
await openMenu(page, 'Model providers');
assert.match(await words(row('pool')), /priority 1, weight 2 Failing node-1: answered HTTP 401/);
await checkBothSizes('models-health');
for (const [query, path] of [['models', 'models'], ['add provider', 'models/-/new'], ['small-1b', 'models/openai']]) {
  await page.goto(`${site}/console/${TENANT}/search?q=${query}`);
  await main().locator(`a[href="/console/${TENANT}/${path}"]`).waitFor();
}

page = await logIn(writer);
await openMenu(page, 'My workspace', 'My models');
const listed = await (await fetch(at(1, '/v1/models'), { headers: { authorization: `Bearer ${writer}` } })).json();
const names = ['smart', 'openai__big-2026-01-01', 'openai__small-1b'];
assert.deepEqual([await main().locator('tbody a').allInnerTexts(), listed.data.map(({ id }) => id)], [names, names]);
await press('link', 'openai__small-1b');
await press('link', 'OpenAI SDK');
assert.match(await words(page.locator('#connect')), /OPENAI_BASE_URL='http:\/\/127\.0\.0\.1:\d+\/v1'.*model="small-1b"/);
assert.doesNotMatch(await words(main()), /Claude Code/);
await checkBothSizes('my-models');

assert.doesNotMatch(await ctlText(`audit query --tenant ${TENANT} --output json`), KEYS);
assert.doesNotMatch(globSync(`${folder}/node-*.log`).map((file) => readFileSync(file, 'utf8')).reduce((all, log) => all + log), KEYS);
await finish();
