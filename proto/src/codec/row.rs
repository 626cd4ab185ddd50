//! Stored rows. Each contains its own kind, so that a row under the key of another table is refused.

use std::sync::Arc;

use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::{AuditIndex, Incarnation, NodeId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{PolicyHistoryRow, PreviousRecord, Version};
use only1mcp_domain::row::{ActivityRow, HeadRow, MetaRow, RowValue, Table};
use only1mcp_domain::state::{BatchSeen, CommandSeen, Versioned};
use only1mcp_domain::time::TimestampMs;
use prost::Message as _;

use super::error::{DecodeError, Problem};
use super::fields::{enumeration_or_zero, message_list, secret};
use super::messages::messages;
use super::model::price::write_amounts;
use super::parts::{Decoded, Raw as _, Text as _, fixed, message, raw, required, text};
use super::{cost, ledger, outcome, record, retention, reviews, singleton_job, subject};
use crate::log;
use crate::log::past_row::{self, Part};
use crate::log::row::Kind;

/// Encodes a stored row. The digest of the state is computed from the same bytes.
pub fn encode_row(row: &RowValue) -> Vec<u8> {
    log::Row { kind: write(row) }.encode_to_vec()
}

/// Reads what [`encode_row`] wrote under a key of `table`.
pub fn decode_row(table: Table, bytes: &[u8]) -> Result<RowValue, DecodeError> {
    let wire: log::Row = message("Row", bytes, limits::ROW_BYTES_MAX)?;
    let row = read(required("Row.kind", wire.kind)?)?;
    if row.key().table() == Some(table) {
        Ok(row)
    } else {
        Err(DecodeError::new("Row.kind", Problem::OtherTable))
    }
}

messages! {
    HeadRow <=> log::HeadRow {
        chain_index, chain_hash: raw, log_time as log_time_ms: number, policy_revision, last_applied,
        clock: unless_default,
    }
    ActivityRow <=> log::ActivityRow {
        node: number, incarnation, last_sequence, journal_closed as journal_sealed, unjournaled,
    }
}

fn write(row: &RowValue) -> Option<Kind> {
    Some(match row {
        RowValue::Record(row) => return record::write_row(row),
        RowValue::Source { record, source } => Kind::Source(record::write_source(record, source)),
        RowValue::Meta(meta) => Kind::Meta(log::MetaRow {
            cluster_id: meta.cluster_id.to_wire(),
            settings_revision: meta.settings.revision,
            settings: Some((&meta.settings.value).into()),
            key_hash_key: secret::write(&meta.key_hash_key),
            session_key: secret::write(&meta.session_key),
            next_node: meta.next_node.0,
            archive_keys: message_list::write(&meta.archive_keys),
            default_tier: enumeration_or_zero::write(&meta.default_tier),
            former_nodes: meta.former_nodes.iter().map(|(name, id)| (name.clone(), id.0)).collect(),
            epoch: super::epoch::write_epoch(meta.epoch),
        }),
        RowValue::Head(head) => Kind::Head(head.into()),
        RowValue::Node(node) => {
            Kind::Node(log::NodeRow { revision: node.revision, value: Some((&node.value).into()) })
        }
        RowValue::JoinToken(token) => Kind::JoinToken(token.into()),
        RowValue::Activity(activity) => Kind::Activity(activity.into()),
        RowValue::Batch { node, seen } => Kind::Batch(log::BatchRow {
            node: node.0,
            incarnation: seen.incarnation.0,
            sequence: seen.sequence,
            digest: seen.digest.to_wire(),
            first_index: seen.first_index.0,
        }),
        RowValue::Command { id, seen } => Kind::Command(log::CommandRow {
            id: id.to_wire(),
            request_digest: seen.request_digest.to_wire(),
            log_time_ms: seen.log_time.0,
            log_index: seen.log_index,
            outcome: Some(outcome::write(&seen.outcome)),
        }),
        RowValue::ClosedSession { id, expires_at } => {
            Kind::ClosedSession(log::ClosedSessionRow { id: id.to_wire(), expires_at_ms: expires_at.0 })
        }
        RowValue::Clock { node, at } => Kind::Clock(log::ClockRow { node: node.0, at_ms: at.0 }),
        RowValue::OpenCall { node, admission } => {
            Kind::OpenCall(log::OpenCallRow { node: node.0, admission: Some((&**admission).into()) })
        }
        RowValue::Audit(event) => Kind::Audit(event.into()),
        RowValue::Account { key, account } => Kind::Account(ledger::write_account(key, account)),
        RowValue::Waiter { place, waiter } => Kind::Waiter(ledger::write_waiter(*place, waiter)),
        RowValue::Settled { node, at } => Kind::Settled(log::ClockRow { node: node.0, at_ms: at.0 }),
        RowValue::MonthUsage { tenant, month, scope, used } => {
            Kind::MonthUsage(cost::write_month(tenant.to_wire(), *month, scope.clone(), used))
        }
        RowValue::Corrected { tenant, record, part, posted_at } => {
            let tenant = tenant.to_wire();
            Kind::Corrected(log::CorrectedRow {
                tenant,
                audit_index: record.0,
                part: *part,
                posted_at_ms: posted_at.0,
            })
        }
        RowValue::Cost(record) => Kind::Cost((&**record).into()),
        RowValue::Raised { tenant, metering, bounds } => Kind::Raised(log::RaisedRow {
            tenant: tenant.to_wire(),
            metering: metering.to_wire(),
            bounds: write_amounts(bounds),
        }),
        RowValue::SingletonJob { id, job } => Kind::Duty(singleton_job::write_job(id, job)),
        RowValue::Subject { tenant, principal, subject } => {
            Kind::Subject(subject::write_subject(tenant, principal, subject))
        }
        RowValue::Erasure(erasure) => Kind::Erasure(erasure.into()),
        RowValue::Retention(row) => Kind::Retention(row.into()),
        RowValue::TenantRetention { tenant, retention: own } => {
            Kind::TenantRetention(retention::write_of_tenant(tenant, own))
        }
        RowValue::Home { home, location } => Kind::Home(super::homes::write_row(home, location)),
        RowValue::Dropped(dropped) => Kind::Dropped((&**dropped).into()),
        RowValue::GrantActivity(row) => Kind::GrantActivity(reviews::write_activity(row)),
        RowValue::Past(row) => Kind::Past(log::PastRow { part: Some(write_past(row)) }),
    })
}

fn read(kind: Kind) -> Decoded<RowValue> {
    let kind = match record::read_row(kind) {
        Ok(record) => return record,
        Err(other) => other,
    };
    Ok(match kind {
        Kind::Source(r) => record::read_source(r)?,
        Kind::Meta(r) => RowValue::Meta(read_meta(r)?),
        Kind::Head(r) => RowValue::Head(r.try_into()?),
        Kind::Node(r) => RowValue::Node(Versioned {
            revision: r.revision,
            value: required("NodeRow.value", r.value)?.try_into()?,
        }),
        Kind::JoinToken(r) => RowValue::JoinToken(r.try_into()?),
        Kind::Activity(r) => RowValue::Activity(r.try_into()?),
        Kind::Batch(r) => RowValue::Batch {
            node: NodeId(r.node),
            seen: BatchSeen {
                incarnation: Incarnation(r.incarnation),
                sequence: r.sequence,
                digest: raw("BatchRow.digest", &r.digest)?,
                first_index: AuditIndex(r.first_index),
            },
        },
        Kind::Command(r) => RowValue::Command {
            id: raw("CommandRow.id", &r.id)?,
            seen: CommandSeen {
                request_digest: raw("CommandRow.request_digest", &r.request_digest)?,
                log_time: TimestampMs(r.log_time_ms),
                log_index: r.log_index,
                outcome: outcome::read(required("CommandRow.outcome", r.outcome)?)?,
            },
        },
        Kind::ClosedSession(r) => RowValue::ClosedSession {
            id: raw("ClosedSessionRow.id", &r.id)?,
            expires_at: TimestampMs(r.expires_at_ms),
        },
        Kind::Clock(r) => RowValue::Clock { node: NodeId(r.node), at: TimestampMs(r.at_ms) },
        Kind::OpenCall(r) => RowValue::OpenCall {
            node: NodeId(r.node),
            admission: Arc::new(required("OpenCallRow.admission", r.admission)?.try_into()?),
        },
        Kind::Audit(r) => RowValue::Audit(r.try_into()?),
        Kind::Account(r) => ledger::read_account(r)?,
        Kind::Waiter(r) => ledger::read_waiter(r)?,
        Kind::Settled(r) => RowValue::Settled { node: NodeId(r.node), at: TimestampMs(r.at_ms) },
        Kind::MonthUsage(r) => cost::read_month(&r)?,
        Kind::Corrected(r) => RowValue::Corrected {
            tenant: text("CorrectedRow.tenant", &r.tenant)?,
            record: AuditIndex(r.audit_index),
            part: r.part,
            posted_at: TimestampMs(r.posted_at_ms),
        },
        Kind::Cost(r) => cost::read_record(r)?,
        Kind::Raised(r) => cost::read_raised(&r)?,
        Kind::Duty(r) => singleton_job::read_job(r)?,
        Kind::Subject(r) => subject::read_subject(r)?,
        Kind::Erasure(r) => RowValue::Erasure(r.try_into()?),
        Kind::Retention(r) => RowValue::Retention(r.try_into()?),
        Kind::Dropped(r) => RowValue::Dropped(Arc::new(r.try_into()?)),
        Kind::Past(r) => RowValue::Past(read_past(required("PastRow.part", r.part)?)?),
        Kind::TenantRetention(r) => retention::read_of_tenant(r)?,
        Kind::Home(r) => super::homes::read_row(r)?,
        Kind::GrantActivity(r) => RowValue::GrantActivity(reviews::read_activity(r)?),
        // Read above.
        Kind::Tenant(_)
        | Kind::Principal(_)
        | Kind::ApiKey(_)
        | Kind::Role(_)
        | Kind::Grant(_)
        | Kind::Restriction(_)
        | Kind::Deny(_)
        | Kind::Upstream(_)
        | Kind::Budget(_)
        | Kind::Price(_)
        | Kind::Metering(_)
        | Kind::Discount(_)
        | Kind::Rate(_)
        | Kind::Webhook(_)
        | Kind::Plain(_) => return Err(DecodeError::missing("Row.kind")),
    })
}

fn read_meta(wire: log::MetaRow) -> Decoded<MetaRow> {
    let settings = required("MetaRow.settings", wire.settings)?.try_into()?;
    Ok(MetaRow {
        cluster_id: raw("MetaRow.cluster_id", &wire.cluster_id)?,
        settings: Versioned { revision: wire.settings_revision, value: settings },
        key_hash_key: Secret32(fixed("MetaRow.key_hash_key", &wire.key_hash_key)?),
        session_key: Secret32(fixed("MetaRow.session_key", &wire.session_key)?),
        next_node: NodeId(wire.next_node),
        archive_keys: message_list::read("MetaRow.archive_keys", wire.archive_keys)?,
        default_tier: enumeration_or_zero::read("MetaRow.default_tier", wire.default_tier)?,
        former_nodes: wire.former_nodes.into_iter().map(|(name, id)| (name, NodeId(id))).collect(),
        epoch: super::epoch::read_epoch(wire.epoch),
    })
}

fn write_past(row: &PolicyHistoryRow) -> Part {
    match row {
        PolicyHistoryRow::Since(since) => Part::SinceMs(since.0),
        PolicyHistoryRow::Gap { from, to } => Part::Gap(past_row::Gap { from_ms: from.0, to_ms: to.0 }),
        PolicyHistoryRow::Dropped { tenant, until } => {
            Part::Dropped(past_row::Dropped { tenant: tenant.to_wire(), until_ms: until.0 })
        }
        PolicyHistoryRow::Version(version) => {
            let (record, kind, name) = match &version.was {
                PreviousRecord::Record(record) => (Some((&**record).into()), String::new(), String::new()),
                PreviousRecord::Absent { kind, name } => (None, kind.clone(), name.clone()),
            };
            let Version { tenant, log_index, ordinal, until, .. } = &**version;
            let (tenant, log_index, ordinal) = (tenant.to_wire(), *log_index, *ordinal);
            Part::Version(past_row::Version {
                tenant,
                log_index,
                ordinal,
                until_ms: until.0,
                record,
                kind,
                name,
            })
        }
    }
}

fn read_past(part: Part) -> Decoded<PolicyHistoryRow> {
    Ok(match part {
        Part::SinceMs(since) => PolicyHistoryRow::Since(TimestampMs(since)),
        Part::Gap(r) => PolicyHistoryRow::Gap { from: TimestampMs(r.from_ms), to: TimestampMs(r.to_ms) },
        Part::Dropped(r) => PolicyHistoryRow::Dropped {
            tenant: text("PastRow.tenant", &r.tenant)?,
            until: TimestampMs(r.until_ms),
        },
        Part::Version(r) => PolicyHistoryRow::Version(Arc::new(Version {
            tenant: text("PastRow.tenant", &r.tenant)?,
            log_index: r.log_index,
            ordinal: r.ordinal,
            until: TimestampMs(r.until_ms),
            was: match r.record {
                Some(record) => PreviousRecord::Record(Box::new(record.try_into()?)),
                None => PreviousRecord::Absent { kind: r.kind, name: r.name },
            },
        })),
    })
}
