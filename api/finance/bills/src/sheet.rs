//! Reads any other table that a spreadsheet saved as CSV, in the encodings and dialects that bills come in.

use csv::StringRecord;

use crate::table::{DELIMITERS, decode, key, rows};

const BYTES_MAX: u64 = 64 << 20;
/// The rows among which the header is looked for.
const HEADER_ROWS_MAX: usize = 20;

pub struct Sheet {
    /// Each heading as written, and its letters and digits in lower case.
    pub header: Vec<(String, String)>,
    /// The rows that are not empty, each with its line.
    pub rows: Vec<(usize, Vec<String>)>,
}

impl Sheet {
    /// The header is the first row that has one of the `required` headings. Errors: what is wrong with the file.
    pub fn read(bytes: &[u8], required: &[&str]) -> Result<Self, String> {
        let text = decode(bytes, BYTES_MAX).map_err(|error| error.to_string())?;
        let is_header =
            |row: &StringRecord| row.iter().any(|heading| required.contains(&key(heading).as_str()));
        let headers = DELIMITERS.into_iter().rev().filter_map(|delimiter| {
            let (position, row) =
                rows(&text, delimiter).take(HEADER_ROWS_MAX).enumerate().find(|(_, row)| is_header(row))?;
            Some((delimiter, position, row))
        });
        let Some((delimiter, position, header)) = headers.max_by_key(|(.., row)| row.len()) else {
            return Err(format!("it has none of the columns {}", required.join(", ")));
        };
        let filled =
            rows(&text, delimiter).skip(position + 1).filter(|row| row.iter().any(|cell| !cell.is_empty()));
        let checked = filled.map(|row| {
            let line = row.position().map_or(0, |position| usize::try_from(position.line()).unwrap_or(0));
            if row.iter().skip(header.len()).any(|cell| !cell.is_empty()) {
                return Err(format!(
                    "line {line} has more cells than the header: a cell with a delimiter in it needs quotes"
                ));
            }
            if row.iter().any(|cell| cell.lines().skip(1).any(|rest| rest.contains(char::from(delimiter)))) {
                return Err(format!("line {line} has a quote that is not closed"));
            }
            Ok((line, row.iter().map(unguarded).collect()))
        });
        let rows = checked.collect::<Result<_, _>>()?;
        Ok(Self { header: header.iter().map(|heading| (heading.to_owned(), key(heading))).collect(), rows })
    }
}

/// Removes what keeps a spreadsheet from reading text as a formula or a number.
fn unguarded(cell: &str) -> String {
    let formula = cell.strip_prefix('\'').filter(|rest| rest.starts_with(['=', '+', '-', '@']));
    formula.or_else(|| cell.strip_prefix("=\"")?.strip_suffix('"')).unwrap_or(cell).trim().to_owned()
}
