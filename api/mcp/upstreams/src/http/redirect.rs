//! Decides which redirects are followed: only those that keep the method and body and stay within the origin of the
//! upstream's URL. Requests carry secrets, which no other server may see.

use http::header::LOCATION;
use http::{HeaderMap, Method, StatusCode, Uri};

use crate::error::UpstreamError;

/// The most redirects that are followed for one request.
pub(super) const REDIRECTS_MAX: usize = 5;

/// Returns the address to which a redirect leads. `None` if the response is no redirect.
/// Errors: the redirect leads to another origin or to no valid address, or would turn a POST into a GET.
pub(super) fn next(
    method: &Method,
    from: &Uri,
    status: StatusCode,
    headers: &HeaderMap,
) -> Result<Option<Uri>, UpstreamError> {
    match status.as_u16() {
        307 | 308 => {}
        301..=303 if method == Method::GET => {}
        301..=303 => {
            return Err(UpstreamError::Redirected {
                why: "redirects with HTTP 301 to 303, which is not followed because it would drop the request's body: \
                      set its URL to the new address, or check whether it requires a login",
            });
        }
        _ => return Ok(None),
    }
    let nowhere = UpstreamError::Redirected { why: "redirects without a valid Location header" };
    let location = headers.get(LOCATION).and_then(|location| location.to_str().ok());
    let location = location.and_then(|location| location.split('#').next()).ok_or_else(|| nowhere.clone())?;
    let path = if let Some(rest) = location.strip_prefix("//") {
        same_origin_path(from, &format!("{}://{rest}", from.scheme_str().unwrap_or("http")))?
    } else if location.split_once("://").is_some_and(|(scheme, _)| !scheme.contains(['/', '?'])) {
        same_origin_path(from, location)?
    } else {
        resolve_relative(from.path(), location)
    };
    let (scheme, authority) = (from.scheme().cloned(), from.authority().cloned());
    let mut parts = http::uri::Parts::default();
    (parts.scheme, parts.authority) = (scheme, authority);
    parts.path_and_query = Some(path.parse().map_err(|_| nowhere.clone())?);
    Uri::from_parts(parts).map(Some).map_err(|_| nowhere)
}

/// Returns the path of an absolute address, which must have the same origin.
fn same_origin_path(from: &Uri, location: &str) -> Result<String, UpstreamError> {
    let unusable = UpstreamError::Redirected { why: "redirects to an invalid address" };
    let to: Uri = location.parse().map_err(|_| unusable)?;
    let port = |uri: &Uri| {
        uri.port_u16().or(match uri.scheme_str() {
            Some("https") => Some(443),
            Some("http") => Some(80),
            Some(_) | None => None,
        })
    };
    let host = |uri: &Uri| uri.host().map(str::to_ascii_lowercase);
    // Servers behind a TLS proxy use http in their own address. The request still goes over https.
    let behind_proxy = from.scheme_str() == Some("https")
        && to.scheme_str() == Some("http")
        && (to.port().is_none() || port(&to) == port(from));
    let same_port = port(&to) == port(from) && to.scheme() == from.scheme();
    if host(&to) != host(from) || !(same_port || behind_proxy) {
        return Err(UpstreamError::Redirected {
            why: "redirects to another origin, which is not followed because the upstream's headers may be secret: set \
                  its URL to the new address",
        });
    }
    Ok(to.path_and_query().map_or_else(|| "/".to_owned(), ToString::to_string))
}

/// Source: RFC 3986, section 5.2 (merging and dot segments).
fn resolve_relative(base: &str, location: &str) -> String {
    if location.starts_with('/') {
        return location.to_owned();
    }
    if location.is_empty() || location.starts_with('?') {
        return format!("{base}{location}");
    }
    let (path, query) = match location.split_once('?') {
        Some((path, query)) => (path, format!("?{query}")),
        None => (location, String::new()),
    };
    let mut segments: Vec<&str> = base.split('/').skip(1).collect();
    segments.pop();
    for segment in path.split('/') {
        match segment {
            "." => {}
            ".." => {
                segments.pop();
            }
            segment => segments.push(segment),
        }
    }
    format!("/{}{query}", segments.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn to(from: &str, location: &str) -> Result<Option<String>, UpstreamError> {
        let headers = HeaderMap::from_iter([(LOCATION, location.parse().unwrap())]);
        let next = next(&Method::POST, &from.parse().unwrap(), StatusCode::TEMPORARY_REDIRECT, &headers)?;
        Ok(next.map(|uri| uri.to_string()))
    }

    #[test]
    fn every_form_of_same_origin_address_is_followed() {
        for (location, expected) in [
            ("/mcp/", "http://h:81/mcp/"),
            ("http://h:81/mcp/?a=b#c", "http://h:81/mcp/?a=b"),
            ("HTTP://H:81/x", "http://h:81/x"),
            ("//h:81/x", "http://h:81/x"),
            ("mcp/", "http://h:81/a/mcp/"),
            ("./x", "http://h:81/a/x"),
            ("../x?to=http://other", "http://h:81/x?to=http://other"),
            ("?k=v", "http://h:81/a/mcp?k=v"),
        ] {
            assert_eq!(to("http://h:81/a/mcp", location), Ok(Some(expected.to_owned())), "{location}");
        }
        assert_eq!(to("https://h/mcp", "https://h:443/mcp/"), Ok(Some("https://h/mcp/".to_owned())));
    }

    #[test]
    fn redirects_behind_a_tls_proxy_stay_on_https() {
        assert_eq!(to("https://h/mcp", "http://h/mcp/"), Ok(Some("https://h/mcp/".to_owned())));
    }

    #[test]
    fn redirects_to_other_origins_are_refused() {
        for (from, location) in [
            ("http://h:81/mcp", "http://h:82/mcp"),
            ("http://h:81/mcp", "http://h/mcp"),
            ("http://h/mcp", "https://h/mcp"),
            ("http://h/mcp", "http://h.other/mcp"),
            ("http://h/mcp", "//other/mcp"),
            ("http://h/mcp", "http://h@other/mcp"),
            ("https://h/mcp", "http://h:8080/mcp"),
        ] {
            let error = to(from, location).unwrap_err().to_string();
            assert!(error.contains("another origin"), "{location}: {error}");
        }
    }

    #[test]
    fn only_redirects_that_keep_the_request_are_followed() {
        let headers = HeaderMap::from_iter([(LOCATION, "/x".parse().unwrap())]);
        let next = |code| {
            next(&Method::POST, &"http://h/".parse().unwrap(), StatusCode::from_u16(code).unwrap(), &headers)
        };
        assert!([301, 302, 303].into_iter().all(|code| next(code).is_err()));
        assert!([307, 308].into_iter().all(|code| next(code).is_ok_and(|next| next.is_some())));
        assert!([200, 304, 404].into_iter().all(|code| next(code) == Ok(None)));
    }
}
