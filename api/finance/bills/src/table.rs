//! Reads the rows of a file, whatever its compression and encoding.

use std::io::Read as _;

use csv::StringRecord;
use only1mcp_text::TextDefect;

use crate::bill::BillError;

pub(crate) const DELIMITERS: [u8; 4] = [b',', b';', b'\t', b'|'];

/// The first bytes of files that are not CSV.
const OTHER_FILES: [(&[u8], &str); 5] = [
    (b"PK\x03\x04", "a workbook or a ZIP archive: unpack it, or save it as CSV"),
    (b"\xd0\xcf\x11\xe0", "a workbook: save it as CSV"),
    (b"%PDF", "a PDF: export it as CSV"),
    (b"PAR1", "a Parquet file: export it as CSV"),
    (b"{", "JSON: export it as CSV"),
];

pub(crate) fn decode(bytes: &[u8], bytes_max: u64) -> Result<String, BillError> {
    let (mut bytes, mut unpacked) = (bytes, Vec::new());
    if bytes.starts_with(b"\x1f\x8b") && bytes.len() as u64 <= bytes_max {
        flate2::read::MultiGzDecoder::new(bytes)
            .take(bytes_max.saturating_add(1))
            .read_to_end(&mut unpacked)
            .map_err(|error| {
                BillError::whole(format!("it is a damaged gzip file ({error}): download it again"))
            })?;
        bytes = &unpacked;
    }
    if bytes.len() as u64 > bytes_max {
        let problem =
            format!("it is larger than {} MiB: export it by day, or for one service", bytes_max >> 20);
        return Err(BillError::whole(problem));
    }
    if let Some((_, kind)) = OTHER_FILES.iter().find(|(start, _)| bytes.starts_with(start)) {
        return Err(BillError::whole(format!("it is {kind}")));
    }
    match only1mcp_text::decode(bytes) {
        Ok(text) => Ok(text.replace('\r', "\n")),
        // What Excel writes as "CSV" on Windows in the Americas and Western Europe.
        Err(TextDefect::NotUtf8 { .. }) => {
            Ok(encoding_rs::WINDOWS_1252.decode(bytes).0.replace("\r\n", "\n").replace('\r', "\n"))
        }
        Err(defect) => Err(BillError::whole(defect.to_string())),
    }
}

pub(crate) fn rows(text: &str, delimiter: u8) -> impl Iterator<Item = StringRecord> + '_ {
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(delimiter).has_headers(false).flexible(true).trim(csv::Trim::All);
    // Reading from valid text in memory, with rows of any length, cannot fail.
    builder.from_reader(text.as_bytes()).into_records().map_while(Result::ok)
}

/// Returns the text of a cell. It is empty where an export says that there is none.
pub(crate) fn cell(row: &StringRecord, column: usize) -> &str {
    row.get(column).filter(|text| !matches!(*text, "NULL" | "null" | "--")).unwrap_or_default()
}

/// Returns the letters and digits in lower case.
pub(crate) fn key(text: &str) -> String {
    text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Splits at punctuation, between letters and digits, and in camel case. Returns the words in lower case.
pub(crate) fn words(text: &str) -> Vec<String> {
    let (mut spaced, mut last) = (String::new(), ' ');
    for c in text.chars() {
        if last.is_numeric() != c.is_numeric() || (last.is_lowercase() && c.is_uppercase()) {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c } else { ' ' });
        last = c;
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

pub(crate) fn quoted(cell: &str) -> String {
    format!("{:?}", cell.chars().take(60).collect::<String>())
}
