// The smallest valid records of each kind, as the API takes them. A kind has several if it needs one field or another.
import { listen, reply } from '../mcp/kit.mjs';

const id = 'example';
const tools = 'demo__*';
const url = await listen((_, response) => reply(response, 200, {}));
const lines = [{ meter: 'output', price: '0.00001' }];
const model = { provider: 'example', model: 'large' };
const later = Date.now() + 86_400_000;
const transport = { http: { url } };
const argument = (test) => ({ id, tools, subject: { everyone: {} }, when: { arguments: [{ pointer: '/path', ...test }] } });

export const typed = {
  tenant: [
    { id, name: 'Example', quotas: {}, networkConfig: {}, branding: {}, billingAccount: {}, costTags: {}, sharedUpstreams: {} },
    ...['logical', 'hybrid', 'physical'].map((mode) => ({ id, name: 'Example', isolationMode: { [mode]: {} } })),
  ],
  principal: [{ id, kind: 'PRINCIPAL_KIND_PERSON', email: 'example@acme.example' }],
  role: [{ id, name: 'Example', constraints: { timeWindow: { zone: 'UTC', days: 31 } } }],
  grant: [
    { principal: 'developer', role: 'viewer' },
    { principal: 'developer', role: 'viewer', expiresAtMs: later, approves: { rule: 'stored', tools } },
  ],
  restriction: [{ id, tools, rateLimit: { count: 1, per: 'RATE_PERIOD_HOUR' }, requireApproval: true, approvers: {} }],
  deny: [argument({ equals: 'a' }), argument({ prefix: 'a' }), { id, tools, subject: { role: 'viewer' }, when: { readOnly: true } }],
  upstream: [
    { id, transport, headers: [{ name: 'X-Key', value: 'a' }] },
    { id: 'stored', transport, headers: [{ name: 'X-Key' }] },
    { id, transport, oauth: { flow: 'personal_key', address: url } },
    { id, transport, oauth: { flow: 'client_credentials', clientId: 'a', clientSecret: 'b', tokenUrl: url } },
    { id, transport: { http: { url: url.replace('http', 'https') } }, tls: {} },
    { tenant: 'acme', id: 'process', transport: { stdio: { command: '/bin/true', env: [{ name: 'KEY' }] } }, sandbox: {} },
    { id, transport, models: { preset: 'openai', models: [{ name: 'large' }] } },
  ],
  budget: [{ id, measure: 'MEASURE_CALLS', period: 'PERIOD_KIND_DAY', amount: '1000', scope: {} }],
  price: [
    { id, tools, free: ['call'] },
    { id, model, lines, variants: [{ speed: 'fast', factor: '2' }, { inputAbove: 1000, lines }] },
  ],
  metering: [
    { id, tools, ...model, usage: [{ meter: 'call', counted: true }] },
    { id, tools, ...model, usage: [{ meter: 'output', difference: { of: '/a', minus: ['/b'] } }], bounds: [{ meter: 'output', units: 1 }] },
  ],
  discount: [
    { id, commitment: { factor: '0.9' } },
    { id, cache: { shareAbove: '0.5', factor: '0.9' } },
    { id, volume: { tiers: [{ from: 1, factor: '0.9' }] } },
  ],
  exchangeRate: [{ currency: 'EUR', usdPerUnit: '1.1', validFromMs: 1000 }],
  webhook: [{ id, url }],
};

