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

/// Puts a byte order mark before the start of a file that has none. Without it, Excel does not read CSV as UTF-8.
pub fn csv_for_excel(start: &[u8]) -> Vec<u8> {
    let mark = "\u{feff}".as_bytes();
    [mark, start.strip_prefix(mark).unwrap_or(start)].concat()
}

fn is_formula(text: &str) -> bool {
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'-' | b'.'));
    !is_number && text.starts_with(['=', '+', '-', '@', '\t', '\r'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_for_excel_has_one_byte_order_mark() {
        for start in ["Köln", "\u{feff}Köln"] {
            assert_eq!(csv_for_excel(start.as_bytes()), "\u{feff}Köln".as_bytes());
        }
    }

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
