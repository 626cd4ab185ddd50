//! Whether traffic to an address is protected in transit.

pub fn is_encrypted_or_local(url: &str) -> bool {
    url.starts_with("https://") || is_on_loopback(url)
}

/// Whether the address is on the node's own host, as in a trial.
pub fn is_on_loopback(url: &str) -> bool {
    let host = url.strip_prefix("http://").unwrap_or_default();
    ["127.0.0.1", "localhost", "[::1]"].iter().any(|name| {
        host.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '/']))
    })
}
