// Archives in SeaweedFS, which enforces locks, and in moto, which knows Glacier and replication. The specification's files.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { acme, apply, binary, call, ctlText, delivered, events, folder, place, run } from './kit.mjs';
import * as real from './real.mjs';

const [weed, moto] = await Promise.all([real.seaweed(place), real.moto(place)]);
const into = ({ url, user, secret }) => ({ endpoint: url, user, secret, gather: '1s', from_start: true });
await weed.s3('create_bucket', { Bucket: 'locked', ObjectLockEnabledForBucket: true });
await weed.s3('create_bucket', { Bucket: 'lake' });
await moto.s3('create_bucket', { Bucket: 'cold', ObjectLockEnabledForBucket: true });
await moto.s3('create_bucket', { Bucket: 'far', CreateBucketConfiguration: { LocationConstraint: 'eu-west-1' } });
const foreign = { ID: 'theirs', Filter: { Prefix: 'other/' }, Status: 'Enabled', Expiration: { Days: 9 } };
await moto.s3('put_bucket_lifecycle_configuration', { Bucket: 'cold', LifecycleConfiguration: { Rules: [foreign] } });

await apply({ principals: [{ id: 'p7', email: 'erased@example.com' }], grants: [{ principal: 'p7', role: 'developer' }] });
const key = JSON.stringify(await acme('key create --wait --principal p7')).match(/o1_[\w-]+/)[0];
await call('demo__echo', { key, headers: { 'user-agent': 'erased-agent' } });

const locked = { id: 'locked', type: 's3', url: 's3://locked', ...into(weed), lock: 'compliance', retention_days: 40 };
for (const [wrong, told] of [[{ url: 's3://lake' }, /no object lock/], [{ secret: 'wrong' }, /SignatureDoesNotMatch/]]) {
  await apply({ sinks: [{ ...locked, ...wrong }] });
  await assert.rejects(acme('sink test locked'), told);
}
const lifecycle = [{ transition_to_ia: '30d' }, { transition_to_glacier: '90d' }, { expiration: '2555d' }];
await apply({
  sinks: [locked, { id: 'lake', type: 's3', url: 's3://lake', form: 'parquet', ...into(weed) }],
  audit_storage: {
    secondary: { type: 's3', bucket: 'cold', replication: 'cross-region', encryption: 'kms', versioning: true, lifecycle, ...into(moto) },
  },
});
await delivered();
assert.match((await acme('sink show secondary')).last_error, /^replication: no enabled rule/);
const copy = { Status: 'Enabled', Prefix: '', Destination: { Bucket: 'arn:aws:s3:::far' } };
await moto.s3('put_bucket_replication', { Bucket: 'cold', ReplicationConfiguration: { Role: 'role', Rules: [copy] } });
await assert.rejects(acme('sink test secondary'), /no enabled rule/, 'it leaves out what KMS encrypts');
const { Rules } = await moto.s3('get_bucket_lifecycle_configuration', { Bucket: 'cold' });
assert.deepEqual(Rules.map((rule) => [rule.Expiration.Days, rule.Transitions?.map((step) => step.Days)]), [[9, undefined], [2555, [30, 90]]]);
const first = { Bucket: 'cold', Key: (await moto.s3('list_objects_v2', { Bucket: 'cold' })).Contents.find((one) => /jsonl/.test(one.Key)).Key };
assert.equal((await moto.s3('head_object', first)).ServerSideEncryption, 'aws:kms');
await moto.s3('delete_object', first);
assert((await acme('sink reconcile secondary')).sent > 10);
assert.equal((await acme('sink reconcile secondary')).missing, 0);
await apply({ sinks: [{ id: 'secondary', type: 's3', url: 's3://cold', replicated: true, retention_days: 0, ...into(moto) }] });
await acme('sink test secondary');
assert.equal((await moto.s3('get_bucket_lifecycle_configuration', { Bucket: 'cold' })).Rules.length, 1);

const [{ index }] = await events('--where', 'user_agent=erased-*', '--item', 'demo__echo');
await acme('subject erase p7 --wait');
const trail = await events();
await delivered();
for (const id of ['locked', 'lake', 'secondary']) await acme(`delete sink ${id}`);
await ctlText('audit keys --file', `${folder}/signers`);
const archived = [];
let start = [];
for (const file of (await weed.download('locked', `${folder}/locked`)).sort()) {
  const { end } = JSON.parse((await run(binary, ['audit', 'verify', '--json', '--keys', `${folder}/signers`, '--file', file, ...start])).stdout);
  start = ['--start', `${end.index}:${end.hash}`];
  const text = readFileSync(file, 'utf8');
  assert.doesNotMatch(text, new RegExp(`erased[@-]|globex|${Buffer.from('erased').toString('hex')}(40|2d)`));
  archived.push(...text.trim().split('\n').map((line) => JSON.parse(line)).filter((line) => line.event));
}
// The archive has the very ciphertext that the cluster can open no more.
assert.deepEqual(archived.slice(0, trail.length).map((line) => line.event), trail.map((one) => one.event));
assert.equal(trail.find((one) => one.index === index).personal[0].status, 'erased');
const [{ Key, VersionId }] = (await weed.s3('list_object_versions', { Bucket: 'locked' })).Versions.filter((one) => /jsonl/.test(one.Key));
await assert.rejects(weed.s3('delete_object', { Bucket: 'locked', Key, VersionId }), { status: 403 });

const rows = [];
for (const file of await weed.download('lake', `${folder}/lake`)) {
  const some = await real.readParquet(place, file), [, ofClass] = file.match(/only1mcp-(\d+).region=us-east-1.accountId=external.eventDay=\d{8}/);
  assert(some.every((row) => row.class_uid === Number(ofClass)));
  rows.push(...some);
}
assert(trail.every((one) => rows.some(({ metadata }) => metadata.uid === one.hash && metadata.sequence === one.index)));
assert.deepEqual(rows.find((row) => row.metadata.sequence === index).resources, [{ uid: 'demo__echo', type: 'mcp.tool' }]);
assert.deepEqual(await real.validateOcsf(place, [...new Map(rows.map((row) => [row.type_uid, row])).values()]), []);

// Only rehearsed, because it names other people's hosts.
const given = readFileSync(new URL('../../../../../proto/files/tests/it/files/enterprise-integrations.yaml', import.meta.url), 'utf8');
for (const [more, providers] of [['', 0], ['  address: https://mcp.example.com\n', 1]]) {
  writeFileSync(`${folder}/integrations.yaml`, given.replaceAll(/\$\{\w+/g, '${SECRET') + more);
  const { changes, warnings } = await acme('apply --dry-run -f', `${folder}/integrations.yaml`);
  assert.equal(changes.length, 9 + providers);
  assert.match(warnings.join(), /azure_ad is not created.*port 514.*Table API.*jira is disabled.*CloudHealth/);
}
process.exit();
