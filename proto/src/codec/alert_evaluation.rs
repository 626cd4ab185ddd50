//! The command of alerts.

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::{AlertEvaluation, AlertInstance, AnyRecord};

use super::error::DecodeError;
use super::parts::{Decoded, Text as _, required, text, text_list, write_list};
use super::plain::write_plain;
use crate::log::findings::Notice;
use crate::model::plain_record::Kind;
use crate::{log, model};

fn write_instance(instance: &AlertInstance) -> Option<model::Matter> {
    match write_plain(&instance.clone().into())?.kind? {
        Kind::Matter(instance) => Some(instance),
        _ => None,
    }
}

fn read_instance(wire: Option<model::Matter>) -> Decoded<AlertInstance> {
    match AnyRecord::try_from(model::PlainRecord { kind: wire.map(Kind::Matter) })? {
        AnyRecord::Matter(instance) => Ok(instance),
        _ => required("Matter", None),
    }
}

impl From<&AlertEvaluation> for log::Findings {
    fn from(found: &AlertEvaluation) -> Self {
        Self {
            tenant: found.tenant.to_wire(),
            alert: found.alert.to_wire(),
            fence: found.fence,
            cursor: found.cursor.0,
            open: found.open.iter().filter_map(write_instance).collect(),
            forgotten: write_list(&found.forgotten),
            notice: found
                .notice
                .as_ref()
                .map(|(step, instance)| Notice { step: step.to_wire(), matter: write_instance(instance) }),
        }
    }
}

impl TryFrom<log::Findings> for AlertEvaluation {
    type Error = DecodeError;

    fn try_from(wire: log::Findings) -> Decoded<Self> {
        let notice =
            |Notice { step, matter }| Decoded::Ok((text("Notice.step", &step)?, read_instance(matter)?));
        Ok(Self {
            tenant: text("Findings.tenant", &wire.tenant)?,
            alert: text("Findings.alert", &wire.alert)?,
            fence: wire.fence,
            cursor: AuditIndex(wire.cursor),
            open: wire.open.into_iter().map(Some).map(read_instance).collect::<Decoded<_>>()?,
            forgotten: text_list("Findings.forgotten", &wire.forgotten)?,
            notice: wire.notice.map(notice).transpose()?,
        })
    }
}
