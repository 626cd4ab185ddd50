//! Classifies media types.

use crate::document::cut;

pub(crate) const FORM: &str = "application/x-www-form-urlencoded";
pub(crate) const MULTIPART: &str = "multipart/form-data";
pub(crate) const OCTET_STREAM: &str = "application/octet-stream";

/// A media type in lower case and without its parameters.
pub(crate) fn essence(media: &str) -> String {
    cut(media, 255).split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

pub(crate) fn charset(media: &str) -> Option<&str> {
    let mut parameters = media.split(';').filter_map(|parameter| parameter.split_once('='));
    let (_, value) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
    Some(value.trim().trim_matches('"'))
}

pub(crate) fn is_json(media: &str) -> bool {
    media.ends_with("/json") || media.ends_with("+json")
}

pub(crate) fn is_text(media: &str) -> bool {
    media.starts_with("text/")
        || ["/xml", "+xml", "yaml", "ndjson", "/graphql"].iter().any(|end| media.ends_with(end))
}

/// Whether the type is binary whatever its content looks like.
pub(crate) fn is_binary(media: &str) -> bool {
    let prefixes =
        ["image/", "audio/", "video/", "font/", "application/pdf", "application/zip", OCTET_STREAM];
    !is_text(media) && prefixes.iter().any(|prefix| media.starts_with(prefix))
}
