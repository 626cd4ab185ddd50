//! Checks that the record of processing has no gaps. Source: GDPR, article 30(1).

use std::collections::BTreeSet;

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::CheckStatus::NotMet;
use only1mcp_domain::model::ProcessingActivity;

use super::text::is_blank;
use super::{Definition, Exception, Subject, names, when};

pub(crate) const PROCESSING_RECORD: Definition = Definition {
    name: "processing_record",
    title: "Record of processing",
    claim: "The gateway and every upstream belong to a processing activity, and no required field is \
            blank.",
    not_covered: "Whether the entries are true, and processing that does not pass through the gateway.",
    exceptions: &[
        Exception {
            id: "gateway",
            status: NotMet,
            finding: "No processing activity covers the gateway's own data.",
            remedy: "Add a `processing_activity` record with `gateway: true`.",
            find: |subject| when(!activities(subject).any(|activity| activity.gateway)),
        },
        Exception {
            id: "upstream",
            status: NotMet,
            finding: "No processing activity states a purpose for these upstreams: {}.",
            remedy: "Name them in a `processing_activity` record.",
            find: |subject| {
                let named = named_upstreams(subject);
                names(subject.upstreams().map(|one| one.id.as_str()).filter(|id| !named.contains(id)))
            },
        },
        Exception {
            id: "blank_fields",
            status: NotMet,
            finding: "These processing activities have blank fields: {}.",
            remedy: "Fill them in with `ctl edit processing_activity ID`. Write `none` where nothing \
                     applies.",
            find: |subject| {
                names(activities(subject).filter_map(|activity| {
                    let missing = blank_fields(activity);
                    (!missing.is_empty()).then(|| format!("{} ({})", activity.id, missing.join(", ")))
                }))
            },
        },
        Exception {
            id: "outdated",
            status: NotMet,
            finding: "Processing activities name upstreams that do not exist: {}.",
            remedy: "Register them, or remove them from the activities.",
            find: |subject| {
                let existing = subject.upstreams().map(|one| one.id.as_str()).collect();
                names(named_upstreams(subject).difference(&existing))
            },
        },
    ],
};

fn activities<'s>(subject: &Subject<'s>) -> impl Iterator<Item = &'s ProcessingActivity> {
    of_tenant(&subject.state.plain.processing_activities, subject.tenant)
}

/// Returns the required fields that show nothing to a reader.
fn blank_fields(activity: &ProcessingActivity) -> Vec<&'static str> {
    let mut shown = activity.clone();
    let texts = [
        &mut shown.legal_basis,
        &mut shown.controller,
        &mut shown.contact,
        &mut shown.transfers,
        &mut shown.retention,
    ];
    let lists = [&mut shown.data_subjects, &mut shown.data_categories, &mut shown.recipients];
    texts
        .into_iter()
        .chain(lists.into_iter().flatten())
        .filter(|text| is_blank(text))
        .for_each(String::clear);
    is_blank(&shown.purpose).then_some("purpose").into_iter().chain(shown.missing_fields()).collect()
}

fn named_upstreams<'s>(subject: &Subject<'s>) -> BTreeSet<&'s str> {
    activities(subject).flat_map(|activity| &activity.upstreams).map(String::as_str).collect()
}
