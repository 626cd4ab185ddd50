//! Administered records of any kind, as commands, rows and the API hold them.

use std::sync::Arc;

use only1mcp_domain::command::{Changes, RecordChange, RecordWrite};
use only1mcp_domain::ids::SourceId;
use only1mcp_domain::model::{AnyRecord, RecordName};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use prost::Message as _;

use super::error::DecodeError;
use super::parts::{Decoded, Text as _, record, required, text};
use super::plain::write_plain;
use crate::log::any_record::Kind;
use crate::log::row::Kind as Row;
use crate::{log, model};

impl From<&AnyRecord> for log::AnyRecord {
    fn from(record: &AnyRecord) -> Self {
        let kind = match record {
            AnyRecord::Tenant(record) => Kind::Tenant(record.into()),
            AnyRecord::Principal(record) => Kind::Principal(record.into()),
            AnyRecord::ApiKey(record) => Kind::ApiKey(record.into()),
            AnyRecord::Role(record) => Kind::Role(record.into()),
            AnyRecord::Grant(record) => Kind::Grant(record.into()),
            AnyRecord::Restriction(record) => Kind::Restriction(record.into()),
            AnyRecord::Deny(record) => Kind::Deny(record.into()),
            AnyRecord::Upstream(record) => Kind::Upstream(model::Upstream::with_secrets(record)),
            AnyRecord::Budget(record) => Kind::Budget(record.into()),
            AnyRecord::Price(record) => Kind::Price((&**record).into()),
            AnyRecord::Metering(record) => Kind::Metering((&**record).into()),
            AnyRecord::Discount(record) => Kind::Discount((&**record).into()),
            AnyRecord::ExchangeRate(record) => Kind::ExchangeRate(record.into()),
            AnyRecord::Webhook(record) => Kind::Webhook(record.into()),
            plain => return Self { kind: write_plain(plain).map(Kind::Plain) },
        };
        Self { kind: Some(kind) }
    }
}

impl TryFrom<log::AnyRecord> for AnyRecord {
    type Error = DecodeError;

    fn try_from(wire: log::AnyRecord) -> Result<Self, DecodeError> {
        read_kind(required("AnyRecord.kind", wire.kind)?)
    }
}

fn read_kind(kind: Kind) -> Decoded<AnyRecord> {
    Ok(match kind {
        Kind::Tenant(record) => AnyRecord::Tenant(record.try_into()?),
        Kind::Principal(record) => AnyRecord::Principal(record.try_into()?),
        Kind::ApiKey(record) => AnyRecord::ApiKey(record.try_into()?),
        Kind::Role(record) => AnyRecord::Role(record.try_into()?),
        Kind::Grant(record) => AnyRecord::Grant(record.try_into()?),
        Kind::Restriction(record) => AnyRecord::Restriction(record.try_into()?),
        Kind::Deny(record) => AnyRecord::Deny(record.try_into()?),
        Kind::Upstream(record) => AnyRecord::Upstream(record.try_into()?),
        Kind::Budget(record) => AnyRecord::Budget(record.try_into()?),
        Kind::Price(record) => AnyRecord::Price(Arc::new(record.try_into()?)),
        Kind::Metering(record) => AnyRecord::Metering(Arc::new(record.try_into()?)),
        Kind::Discount(record) => AnyRecord::Discount(Arc::new(record.try_into()?)),
        Kind::ExchangeRate(record) => AnyRecord::ExchangeRate(record.try_into()?),
        Kind::Webhook(record) => AnyRecord::Webhook(record.try_into()?),
        Kind::Plain(record) => record.try_into()?,
    })
}

