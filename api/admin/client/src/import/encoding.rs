//! Encodes an entered value for its place in a URL or a JSON string.

/// `before` is the finished text up to the value, and `after` the literal text that follows it.
pub(super) fn encode(before: &str, value: &str, after: &str) -> String {
    if is_url_component(before, after) {
        // Only queries read `+` as a space.
        url::form_urlencoded::byte_serialize(value.as_bytes()).collect::<String>().replace('+', "%20")
    } else if is_in_json_string(before) {
        let quoted = serde_json::Value::from(value).to_string();
        quoted.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(value).to_owned()
    } else {
        value.to_owned()
    }
}

/// Whether the place is in the user info or in the value of a query parameter.
fn is_url_component(before: &str, after: &str) -> bool {
    let ends_url = |c: char| c.is_whitespace() || c == '"';
    let Some((_, url)) = before.rsplit(ends_url).next().and_then(|word| word.split_once("://")) else {
        return false;
    };
    if let Some((_, query)) = url.split_once('?') {
        return query.rsplit('&').next().is_some_and(|parameter| parameter.contains('='));
    }
    let authority = after.split(|c| ends_url(c) || matches!(c, '/' | '?' | '#')).next();
    !url.contains('/') && authority.is_some_and(|rest| rest.contains('@'))
}

fn is_in_json_string(before: &str) -> bool {
    let json = before.split_once('=').filter(|_| before.starts_with('-')).map_or(before, |(_, value)| value);
    json.trim_start().starts_with(['{', '['])
        && json.replace("\\\\", "").replace("\\\"", "").matches('"').count() % 2 == 1
}
