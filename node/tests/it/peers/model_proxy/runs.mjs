// Runs, started by token exchange and by `ctl run`, for tools and models on three nodes.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { OLD, ask, at, binary, bodyOf, coded, ctlText, folder, port, run as execute, until } from '../mcp/kit.mjs';
import { serve, text } from '../mcp/server.mjs';
import { ann, bob, chat, costOf, costs, keyOf, ok, open, own, provider, put, refused, send, tenant } from './kit.mjs';

const { url: http } = await serve(OLD, { tools: { read: () => text('read'), write: () => text('written') } });
await own('price set wiki --tools wiki__* --line call=0.25');
await put({ upstreams: [{ id: 'wiki', transport: { http } }], grants: [{ principal: 'ann', role: 'developer' }] });
const tool = (name, key, node = 1) => ask(at(node, '/mcp'), 'tools/call', { name: `wiki__${name}` }, { key });
const form = (path, fields, node) => fetch(at(node, `/t/${tenant}/${path}`), { method: 'POST', body: new URLSearchParams(fields) });
const grant_type = 'urn:ietf:params:oauth:grant-type:token-exchange';
async function start(subject_token, fields = {}, node = 1) {
  const answer = await form('token', { grant_type, subject_token, ...fields }, node), body = await answer.json();
  if (!answer.ok) throw new Error(`${body.error}: ${body.error_description}`);
  return { id: body.run, key: body.access_token, seconds: body.expires_in };
}
const end = async ({ key }, node = 2) => (await form('revoke', { token: key }, node)).json();

// A child is within its parent, at once on every node.
const top = await start(ann, { budget_usd: '1.10', scope: 'tools:wiki__read models:a/*', expires_in: 3600, name: 'triage' });
const child = await start(top.key, { budget_usd: '50', scope: 'tools:* models:both', expires_in: 7200 }, 2);
const leaf = await start(child.key, {}, 3);
assert(leaf.seconds <= 3600);
await assert.rejects(tool('write', leaf.key), coded('key_scope'));
await refused(chat({ model: 'b/m' }, { key: leaf.key }), 403, 'key_scope');
assert.deepEqual((await ask(at(2, '/mcp'), 'tools/list', {}, { key: leaf.key })).tools.map(({ name }) => name), ['wiki__read']);
assert(!JSON.stringify(await (await send('/v1/models', undefined, { key: leaf.key })).json()).includes('b__m'));
await ok(chat({ model: 'both' }, { key: leaf.key, node: 2 }));
await assert.rejects(ctlText(`key list --tenant ${tenant} --principal bob --key ${leaf.key}`), /only calls tools and models/);
await assert.rejects(start(ann, { scope: 'models:typo/*' }), /invalid_scope.*matches no model/);
await assert.rejects(start(ann, { scope: 'tools:wkii__*' }), /invalid_scope.*no upstream wkii/);
await assert.rejects(start(ann, { budget_usd: '0' }), /budget/);
await assert.rejects(start(ann, { budget: '1' }), /invalid_request.*"budget" is unknown/);
await assert.rejects(start(ann, { [ann]: '' }), (error) => /is unknown/.test(error.message) && !error.message.includes(ann));
await end(await start(bob, { budget_usd: '', scope: '', expires_in: '' }));
for (const scope of ['tools:wiki__*,models:none', 'tools:wiki__*+models:none']) await assert.rejects(start(ann, { scope }), /invalid_scope.*several/);
await end(await start(bob, { client_id: 'library', client_secret: '', audience: 'gateway', resource: at(1), subject_token_type: 'urn:ietf:params:oauth:token-type:access_token' }));
await refused(chat({}, { key: (await start(bob)).key }), 403, 'no_permission');

// All three spend the top's budget, to the last call that fits.
const calls = await Promise.allSettled([top, child, leaf].flatMap(({ key }) => [1, 2, 3].map((node) => tool('read', key, node))));
assert.equal(calls.filter(({ status }) => status === 'fulfilled').length, 4);
await assert.rejects(tool('read', leaf.key), (error) => coded('budget_exceeded')(error) && error.message.includes(`higher budget (limit run/${top.id})`));
await tool('write', ann);

