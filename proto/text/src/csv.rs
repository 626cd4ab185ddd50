//! Writes text into CSV so that a spreadsheet shows it as text. Source: RFC 4180; OWASP, "CSV Injection".

/// Returns the field in quotes. An apostrophe goes before text that would be taken for a formula, but not before a number.
pub fn quoted_csv_field(text: &str) -> String {
    format!("\"{}{}\"", if is_formula(text) { "'" } else { "" }, text.replace('"', "\"\""))
}

/// Like [`quoted_csv_field`], with quotes only where they are needed.
pub fn csv_field(text: &str) -> String {
    match (text.contains([',', '"', '\n', '\r']), is_formula(text)) {
        (true, _) => quoted_csv_field(text),
        (false, true) => format!("'{text}"),
        (false, false) => text.to_owned(),
    }
}

/// Returns one line of a table, with its line feed.
pub fn csv_line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    cells.into_iter().map(|cell| csv_field(cell.as_ref())).collect::<Vec<_>>().join(",") + "\n"
}

fn is_formula(text: &str) -> bool {
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'-' | b'.'));
    !is_number && text.starts_with(['=', '+', '-', '@', '\t', '\r'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_become_text_and_numbers_stay() {
        for start in ['=', '+', '-', '@', '\t', '\r'] {
            assert_eq!(quoted_csv_field(&format!("{start}A1")), format!("\"'{start}A1\""));
        }
        assert_eq!(
            ["-1.5", "=A1", "a,\"b\"", "plain"].map(csv_field),
            ["-1.5", "'=A1", "\"a,\"\"b\"\"\"", "plain"]
        );
    }
}
