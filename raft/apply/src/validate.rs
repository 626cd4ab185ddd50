//! Checks the fields of commands. Every message names the field and what is wrong with it, never the value.

use only1mcp_domain::erasable::{self, Erasable};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Constraints, Quota, TimeWindow, Weekdays, is_on_loopback};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

const MINUTES_OF_DAY: u16 = 1_440;

pub(super) type Check = Result<(), Rejection>;

pub(super) fn invalid(field: &str, problem: impl Into<String>) -> Rejection {
    Rejection::Invalid { field: field.to_owned(), problem: problem.into() }
}

pub(super) fn ensure(holds: bool, field: &str, problem: &str) -> Check {
    if holds { Ok(()) } else { Err(invalid(field, problem)) }
}

/// Errors: `LimitReached` when `count`, with what the command adds, is past `max`.
pub(super) fn at_most(count: usize, max: usize, what: &str) -> Check {
    if count <= max {
        return Ok(());
    }
    Err(Rejection::LimitReached { what: what.to_owned(), max: max as u64 })
}

/// Like [`at_most`], for a quota of the tenant. The operators' tenant has no quota, because nobody could raise it
/// there.
pub(super) fn within_quota(count: usize, quota: Quota, tenant: &TenantId, what: &str) -> Check {
    match quota {
        Quota::AtMost(max) if !tenant.is_system() => {
            at_most(count, usize::try_from(max).unwrap_or(usize::MAX), what)
        }
        Quota::AtMost(_) | Quota::Unlimited => Ok(()),
    }
}

/// Checks a text: at most `max` bytes and no control characters. It may be empty.
pub(super) fn text(field: &str, text: &str, max: usize) -> Check {
    if text.len() > max {
        return Err(invalid(field, format!("has {} bytes; at most {max} are allowed", text.len())));
    }
    ensure(!text.chars().any(char::is_control), field, "holds a control character")
}

/// Like [`text`], but the text must not be empty.
pub(super) fn filled(field: &str, value: &str, max: usize) -> Check {
    ensure(!value.is_empty(), field, "is empty")?;
    text(field, value, max)
}

/// Like [`text`], for a text that the proposer may have encrypted.
pub(super) fn erasable_text(state: &State, field: &str, value: &str, max: usize) -> Check {
    let level = state.feature_level();
    let whole = Erasable::parse(value).filter(|_| level >= limits::release_35::AUTHORITY);
    if let Some(bytes) = whole.map(|whole| whole.plain_bytes).filter(|bytes| *bytes > max) {
        return Err(invalid(field, format!("has {bytes} bytes; at most {max} are allowed")));
    }
    with_erasable_parts(state, field, value, max)
}

/// Like [`text`], for a text into which erasable texts were copied. They have their own bound.
pub(super) fn with_erasable_parts(state: &State, field: &str, value: &str, max: usize) -> Check {
    text(field, value, max.max(erasable::cut(state.feature_level(), value, max).len()))
}

/// Checks the label of an API key, which the proposer encrypts since release 35.
pub(super) fn key_label(state: &State, label: &str) -> Check {
    if state.feature_level() < limits::release_35::SUCCESSION {
        return text("label", label, limits::LABEL_BYTES_MAX);
    }
    erasable_text(state, "label", label, limits::LABEL_BYTES_MAX)
}

/// Checks the reason for a request, which must not be empty.
pub(super) fn stated_reason(state: &State, value: &str, max: usize) -> Check {
    ensure(!value.is_empty(), "reason", "is empty")?;
    erasable_text(state, "reason", value, max)
}

/// Like [`text`], for a description: line breaks and tabs are allowed.
pub(super) fn description(value: &str) -> Check {
    let plain: String = value.chars().map(|c| if matches!(c, '\n' | '\t') { ' ' } else { c }).collect();
    text("description", &plain, limits::DESCRIPTION_BYTES_MAX)
}

/// Checks the size of a text with several lines that only nodes read, such as a certificate.
pub(super) fn document(field: &str, value: &str) -> Check {
    at_most(value.len(), limits::DOCUMENT_BYTES_MAX, &format!("bytes in {field}"))
}

/// Checks a choice. It may be empty, for the default.
pub(super) fn one_of(field: &str, value: &str, known: &[&str]) -> Check {
    ensure(value.is_empty() || known.contains(&value), field, &format!("is none of {}", known.join(", ")))
}

pub(super) fn list(field: &str, len: usize) -> Check {
    list_of(field, len, limits::LIST_MAX)
}