/// Converts between a record's message and its row. Each kind with a table of its own has such a row.
macro_rules! rows {
    ($($kind:ident in $row_kind:ident as $row:ident;)*) => {
        pub(super) fn write_row(Versioned { revision, value }: &Versioned<AnyRecord>) -> Option<Row> {
            let revision = *revision;
            Some(match log::AnyRecord::from(value).kind? {
                $(Kind::$kind(value) => Row::$row_kind(log::$row { revision, value: Some(value) }),)*
                Kind::Plain(record) => Row::Plain(log::PlainRow { revision, record: Some(record) }),
            })
        }

        /// Reads the row of a record. Errors with the row itself if it holds something else.
        pub(super) fn read_row(row: Row) -> Result<Decoded<RowValue>, Row> {
            let (revision, value) = match row {
                $(Row::$row_kind(row) => {
                    (row.revision, required(concat!(stringify!($row), ".value"), row.value).map(Kind::$kind))
                })*
                Row::Plain(row) => (row.revision, required("PlainRow.record", row.record).map(Kind::Plain)),
                other => return Err(other),
            };
            let value = value.and_then(read_kind);
            Ok(value.map(|value| RowValue::from(Versioned { revision, value })))
        }
    };
}

rows! {
    Tenant in Tenant as TenantRow;
    Principal in Principal as PrincipalRow;
    ApiKey in ApiKey as ApiKeyRow;
    Role in Role as RoleRow;
    Grant in Grant as GrantRow;
    Restriction in Restriction as RestrictionRow;
    Deny in Deny as DenyRow;
    Upstream in Upstream as UpstreamRow;
    Budget in Budget as BudgetRow;
    Price in Price as PriceRow;
    Metering in Metering as MeteringRow;
    Discount in Discount as DiscountRow;
    ExchangeRate in Rate as RateRow;
    Webhook in Webhook as WebhookRow;
}

pub(super) fn write_source(record: &RecordName, source: &SourceId) -> log::SourceRow {
    log::SourceRow {
        kind: record.kind.clone(),
        tenant: record.tenant.to_wire(),
        name: record.name.clone(),
        source: source.to_wire(),
    }
}

pub(super) fn read_source(wire: log::SourceRow) -> Decoded<RowValue> {
    let record =
        RecordName { kind: wire.kind, tenant: text("SourceRow.tenant", &wire.tenant)?, name: wire.name };
    Ok(RowValue::Source { record, source: text("SourceRow.source", &wire.source)? })
}

impl From<&RecordWrite> for log::record_change::Write {
    fn from(write: &RecordWrite) -> Self {
        match write {
            RecordWrite::Put { record, if_revision } => {
                Self::Put(log::PutRecord { record: Some((&**record).into()), if_revision: *if_revision })
            }
            RecordWrite::Delete { kind, tenant, name, if_revision } => Self::Delete(log::DeleteRecord {
                kind: kind.clone(),
                tenant: tenant.to_wire(),
                name: name.clone(),
                if_revision: *if_revision,
            }),
        }
    }
}

/// Encodes one of several changes, for the digest that its signature covers.
pub fn encode_change(write: &RecordWrite) -> Vec<u8> {
    log::RecordChange { write: Some(write.into()), signed: None }.encode_to_vec()
}

impl From<&Changes> for log::Changes {
    fn from(changes: &Changes) -> Self {
        let change = |change: &RecordChange| log::RecordChange {
            write: Some((&change.write).into()),
            signed: change.signature.as_ref().map(Into::into),
        };
        Self {
            source: changes.source.as_ref().map(|source| source.to_wire()).unwrap_or_default(),
            take_over: changes.take_over,
            changes: changes.list.iter().map(change).collect(),
        }
    }
}

impl TryFrom<log::Changes> for Changes {
    type Error = DecodeError;

    fn try_from(wire: log::Changes) -> Result<Self, DecodeError> {
        let source = match wire.source.as_str() {
            "" => None,
            source => Some(text("Changes.source", source)?),
        };
        let list = wire.changes.into_iter().map(read_change).collect::<Decoded<_>>()?;
        Ok(Self { source, take_over: wire.take_over, list })
    }
}

fn read_change(wire: log::RecordChange) -> Decoded<RecordChange> {
    let write = match required("RecordChange.write", wire.write)? {
        log::record_change::Write::Put(put) => RecordWrite::Put {
            record: Box::new(record("PutRecord.record", put.record)?),
            if_revision: put.if_revision,
        },
        log::record_change::Write::Delete(delete) => RecordWrite::Delete {
            kind: delete.kind,
            tenant: text("DeleteRecord.tenant", &delete.tenant)?,
            name: delete.name,
            if_revision: delete.if_revision,
        },
    };
    Ok(RecordChange { write, signature: wire.signed.map(TryInto::try_into).transpose()? })
}
