//! Parses the pause that a server asks for in `Retry-After`. Source: RFC 9110, 10.2.3 (`Retry-After`) and 5.6.7
//! (dates).

use std::time::Duration;

use http::HeaderMap;
use http::header::{DATE, RETRY_AFTER};

/// Returns the requested pause, `None` if there is none or if it is malformed. It is cut to `ms_max`, so that a server
/// cannot stop requests for years by mistake.
pub fn retry_after(headers: &HeaderMap, now_ms: u64, ms_max: u64) -> Option<Duration> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok()).map(str::trim);
    let asked = text(RETRY_AFTER)?;
    let ms = if !asked.is_empty() && asked.bytes().all(|byte| byte.is_ascii_digit()) {
        // A number that overflows is a long pause too.
        asked.parse::<u64>().unwrap_or(u64::MAX).saturating_mul(1_000)
    } else {
        // The server's own clock counts, because it may differ from ours.
        let from = text(DATE).and_then(date_ms).unwrap_or(now_ms);
        date_ms(asked)?.saturating_sub(from)
    };
    Some(Duration::from_millis(ms.min(ms_max)))
}

/// Parses a date in any of the three forms that HTTP headers allow. Units: milliseconds since the Unix epoch.
fn date_ms(text: &str) -> Option<u64> {
    let since_epoch = httpdate::parse_http_date(text).ok()?.duration_since(std::time::UNIX_EPOCH).ok()?;
    u64::try_from(since_epoch.as_millis()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 6 November 1994, 08:49:37.
    const NOW_MS: u64 = 784_111_777_000;
    const MS_MAX: u64 = 3_600_000;

    fn pause_s(text: &str, date: Option<&str>) -> Option<u64> {
        let mut headers = HeaderMap::new();
        headers.insert(RETRY_AFTER, text.parse().unwrap());
        date.map(|date| headers.insert(DATE, date.parse().unwrap()));
        retry_after(&headers, NOW_MS, MS_MAX).map(|pause| pause.as_secs())
    }

    #[test]
    fn seconds_and_all_date_forms_are_accepted() {
        assert_eq!((pause_s("120", None), pause_s("0", None)), (Some(120), Some(0)));
        for date in
            ["Sun, 06 Nov 1994 08:50:37 GMT", "Sunday, 06-Nov-94 08:50:37 GMT", "Sun Nov  6 08:50:37 1994"]
        {
            assert_eq!(pause_s(date, None), Some(60), "{date}");
        }
        assert_eq!(pause_s("Sun, 06 Nov 1994 08:00:00 GMT", None), Some(0), "a time in the past");
        let fast = Some("Sun, 06 Nov 1994 10:49:37 GMT");
        assert_eq!(pause_s("Sun, 06 Nov 1994 10:50:07 GMT", fast), Some(30), "by the server's own clock");
    }

    #[test]
    fn missing_or_malformed_pause_is_none() {
        assert_eq!(retry_after(&HeaderMap::new(), NOW_MS, MS_MAX), None);
        for text in ["", "-5", "soon", "1.5", "Sun, 06 Foo 1994 08:49:37 GMT"] {
            assert_eq!(pause_s(text, None), None, "{text}");
        }
    }

    #[test]
    fn pause_is_bounded() {
        let longest = MS_MAX / 1_000;
        assert_eq!(pause_s(&longest.to_string(), None), Some(longest));
        for more in [(longest + 1).to_string(), "9".repeat(40), "Fri, 06 Nov 2093 08:49:37 GMT".to_owned()] {
            assert_eq!(pause_s(&more, None), Some(longest), "{more}");
        }
    }
}