/// Like [`list`], for lists that grow with the organization.
pub(super) fn long_list(state: &State, field: &str, len: usize) -> Check {
    list_of(field, len, limits::long_list_max(state.feature_level()))
}

pub(super) fn list_of(field: &str, len: usize, max: usize) -> Check {
    if len <= max {
        Ok(())
    } else {
        Err(invalid(field, format!("has {len} entries; at most {max} are allowed")))
    }
}

pub(super) fn distinct<T: Ord>(field: &str, items: &[T]) -> Check {
    let mut sorted: Vec<&T> = items.iter().collect();
    sorted.sort_unstable();
    let all = sorted.len();
    sorted.dedup();
    ensure(sorted.len() == all, field, "names one thing twice")
}

/// Checks the `if_revision` of an update. `found` is 0 if the record does not exist.
pub(super) fn revision(expected: Option<u64>, found: u64) -> Check {
    match expected {
        Some(expected) if expected != found => Err(Rejection::RevisionMismatch { expected, found }),
        _ => Ok(()),
    }
}

pub(super) fn constraints(state: &State, constraints: &Constraints) -> Check {
    if let Some(window) = &constraints.time_window {
        time_window(window)?;
    }
    if let Some(networks) = &constraints.ip_allowlist {
        list_of("ip_allowlist", networks.len(), limits::NETWORKS_MAX)?;
    }
    if let Some(projects) = &constraints.allowed_projects {
        list("allowed_projects", projects.len())?;
    }
    if let Some(servers) = &constraints.allowed_servers {
        ensure(
            state.feature_level() >= limits::release_17::CATALOG,
            "allowed_servers",
            "needs feature level 14",
        )?;
        list("allowed_servers", servers.len())?;
    }
    let is_known = constraints.calls.is_none() || state.feature_level() >= limits::RELEASE_17;
    ensure(is_known, "calls", "needs feature level 17")?;
    let concerns_flow = constraints.calls.as_ref().is_some_and(|calls| calls.concerns_flow());
    ensure(!concerns_flow, "calls", "has labels or exposed_to, which only a deny or a restriction can test")?;
    let cost = constraints.cost_limit_daily_pico_usd;
    ensure(cost.is_none_or(|cost| cost >= 0), "cost_limit_daily", "is negative")?;
    let bounded = cost.is_none_or(|cost| cost <= limits::BUDGET_AMOUNT_MAX);
    let absurd = !bounded && state.feature_level() >= limits::RELEASE_7;
    ensure(!absurd, "cost_limit_daily", "is more than any budget may hold")
}

pub(super) fn start_and_end(start: Option<TimestampMs>, end: Option<TimestampMs>) -> Check {
    ensure(start.zip(end).is_none_or(|(start, end)| start < end), "starts_at", "is not before expires_at")
}

pub(super) fn time_window(window: &TimeWindow) -> Check {
    zone("time_window.zone", &window.zone)?;
    let days = window.days.0;
    ensure(days != 0, "time_window.days", "names no day")?;
    ensure(days & !Weekdays::ALL.0 == 0, "time_window.days", "names a day that no week has")?;
    let minutes = window.start_minute < MINUTES_OF_DAY && window.end_minute < MINUTES_OF_DAY;
    ensure(minutes, "time_window", "has a minute that no day has")
}

/// Checks the form of an IANA time zone name. The proposer has checked that the zone exists.
pub(super) fn zone(field: &str, zone: &str) -> Check {
    filled(field, zone, limits::ZONE_BYTES_MAX)?;
    let part = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_alphabetic())
            && part.chars().all(|c| c.is_ascii_alphanumeric() || "_+-".contains(c))
    };
    ensure(zone.split('/').all(part), field, "is not the name of a time zone")
}

/// Checks that a domain is a host name in lower case.
pub(super) fn domain(field: &str, domain: &str) -> Check {
    /// Source: RFC 1035, 2.3.4.
    const LABEL_BYTES_MAX: usize = 63;
    filled(field, domain, limits::DOMAIN_BYTES_MAX)?;
    let label = |label: &str| {
        !label.is_empty()
            && label.len() <= LABEL_BYTES_MAX
            && !label.starts_with('-')
            && !label.ends_with('-')
            && label.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
    };
    ensure(domain.split('.').all(label), field, "is not a host name in lower case")
}

