//! All bounds of the product. Whatever exceeds a bound is refused clearly, and nothing grows without one. Each constant
//! has a test on both sides, named after it.

mod checkers;
mod clock;
mod controls;
mod data_access;
mod escalation;
mod frameworks;
mod incidents;
mod inspection;
mod intrusion;
mod leases;
mod levels;
mod model_providers;
mod network;
mod privacy;
mod raised;
mod recording;
mod reviews;
mod runs;
mod sql;

pub use checkers::*;
pub use clock::*;
pub use controls::*;
pub use data_access::*;
pub use escalation::*;
pub use frameworks::*;
pub use incidents::*;
pub use inspection::*;
pub use intrusion::*;
pub use leases::*;
pub use levels::*;
pub use model_providers::*;
pub use network::*;
pub use privacy::*;
pub use raised::*;
pub use recording::*;
pub use reviews::*;
pub use runs::*;
pub use sql::*;

/// Slug identifiers (tenants, upstreams), in bytes.
pub const SLUG_BYTES_MAX: usize = 32;
/// Other identifiers, in bytes.
pub const NAME_BYTES_MAX: usize = 128;
/// Display names and short free text, in bytes.
pub const LABEL_BYTES_MAX: usize = 256;
/// Rotations of the archive's key. Every key stays, as its segments do.
pub const ARCHIVE_ROTATIONS_MAX: usize = 1_024;
/// Descriptions, in bytes.
pub const DESCRIPTION_BYTES_MAX: usize = 1_024;
/// A tool name or pattern, in bytes.
pub const TOOL_NAME_BYTES_MAX: usize = 256;
/// A resource URI, in bytes.
pub const RESOURCE_URI_BYTES_MAX: usize = 2_048;
/// Permissions of one role.
pub const ROLE_PERMISSIONS_MAX: usize = 256;
/// Roles one role inherits from directly.
pub const ROLE_PARENTS_MAX: usize = 16;
/// Roles reachable from one role along inheritance, itself included.
pub const ROLE_CLOSURE_MAX: usize = 64;
/// Inheritance depth, the granted role counting as 1.
pub const ROLE_DEPTH_MAX: usize = 16;
/// Inheritance paths from one role, over all its ancestors.
pub const ROLE_PATHS_MAX: usize = 256;
/// In a cluster restored from a backup, node ids start above the next multiple of this. The old cluster may have
/// registered nodes after the backup.
pub const EPOCH_NODE_IDS: u64 = 1_000;
/// API keys of one principal, without revoked ones and, from [`release_24::GROWTH`], expired ones.
pub const KEYS_PER_PRINCIPAL_MAX: usize = 32;
/// The most self-service keys that a login policy can allow each user. The rest of the user's keys is left for logins.
pub const OWN_KEYS_MAX: u32 = 16;
/// The longest lifetime of a self-service key if the login policy does not set one, and the bounds of that setting.
pub const OWN_KEY_MS_DEFAULT: u64 = 30 * 24 * 3_600_000;
pub const OWN_KEY_MS_MIN: u64 = 3_600_000;
pub const OWN_KEY_MS_MAX: u64 = 366 * 24 * 3_600_000;
/// A logo's `data:` URL, in bytes. It holds an image of 32 KiB.
pub const LOGO_BYTES_MAX: usize = 43 << 10;
/// Identity providers of a tenant.
pub const PROVIDERS_PER_TENANT_MAX: usize = 32;
/// The lifetime of a login if its provider does not set one.
pub const LOGIN_MS_DEFAULT: u64 = 8 * 3_600_000;
pub const LOGIN_MS_MIN: u64 = 15 * 60_000;
pub const LOGIN_MS_MAX: u64 = 30 * 24 * 3_600_000;
/// The lifetime of a login's access token, and so the refresh interval of an active client.
pub const ACCESS_TOKEN_MS: u64 = 15 * 60_000;
/// The range that a tenant may configure instead.
pub const ACCESS_TOKEN_MS_MIN: u64 = 60_000;
pub const ACCESS_TOKEN_MS_MAX: u64 = 3_600_000;
/// The idle timeout of an administrator's login if the tenant does not set one.
pub const ADMINISTRATOR_IDLE_MS: u64 = 15 * 60_000;
/// How long a user may take to log in.
pub const LOGIN_STEPS_MS: u64 = 10 * 60_000;
/// The precision of a key's `last_used_at`: one minute.
pub const KEY_USE_PRECISION_MS: u64 = 60_000;
/// Failures in a row that lock a password or the second factors.
pub const FAILURES_MAX: u32 = 5;
/// The lockout duration. Lockouts that an outsider cannot trigger double each time, up to the second limit.
pub const LOCK_MS: u64 = 15 * 60_000;
pub const LOCK_MS_MAX: u64 = 24 * 3_600_000;
/// How long an invitation to choose a password is valid.
pub const INVITATION_MS: u64 = 72 * 3_600_000;
/// Backup codes per user if the tenant does not set a number.
pub const BACKUP_CODES_DEFAULT: u32 = 10;
pub const BACKUP_CODES_MAX: u32 = 20;
/// The maximum duration of an impersonation.
pub const RUN_AS_MS_MAX: u64 = 4 * 3_600_000;
/// A document within a record, such as SAML metadata or certificates, in bytes.
pub const DOCUMENT_BYTES_MAX: usize = 40 << 10;
/// SCIM groups of one user.
pub const SCIM_GROUPS_PER_PERSON_MAX: usize = 1_000;
/// Groups in one tenant: one for each SCIM group, and as many others.
pub const GROUPS_PER_TENANT_MAX: usize = 200_000;
/// How long a login's id is kept at least, even after it ends. This makes a provider's assertion single-use, so
/// assertions must expire sooner.
pub const ASSERTION_MS_MAX: u64 = 10 * 60_000;
/// How long a refresh token that was just used gives the same result once more.
pub const RENEWAL_GRACE_MS: u64 = 60_000;
/// Claims that one key compares with a token.
pub const TOKEN_CLAIMS_MAX: usize = 16;
/// Public keys of a token's issuer, as a JWK set, in bytes.
pub const ISSUER_KEYS_BYTES_MAX: usize = 16 << 10;
/// A token of another issuer, in bytes.
pub const TOKEN_BYTES_MAX: usize = 32 << 10;
/// Tenants of one cluster.
pub const TENANTS_MAX: usize = 10_000;
/// The highest amount of a budget, in units of its measure: a billion dollars in pico-USD, with headroom for sums and
/// products.
pub const BUDGET_AMOUNT_MAX: i128 = 1_000_000_000 * 1_000_000_000_000;
/// The subject of an account, in bytes. A longer one is replaced by its beginning and a digest.
pub const SUBJECT_BYTES_MAX: usize = 160;
/// Accounts one call may touch. A call that touches more is refused.
pub const CALL_ACCOUNTS_MAX: usize = 64;
/// The fastest that a model is assumed to generate, if nothing is known of its answer.
pub const OUTPUT_TOKENS_PER_SECOND_MAX: u64 = 1_000;
/// Other role paths that are tried for a call if the limit of the deciding one is used up.
pub const PATHS_TRIED_MAX: usize = 16;
/// Accounts one request for allowances may name, and one return.
pub const ASK_PARTS_MAX: usize = 64;
/// Accounts whose allowances one recall takes back from a node.
pub const RECALL_PARTS_MAX: usize = 1_024;
/// Calls that wait for a nearly exhausted account, in the whole cluster, for each priority.
pub const WAITERS_MAX: usize = 1_024;
/// Calls that one node puts into the cluster's queue at one time. Further ones wait on the node.
pub const WAITERS_PER_NODE_MAX: usize = 64;
/// The same for the calls of one tenant.
pub const WAITERS_PER_TENANT_AND_NODE_MAX: usize = 16;
/// Calls that wait on one node for allowances.
pub const LINE_MAX: usize = 4_096;
/// The same for the calls of one tenant.
pub const LINE_PER_TENANT_MAX: usize = 1_024;
/// How long before a period begins allowances of it may be lent, in milliseconds. For short periods it is half the
/// period.
pub const PERIOD_AHEAD_MS_MAX: u64 = 60_000;
/// Accounts of one budget whose levels are reported at once when the budget changes. Those of further accounts are
/// reported when something is next posted, lent or returned there.
pub const LEVELS_REPORTED_MAX: usize = 1_024;
/// How long the account of a period of an hour or less is remembered after its end, in milliseconds.
pub const SHORT_ACCOUNT_AGE_MS: u64 = 3_600_000;
/// The same for longer periods: thirteen months and some days.
pub const LONG_ACCOUNT_AGE_MS: u64 = 400 * 24 * 3_600_000;
/// The same for longer periods of a single principal, tool or other subject, since release 17.
pub const EACH_ACCOUNT_AGE_MS: u64 = 8 * 24 * 3_600_000;
/// From [`release_24::GROWTH`], a tenant with more accounts of single subjects than this loses the closed ones early,
/// oldest first. The same holds, separately, for its other accounts.
pub const ACCOUNTS_KEPT_PER_TENANT_MAX: usize = 50_000;
/// How long a record is kept after it has expired, was revoked or was superseded, from [`release_24::GROWTH`].
pub const ENDED_RECORD_AGE_MS: u64 = 30 * 24 * 3_600_000;
/// Networks of one IP allowlist.
pub const NETWORKS_MAX: usize = 64;
/// Entries of any other list inside a record (projects, allowed roles, attributes, disabled tools).
pub const LIST_MAX: usize = 256;
/// Attribute and tag values, in bytes.
pub const ATTRIBUTE_BYTES_MAX: usize = 512;
/// The key of a cost record's tag, in bytes.
pub const TAG_KEY_BYTES_MAX: usize = 64;
/// The value of a cost record's tag, in bytes.
pub const TAG_VALUE_BYTES_MAX: usize = 128;
/// Tags from one source: a tenant, a metering, the attributes of a principal, or a call.
pub const TAGS_MAX: usize = 8;
/// Tags of one cost record, from all sources.
pub const COST_TAGS_MAX: usize = 4 * TAGS_MAX;
/// The groups of one cost record, in bytes: a thousand ids of usual length. Further ones are marked as not recorded.
pub const COST_GROUPS_BYTES_MAX: usize = 20 << 10;
/// Arguments and environment entries of a stdio upstream.
pub const UPSTREAM_ARGS_MAX: usize = 64;
/// Voters and learners of a cluster, in all.
pub const NODES_MAX: usize = 16;
/// Unused join tokens at one time.
pub const JOIN_TOKENS_MAX: usize = 64;
/// Records of one activity batch.
pub const BATCH_RECORDS_MAX: usize = 1_024;
/// One activity batch, encoded, in bytes.
pub const BATCH_BYTES_MAX: usize = 1 << 20;
/// One log entry, encoded, in bytes.
pub const ENTRY_BYTES_MAX: usize = 2 << 20;
/// One outcome as a node sends it to another, in bytes.
pub const OUTCOME_BYTES_MAX: usize = 256 << 10;
/// One stored row, in bytes.
pub const ROW_BYTES_MAX: usize = 64 << 10;
/// Applied batches that are remembered for each node, to answer duplicates.
pub const BATCH_WINDOW_MAX: usize = 1_024;
/// At least this many `command_id`s are remembered. Older ones are forgotten when they exceed the age below.
pub const COMMAND_IDS_MIN: usize = 100_000;
/// How long a `command_id` is remembered, in milliseconds of log time.
pub const COMMAND_ID_AGE_MS: u64 = 24 * 3_600 * 1_000;
/// How long closed MCP sessions are remembered, in milliseconds of log time: longer than any session lasts.
pub const TOMBSTONE_AGE_MS: u64 = 25 * 3_600 * 1_000;
/// The longest life of an MCP session, in milliseconds.
pub const MCP_SESSION_MS_MAX: u64 = 24 * 3_600 * 1_000;
/// Refusals recorded one by one, per second and (tenant, principal, reason). Further ones are combined.
pub const REFUSALS_PER_SECOND_MAX: u32 = 10;
/// A request body at the gateway, in bytes, by default.
pub const BODY_BYTES_MAX: usize = 4 << 20;
/// One message from an upstream, in bytes, by default.
pub const UPSTREAM_MESSAGE_BYTES_MAX: usize = 16 << 20;
/// Nesting depth of a JSON body.
pub const JSON_DEPTH_MAX: usize = 64;
/// Rows of one page of an administrative list.
pub const PAGE_ROWS_MAX: usize = 1_000;
/// Rows read for one page if some of them are filtered out. The next page continues from there.
pub const PAGE_LOOKED_AT_MAX: usize = 10_000;
/// Text fields of an audit event (user agent, action, detail), in bytes; longer ones are cut and marked.
pub const EVENT_TEXT_BYTES_MAX: usize = 512;
/// Before and after states in an audit event, in bytes each; larger ones are replaced by their digest.
pub const EVENT_STATE_BYTES_MAX: usize = 16 << 10;
/// How old the state may be on which a call is admitted, in milliseconds, by default.
pub const STALENESS_MS_DEFAULT: u64 = 2_000;
/// How long a request waits for its node to become fresh, in milliseconds.
pub const STALE_WAIT_MS_MAX: u64 = 5_000;
/// Requests of one tenant waiting for freshness on one node.
pub const STALE_WAITERS_PER_TENANT_MAX: usize = 1_024;
/// A stored row's key, in bytes.
pub const ROW_KEY_BYTES_MAX: usize = 1_024;
/// One Raft log record: an entry and what consensus wraps around it, in bytes.
pub const LOG_RECORD_BYTES_MAX: usize = ENTRY_BYTES_MAX + (64 << 10);
/// One journal record, in bytes.
pub const JOURNAL_RECORD_BYTES_MAX: usize = 2 << 20;
/// Journal records waiting for the disk, in bytes.
pub const JOURNAL_QUEUE_BYTES_MAX: usize = 32 << 20;
/// Journal records waiting for the disk, by number.
pub const JOURNAL_QUEUE_RECORDS_MAX: usize = 65_536;
/// A journal file, in bytes; one larger record makes a larger file.
pub const JOURNAL_SEGMENT_BYTES: u64 = 16 << 20;
/// A file of the Raft log, in bytes.
pub const LOG_CHUNK_BYTES: usize = 8 << 20;
/// The newest payloads of the Raft log that are kept in memory, in bytes.
pub const LOG_CACHE_BYTES_MAX: usize = 4 << 20;
/// Applied rows and events that only memory and the log hold, in bytes. Half of it is stored without waiting for a full
/// segment; beyond all of it `apply` waits for the disk.
pub const UNSTORED_BYTES_MAX: usize = 128 << 20;
/// The compiled routes of calls that a node keeps.
pub const ROUTES_MAX: usize = 16_384;
/// sled's page cache, in bytes.
pub const ENGINE_CACHE_BYTES_MAX: u64 = 64 << 20;
/// Role paths listed in one explanation.
pub const EXPLAIN_PATHS_MAX: usize = 256;
/// A host name, in bytes.
/// Source: RFC 1035, 2.3.4, without the root's dot.
pub const DOMAIN_BYTES_MAX: usize = 253;
/// The name of an IANA time zone, in bytes.
pub const ZONE_BYTES_MAX: usize = 64;
/// The address of an upstream, in bytes.
pub const URL_BYTES_MAX: usize = 2_048;
/// One argument or environment value of a stdio upstream, in bytes.
pub const ARGUMENT_BYTES_MAX: usize = 1_024;
/// Secret headers of one upstream.
pub const UPSTREAM_HEADERS_MAX: usize = 32;
/// URLs of one upstream, the first one included.
pub const UPSTREAM_REPLICAS_MAX: usize = 64;
/// The value of a secret header, in bytes.
pub const HEADER_VALUE_BYTES_MAX: usize = 4_096;
/// The highest `concurrency_max` of an upstream: its calls in flight on one node.
pub const UPSTREAM_CONCURRENCY_MAX: u32 = 10_000;
/// One definition of a pinned tool, in bytes. A row holds two.
pub const TOOL_DEFINITION_BYTES_MAX: usize = 28 << 10;
/// Pinned tools of one upstream, waiting ones included.
pub const PINS_PER_UPSTREAM_MAX: usize = 10_000;
/// How long one node alone may refresh a user's tokens for an upstream, in milliseconds.
pub const REFRESH_CLAIM_MS: u64 = 30_000;
/// The longest timeout of one call, in milliseconds.
pub const CALL_TIMEOUT_MS_MAX: u64 = 24 * 3_600_000;
/// The same below [`release_17::HANDLING`].
pub const EARLIER_CALL_TIMEOUT_MS_MAX: u64 = 3_600_000;
/// Bounds of the replicated timing settings, in milliseconds.
pub const HEARTBEAT_MS_MIN: u64 = 10;
pub const ELECTION_MS_MAX: u64 = 60_000;
pub const STALENESS_MS_MAX: u64 = 60_000;
/// The encrypted data of a principal in a tenant whose data stays in a region, including attributes, in bytes. An event
/// contains it twice.
pub const RESIDENT_BYTES_MAX: usize = 16 << 10;
/// A signed note: a checkpoint with all its signatures.
pub const NOTE_BYTES_MAX: usize = 64 << 10;
/// Signatures of one note: of all nodes, of some of their earlier keys, and of witnesses.
pub const NOTE_SIGNATURES_MAX: usize = 64;
/// How long a member must have kept up before it is made a voter or a leader by preference, in milliseconds, by default.
pub const STABLE_MS_DEFAULT: u64 = 500;
/// The longest such time.
pub const STABLE_MS_MAX: u64 = 3_600_000;
/// Maximum number of records of each kind that one entry forgets, so that a jump of log time makes no entry slow.
pub const FORGET_PER_ENTRY_MAX: usize = 256;
/// Entries of one append between members, in bytes. One entry is always sent, whatever its size.
pub const APPEND_BYTES_MAX: usize = 4 << 20;
/// One message between members, in bytes: the entries of an append and one more, with their frames.
pub const PEER_MESSAGE_BYTES_MAX: usize = 8 << 20;
/// Rows of one snapshot frame, in bytes. One row is always sent, whatever its size.
pub const SNAPSHOT_FRAME_BYTES_MAX: usize = 512 << 10;
/// A snapshot as a joiner keeps it on disk while receiving, in bytes.
pub const SNAPSHOT_BYTES_MAX: u64 = 16 << 30;
/// Events of one closed segment of the audit trail, by default. It is the same on every node, so that all make the same
/// segments.
pub const SEGMENT_EVENTS: usize = 16_384;
/// Maximum number of events that a segment may be configured for, or contain.
pub const SEGMENT_EVENTS_MAX: usize = 65_536;
/// Bytes of a segment that one message between members carries.
pub const SEGMENT_CHUNK_BYTES_MAX: usize = 256 << 10;
/// Entries applied in one write to the row store.
pub const APPLY_ENTRIES_MAX: usize = 64;
/// Notifications of applied entries by which a slow receiver may fall behind.
pub const APPLIED_NOTES_MAX: usize = 4_096;
/// Digits of a price, a rate or a factor, without leading zeros.
pub const DECIMAL_DIGITS_MAX: usize = 30;
/// Digits of such a number after the decimal point.
pub const DECIMAL_SCALE_MAX: u8 = 30;
/// The text of such a number, in bytes.
pub const DECIMAL_BYTES_MAX: usize = 80;
/// Lines of one price entry, including its free meters.
pub const PRICE_LINES_MAX: usize = 64;
/// Variants of one price entry.
pub const PRICE_VARIANTS_MAX: usize = 16;
/// The highest factor of a price variant.
pub const PRICE_FACTOR_MAX: u64 = 1_000;
/// The name of a service tier, a speed or a geography.
pub const SERVICE_NAME_BYTES_MAX: usize = 32;
/// Tiers of one meter in a price entry, and of one volume discount.
pub const TIERS_MAX: usize = 16;
/// The highest number of units that a price may be for: a million tokens and much more.
pub const PRICE_UNIT_MAX: u64 = 1_000_000_000_000;
/// The highest price of a line, in its currency.
pub const PRICE_MAX: u64 = 1_000_000_000;
/// The highest rate of a currency, in USD.
pub const EXCHANGE_RATE_MAX: u64 = 1_000_000;
/// Units of one meter in one call, and the highest start of a tier.
pub const UNITS_MAX: u64 = 1_000_000_000_000_000;
/// Cost records of one tenant that were corrected.
pub const CORRECTIONS_PER_TENANT_MAX: usize = 10_000;
/// Corrections, or opening balances of a budget, in one log entry. More are posted in further entries.
pub const CORRECTIONS_PER_ENTRY_MAX: usize = 500;
/// Bytes of a call's input that count as one token of `max_context_size`.
pub const CONTEXT_BYTES_PER_TOKEN: u64 = 4;
/// The shortest retention of cost records, in days. A report of the last month stays complete.
pub const COST_RETENTION_DAYS_MIN: u32 = 90;
/// Cost centers with usage in one month of one tenant.
pub const STATEMENTS_PER_MONTH_MAX: usize = 50_000;
/// The statements in one entry that closes a month.
pub const STATEMENT_PART_BYTES_MAX: usize = 1 << 20;
/// Entries that close one month. The most statements of the largest size fit.
pub const STATEMENT_PARTS_MAX: usize = 1_024;
pub const STATEMENT_TEMPLATE_BYTES_MAX: usize = 48 << 10;
/// More months than the longest retention has.
pub const CLOSED_MONTHS_PER_TENANT_MAX: usize = 2_000;
pub const MARKUP_PERCENT_MAX: u64 = 1_000;
/// Marks of corrected records that one expiry of cost records removes. The next expiry removes the others.
pub const CORRECTIONS_SWEPT_MAX: usize = 10_000;
/// Groups that a cost report lists by default.
pub const REPORT_GROUPS_DEFAULT: usize = 100;
/// Maximum number of groups that may be requested.
pub const REPORT_GROUPS_MAX: usize = 1_000;
/// Groups that a cost report keeps apart: more than a tenant can have persons. Further ones are summed up together.
pub const REPORT_GROUPS_HELD_MAX: usize = 250_000;
/// The keys of those groups together, in bytes.
pub const REPORT_KEY_BYTES_MAX: usize = 128 << 20;
/// Dimensions by which one cost report groups, and conditions by which it filters.
pub const REPORT_DIMENSIONS_MAX: usize = 8;
/// Attributions of one tenant: twice the number of its principals.
pub const ATTRIBUTIONS_PER_TENANT_MAX: usize = 1_000_000;
/// Charges in one cost record.
pub const COST_CHARGES_MAX: usize = 64;
/// Discounts of one tenant.
pub const DISCOUNTS_PER_TENANT_MAX: usize = 1_000;

