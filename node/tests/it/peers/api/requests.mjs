// Valid requests for each method that needs more than `{}`, in the order in which they run. `fails` is the error of a
// request that is complete, but cannot succeed in this cluster.
import { generateKeyPairSync } from 'node:crypto';

import { until } from '../mcp/kit.mjs';
import { plain, typed } from './records.mjs';

const id = 'example';
const reason = 'A test';
const digest = Buffer.alloc(32).toString('base64');
const now = Date.now();
const question = { execute: 'demo__echo', annotations: {} };
const name = { kind: 'access_offer', name: 'stored' };
const principal = { principal: id };
const filter = [{ dimension: { by: 'COST_DIMENSION_TOOL' } }];
const policyCase = (action) => ({ principal: 'developer', expect: 'POLICY_OUTCOME_ALLOW', ...action });
const recoveryPublic = generateKeyPairSync('rsa', { modulusLength: 3072 }).publicKey.export({ type: 'spki', format: 'pem' });

/** `example(methods, request, fails, key)` checks a request. `call(method, request)` only sends it. */
export async function sendExamples(example, call) {
  await example('Approvals/AskForAccess', { role: 'viewer', reason });
  await example('Approvals/AskForAccess', { tool: 'demo__echo', reason });
  await example('Approvals/BreakGlass', { role: 'developer', reason });
  await example('Approvals/GetApproval EndApproval', { id }, 'NOT_FOUND');
  await example('Approvals/DecideApproval', { id, verdict: 'VERDICT_APPROVE' }, 'NOT_FOUND');

  await example('Audit/QueryAudit', { filter: {}, consistency: {} });
  await example('Audit/ProveAudit', { index: 1 });
  await example('Tools/CallTool', { name: 'demo__echo' });
  const echo = () => call('Tools/CallTool', { name: 'demo__echo', argumentsJson: '{"text": "a"}' });
  await echo();
  await echo();
  const costs = async () => (await call('Costs/ListCostRecords', { toMs: now + 3_600_000 })).records;
  await until(async () => (await costs()).length >= 3);
  const [first, second] = await costs();
  const { records: [admission] } = await call('Audit/QueryAudit', { filter: { item: 'demo__echo', kind: 'AccessGranted' } });
  await example('Audit/CheckDigest', { admissionIndex: admission.sealed.index, digests: [digest] });
  await example('Recordings/ReadRecording', { call: 'ab'.repeat(16) }, 'NOT_FOUND');
  await example('Backups/ReadSegment', { first: 1, address: digest }, 'INVALID');
  await example('DataAccessReports/ListDataAccess', { dataClass: 'phi_data', subjectId: 'P-1' });
  await example('EvidencePacks/ExportEvidencePack', { framework: 'soc2', period: 'this-month' });
  await example('Incidents/Investigate', { scope: { principal: 'developer', upstream: 'demo' } });

  await example('Cluster/RemoveNode', { node: 99 }, 'NOT_FOUND');
  await example('Cluster/PromoteNode TransferLeader', { node: 99 }, 'MEMBERSHIP_REFUSED');
  await example('Cluster/ConfirmClock', { timeMs: Date.now(), options: {} });
  await example('Cluster/RepairClock', { timeMs: Date.now() }, 'INVALID');
  await example('Cluster/SetSettings', { settings: (await call('Cluster/GetSettings', {})).settings });
  await example('Budgets/ForceClose', { node: 99, account: { tenant: 'acme', limit: 'quota/requests' } }, 'NOT_FOUND');

  for (const [service, kind] of [
    ['Budgets', 'Budget'], ['Prices', 'Price'], ['Prices', 'Metering'], ['Prices', 'Discount'], ['Roles', 'Role'],
    ['Upstreams', 'Upstream'], ['Webhooks', 'Webhook'],
  ]) {
    const field = kind.toLowerCase();
    await example(`${service}/Put${kind}`, { [field]: typed[field][0] });
    await example(`${service}/Get${kind} Delete${kind}`, { [field]: id });
  }
  await example('Roles/PutRestriction', { restriction: typed.restriction[0] });
  await example('Roles/PutDeny', { deny: typed.deny[0] });
  await example('Roles/DeleteRestriction DeleteDeny', { rule: id });
  await example('Roles/CreateGrant', { grant: { id, ...typed.grant[0] } });
  await example('Prices/PutExchangeRate', { rate: typed.exchangeRate[0] });
  await example('Prices/DeleteExchangeRate', { currency: 'EUR', validFromMs: 1000 });
  await example('Records/GetRecord DeleteRecord', { name });
  const { records: pins } = await call('Records/ListRecords', { tenant: 'system', kind: 'tool_pin' });
  for (const { record } of pins) await example('Records/Apply', { dryRun: true, records: [{ record }] });
  await example('Records/ListRecords', { kind: 'role' });
  await example('Records/TryProvider', { provider: 'stored' });

  await example('AccessReviews/StartCampaign', { review: 'stored' });
  const campaign = (await call('Records/ListRecords', { kind: 'review_campaign' })).records[0].name.name;
  await example('AccessReviews/ListReviewItems ReportCampaign', { campaign });
  await example('AccessReviews/DecideGrants', { campaign, verdict: 'VERDICT_KEEP', grants: [id] });
  await example('AccessReviews/CloseCampaign', { campaign });
  await example('Roles/RevokeGrant', { grant: id });

  await example('Costs/ReportCosts', { period: 'this-month', filter, thenBy: [{}], compareWith: { toMs: now } });
  await example('Costs/ReportCosts ListCostRecords', { toMs: now });
  await example('Costs/RepairCosts', { action: 'COST_REPAIR_REFUND', toMs: now });
  await example('Costs/CorrectCost', { record: first.id, full: true, reason });
  await example('Costs/CorrectCost', { record: second.id, amount: '1', reason });
  await example('Statements/PreviewMonth CloseMonth GetStatements', { month: 'last-month' });
  await example('Statements/SumProviderUsage', { toMs: now });
  await example('Sql/RunQuery', { query: 'SELECT 1' });
  await example('Schedules/RunSchedule', { schedule: id }, 'NOT_FOUND');

  await example('Decisions/Check Explain WhoCan', { question });
  await example('Decisions/CheckMany', { questions: [question] });
  await example('Decisions/WhatCan', { question: {} });
  await example('Policy/TestPolicy', { cases: [policyCase({ tool: 'demo__echo', annotations: {} }), policyCase({ view: 'demo__echo' })] });
  await example('Policy/RehearsePolicy', { period: {}, change: {} });
  await example('Policy/SumObserved', { period: {} });

  await example('Principals/CreatePrincipal', { principal: { id, kind: 'PRINCIPAL_KIND_PERSON' } });
  await example('Principals/UpdatePrincipal', { principal: { id, kind: 'PRINCIPAL_KIND_PERSON', enabled: true } });
  await example('Principals/GetPrincipal EndSessions ResetCredential', principal);
  await example('Principals/RunAs', { ...principal, reason, ttlMs: 60_000 });
  await example('Principals/CreateKey', { ...principal, token: { issuer: typed.webhook[0].url, audience: 'a', claims: { sub: 'b' } } });
  await example('SelfService/CreateOwnKey', { label: 'Laptop' }, undefined, (await call('Principals/CreateKey', principal)).key);
  await example('Principals/RotateKey RevokeKey', { keyId: 'k0000000000000000' }, 'NOT_FOUND');
  await example('Privacy/ExportSubject', { ...principal, json: true, html: true });
  await example('Subjects/GetSubject HoldSubject', principal);
  await example('Principals/DeletePrincipal', principal);
  await example('Subjects/EraseSubject', principal);
  await example('Subjects/ReadKeyTable', { recoveryPublic });
  await example('SelfService/ExportOwnData', { json: true, html: true });
  await example('SelfService/DisconnectUpstream', { upstream: 'stored' }, 'NOT_FOUND');

  await example('Sinks/TestSink ReconcileSink', { sink: id }, 'NOT_FOUND');
  await example('Sinks/TestSink', { definition: plain.sink[0] });
  await example('Sinks/ReplayAlert', { alert: id }, 'NOT_FOUND');
  await example('Sinks/ReplayAlert', { definition: plain.alert[1] });
  await example('Upstreams/SetUpstreamEnabled ResetUpstream TryUpstream', { upstream: id }, 'NOT_FOUND');
  await example('Upstreams/DeleteHomes', { upstream: 'stored', principal: 'nobody', node: 'node-1' }, 'NOT_FOUND');
  await example('Upstreams/TryUpstream', { definition: typed.upstream[0] });
  await example('Upstreams/SetToolEnabled', { upstream: 'stored', tool: 'read' });
  await example('Tools/PlanToolChange', { tools: ['demo__echo'], giveAccess: { group: { name: 'support' } } });
  await example('Tools/PlanToolChange', { tools: ['demo__echo'], removeAccess: { role: 'viewer' } });
  await example('Tools/PlanToolChange', { editRole: { role: 'viewer', name: 'Support' } });
  await example('Tools/PlanToolChange', { editGroup: { group: { name: 'support' }, addRoles: ['viewer'] } });
  await example('Tools/PlanToolChange', { tools: ['demo-model__echo'], setTokenPrices: { input: '1', output: '2' } });

  await example('Tenants/CreateTenant UpdateTenant', { tenant: { id, name: 'Example' } });
  await example('Tenants/SetTenantStatus', { tenant: id, status: 'TENANT_STATUS_ACTIVE' });
  await call('Tenants/SetTenantStatus', { tenant: id, status: 'TENANT_STATUS_CLOSED' });
  await example('Tenants/PurgeTenant', { tenant: id });
}
