//! The command of alerts.

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::{AnyRecord, Findings, Matter};

use super::error::DecodeError;
use super::parts::{Decoded, Text as _, required, text, text_list, write_list};
use super::plain::write_plain;
use crate::log::findings::Notice;
use crate::model::plain_record::Kind;
use crate::{log, model};

fn write_matter(matter: &Matter) -> Option<model::Matter> {
    match write_plain(&matter.clone().into())?.kind? {
        Kind::Matter(matter) => Some(matter),
        _ => None,
    }
}

fn read_matter(wire: Option<model::Matter>) -> Decoded<Matter> {
    match AnyRecord::try_from(model::PlainRecord { kind: wire.map(Kind::Matter) })? {
        AnyRecord::Matter(matter) => Ok(matter),
        _ => required("Matter", None),
    }
}

impl From<&Findings> for log::Findings {
    fn from(found: &Findings) -> Self {
        Self {
            tenant: found.tenant.to_wire(),
            alert: found.alert.to_wire(),
            fence: found.fence,
            cursor: found.cursor.0,
            open: found.open.iter().filter_map(write_matter).collect(),
            forgotten: write_list(&found.forgotten),
            notice: found
                .notice
                .as_ref()
                .map(|(step, matter)| Notice { step: step.to_wire(), matter: write_matter(matter) }),
        }
    }
}

impl TryFrom<log::Findings> for Findings {
    type Error = DecodeError;

    fn try_from(wire: log::Findings) -> Decoded<Self> {
        let notice =
            |Notice { step, matter }| Decoded::Ok((text("Notice.step", &step)?, read_matter(matter)?));
        Ok(Self {
            tenant: text("Findings.tenant", &wire.tenant)?,
            alert: text("Findings.alert", &wire.alert)?,
            fence: wire.fence,
            cursor: AuditIndex(wire.cursor),
            open: wire.open.into_iter().map(Some).map(read_matter).collect::<Decoded<_>>()?,
            forgotten: text_list("Findings.forgotten", &wire.forgotten)?,
            notice: wire.notice.map(notice).transpose()?,
        })
    }
}
