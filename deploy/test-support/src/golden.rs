//! Golden files, which hold stored forms in `tests/it/golden` of the package under test.
//!
//! `UPDATE_GOLDEN=1` writes missing files and never replaces one. A form with more fields gets a file with the next
//! number, and the old form must stay readable: every test decodes the stored bytes with the present code.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};

const BYTES_PER_LINE: usize = 48;

pub fn hex(bytes: &[u8]) -> String {
    let line = |line: &[u8]| line.iter().map(|b| format!("{b:02x}")).collect::<String>() + "\n";
    bytes.chunks(BYTES_PER_LINE).map(line).collect()
}

pub fn unhex(text: &str) -> Vec<u8> {
    let digits: Vec<char> = text.chars().filter(|c| !c.is_whitespace()).collect();
    digits.chunks(2).map(|pair| u8::from_str_radix(&String::from_iter(pair), 16).unwrap()).collect()
}

/// Returns the content of a golden file. With `UPDATE_GOLDEN=1`, a missing file is first created from `written`. Files
/// with the extension `.hex` hold bytes, all others plain text.
pub fn read_golden(name: impl AsRef<Path>, written: &[u8]) -> Vec<u8> {
    // The test runner sets it. At compile time it would name this crate.
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
    let path = package.join("tests/it/golden").join(name);
    let is_hex = path.extension().is_some_and(|extension| extension == "hex");
    if std::env::var_os("UPDATE_GOLDEN").is_some() && !path.exists() {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        let text = if is_hex { hex(written).into_bytes() } else { written.to_vec() };
        let mut file = OpenOptions::new().write(true).create_new(true).open(&path).unwrap();
        file.write_all(&text).unwrap();
    }
    let stored = std::fs::read(&path)
        .unwrap_or_else(|error| panic!("{}: {error}; UPDATE_GOLDEN=1 writes it", path.display()));
    if is_hex { unhex(std::str::from_utf8(&stored).unwrap()) } else { stored }
}

/// Compares `written` with a golden file, and returns the stored bytes, which the caller should decode.
pub fn golden(name: impl AsRef<Path>, written: &[u8]) -> Vec<u8> {
    let stored = read_golden(&name, written);
    let shown = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| hex(bytes));
    assert!(
        stored == written,
        "{} differs: the stored form has changed, so other versions cannot read it. Undo the change; a golden file is \
         never replaced.\nstored:\n{}\nnow:\n{}",
        name.as_ref().display(),
        shown(&stored),
        shown(written)
    );
    stored
}
