//! Validates the headers that an upstream gets from or about the caller.

use only1mcp_domain::limits;
use only1mcp_domain::model::{CREDENTIAL_HEADERS, Transport, Upstream, is_reserved_header};

use crate::validate::{Check, distinct, ensure, filled, list_of};

pub(super) fn check(upstream: &Upstream) -> Check {
    let handling = &upstream.handling;
    if !handling.has_caller_headers() {
        return Ok(());
    }
    list_of("forward_headers", handling.forward_headers.len(), limits::UPSTREAM_HEADERS_MAX)?;
    let forwarded = handling.forward_headers.iter().map(|name| ("forward_headers", name));
    let identity = Some(("identity_header", &handling.identity_header)).filter(|(_, name)| !name.is_empty());
    let mut names: Vec<String> =
        upstream.headers.iter().map(|header| header.name.to_ascii_lowercase()).collect();
    names.extend(
        handling
            .oauth
            .as_ref()
            .map(|oauth| oauth.key.header_name().to_ascii_lowercase())
            .filter(|name| !names.contains(name)),
    );
    for (field, name) in forwarded.chain(identity) {
        ensure(matches!(upstream.transport, Transport::Http { .. }), field, "needs an upstream with a URL")?;
        filled(field, name, limits::NAME_BYTES_MAX)?;
        // Some servers read `_` as `-`, which would let one header pass for another.
        let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        ensure(is_name, field, "has other characters than letters, digits and -")?;
        let name = name.to_ascii_lowercase();
        let is_reserved =
            is_reserved_header(&name) && !(field == "identity_header" && name == "x-only1mcp-identity");
        ensure(!is_reserved, field, &format!("names {name}, which the gateway sets itself"))?;
        let is_credential = field == "forward_headers" && CREDENTIAL_HEADERS.contains(&&*name);
        ensure(
            !is_credential,
            field,
            &format!("names {name}: credentials for the gateway are never passed on"),
        )?;
        names.push(name);
        distinct(field, &names)?;
    }
    Ok(())
}
