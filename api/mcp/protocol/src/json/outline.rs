//! What the parser notes about a value, so that later steps need not search a large one again.

use only1mcp_content::json::Seen;

/// `"_meta"` with every character escaped.
const ESCAPED_NAME_BYTES_MAX: usize = 32;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Outline {
    pub(crate) may_have_line_breaks: bool,
    /// In a member `uri` or `_meta`, whose name may also be written with escapes.
    pub(crate) may_name_resources: bool,
    /// In a member `data` or `blob`.
    pub(crate) may_have_binary: bool,
}

impl Outline {
    pub(super) const UNKNOWN: Self =
        Self { may_have_line_breaks: true, may_name_resources: true, may_have_binary: true };

    pub(super) fn add(&mut self, seen: Seen<'_>) {
        match seen {
            Seen::LineBreak => self.may_have_line_breaks = true,
            Seen::String(quoted) => {
                self.may_have_binary |= quoted.ends_with("\"data\"") || quoted.ends_with("\"blob\"");
                self.may_name_resources |= matches!(quoted.as_bytes(), [_, b'u' | b'_' | b'\\', ..])
                    && quoted.len() <= ESCAPED_NAME_BYTES_MAX
                    && (matches!(quoted, "\"uri\"" | "\"_meta\"") || quoted.contains("\\u00"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::json::object::RawObject;

    #[test]
    fn outline_agrees_with_a_search_of_the_text() {
        let escaped = r"\u005f\u006d\u0065\u0074\u0061";
        for name in [
            "uri",
            "_meta",
            r"ur\u0069",
            escaped,
            "url",
            r"caf\u00e9",
            "data",
            "blob",
            r#"a\"data"#,
            r#"\"data\""#,
            r"a\n",
        ] {
            for space in ["", " ", "\n", "\r"] {
                let value = format!(r#"[{{"a":{{"{name}"{space}:1}}}}]"#);
                let object = RawObject::parse(format!("{{\"x\":\"uri\",\n\"content\":{value}}}")).unwrap();
                let outline = object.outline("content");
                let decoded: String = serde_json::from_str(&format!("\"{name}\"")).unwrap();
                assert_eq!(outline.may_name_resources, decoded == "uri" || decoded == "_meta", "{value}");
                assert_eq!(
                    outline.may_have_binary,
                    value.contains("\"data\"") || value.contains("\"blob\""),
                    "{value}"
                );
                assert_eq!(outline.may_have_line_breaks, value.contains(['\n', '\r']), "{value}");
            }
        }
    }

    #[test]
    fn a_replaced_member_loses_its_outline() {
        let mut object = RawObject::parse(r#"{"a":1}"#).unwrap();
        object.set_json("a", format!("[\n\"uri\",\"{}\"]", "x".repeat(5_000)).into());
        assert!(object.outline("a").may_name_resources);
        assert!(!object.to_line().into_bytes().contains(&b'\n'));
    }
}
