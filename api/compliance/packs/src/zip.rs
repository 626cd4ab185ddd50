//! Writes a ZIP archive while its files arrive, for downloads.

use std::io::{self, Write};
use std::sync::mpsc::{Receiver, Sender, channel};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use zip::write::{SimpleFileOptions, StreamWriter};

pub struct ZipWriter {
    archive: zip::ZipWriter<StreamWriter<Output>>,
    written: Receiver<Vec<u8>>,
    options: SimpleFileOptions,
    open_file: Option<String>,
}

impl ZipWriter {
    pub fn new(now_ms: u64) -> Self {
        let now = i64::try_from(now_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        let modified = now.and_then(|now| TimeZone::UTC.to_datetime(now).try_into().ok());
        let options = SimpleFileOptions::default()
            .compression_method(zip::CompressionMethod::Deflated)
            .compression_level(Some(1))
            .last_modified_time(modified.unwrap_or_default());
        let (output, written) = channel();
        Self { archive: zip::ZipWriter::new_stream(Output(output)), written, options, open_file: None }
    }

    /// Appends to the file `name`, and returns the next bytes of the archive. A new name ends the previous file.
    /// Errors: the file reaches 4 GiB.
    pub fn write(&mut self, name: &str, content: &[u8]) -> io::Result<Vec<u8>> {
        if self.open_file.as_deref() != Some(name) {
            self.archive.start_file(name, self.options)?;
            self.open_file = Some(name.to_owned());
        }
        self.archive.write_all(content)?;
        Ok(self.written.try_iter().flatten().collect())
    }

    /// Returns the last bytes of the archive.
    pub fn finish(self) -> io::Result<Vec<u8>> {
        self.archive.finish()?;
        Ok(self.written.try_iter().flatten().collect())
    }
}

/// Passes bytes on, because the archive owns its output until it is finished.
struct Output(Sender<Vec<u8>>);

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.send(bytes.to_vec()).map(|()| bytes.len()).map_err(io::Error::other)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_returned_early_and_unpack_to_the_files() {
        let table: String = (0..50_000).map(|row| format!("{row},Köln\n")).collect();
        let mut writer = ZipWriter::new(1_800_000_000_000);
        let mut bytes = writer.write("pack/empty.csv", b"").unwrap();
        for part in table.as_bytes().chunks(100_000) {
            bytes.extend(writer.write("pack/calls.csv", part).unwrap());
        }
        let last = writer.finish().unwrap();
        assert!(last.len() < bytes.len());
        let mut archive = zip::ZipArchive::new(io::Cursor::new([bytes, last].concat())).unwrap();
        for (name, content) in [("pack/empty.csv", ""), ("pack/calls.csv", &table)] {
            let file = archive.by_name(name).unwrap();
            assert_eq!(file.last_modified().unwrap().to_string(), "2027-01-15 08:00:00");
            assert_eq!(io::read_to_string(file).unwrap(), content);
        }
    }
}
