//! Measures the nesting of JSON text, so that no parser recurses too deeply.

use only1mcp_content::json::string_end;

/// Whether `text` is nested deeper than `depth_max`. Counts brackets outside strings, and leaves it to the parser
/// whether the text is valid JSON.
pub fn too_deep(text: &str, depth_max: usize) -> bool {
    if memchr::memchr2_iter(b'{', b'[', text.as_bytes()).nth(depth_max).is_none() {
        return false;
    }
    let (mut depth, mut next) = (0usize, 0);
    while let Some(byte) = text.as_bytes().get(next) {
        next += 1;
        match byte {
            b'"' => next = string_end(text, next - 1).unwrap_or(text.len()),
            b'{' | b'[' => {
                depth += 1;
                if depth > depth_max {
                    return true;
                }
            }
            b'}' | b']' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::too_deep;

    #[test]
    fn json_depth_max_is_the_deepest_allowed_nesting() {
        let nested = |n: usize| format!("{}1{}", "[".repeat(n), "]".repeat(n));
        assert!(!too_deep(&nested(64), 64));
        assert!(too_deep(&nested(65), 64));
    }

    #[test]
    fn brackets_in_strings_do_not_count() {
        assert!(!too_deep(r#"{"a":"[[[[\"[[[["}"#, 1));
        assert!(too_deep(r#"{"a":"\\","b":[]}"#, 1));
    }
}
