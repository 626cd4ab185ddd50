//! Reads text files up to a maximum size.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use crate::decode::{TextDefect, decode};

/// The maximum size of a normal text file. Configurations, certificates, keys and tokens are far shorter.
pub const TEXT_BYTES_MAX: u64 = 1 << 20;

/// The maximum size of a long text file: price maps, proofs, and tools' answers that contain receipts.
pub const LONG_TEXT_BYTES_MAX: u64 = 64 << 20;

/// An error of reading a text file.
#[derive(Debug, thiserror::Error)]
pub enum TextError {
    #[error("cannot read {}: {error}", path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error("{}: {fault}", path.display())]
    NoText { path: PathBuf, fault: TextDefect },
}

/// Reads a text file of at most [`TEXT_BYTES_MAX`] in any encoding that [`decode`] accepts.
pub fn read(path: &Path) -> Result<Zeroizing<String>, TextError> {
    read_up_to(path, TEXT_BYTES_MAX)
}

/// Does the same for a file of at most [`LONG_TEXT_BYTES_MAX`].
pub fn read_large_file(path: &Path) -> Result<Zeroizing<String>, TextError> {
    read_up_to(path, LONG_TEXT_BYTES_MAX)
}

fn read_up_to(path: &Path, bytes_max: u64) -> Result<Zeroizing<String>, TextError> {
    let failed = |error| TextError::Read { path: path.to_owned(), error };
    let no_text = |fault| TextError::NoText { path: path.to_owned(), fault };
    let file = File::open(path).map_err(failed)?;
    // The buffer has the file's length from the start, because growing it would leave copies in memory. A pipe has no
    // known length.
    let length = file.metadata().map_err(failed)?.len().min(bytes_max);
    let capacity = usize::try_from(length).unwrap_or_default().saturating_add(1);
    let mut bytes = Zeroizing::new(Vec::with_capacity(capacity));
    file.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes).map_err(failed)?;
    if u64::try_from(bytes.len()).unwrap_or(u64::MAX) > bytes_max {
        return Err(no_text(TextDefect::TooLong { bytes_max }));
    }
    decode(&bytes).map_err(no_text)
}

/// Reads a PEM file and removes white space around its lines, which comes from copying. PEM parsers skip a certificate
/// whose first line does not begin with dashes.
pub fn read_pem(path: &Path) -> Result<Zeroizing<String>, TextError> {
    let text = read(path)?;
    let mut out = Zeroizing::new(String::with_capacity(text.len().saturating_add(1)));
    for line in text.lines() {
        // A file joined from several may contain byte order marks between them.
        out.push_str(line.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}'));
        out.push('\n');
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved(content: &[u8]) -> tempfile::NamedTempFile {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), content).unwrap();
        file
    }

    #[test]
    fn text_bytes_max() {
        let longest = usize::try_from(TEXT_BYTES_MAX).unwrap();
        assert_eq!(read(saved(&vec![b'a'; longest]).path()).unwrap().len(), longest);
        let error = read(saved(&vec![b'a'; longest + 1]).path()).unwrap_err().to_string();
        assert!(error.ends_with("it is longer than 1048576 bytes"), "{error}");
        assert_eq!(read_large_file(saved(&vec![b'a'; longest + 1]).path()).unwrap().len(), longest + 1);
    }

    #[test]
    fn long_text_bytes_max() {
        let file = saved(b"");
        let fault = |length| {
            file.as_file().set_len(length).unwrap();
            read_large_file(file.path()).unwrap_err().to_string()
        };
        // The file contains only zeros, so it is read and refused as not being text.
        assert!(fault(LONG_TEXT_BYTES_MAX).contains("not text"));
        assert!(fault(LONG_TEXT_BYTES_MAX + 1).contains("longer than 67108864 bytes"));
    }

    #[test]
    fn unreadable_file_is_named_in_the_error() {
        let directory = tempfile::tempdir().unwrap();
        for path in [directory.path().join("none"), directory.path().to_owned()] {
            let error = read(&path).unwrap_err().to_string();
            assert!(error.starts_with(&format!("cannot read {}: ", path.display())), "{error}");
        }
    }

    #[test]
    fn copied_certificate_is_cleaned() {
        let clean = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let indented = clean.replace('\n', " \r\n\t  ");
        let both = ["\u{feff}", clean, "\u{feff}", &indented].concat();
        let read = read_pem(saved(both.as_bytes()).path()).unwrap();
        assert_eq!(read.trim_end(), clean.repeat(2).trim_end());
    }
}
