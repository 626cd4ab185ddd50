// Questions about access, as an administrator asks them with `ctl decide`, held against real calls and a known history.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { ask, at, binary, coded, ctl, ctlText, dev, folder, port, run, until } from '../mcp/kit.mjs';

const tenant = 'questions', tool = 'demo__echo';
const own = (line, ...more) => ctl(`${line} --tenant ${tenant}`, ...more);
const change = (line, ...more) => own(`${line} --wait`, ...more);
const decide = (line, ...more) => own(`decide ${line}`, ...more);
const env = (node) => ({ ONLY1MCP_ENDPOINT: `https://127.0.0.1:${port(node) + 2}`, ONLY1MCP_CA: `${folder}/pki/ca.pem`, ONLY1MCP_KEY: dev.root_key });
const fails = (work, text) => assert.rejects(work, (error) => (assert.match(error.stderr, text), true));
const cans = (rows) => rows.map((row) => `${row.principal} ${row.can}`);

await ctl(`tenant create ${tenant} --name Questions --wait`);
await Promise.all(['ann', 'ben', 'cat', 'dan'].map((id) => change(`principal create ${id}`)));
await change('role put docs --permission ToolExecute(demo__*)', '--if-argument', '/text prefix hello');
await change('grant create --principal ben --role docs');
await change('grant create --id first --principal cat --role developer');
const { key } = await change('key create --principal ann');
const call = () => ask(at(2, '/mcp'), 'tools/call', { name: tool, arguments: { text: 'x' } }, { key });

// The commands that `explain` prints make a refused call go through, as they are.
await assert.rejects(call(), coded('no_permission'));
const told = await ctlText(`decide explain --tenant ${tenant} --principal ann --tool ${tool} --arguments {"text":"x"}`);
const commands = told.split('the smallest grant that would allow it:\n')[1].trim().split('\n');
assert.equal(commands.length, 2, told);
for (const command of commands) await run('/bin/sh', ['-c', `${command.replace('only1mcp', '"$0"')} --wait`, binary], { env: env(1) });
await call();

const ben = `--principal ben --tool ${tool}`;
const [unknown, wrong, right] = await Promise.all([[], ['--arguments', '{"text":"bye"}'], ['--arguments', '{"text":"hello"}']]
  .map((more) => decide(`explain ${ben}`, ...more)));
assert.deepEqual([unknown.verdict.depends_on, unknown.smallest_grant], [['arguments'], null]);
assert.equal(wrong.verdict.clause, 'needed: /text starts with "hello" (role docs)');
assert.deepEqual(wrong.smallest_grant.roles, ['call-demo__echo']);
assert(right.verdict.allowed);

// Many questions, in each form of file, and from standard input.
const questions = [{ principal: 'ann' }, { principal: 'ben', arguments: { text: 'hello' } }, { principal: 'dan', view: tool }];
const lines = questions.map((one) => JSON.stringify(one)).join('\r\n'), file = `${folder}/questions.txt`;
const yaml = questions.map((one) => `- ${JSON.stringify(one)}\n`).join('');
for (const text of [Buffer.from(`\ufeff${lines}`, 'utf16le'), JSON.stringify(questions), yaml]) {
  writeFileSync(file, text);
  assert.deepEqual((await decide(`check --tool ${tool}`, '--file', file)).map((row) => row.allowed), [true, true, false]);
}
const piped = run(binary, `ctl decide check --tenant ${tenant} --tool ${tool} --file - --output json`.split(' '), { env: env(3), maxBuffer: 1 << 24 });
piped.child.stdin.end(`${lines}\n`.repeat(400));
assert.equal(JSON.parse((await piped).stdout).filter((row) => row.allowed).length, 800);
writeFileSync(file, `${lines}\n{"principle": "ann"}`);
await fails(decide(`check --tool ${tool}`, '--file', file), /unknown field `principle`.*line 4.*QUESTIONS_UNREADABLE/s);

// The call above had the shared upstream pinned, so its tools and their annotations are known.
await until(async () => (await decide(`check ${ben}`)).annotations_from === 'pin');
const what = await decide('what-can --principal ben');
assert(what.tools.length > 1 && what.tools.every((one) => one.can === 'conditional'), JSON.stringify(what));
assert.deepEqual(what.permissions.map((one) => one.permission), ['ToolExecute(demo__*)']);
const before = ['ann yes', 'ben conditional', 'cat yes'];
assert.deepEqual(cans(await decide(`who-can --tool ${tool}`)), before);

// Log time, by which the past is kept, has to pass the moment before anything changes.
const moment = new Date().toISOString();
await until(async () => {
  await change('role put clock --permission CostView');
  const events = await own('audit query', '--from', moment);
  return events.some((event) => Date.parse(event.time) > Date.parse(moment));
});
await change('principal delete cat');
await change('grant create --principal dan --role developer');
await change(`restriction put careful --tools ${tool} --everyone --require-approval`);
const now = ['ann', 'ben', 'dan'].map((who) => `${who} with_approval`);
assert.deepEqual(cans(await decide(`who-can --tool ${tool}`)), now);
for (const node of [1, 2, 3]) {
  const line = `ctl decide who-can --tenant ${tenant} --tool ${tool} --as-of ${moment} --output json`;
  assert.deepEqual(cans(JSON.parse((await run(binary, line.split(' '), { env: env(node) })).stdout)), before);
}
assert.equal((await decide(`check --principal cat --tool ${tool}`)).reason, 'principal_unknown');
assert.equal((await decide(`explain --principal cat --tool ${tool} --as-of ${moment}`)).verdict.grant, 'first');
assert.deepEqual((await decide(`what-can --principal dan --as-of ${moment}`)).tools, []);
const span = await decide(`who-can --tool ${tool} --from ${moment}`);
assert.deepEqual(cans(span), ['ann yes', now[0], 'ben conditional', now[1], 'cat yes', 'dan yes', now[2]]);
assert(span[4].from === moment && span[4].to > moment && span[5].from >= span[4].to, JSON.stringify(span));
await fails(decide(`who-can --tool ${tool} --from 2020-03-01 --to 2020-04-01`), /it is known from 20.*PAST_NOT_KEPT/s);
process.exit(0);
