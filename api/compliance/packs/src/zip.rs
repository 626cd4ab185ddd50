//! Writes a ZIP archive while its files arrive, for downloads. Source: PKWARE APPNOTE.TXT, section 4.3.

use std::io::{self, Write as _};

use flate2::write::DeflateEncoder;
use flate2::{Compression, Crc};
use jiff::Timestamp;
use jiff::tz::TimeZone;

const VERSION: u16 = 20;
/// The checksum and the sizes follow the data.
const HAS_DESCRIPTOR: u16 = 1 << 3;
const DEFLATE: u16 = 8;

struct OpenFile {
    name: String,
    /// The offsets of its header and of its data.
    header_at: usize,
    data_at: usize,
    encoder: DeflateEncoder<Vec<u8>>,
    crc: Crc,
}

pub struct ZipWriter {
    /// The time and the date of every file, in the format of MS-DOS.
    modified: [u16; 2],
    file: Option<OpenFile>,
    directory: Vec<u8>,
    files: usize,
    /// The bytes that were returned so far.
    returned: usize,
}

fn fit<T: TryFrom<usize>>(number: usize) -> io::Result<T> {
    T::try_from(number)
        .map_err(|_| io::Error::other("the pack is too large for a download: use `ctl compliance export`"))
}

fn put16(out: &mut Vec<u8>, numbers: &[u16]) {
    out.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
}

fn put32(out: &mut Vec<u8>, numbers: &[u32]) {
    out.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
}

impl ZipWriter {
    pub fn new(now_ms: u64) -> Self {
        let now = i64::try_from(now_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        let now = now.unwrap_or(Timestamp::MAX).to_zoned_datetime(TimeZone::UTC);
        let [month, day, hour, minute] =
            [now.month(), now.day(), now.hour(), now.minute()].map(|part| u16::from(part.unsigned_abs()));
        let year = now.year().unsigned_abs().clamp(1_980, 2_107) - 1_980;
        let modified = [(hour << 11) | (minute << 5), (year << 9) | (month << 5) | day];
        Self { modified, file: None, directory: Vec::new(), files: 0, returned: 0 }
    }

    /// Appends to the file `name`, and returns the next bytes of the archive. A new name ends the previous file.
    /// Errors: the archive exceeds 4 GiB.
    pub fn write(&mut self, name: &str, content: &[u8]) -> io::Result<Vec<u8>> {
        let mut out = Vec::new();
        let mut file = match self.file.take() {
            Some(file) if file.name == name => file,
            previous => {
                if let Some(previous) = previous {
                    self.close(previous, &mut out)?;
                }
                let header_at = self.returned + out.len();
                out.extend(b"PK\x03\x04");
                self.describe(&mut out, name, [0; 3])?;
                out.extend(name.as_bytes());
                let (data_at, encoder) =
                    (self.returned + out.len(), DeflateEncoder::new(Vec::new(), Compression::fast()));
                OpenFile { name: name.to_owned(), header_at, data_at, encoder, crc: Crc::new() }
            }
        };
        file.crc.update(content);
        file.encoder.write_all(content)?;
        out.append(file.encoder.get_mut());
        self.file = Some(file);
        self.returned += out.len();
        Ok(out)
    }

    /// Returns the last bytes of the archive. Errors: as [`ZipWriter::write`].
    pub fn finish(mut self) -> io::Result<Vec<u8>> {
        let mut out = Vec::new();
        if let Some(file) = self.file.take() {
            self.close(file, &mut out)?;
        }
        let directory: [u32; 2] = [fit(self.directory.len())?, fit(self.returned + out.len())?];
        out.append(&mut self.directory);
        out.extend(b"PK\x05\x06");
        put16(&mut out, &[0, 0, fit(self.files)?, fit(self.files)?]);
        put32(&mut out, &directory);
        put16(&mut out, &[0]);
        Ok(out)
    }

    /// Writes the fields that a file's header and its entry in the directory share.
    fn describe(&self, out: &mut Vec<u8>, name: &str, crc_and_sizes: [u32; 3]) -> io::Result<()> {
        put16(out, &[VERSION, HAS_DESCRIPTOR, DEFLATE]);
        put16(out, &self.modified);
        put32(out, &crc_and_sizes);
        put16(out, &[fit(name.len())?, 0]);
        Ok(())
    }

    fn close(&mut self, file: OpenFile, out: &mut Vec<u8>) -> io::Result<()> {
        out.append(&mut file.encoder.finish()?);
        let crc_and_sizes =
            [file.crc.sum(), fit(self.returned + out.len() - file.data_at)?, file.crc.amount()];
        out.extend(b"PK\x07\x08");
        put32(out, &crc_and_sizes);
        let mut entry = b"PK\x01\x02".to_vec();
        put16(&mut entry, &[VERSION]);
        self.describe(&mut entry, &file.name, crc_and_sizes)?;
        // No comment, the first disk, no attributes.
        put16(&mut entry, &[0; 3]);
        put32(&mut entry, &[0, fit(file.header_at)?]);
        entry.extend(file.name.as_bytes());
        self.directory.append(&mut entry);
        self.files += 1;
        Ok(())
    }
}
