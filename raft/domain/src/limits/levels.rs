//! The feature levels. Each release has one, and is named after it.
//!
//! Nodes serve only from [`RELEASE_36`]. The earlier levels exist to replay old logs, whose results are hashed. Every
//! release up to 36 let operators set any level below its own, so a log can hold entries at each of them. The module of a
//! release names these steps towards its level.

/// The newest feature level that this binary supports.
pub const FEATURE_LEVEL_MAX: u32 = 37;

/// Not released yet. Groups are records, rights from an identity provider are a lease, and stops last (P12).
pub const FEATURE_LEVEL_DEFAULTS: u32 = 37;

/// Version 0.36. Stdio upstreams keep people apart, prices keep their history, and new tenants have no quotas.
pub const RELEASE_36: u32 = 36;

/// Version 0.35. A legal hold also keeps the completions of the person's calls.
pub const RELEASE_35: u32 = 35;

/// The third release of 0.1. Adds frameworks, control checks, access reviews, data declarations and incidents.
pub const RELEASE_24: u32 = 24;

/// The second release of 0.1. Adds conditions on calls, masks and approvals, and keeps earlier policy.
pub const RELEASE_17: u32 = 17;

/// The first release of 0.1. Reports overruns, exhausted limits and unrecorded costs, and signs every critical event.
pub const RELEASE_7: u32 = 7;

/// The steps between [`RELEASE_24`] and [`RELEASE_35`].
pub mod release_35 {
    /// No change gives more than its request may give (P10), what has ended stays ended, and closed tenants can be purged.
    pub const AUTHORITY: u32 = 25;
    /// P10 covers rules and scopes, sessions without a record stay ended, and what callers write is erasable.
    pub const DELEGATION: u32 = 26;
    /// A deleted principal passes on no usage, and P10 covers what the conditions of rules test.
    pub const SUCCESSION: u32 = 27;
    /// Irreversible actions follow the horizon, and the cluster takes backups.
    pub const RECOVERY: u32 = 27;
    /// Setting log time back also redates principals, shared logins and the use of grants.
    pub const REDATING: u32 = 28;
    /// Inspection rules have exemptions, and say how they treat placeholders and unchecked content.
    pub const CONTENT: u32 = 29;
    /// Costs state their basis and can be repriced, and tenants have token counting and a fiscal year.
    pub const COST_BASIS: u32 = 30;
    /// Upstreams have replicas and TLS settings, secrets can be references, and calls name their agent.
    pub const INFRASTRUCTURE: u32 = 31;
    /// Upstreams can be model providers, with their permissions, meters and prices.
    pub const MODELS: u32 = 32;
    /// Calls record their agent session.
    pub const AGENT_SESSIONS: u32 = 33;
    /// Login grants follow a group to an inheriting role, and tests of unsaved records have their own actions.
    pub const GROUP_ROLES: u32 = 34;
}

/// The steps between [`RELEASE_17`] and [`RELEASE_24`].
pub mod release_24 {
    /// Digests are keyed, conditions can test directories and hosts, and records have settings for third-party software.
    pub const INTEROP: u32 = 18;
    /// Cost records are stored in segments, segments can be archived, and expired records do not count against limits.
    pub const GROWTH: u32 = 19;
    /// Superseded prices and discounts are deleted only to make room.
    pub const KEPT_PRICES: u32 = 20;
    /// Costs are attributed to teams, and there are dashboards, schedules and statements.
    pub const ANALYTICS: u32 = 21;
    /// Users create their own API keys and disconnect upstreams, and a login policy has a logo.
    pub const CONSOLE: u32 = 22;
    /// Calls are inspected, and the other protection rules exist.
    pub const PROTECTION: u32 = 23;
}

/// The steps between [`RELEASE_7`] and [`RELEASE_17`].
pub mod release_17 {
    /// Events show addresses and commands without parts that may be secret.
    pub const REDACTED_ADDRESSES: u32 = 8;
    /// A receiver can stop its webhook, and replaced secrets keep signing for a while.
    pub const STANDARD_WEBHOOKS: u32 = 8;
    /// An adopted key table never returns the key of an erased user.
    pub const FINAL_ERASURES: u32 = 8;
    /// One entry can change several records, every record fits into a row, and nobody widens a role of their own.
    pub const RECORDS: u32 = 9;
    /// Tokens can prove an API key, and users log in through an external identity provider.
    pub const TOKENS: u32 = 10;
    /// There are providers of all types, credentials, SCIM and run-as, and idle logins are ended.
    pub const PEOPLE: u32 = 11;
    /// The log of a single-node cluster replaces its journal.
    pub const ALONE: u32 = 12;
    /// Upstreams may be stateful or warm, limit silence, and take a day for a call.
    pub const HANDLING: u32 = 13;
    /// There are virtual servers, catalogs, pinned tools, and upstreams with OAuth or OpenAPI.
    pub const CATALOG: u32 = 14;
    /// There are sinks and alerts.
    pub const SINKS: u32 = 15;
    /// Listed peers join and replace themselves, and tenants' isolation is enforced.
    pub const LISTED: u32 = 16;
}

/// The steps below [`RELEASE_7`].
pub mod release_7 {
    /// Nodes have signing keys, and events name the signers.
    pub const SIGNING: u32 = 3;
    /// The number of users is limited, and members report when a destroyed generation key is beyond recovery.
    pub const GENERATION_KEYS: u32 = 4;
    /// Payloads of audit events are dropped after their retention time.
    pub const RETENTION: u32 = 5;
    /// A tenant's data stays in its region, under a key of its own.
    pub const RESIDENCY: u32 = 6;
    /// The record of dropped payloads is signed in a form that a reader of the event can verify.
    pub const SIGNED_RECORD: u32 = 6;
    /// Every threshold that a budget reaches is reported, whatever caused it.
    pub const BUDGET_LEVELS: u32 = 6;
}