/// Before release 36, discounts had neither earlier versions nor providers.
pub const fn discounts_per_tenant_max(feature_level: u32) -> usize {
    if feature_level >= RELEASE_36 { DISCOUNTS_PER_TENANT_MAX } else { 32 }
}
/// A JSON pointer to a number in a response, in bytes.
pub const POINTER_BYTES_MAX: usize = 512;
/// Numbers subtracted from another one, so that no unit is counted on two meters.
pub const POINTERS_MAX: usize = 8;
/// The models that a metering declares besides its first.
pub const OTHER_MODELS_MAX: usize = 31;
/// Records that one request can name to apply or delete.
pub const APPLIED_RECORDS_MAX: usize = 200_000;
/// Changes of records in one entry.
pub const CHANGES_MAX: usize = 10_000;
/// Records per tenant, for each kind without its own limit.
pub const RECORDS_PER_TENANT_MAX: usize = 1_000;
/// Sinks of one tenant. Each reads the whole trail.
pub const SINKS_PER_TENANT_MAX: usize = 32;
/// Alerts of one tenant.
pub const ALERTS_PER_TENANT_MAX: usize = 64;
/// Schedules of one tenant.
pub const SCHEDULES_PER_TENANT_MAX: usize = 1_000;
/// Sinks of one schedule, and dimensions of its report.
pub const SCHEDULE_LIST_MAX: usize = 16;
/// How far in the past a schedule can start.
pub const BACKFILL_MS_MAX: u64 = 400 * 24 * 3_600_000;
/// Dashboards of one tenant.
pub const DASHBOARDS_PER_TENANT_MAX: usize = 1_000;
/// Widgets of one dashboard.
pub const WIDGETS_MAX: usize = 50;
/// The query of a widget or a schedule.
pub const SAVED_QUERY_BYTES_MAX: usize = 16 << 10;
/// First-use alerts of one tenant.
pub const FIRST_USE_ALERTS_PER_TENANT_MAX: usize = 2;
/// Firing instances of one alert. Further ones are aggregated.
pub const INSTANCES_PER_ALERT_MAX: usize = 500;
/// The text of an alert, as a template and filled in, in bytes.
pub const ALERT_TEXT_BYTES_MAX: usize = 2_000;
/// Webhooks of one tenant.
pub const WEBHOOKS_PER_TENANT_MAX: usize = 100;
/// Replaced secrets of one webhook that still sign beside the new one.
pub const WEBHOOK_OLD_SECRETS_MAX: usize = 4;
/// How long a replaced secret still signs by default, in milliseconds: one day.
pub const WEBHOOK_OVERLAP_MS_DEFAULT: u64 = 24 * 3_600_000;
/// The longest time that may be configured: 30 days.
pub const WEBHOOK_OVERLAP_MS_MAX: u64 = 30 * 24 * 3_600_000;
/// The longest pause that a webhook's receiver can ask for, in milliseconds: one hour.
pub const WEBHOOK_RETRY_AFTER_MS_MAX: u64 = 3_600_000;
/// The error of a singleton job's last attempt as it is stored in the log, in bytes.
pub const JOB_ERROR_BYTES_MAX: usize = 256;
/// The part of a webhook's response that is read, in bytes. The rest is ignored.
pub const WEBHOOK_ANSWER_BYTES_MAX: usize = 64 << 10;
/// Requests to webhooks that run at once on one node, in addition to one of each tenant.
pub const WEBHOOK_REQUESTS_MAX: usize = 33;
/// Requests to webhooks of one tenant that run at once on one node, including that one.
pub const WEBHOOK_REQUESTS_PER_TENANT_MAX: usize = 4;
/// Keys of users that one entry adds or wraps again.
pub const SUBJECT_KEYS_MAX: usize = 1_000;
/// The time within which an erased user becomes unrecoverable, in milliseconds: 30 days.
pub const ERASURE_MS_MAX: u64 = 30 * 24 * 3_600_000;
/// How long a destroyed key-encryption key of a generation may still be restored at its provider, in milliseconds: 7
/// days. A member that reports a later time is refused.
pub const DELETION_MS_MAX: u64 = 7 * 24 * 3_600_000;
/// The fewest days that a class of audit events may be kept.
pub const RETENTION_DAYS_MIN: u32 = 30;
/// Maximum number of days: a hundred years.
pub const RETENTION_DAYS_MAX: u32 = 36_500;
/// How often payloads may be dropped from one segment.
pub const RETENTION_DROPS_PER_SEGMENT_MAX: usize = 64;
/// Users under a legal hold that a drop of payloads lists. Beyond that it exempts whole tenants.
pub const RETENTION_HOLDS_MAX: usize = 256;
/// A node with less free disk space accepts no work, unless its configuration sets another threshold.
pub const DISK_LOW_BYTES: u64 = 512 << 20;
/// The lowest threshold that may be configured: the space a node needs to follow the others for a while.
pub const DISK_LOW_BYTES_MIN: u64 = 4 << 20;

