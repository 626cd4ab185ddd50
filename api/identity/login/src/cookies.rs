//! Sets and reads the cookies of a login. A long value is split over several, because browsers silently drop a cookie of
//! more than 4,096 bytes.

use cookie::time::Duration;
use cookie::{Cookie, CookieBuilder, SameSite};
use http::header::{COOKIE, HeaderMap, HeaderValue, SET_COOKIE};

use crate::answer::Answer;
use crate::http_request::HttpRequest;
use crate::site::Site;

pub(crate) const COOKIE_BYTES_MAX: usize = 3_900;
const PARTS_MAX: usize = 3;
pub(crate) const LONG_COOKIE_BYTES_MAX: usize = PARTS_MAX * COOKIE_BYTES_MAX;
/// Ends each part that another one follows. Values are in base64url, which lacks it.
const CONTINUED: char = '.';

/// Returns the values of a request's cookies with this name. Each is decoded by itself, because other applications of
/// the same domain can set cookies with any bytes.
pub fn cookie_values<'h>(headers: &'h HeaderMap, name: &str) -> impl Iterator<Item = &'h str> {
    let lines = headers.get_all(COOKIE).into_iter();
    let pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let texts = pairs.filter(|pair| pair.is_ascii()).filter_map(|pair| str::from_utf8(pair).ok());
    texts
        .flat_map(Cookie::parse)
        .filter(move |cookie| cookie.name() == name)
        .filter_map(|cookie| cookie.value_raw())
}

/// Adds a cookie to a response. Scripts cannot read it.
pub fn set_cookie(response: &mut HeaderMap, cookie: CookieBuilder<'_>) {
    if let Ok(value) = HeaderValue::try_from(cookie.http_only(true).to_string()) {
        response.append(SET_COOKIE, value);
    }
}

fn part_name(name: &str, index: usize) -> String {
    if index == 0 { name.to_owned() } else { format!("{name}.{index}") }
}

impl Site {
    /// Sets a cookie, or deletes it if `seconds` is 0.
    pub(crate) fn with_cookie(
        &self,
        mut answer: Answer,
        (name, value): (&str, &str),
        seconds: u64,
    ) -> Answer {
        let cookie = Cookie::build((name, value))
            .path(self.path(""))
            .max_age(Duration::seconds(seconds.cast_signed()))
            .same_site(SameSite::Lax)
            .secure(self.issuer.starts_with("https://"));
        set_cookie(answer.headers_mut(), cookie);
        answer
    }

    /// Like [`Site::with_cookie`], for a value of up to [`LONG_COOKIE_BYTES_MAX`]. With 0 seconds, all cookies that a
    /// value of this length needs are deleted.
    pub(crate) fn with_long_cookie(
        &self,
        answer: Answer,
        (name, value): (&str, &str),
        seconds: u64,
    ) -> Answer {
        let count = value.len().div_ceil(COOKIE_BYTES_MAX);
        let parts = value.as_bytes().chunks(COOKIE_BYTES_MAX).enumerate();
        parts.fold(answer, |answer, (index, part)| {
            let mut part = String::from_utf8_lossy(part).into_owned();
            part.extend((index + 1 < count).then_some(CONTINUED));
            self.with_cookie(
                answer,
                (&part_name(name, index), if seconds == 0 { "" } else { &part }),
                seconds,
            )
        })
    }
}

impl HttpRequest {
    pub(crate) fn long_cookie(&self, name: &str) -> Option<String> {
        let mut value = String::new();
        for index in 0..PARTS_MAX {
            let part = self.cookie(&part_name(name, index))?;
            value.push_str(part.trim_end_matches(CONTINUED));
            if !part.ends_with(CONTINUED) {
                return Some(value);
            }
        }
        None
    }
}
