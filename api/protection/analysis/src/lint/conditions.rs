//! Proves that conditions can never hold together.

use only1mcp_domain::decide::split_item;
use only1mcp_domain::model::{CallConditions, Constraints, Glob, TimeWindow};
use only1mcp_domain::time::LocalTime;

use super::arguments;
use super::check::beginning;

const DAY_MINUTES: u16 = 1_440;

/// Returns why no request can meet all of these; `None` if one may.
pub(super) fn conflict(all: &[&Constraints]) -> Option<String> {
    let calls: Vec<&CallConditions> = all.iter().filter_map(|one| one.calls.as_deref()).collect();
    let servers = all.iter().filter_map(|one| one.allowed_servers.as_deref());
    let servers = servers.chain(calls.iter().filter_map(|calls| asked(&calls.servers)));
    let windows: Vec<&TimeWindow> = all.iter().filter_map(|one| one.time_window.as_ref()).collect();
    let lacking = [
        ("project", share_none(all.iter().filter_map(|one| one.allowed_projects.as_deref()))),
        ("virtual server", share_none(servers)),
        ("address", share_no_address(all)),
        ("time of the week", share_no_minute(&windows)),
    ];
    let lacking = lacking.into_iter().find(|(_, is_lacking)| *is_lacking);
    lacking.map(|(what, _)| format!("no {what} is left")).or_else(|| conflict_of_calls(&calls))
}

/// Estimates the work of [`conflict`], which compares each item of a list with the others.
pub(super) fn steps(all: &[&Constraints]) -> usize {
    let items = |one: &&Constraints| {
        let calls = one.calls.as_deref().map_or(0, |calls| {
            let values = calls.arguments.iter().map(|one| 4 + one.one_of.len());
            calls.upstreams.len() + calls.servers.len() + values.sum::<usize>()
        });
        let projects = one.allowed_projects.as_ref().map_or(0, Vec::len);
        let servers = one.allowed_servers.as_ref().map_or(0, Vec::len);
        1 + calls + projects + servers + one.ip_allowlist.as_ref().map_or(0, Vec::len)
    };
    all.iter().map(items).sum::<usize>().saturating_pow(2)
}

pub(super) fn conflict_of_calls(all: &[&CallConditions]) -> Option<String> {
    if share_none(all.iter().filter_map(|calls| asked(&calls.upstreams))) {
        return Some("no upstream is left".to_owned());
    }
    if share_none(all.iter().filter_map(|calls| asked(&calls.environments))) {
        return Some("no environment is left".to_owned());
    }
    let is_both = |hint: fn(&CallConditions) -> Option<bool>| {
        [true, false].into_iter().all(|value| all.iter().any(|calls| hint(calls) == Some(value)))
    };
    let hints = [
        ("read_only", is_both(|calls| calls.read_only)),
        ("destructive", is_both(|calls| calls.destructive)),
        ("open_world", is_both(|calls| calls.open_world)),
    ];
    if let Some((hint, _)) = hints.into_iter().find(|(_, is_both)| *is_both) {
        return Some(format!("{hint} would have to be true and false"));
    }
    arguments::conflict(&all.iter().flat_map(|calls| &calls.arguments).collect::<Vec<_>>())
}

/// Returns the upstream of all that `tools` matches, if the conditions name only others.
pub(super) fn excluded_upstream<'g>(tools: &'g Glob, calls: &CallConditions) -> Option<&'g str> {
    let (upstream, _) = split_item(beginning(tools))?;
    asked(&calls.upstreams)?.iter().all(|named| named.as_str() != upstream).then_some(upstream)
}

/// An empty list of a condition on calls asks for nothing.
fn asked<T>(list: &[T]) -> Option<&[T]> {
    (!list.is_empty()).then_some(list)
}

fn share_none<'l, T: PartialEq + 'l>(lists: impl Iterator<Item = &'l [T]>) -> bool {
    let lists: Vec<&[T]> = lists.collect();
    lists.first().is_some_and(|first| !first.iter().any(|item| lists.iter().all(|list| list.contains(item))))
}

/// Networks are nested or apart, so lists that share an address share the first one of some network.
fn share_no_address(all: &[&Constraints]) -> bool {
    let lists: Vec<_> = all.iter().filter_map(|one| one.ip_allowlist.as_ref()).collect();
    let mut firsts = lists.iter().flat_map(|list| list.iter()).map(|network| network.network());
    // One that is written as IPv6 and means IPv4 is not compared.
    let may_be_shared = |first: std::net::IpAddr| {
        first != first.to_canonical()
            || lists.iter().all(|list| list.iter().any(|network| network.contains(&first)))
    };
    !lists.is_empty() && !firsts.any(may_be_shared)
}

/// Windows of different zones are not compared. Those that share a minute share the first one of a window or of a day.
fn share_no_minute(windows: &[&TimeWindow]) -> bool {
    windows.iter().any(|one| {
        let of_zone = || windows.iter().filter(|other| other.zone == one.zone);
        let firsts = || of_zone().map(|window| window.start_minute % DAY_MINUTES).chain([0]);
        let mut times = (1..=7)
            .flat_map(|weekday| firsts().map(move |minute_of_day| LocalTime { weekday, minute_of_day }));
        !times.any(|time| of_zone().all(|window| window.holds(time)))
    })
}
