//! Reports the upstreams that list items which clients cannot get.

use std::collections::BTreeSet;

use super::checks::Member;
use super::findings::Findings;

pub(super) const METRIC: &str = "upstream_items_left_out";

pub(super) fn check(members: &[Member<'_>], found: &mut Findings) {
    for upstream in upstreams_with_left_out_items(members) {
        found.note(&left_out_subject(&upstream), "lists invalid items, which clients do not get".to_owned());
    }
}

/// Returns the tenant and the id of each.
pub fn upstreams_with_left_out_items(members: &[Member<'_>]) -> BTreeSet<(String, String)> {
    let samples =
        members.iter().flat_map(|member| &member.metrics).flat_map(|metrics| metrics.samples(METRIC));
    samples.map(|sample| (sample.label("tenant").to_owned(), sample.label("upstream").to_owned())).collect()
}

/// Returns how notes name such an upstream.
pub fn left_out_subject((tenant, id): &(String, String)) -> String {
    format!("upstream {tenant}/{id}")
}
