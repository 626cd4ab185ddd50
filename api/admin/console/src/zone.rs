//! The viewer's time zone, and times that are entered in it.
//!
//! A hidden field beside each time input holds the zone and the instant that the page was rendered with. [`resolve`]
//! turns the two into a time in UTC before any handler runs, so URLs and records never depend on who reads them.

use std::collections::BTreeMap;

use http::HeaderMap;
use maud::{Markup, html};
use only1mcp_design::{Field, icon, icons, zone};
use only1mcp_text::time::{TimeZone, in_zone, rfc3339};
use only1mcp_text::time_in_zone;

use crate::context::{Context, cookie};
use crate::params::Params;

/// The browser's zone. `zone.js` sets both cookies.
const ZONE_COOKIE: &str = "only1mcp-zone";
const UTC_COOKIE: &str = "only1mcp-utc";
const CONTEXT_PREFIX: &str = "_time.";
const LOCAL_PATTERN: &str = "%FT%T";

fn of_browser(headers: &HeaderMap) -> Option<TimeZone> {
    TimeZone::get(cookie(headers, ZONE_COOKIE)?).ok()
}

pub(crate) fn of_viewer(headers: &HeaderMap) -> TimeZone {
    of_browser(headers).filter(|_| cookie(headers, UTC_COOKIE) != Some("true")).unwrap_or(TimeZone::UTC)
}

/// The button that names the zone, and switches between the browser's and UTC.
pub(crate) fn switch(ctx: &Context) -> Markup {
    let (name, browser) = (zone::name(), of_browser(&ctx.headers));
    let may_reload = ctx.form.iter().next().is_none();
    let own = browser.as_ref().and_then(TimeZone::iana_name).unwrap_or("UTC");
    let other = [own, "UTC"].into_iter().find(|other| may_reload && *other != name);
    html! {
        button.zone-switch type="button" data-zone=(name) data-reload[may_reload] disabled[other.is_none()]
            title=[other.map(|other| format!("Show times in {other}"))] {
            (icon(icons::LuClock)) span.visually-hidden { "Time zone: " } (name.replace('_', " "))
        }
    }
}

/// Makes `field`, which is called `name`, show `ms` and take times in the viewer's zone.
pub(crate) fn localized(field: Field, name: &str, ms: Option<u64>) -> Field {
    let context = format!("{} {}", zone::name(), ms.map(|ms| ms.to_string()).unwrap_or_default());
    let field = field.with_hidden(&format!("{CONTEXT_PREFIX}{name}"), &context);
    match ms.and_then(|ms| in_zone(ms, &zone::current(), LOCAL_PATTERN)) {
        Some(text) => field.value(&text),
        None => field,
    }
}

/// A picker for a date and a time, whose label names the zone.
pub(crate) fn time_input(name: &str, label: &str, ms: Option<u64>) -> Field {
    localized(Field::input("datetime-local", name, &format!("{label} ({})", zone::name())), name, ms)
        .with_seconds()
}

/// Like [`time_input`], for the start of a day.
pub(crate) fn date_input(name: &str, label: &str, ms: Option<u64>) -> Field {
    let day = ms.and_then(|ms| in_zone(ms, &zone::current(), "%F")).unwrap_or_default();
    localized(Field::input("date", name, &format!("{label} ({})", zone::name())), name, None).value(&day)
}

/// Returns `params` with the values of time inputs in UTC; `None` if there are no such inputs.
pub(crate) fn resolve(params: &Params) -> Option<Params> {
    let contexts: BTreeMap<&str, &str> = params
        .iter()
        .filter_map(|(name, context)| Some((name.strip_prefix(CONTEXT_PREFIX)?, context)))
        .collect();
    let resolved =
        params.iter().filter(|(name, _)| !name.starts_with(CONTEXT_PREFIX)).map(|(name, value)| {
            let time = contexts.get(name).and_then(|context| instant(value.trim(), context));
            (name.to_owned(), time.unwrap_or_else(|| value.to_owned()))
        });
    (!contexts.is_empty()).then(|| resolved.collect())
}

fn instant(entered: &str, context: &str) -> Option<String> {
    let (zone, before) = context.split_once(' ')?;
    let zone = TimeZone::get(zone).ok()?;
    // An input shows neither milliseconds nor which of a repeated hour is meant. Browsers leave out zero seconds.
    let untouched = before.parse().ok().filter(|ms| {
        in_zone(*ms, &zone, LOCAL_PATTERN)
            .is_some_and(|shown| shown == entered || shown.strip_suffix(":00") == Some(entered))
    });
    rfc3339(untouched.or_else(|| time_in_zone(entered, &zone).ok())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entered_times_follow_daylight_saving_and_untouched_ones_stay() {
        let repeated_hour = time_in_zone("2026-10-25T01:30:00.25Z", &TimeZone::UTC).unwrap();
        for (entered, expected) in [
            ("2026-07-01T12:00", "2026-07-01T10:00:00Z"),
            ("2026-12-01", "2026-11-30T23:00:00Z"),
            ("2026-03-29T02:30", "2026-03-29T01:30:00Z"),
            ("2026-10-25T02:30", "2026-10-25T01:30:00.25Z"),
            ("2026-10-25T02:30Z", "2026-10-25T02:30:00Z"),
            ("soon", "soon"),
            ("", ""),
        ] {
            let form =
                Params::parse(format!("at={entered}&_time.at=Europe/Berlin+{repeated_hour}").as_bytes());
            assert_eq!(resolve(&form).unwrap().iter().collect::<Vec<_>>(), [("at", expected)]);
        }
        assert!(resolve(&Params::parse(b"at=2026-07-01T12:00")).is_none());
    }
}
