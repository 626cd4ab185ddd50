//! Chooses the voters. Sixteen nodes have few enough placements to compare them all.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::deployment::Role;
use crate::plan::Zone;

const VOTERS_MAX: usize = 5;

/// The drawbacks of a placement, most serious first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Drawbacks {
    region_has_majority: bool,
    zone_has_majority: bool,
    secondary_has_majority: bool,
    fewer_voters: Reverse<usize>,
    outside_primary: usize,
    crowding: usize,
    on_standby: usize,
}

pub fn majority(voters: usize) -> usize {
    voters / 2 + 1
}

/// Returns the zones with their voters: three or five, or one among fewer than three nodes.
pub fn place<'a>(zones: Vec<Zone<'a>>, primary: &str) -> Vec<Zone<'a>> {
    let nodes: usize = zones.iter().map(|zone| zone.nodes).sum();
    let sizes: &[usize] = if nodes < 3 { &[1] } else { &[3, VOTERS_MAX] };
    let mut placements: Vec<Vec<Zone<'a>>> = vec![Vec::new()];
    for zone in &zones {
        for before in std::mem::take(&mut placements) {
            // Most first, so that among equals the earlier zone votes.
            for voters in (0..=zone.nodes.min(VOTERS_MAX - count(&before, |_| true))).rev() {
                placements.push([before.as_slice(), &[Zone { voters, ..*zone }]].concat());
            }
        }
    }
    placements
        .retain(|one| sizes.contains(&count(one, |_| true)) && count(one, |zone| zone.region == primary) > 0);
    placements.into_iter().min_by_key(|one| drawbacks(one, primary)).unwrap_or(zones)
}

/// Counts the voters in some of the zones.
pub fn count(zones: &[Zone<'_>], counts: impl Fn(&Zone<'_>) -> bool) -> usize {
    zones.iter().filter(|zone| counts(zone)).map(|zone| zone.voters).sum()
}

fn drawbacks(zones: &[Zone<'_>], primary: &str) -> Drawbacks {
    let voters = count(zones, |_| true);
    let mut regions = BTreeMap::<&str, usize>::new();
    for zone in zones {
        *regions.entry(zone.region).or_default() += zone.voters;
    }
    let holder = regions.into_iter().find(|(_, there)| *there >= majority(voters));
    Drawbacks {
        region_has_majority: holder.is_some(),
        zone_has_majority: zones.iter().any(|zone| zone.voters >= majority(voters)),
        secondary_has_majority: holder.is_some_and(|(region, _)| region != primary),
        fewer_voters: Reverse(voters),
        outside_primary: count(zones, |zone| zone.region != primary),
        crowding: zones.iter().map(|zone| zone.voters.pow(2)).sum(),
        on_standby: count(zones, |zone| zone.role == Role::Standby),
    }
}
