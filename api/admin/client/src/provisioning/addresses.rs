//! The addresses of a new tenant and of its first administrator.

use anyhow::Context as _;
use only1mcp_proto::admin as pb;
use url::Url;

/// Passwords and keys go there, so it is plain on loopback alone.
pub fn origin(text: &str) -> Result<String, String> {
    let bare = Url::parse(text).ok().and_then(|url| {
        let is_safe =
            url.scheme() == "https" || (text.starts_with("http://127.0.0.1:") && url.port().is_some());
        let is_as_written = text.starts_with(url.scheme()) && text.trim() == text;
        Some(url.origin().ascii_serialization())
            .filter(|bare| is_safe && is_as_written && url.as_str() == format!("{bare}/"))
    });
    bare.ok_or_else(|| "expected an address without a path, such as https://mcp.example.com".to_owned())
}

pub fn mail_address(text: &str) -> Result<String, String> {
    let is_part =
        |part: &str| !part.is_empty() && !part.contains(|c: char| c.is_whitespace() || "@<>,;\"".contains(c));
    let parts = text.split_once('@').filter(|(name, domain)| is_part(name) && is_part(domain));
    parts.map(|_| text.to_owned()).ok_or_else(|| "expected one address, such as ann@acme.example".to_owned())
}

/// The address of a node, for want of a better one.
pub fn node_address(status: &pb::StatusResponse) -> anyhow::Result<String> {
    let is_named = |address: &&String| !address.starts_with("0.0.0.0:") && !address.starts_with("[::]:");
    let members = status.members.iter().filter(|member| member.role != "removed");
    let address = members.map(|member| &member.http_address).find(is_named);
    let address = address.context("no public URL is configured: pass --address https://HOST")?;
    Ok(format!("{}://{address}", if address.starts_with("127.0.0.1:") { "http" } else { "https" }))
}
