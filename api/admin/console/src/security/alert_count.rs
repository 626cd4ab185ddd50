//! What the count of an alert instance means. That depends on its alert, which events and instances only name.

use only1mcp_client::{AdminClient, PAGE_SIZE};
use only1mcp_design::format;
use only1mcp_domain::model::{AlertSource, Permission};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Alert;
use only1mcp_proto::model::plain_record::Kind;
use tonic::Status;

/// The subject of the instance that counts those without a notification of their own.
const OTHERS: &str = "(others)";

/// Returns a tenant's alerts; none if the caller may not read them.
pub(crate) async fn alerts_of(admin: &AdminClient, tenant: &str) -> Result<Vec<Alert>, Status> {
    // A refused read would be an audit event.
    let action = Some(pb::question::Action::Administer(Permission::GlobalRead.name().to_owned()));
    let question = Some(pb::Question { tenant: tenant.to_owned(), action, mfa: true, ..Default::default() });
    let checked = admin.call_once(pb::CheckRequest { question, ..Default::default() }).await?;
    if !checked.verdict.is_some_and(|verdict| verdict.allowed) {
        return Ok(Vec::new());
    }
    let request = pb::ListRecordsRequest {
        tenant: tenant.to_owned(),
        kind: "alert".to_owned(),
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    let page = admin.call(request).await?;
    let alert = |known: pb::KnownRecord| {
        let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
        if let Kind::Alert(alert) = plain.kind? { Some(alert) } else { None }
    };
    Ok(page.records.into_iter().filter_map(alert).collect())
}

pub(super) fn with_unit(alert: &Alert, subject: &str, count: u64) -> String {
    let of = |singular, plural| format::quantity(count, singular, plural);
    if subject == OTHERS {
        return of("instance", "instances");
    }
    match AlertSource::parse(&alert.watch).unwrap_or(AlertSource::Events) {
        AlertSource::Events | AlertSource::FirstUse => of("matching event", "matching events"),
        AlertSource::Budget | AlertSource::Capacity => format!("{}% used", format::count(count)),
        AlertSource::Spike | AlertSource::AverageSpike => format!("{} USD", format::count(count)),
        AlertSource::SinkLag => of("event behind", "events behind"),
        AlertSource::Certificate => of("day left", "days left"),
        AlertSource::NodeLost => of("node", "nodes"),
        AlertSource::Approval | AlertSource::BreakGlass => of("request", "requests"),
        AlertSource::Decoy
        | AlertSource::RevokedKey
        | AlertSource::DormantKey
        | AlertSource::RefusedTools
        | AlertSource::NewNetwork
        | AlertSource::ResultVolume => of("detection", "detections"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_have_the_unit_of_their_alert() {
        for (watch, subject, text) in [
            ("", "a", "175 matching events"),
            ("spike", "a", "175 USD"),
            ("spike", OTHERS, "175 instances"),
            ("budget", "a", "175% used"),
            ("certificate", "a", "175 days left"),
            ("sink_lag", "a", "175 events behind"),
        ] {
            assert_eq!(
                with_unit(&Alert { watch: watch.to_owned(), ..Default::default() }, subject, 175),
                text
            );
        }
    }
}