/// Conditions on arguments in one role, grant, tenant or rule.
pub const ARGUMENT_CONDITIONS_MAX: usize = 16;
/// A pointer, a value or a pattern in a condition or a mask.
pub const CONDITION_TEXT_BYTES_MAX: usize = 256;
/// The steps of a JSON pointer.
pub const POINTER_DEPTH_MAX: usize = 16;
/// One regular expression, compiled.
pub const PATTERN_COMPILED_BYTES_MAX: usize = 16 * 1_024;
/// The text that regular expressions read for one decision, all together. A field beyond it cannot be read.
pub const PATTERN_INPUT_BYTES_MAX: usize = 64 * 1_024;
/// The members of an object, and the first elements of a list, that a condition can lead into.
pub const ARGUMENT_MEMBERS_MAX: usize = 1_024;
/// The restrictions with `when` that apply to one call, and the observing rules that its admission names.
pub const RULES_OF_CALL_MAX: usize = 32;
/// The types of provider tools that one model call uses.
pub const PROVIDER_TOOLS_MAX: usize = 16;
/// The length of a provider tool's type.
pub const PROVIDER_TOOL_BYTES_MAX: usize = 64;
/// The pointers in each list of a mask.
pub const MASK_POINTERS_MAX: usize = 64;
/// Lines in a completion that describe what masks removed.
pub const TAKEN_OUT_MAX: usize = 64;
/// Unexpired approvals of one principal, whatever their status.
pub const APPROVALS_PER_PRINCIPAL_MAX: usize = 32;
/// The arguments of a call that can be parked.
pub const APPROVAL_ARGUMENTS_BYTES_MAX: usize = 32 * 1_024;
pub const APPROVAL_REASON_BYTES_MAX: usize = 1_024;
/// The default and the maximum lifetime of an approval.
pub const APPROVAL_MS: u64 = 24 * 3_600_000;
pub const APPROVAL_MS_MAX: u64 = 7 * APPROVAL_MS;
/// The longest that a role, a tool or a standing approval is given for.
pub const APPROVED_GRANT_MS_MAX: u64 = 90 * 24 * 3_600_000;
pub const BREAK_GLASS_MS_MAX: u64 = 24 * 3_600_000;
/// The default and the maximum time for which a call of a labeled tool exposes its key.
pub const EXPOSURE_MS: u64 = 24 * 3_600_000;
pub const EXPOSURE_MS_MAX: u64 = 30 * EXPOSURE_MS;
/// The items that an exposure names for each label. Those that expire first make room.
pub const EXPOSING_CALLS_MAX: usize = 8;
/// The part of an item's name that an exposure keeps.
pub const EXPOSING_ITEM_BYTES_MAX: usize = 256;

/// How long a version is kept after it was replaced.
pub const PAST_MS_MAX: u64 = 400 * 86_400_000;
/// What a version counts beside its texts, which also bounds their number.
pub const PAST_VERSION_BYTES: usize = 512;
