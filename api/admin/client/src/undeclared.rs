//! Finds health data and personal data that detectors have reported, and that no declaration accounts for.

use std::collections::BTreeMap;

use only1mcp_domain::model::{DataClass, DataDeclaration};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::audit::{AuditError, Event};
use crate::inspection::FindingFilter;
use crate::{AdminClient, PAGE_SIZE, Pager};

/// Callers choose the names in pointers, so there can be any number of places.
const PLACES_MAX: usize = 10_000;

/// A place in the calls of one item where a detector has found something.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct UndeclaredPlace {
    pub class: DataClass,
    pub item: String,
    pub place: &'static str,
    pub pointer: String,
    pub detector: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Occurrences {
    pub findings: u64,
    /// Of the newest event with such a finding.
    pub last_at_ms: u64,
    pub last_index: u64,
}

/// Compares the findings of the events that `filter` selects with today's declarations. `progress` gets the number of
/// events read so far.
pub async fn find_undeclared(
    client: &AdminClient,
    filter: pb::AuditFilter,
    progress: fn(usize),
) -> Result<BTreeMap<UndeclaredPlace, Occurrences>, AuditError> {
    let declarations = declarations(client, &filter.tenant).await?;
    let wanted = FindingFilter::default();
    let filter = wanted.narrow(filter);
    let (mut places, mut pager, mut read) = (BTreeMap::new(), Pager::new(), 0);
    while let Some(page_token) = pager.next_token() {
        let request = pb::QueryAuditRequest {
            consistency: client.consistency(),
            filter: Some(filter.clone()),
            page_size: PAGE_SIZE,
            page_token,
            ..Default::default()
        };
        let records = pager.advance(client.call_once(request).await?).records;
        let events = records.into_iter().map(Event::decode).collect::<Result<Vec<_>, _>>()?;
        for found in wanted.select(&events) {
            let Some(class) = DataClass::of_finding(&found.finding) else { continue };
            if declarations.iter().any(|one| one.accounts_for(found.item, class, &found.finding)) {
                continue;
            }
            let place = UndeclaredPlace {
                class,
                item: found.item.to_owned(),
                place: found.finding.place.name(),
                pointer: found.finding.pointer,
                detector: found.finding.kind,
            };
            let (last_at_ms, last_index) = (found.event.content.log_time.0, found.event.index);
            places.entry(place).or_insert(Occurrences { findings: 0, last_at_ms, last_index }).findings += 1;
        }
        if places.len() > PLACES_MAX {
            let advice = "choose a shorter period or fewer tools";
            return Err(AuditError::Other(format!(
                "there are more than {PLACES_MAX} undeclared places: {advice}"
            )));
        }
        read += events.len();
        progress(read);
    }
    Ok(places)
}

async fn declarations(client: &AdminClient, tenant: &str) -> Result<Vec<DataDeclaration>, AuditError> {
    let request = pb::ListRecordsRequest {
        kind: "data_declaration".to_owned(),
        tenant: tenant.to_owned(),
        ..Default::default()
    };
    client.list_all(request).await?.into_iter().filter_map(decode).collect()
}

fn decode(known: pb::KnownRecord) -> Option<Result<DataDeclaration, AuditError>> {
    let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
    let m::plain_record::Kind::DataDeclaration(wire) = plain.within("system").kind? else { return None };
    Some(DataDeclaration::try_from(wire).map_err(|error| AuditError::Other(error.to_string())))
}
