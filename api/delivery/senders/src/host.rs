//! Parses server URLs for both senders. Secrets are sent in plain text only over loopback.

use std::net::IpAddr;

use url::Url;

/// The longest address, name or password.
pub(crate) const SETTING_BYTES_MAX: usize = 2048;

/// The URL and its host. Also `None` if it has parts that would be silently ignored.
pub(crate) fn parsed(address: &str) -> Option<(Url, String)> {
    if address.len() > SETTING_BYTES_MAX {
        return None;
    }
    let url = Url::parse(address).ok()?;
    let host = url.host_str()?.trim_matches(['[', ']']).to_ascii_lowercase();
    let bare = url.username().is_empty() && url.password().or(url.query()).or(url.fragment()).is_none();
    bare.then_some((url, host))
}

pub(crate) fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}