export const plain = {
  note: [{ id, title: 'Example' }],
  provider: [
    { id, type: 'password', address: url },
    { id, issuer: url, clientId: 'a', address: url },
    { id, type: 'tokens', issuer: url, audience: 'a', roles: { read: 'viewer' }, address: url },
  ],
  group: [{ id }],
  link: [{ id, provider: 'stored', principal: 'developer' }],
  loginPolicy: [{ id: 'default' }],
  sender: [
    { id: 'mail', url: url.replace('http', 'smtp'), from: 'a@acme.example' },
    { id: 'sms', user: 'AC1', password: 'b', from: '+15555550100' },
  ],
  virtualServer: [{ id, upstream: 'stored', items: ['stored__*'] }],
  catalogue: [{ id: 'default' }],
  sink: [{ id, type: 'slack', secret: url }, { id, type: 'otlp', url }],
  alert: [{ id, watch: 'budget', filter: {} }, { id, filter: { kind: 'AccessDenied' } }],
  project: [{ id, environment: 'staging' }],
  mask: [{ id, tools, remove: ['/a'], rowsMax: 1 }],
  accessOffer: [{ id, roles: ['viewer'], tools: [tools], forMsMax: 3_600_000 }],
  attribution: [{ id: 'project/a', costCenter: 'a', team: 'b' }],
  budgetOverride: [{ id, budget: 'stored', subject: 'developer', amount: '2' }],
  statementPolicy: [{ id: 'default' }],
  schedule: [
    { id, frequency: 'monthly', report: 'cost_report', sinks: ['stored'] },
    { id, frequency: 'monthly', report: 'statements' },
  ],
  dashboard: [{ id, widgets: [{ id, type: 'metric', query: 'SELECT 1' }] }],
  inspectionRule: [{ id, tools, action: 'observe', patterns: ['a'], customDetectors: [{ name: 'staff', regex: 'EMP' }] }],
  inspectionExemption: [
    { id, rule: 'stored', tools, value: 'harmless', reason: 'A test' },
    { id, rule: 'stored', tools: 'demo__echo', place: 'arguments', kind: 'payment_card', pointer: '/a', reason: 'A test' },
  ],
  checker: [{ id, type: 'webhook', url }],
  networkRule: [{ tenant: 'system', id, limits: ['100/minute'], connectionsMax: 100 }],
  toolLabel: [{ id, tools: [tools], labels: ['private'] }],
  decoy: [{ id, tool: 'stored__export', description: 'Exports.' }, { id, keyDigest: 'ab'.repeat(32) }],
  recordingRule: [{ id, tools }],
  framework: [{ id: 'soc2', controls: [{ id: 'CC6.1', description: 'Access' }] }],
  retentionPolicy: [{ tenant: 'system', id: 'default' }],
  incident: [{ id, title: 'Leak', principal: 'developer', upstream: 'stored', awareAtMs: Date.now() - 60_000 }],
  dataDeclaration: [{ id, tools: [tools], dataClass: 'personal_data' }],
  agreement: [{ id, party: 'Example', reference: 'BAA-1', upstreams: ['stored'], sinks: ['stored'] }],
  evidenceDocument: [{ id, title: 'Test', controls: ['soc2:CC4.1'], reference: 'T-1', sha256: 'ab'.repeat(32), expiresAtMs: later }],
  accessReview: [{ id, reviewers: ['admin'], teamReviewers: { core: 'admin' } }],
  processingActivity: [{ id, purpose: 'Support', legalBasis: 'Contract', gateway: true, upstreams: ['stored'] }],
  modelAlias: [{ id, targets: ['llm__large'] }],
};

/** What the examples refer to, in file form. */
export const stored = {
  upstreams: [
    { id: 'stored', enabled: false, transport: { http: url }, headers: { 'X-Key': 'a' } },
    { id: 'process', enabled: false, transport: { stdio: { command: '/bin/true', env: { KEY: 'a' } } } },
    { id: 'llm', enabled: false, transport: { http: url }, models: { models: [{ name: 'large' }] } },
  ],
  providers: [{ id: 'stored', type: 'password', address: url }],
  budgets: [{ id: 'stored', per: 'principal', measure: 'calls', period: 'day', amount: 1_000_000 }],
  login_policies: [{ own_keys_max: 4 }],
  prices: [{ id: 'stored', tools: 'demo__echo', lines: [{ meter: 'call', price: '2' }] }],
  sinks: [{ id: 'stored', type: 'slack', secret: url }],
  restrictions: [{ id: 'stored', tools: 'stored__*', everyone: true, require_approval: true }],
  inspection_rules: [{ id: 'stored', tools, action: 'observe', detectors: ['payment_card'] }],
  access_reviews: [{ id: 'stored', frequency: 'on_demand', reviewers: ['admin'] }],
  access_offers: [
    { id: 'stored', roles: ['viewer'], tools: [tools], for_max: '1h' },
    { id: 'emergency', roles: ['developer'], askers: ['admin'], for_max: '1h', break_glass: true },
  ],
};