// A model without a price would escape the budget.
await put({ upstreams: [{ ...provider('unpriced'), models: { preset: 'vllm', models: [{ name: 'other' }] } }] });
await refused(chat({ model: 'unpriced/other' }, { key: (await start(await keyOf('ann'), { budget_usd: 1 })).key }), 403, 'no_price');

// Ending a run ends its descendants and their streams, and nothing above it.
const stream = await open({}, { key: leaf.key, node: 3 });
await own(`runs stop ${child.id} --wait --key ${ann}`);
await stream.closed;
await refused(chat({}, { key: leaf.key }), 401, 'key_unknown');
await ok(chat({}, { key: top.key }));
const listed = (await own(`runs list --key ${ann}`)).slice(-3);
assert.deepEqual(listed.map(({ id, status }) => [id, status]), [[top.id, 'running'], [child.id, 'ended'], [leaf.id, 'ended']]);
assert(!JSON.stringify(await own('key list')).includes(top.id));
const summary = await end(top);
assert.deepEqual([summary.model_calls, summary.tool_calls, summary.open_calls], [3, 4, 0]);

// The trail, reports and SQL agree with the summary.
const chain = [top, child, leaf].map(({ id }) => id).join('/');
const recorded = (await costs()).filter(({ run_chain }) => run_chain.startsWith(top.id));
assert.equal(recorded.reduce((sum, { micros }) => sum + micros, 0), Math.round(1e6 * summary.cost_usd));
const groups = (await own('cost report --by run')).groups.map((group) => [group.key, Number(group.cost_usd)]);
assert.deepEqual(groups.sort(), [['', 0.25], [top.id, Number(summary.cost_usd)]]);
const ofChild = await end(child), filtered = await own(`cost report --where run=${child.id}`);
assert.deepEqual([ofChild.status, Number(filtered.total.cost_usd)], ['stopped', Number(ofChild.cost_usd)]);
const exported = await ctlText(`cost export --tenant ${tenant} --from 1h --output json --where run=${leaf.id}`);
assert.equal(exported.trim().split('\n').length, recorded.filter(({ run_chain }) => run_chain === chain).length);
assert.match(await ctlText(`audit query --tenant ${tenant} --where details.run_chain=*${child.id}*`), /models\/call/);
for (const table of ['cost_records', 'calls']) {
  const [row] = await own('sql', `SELECT count(*) AS n FROM ${table} WHERE run_id = '${top.id}' AND request_type = 'model' AND run_chain = '${chain}'`);
  assert(Number(row.n) >= 2, table);
}
assert((await own('audit story --principal ann')).some((step) => step.run_chain === chain));

