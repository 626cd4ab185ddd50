//! Reads `WWW-Authenticate`. Source: RFC 9110, 11.6.1; RFC 6750, section 3.

use only1mcp_cluster::Challenge;

/// Returns a parameter; empty if there is none. Among several challenges, those for bearer tokens come first.
pub(super) fn parameter(mut header: &str, wanted: &str) -> String {
    let (mut is_bearer, mut of_other) = (false, None);
    while let Some((before, rest)) = header.split_once('=') {
        // Schemes stand between the previous value and the name.
        let mut words = before.rsplit([' ', '\t', ',']).filter(|word| !word.is_empty());
        let is_wanted = words.next().is_some_and(|name| name.eq_ignore_ascii_case(wanted));
        is_bearer = words.next().map_or(is_bearer, |scheme| scheme.eq_ignore_ascii_case("bearer"));
        let value;
        (value, header) = split_value(rest.trim_start());
        match (is_wanted, is_bearer) {
            (true, true) => return value,
            (true, false) => of_other = of_other.or(Some(value)),
            (false, _) => {}
        }
    }
    of_other.unwrap_or_default()
}

/// Returns the value with which `text` begins, and the rest. Servers leave out the quotes around URLs too.
fn split_value(text: &str) -> (String, &str) {
    let Some(quoted) = text.strip_prefix('"') else {
        let (value, rest) = text.split_once([',', ' ']).unwrap_or((text, ""));
        return (value.to_owned(), rest);
    };
    let (mut value, mut characters) = (String::new(), quoted.chars());
    while let Some(character) = characters.next().filter(|character| *character != '"') {
        value.extend(if character == '\\' { characters.next() } else { Some(character) });
    }
    (value, characters.as_str())
}

pub(super) fn scopes_in(header: &str) -> Vec<String> {
    parameter(header, "scope").split_whitespace().map(str::to_owned).collect()
}

/// Some servers report a missing scope with status 401, or in a result.
pub(super) fn lacks_scope(challenge: &Challenge) -> bool {
    challenge.lacks_scope || parameter(&challenge.header, "error") == "insufficient_scope"
}

#[cfg(test)]
mod tests {
    use super::parameter;

    #[test]
    fn parameters_are_read_as_servers_write_them() {
        for (header, scope) in [
            (r#"Bearer realm="a, b", SCOPE = "read write""#, "read write"),
            ("bearer error=invalid_token,scope=read,realm=a", "read"),
            (r#"Bearer resource_metadata=https://a.example/m?b=c scope="read""#, "read"),
            (r#"Bearer error_description="no \"scope=all\" here", scope="read""#, "read"),
            (r#"DPoP algs="ES256", scope="proof", Basic, Bearer scope="read""#, "read"),
            (r#"Negotiate YWJj==, Bearer required_scope="all", scope="read""#, "read"),
            (r#"DPoP scope="read", Bearer"#, "read"),
            (r#"Bearer scope="read"#, "read"),
            ("Bearer", ""),
        ] {
            assert_eq!(parameter(header, "scope"), scope, "{header}");
        }
    }
}
