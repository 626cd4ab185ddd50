//! A request's trace context, which travels in `_meta` and in headers of the same names. Source: W3C Trace Context; SEP-414.

use http::{HeaderMap, HeaderName};
use only1mcp_services::parse_traceparent;

use crate::json::{Message, RawObject, string};

pub const PARENT: &str = "traceparent";
const NAMES: [&str; 2] = [PARENT, "tracestate"];
const TEXT_BYTES_MAX: usize = 512;

/// Gives a request the context of its headers, unless it has one.
pub fn take_headers(headers: &HeaderMap, message: &mut Message) {
    let text = |name| headers.get(name)?.to_str().ok().filter(|text| text.len() <= TEXT_BYTES_MAX);
    if text(PARENT).and_then(parse_traceparent).is_some()
        && let Some(mut params) = message.params().filter(|params| self::headers(params).is_empty())
    {
        NAMES
            .into_iter()
            .filter_map(|name| Some((name, text(name)?)))
            .for_each(|(name, text)| params.set_meta(name, string(text)));
        message.object.read_as("params", params);
    }
}

pub fn headers(params: &RawObject) -> HeaderMap {
    let Some(meta) = params
        .object("_meta")
        .filter(|meta| meta.text(PARENT).as_deref().and_then(parse_traceparent).is_some())
    else {
        return HeaderMap::new();
    };
    let value = |name| meta.text(name).filter(|text| text.len() <= TEXT_BYTES_MAX)?.parse().ok();
    NAMES.into_iter().filter_map(|name| Some((HeaderName::from_static(name), value(name)?))).collect()
}