// `ctl run` hides the parent's key, nests, and passes on the exit status and signals.
const env = { PATH: process.env.PATH, ONLY1MCP_KEY: ann, ONLY1MCP_URL: at(1, `/t/${tenant}/mcp`), COPY: `Bearer ${ann}`, ANTHROPIC_API_KEY: 'own' };
const agent = `fetch(process.env.OPENAI_BASE_URL + '/chat/completions', {
  method: 'POST', headers: { authorization: process.env.COPY }, body: '{"model": "a/m", "messages": []}',
}).then((answer) => { console.log(JSON.stringify({ ...process.env, status: answer.status })); process.exit(7); })`;
const nested = ['ctl', 'run', '--budget', '5USD', '--', binary, 'ctl', 'run', '--', process.execPath, '-e', agent];
const { code, stdout, stderr } = await execute(binary, nested, { env }).catch((error) => error), inner = JSON.parse(stdout);
assert.deepEqual([code, inner.status, inner.ANTHROPIC_API_KEY, stdout.includes(ann)], [7, 200, inner.ONLY1MCP_KEY, false]);
assert.match(stderr, /ended: 0.0003 USD, 1 model call, 0 tool calls\nrun \w+ ended: 0.0003 of 5.00 USD, 1 model call/);
await refused(chat({}, { key: inner.ONLY1MCP_KEY, node: 1 }), 401, 'key_unknown');
const admin = { ...env, ONLY1MCP_URL: '', ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(1) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem` };
await put({ catalogues: [{ id: 'default', address: at(1) }] });
const sleeper = spawn(binary, ['ctl', 'run', '--', 'sh', '-c', 'echo ready; exec sleep 60'], { env: admin }), said = bodyOf(sleeper.stderr);
await Promise.race([once(sleeper.stdout, 'data'), said.then(assert.fail)]);
sleeper.kill('SIGTERM');
assert.deepEqual(await once(sleeper, 'exit'), [143, null]);
assert.match(await said, /ended: 0.00 USD/);
const detached = spawn('nohup', [binary, 'ctl', 'run', '--', 'sh', '-c', 'kill -HUP $$; exit 7'], { env: admin });
assert.deepEqual(await once(detached, 'exit'), [7, null]);

// A key's access token does not become a longer-lived secret.
await put({ providers: [{ id: 'own', type: 'password', address: at(1) }] });
const issued = await (await form('token', { grant_type: 'client_credentials', client_id: 'ci', client_secret: ann }, 1)).json();
assert((await start(issued.access_token, { expires_in: 86_400 })).seconds <= issued.expires_in);

// A run needs its person's approvals, and can wait for one without seeing more. Its exposure is that of its key.
await put({ restrictions: [{ id: 'ask', tools: 'wiki__write', everyone: true, require_approval: true, approvers: { roles: ['second'] } }] });
const asker = await start(ann), [, approval] = (await tool('write', asker.key).catch((error) => error)).message.match(/approval wait (\w+)/);
await own(`approval approve ${approval} --reason fine --wait --key ${bob}`);
assert.match(await ctlText(`approval wait ${approval} --key ${asker.key}`), /is granted/);
assert(!(await own(`approval show ${approval} --key ${asker.key}`)).arguments);
await assert.rejects(own(`approval list --key ${asker.key}`), /KEY_SCOPE/);
await tool('write', asker.key);
for (const verb of ['show', 'clear']) await assert.rejects(own(`flow ${verb} ${asker.id}`), new RegExp(`give ${ann.split('_')[1]} instead`));

// A run ends with its key and with its person, and a tenant can forbid runs.
const spare = await keyOf('ann'), [ofSpare, last] = [await start(spare), await start(ann)];
await own(`key revoke ${spare.split('_')[1]} --wait`);
await refused(chat({}, { key: ofSpare.key }), 401, 'key_unknown');
await own('principal disable ann --wait');
await until(async () => !(await chat({}, { key: last.key, node: 3 })).ok);
const live = await start(bob);
await ok(chat({ model: 'b/m' }, { key: live.key }));
await put({ login_policies: [{ runs_disabled: true }] });
await assert.rejects(start(bob), /runs_disabled/);
await refused(chat({ model: 'b/m' }, { key: live.key }), 401, 'key_unknown');

// A header labels costs, and neither meets nor avoids a condition on agents.
const declared = (name, model) => chat({ model }, { key: bob, headers: { 'user-agent': name } });
await put({ denies: [{ id: 'agents', tools: 'b__*', subject: 'everyone', when: { agents: ['*'] } }] });
for (const [name, agent] of [['claude-cli/2.1 (external, cli)', 'self-declared:claude-code'], ['codex_exec/0.177', 'self-declared:codex'], ['curl/8', '']]) {
  assert.equal((await costOf(await ok(declared(name, 'b/m')))).agent, agent);
}
await put({ denies: [{ id: 'others', tools: 'b__*', subject: 'everyone', when: { except_agents: ['*', 'self-declared:*'] } }] });
assert.equal((await declared('claude-cli/2.1', 'b/m')).status, 403);
process.exit();