/// Like [`url`], but nobody on the way may change what is sent there or comes from there.
pub(super) fn safe_url(field: &str, value: &str) -> Check {
    url(field, value)?;
    let is_safe = value.starts_with("https://") || is_on_loopback(value);
    ensure(is_safe, field, "is not an https address")
}

/// Checks where browsers and clients reach the gateway.
pub(super) fn gateway_address(field: &str, value: &str) -> Check {
    ensure(!value.is_empty(), field, "is empty: give the gateway's address, as https://mcp.example.com")?;
    safe_url(field, value)?;
    ensure(value.matches(['/', '?']).count() == 2, field, "has a path: give scheme, host and port alone")
}

/// Checks the address of a server that speaks `scheme`, with TLS from the start (`ldaps`) or after a greeting (`ldap`).
pub(super) fn server(field: &str, value: &str, scheme: &str) -> Check {
    let rest =
        value.strip_prefix(scheme).and_then(|rest| rest.strip_prefix("s://").or(rest.strip_prefix("://")));
    let host = rest.map(|rest| rest.trim_end_matches('/')).unwrap_or_default();
    let is_host = !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:[]".contains(c));
    ensure(is_host, field, &format!("is neither {scheme}s://HOST:PORT nor {scheme}://HOST:PORT"))?;
    text(field, value, limits::URL_BYTES_MAX)
}

/// Checks that an address is http or https and contains no credentials.
pub(super) fn url(field: &str, url: &str) -> Check {
    filled(field, url, limits::URL_BYTES_MAX)?;
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let rest = rest.ok_or_else(|| invalid(field, "is not an http or https address"))?;
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    ensure(!authority.is_empty(), field, "names no host")?;
    ensure(!authority.contains('@'), field, "holds credentials: use a header")?;
    let plain = url.chars().all(|c| c.is_ascii_graphic() && !"\"<>\\^`{|}".contains(c));
    ensure(plain && !url.contains('#'), field, "holds a character that no address has")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zone_names_are_checked() {
        for good in ["UTC", "Europe/Vienna", "America/Argentina/Buenos_Aires", "Etc/GMT+5", "EST5EDT"] {
            assert!(zone("z", good).is_ok(), "{good}");
        }
        for bad in ["", "/UTC", "UTC/", "Europe//Vienna", "../etc/passwd", "Europe/Wien\n", "5", "Zürich"] {
            assert!(zone("z", bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn domains_are_checked() {
        for good in ["a", "mcp.example.com", "xn--bcher-kva.example", "1.example"] {
            assert!(domain("d", good).is_ok(), "{good}");
        }
        for bad in ["", ".", "a.", "-a.b", "a-.b", "A.b", "a b", "a_b", "a..b"] {
            assert!(domain("d", bad).is_err(), "{bad}");
        }
        assert!(domain("d", &"a".repeat(63)).is_ok());
        assert!(domain("d", &"a".repeat(64)).is_err());
    }

    #[test]
    fn urls_are_checked() {
        for good in ["http://127.0.0.1:8080/mcp", "https://example.com", "https://[::1]/mcp?x=1"] {
            assert!(url("u", good).is_ok(), "{good}");
        }
        for bad in
            ["", "ftp://x", "http://", "https:///mcp", "https://u:p@h/", "https://h/ x", "https://h/#x", "h"]
        {
            assert!(url("u", bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn texts_are_checked() {
        assert!(text("t", "", 3).is_ok());
        assert!(filled("t", "", 3).is_err());
        assert!(text("t", "abc", 3).is_ok());
        assert!(text("t", "abcd", 3).is_err());
        assert!(text("t", "a\tb", 3).is_err());
        assert!(description("two\nlines").is_ok());
        assert!(description("bell\u{7}").is_err());
    }

    #[test]
    fn revisions_are_checked() {
        assert!(revision(None, 7).is_ok());
        assert!(revision(Some(7), 7).is_ok());
        assert_eq!(revision(Some(0), 7), Err(Rejection::RevisionMismatch { expected: 0, found: 7 }));
    }

    #[test]
    fn time_windows_are_checked() {
        let window = |days, start_minute, end_minute| {
            time_window(&TimeWindow {
                zone: "UTC".to_owned(),
                days: Weekdays(days),
                start_minute,
                end_minute,
            })
        };
        assert!(window(1, 0, 1_439).is_ok());
        assert!(window(0, 0, 1).is_err());
        assert!(window(0x80, 0, 1).is_err());
        assert!(window(1, 1_440, 1).is_err());
        assert!(window(1, 0, 1_440).is_err());
    }
}
