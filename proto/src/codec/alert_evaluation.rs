//! The command of alerts.

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::{AlertEvaluation, AlertInstance, AnyRecord, Baseline, KeyRevocation};

use super::error::DecodeError;
use super::parts::{Decoded, Text as _, required, text, text_list, write_list};
use super::plain::write_plain;
use crate::log::findings::{Notice, Revocation};
use crate::model::plain_record::Kind;
use crate::{log, model};

fn write_instance(instance: &AlertInstance) -> Option<model::AlertInstance> {
    match write_plain(&instance.clone().into())?.kind? {
        Kind::AlertInstance(instance) => Some(instance),
        _ => None,
    }
}

fn read_instance(wire: Option<model::AlertInstance>) -> Decoded<AlertInstance> {
    match AnyRecord::try_from(model::PlainRecord { kind: wire.map(Kind::AlertInstance) })? {
        AnyRecord::AlertInstance(instance) => Ok(instance),
        _ => required("Matter", None),
    }
}

fn write_baseline(baseline: &Baseline) -> Option<model::Baseline> {
    match write_plain(&baseline.clone().into())?.kind? {
        Kind::Baseline(baseline) => Some(baseline),
        _ => None,
    }
}

fn read_baseline(wire: model::Baseline) -> Decoded<Baseline> {
    match AnyRecord::try_from(model::PlainRecord { kind: Some(Kind::Baseline(wire)) })? {
        AnyRecord::Baseline(baseline) => Ok(baseline),
        _ => required("Baseline", None),
    }
}

fn write_revocation(revocation: &KeyRevocation) -> Revocation {
    Revocation {
        tenant: revocation.tenant.to_wire(),
        key: revocation.key.to_wire(),
        cause: revocation.cause.0,
        evidence: revocation.evidence.clone(),
    }
}

fn read_revocation(wire: Revocation) -> Decoded<KeyRevocation> {
    Ok(KeyRevocation {
        tenant: text("Revocation.tenant", &wire.tenant)?,
        key: text("Revocation.key", &wire.key)?,
        cause: AuditIndex(wire.cause),
        evidence: wire.evidence,
    })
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
            baselines: found.baselines.iter().filter_map(write_baseline).collect(),
            forgotten_baselines: write_list(&found.forgotten_baselines),
            revocation: found.revocation.as_ref().map(write_revocation),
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
            baselines: wire.baselines.into_iter().map(read_baseline).collect::<Decoded<_>>()?,
            forgotten_baselines: text_list("Findings.forgotten_baselines", &wire.forgotten_baselines)?,
            revocation: wire.revocation.map(read_revocation).transpose()?,
        })
    }
}
