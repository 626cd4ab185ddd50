//! The file of an audit export, and the token with which an interrupted one continues.

use std::path::Path;

use only1mcp_domain::hex;
use only1mcp_proto::admin as pb;
use serde::{Deserialize, Serialize};

use crate::partial_file::{PartialFile, refuse_resume, saved_state};

/// How much of an export is written.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Written {
    bytes: u64,
    pub(super) events: u64,
    /// Events with their content.
    pub(super) whole: u64,
    pub(super) last_index: u64,
}

/// Consecutive records as text.
#[derive(Default)]
pub(super) struct Lines {
    pub(super) text: Vec<u8>,
    pub(super) events: u64,
    pub(super) whole: u64,
    pub(super) last_index: u64,
    /// Continues after the last of them; may be empty.
    pub(super) token: Vec<u8>,
}

/// The content of the state file.
#[derive(Serialize, Deserialize)]
pub(super) struct ResumePoint {
    /// The file's name, and the request's tenant, first and last index.
    arguments: (String, String, u64, u64),
    token: String,
    pub(super) written: Written,
    checksum: String,
}

impl ResumePoint {
    /// Returns the point at which the same export was interrupted, with its token; `None` if there is none.
    pub(super) fn read(
        path: &Path,
        request: &pb::ExportAuditRequest,
    ) -> anyhow::Result<Option<(Self, Vec<u8>)>> {
        let Some(point) = saved_state::<Self>(path)? else { return Ok(None) };
        let refused = |why| refuse_resume(path, why);
        let token = hex::decode(&point.token).ok_or_else(|| refused("its token is damaged"))?;
        if point.arguments != arguments(path, request) {
            return Err(refused("that export had another file, tenant or range"));
        }
        Ok(Some((point, token)))
    }
}

fn arguments(path: &Path, request: &pb::ExportAuditRequest) -> (String, String, u64, u64) {
    let name = path.file_name().unwrap_or_default().display().to_string();
    (name, request.tenant.clone(), request.from_index, request.to_index)
}

pub(super) struct ExportFile {
    file: PartialFile,
    pub(super) written: Written,
    /// The newest point to resume at. It has no token before the first one arrives.
    point: ResumePoint,
}

impl ExportFile {
    /// Begins a new file with the line `header`. `start`: the index before the first event.
    pub(super) fn create(
        path: &Path,
        request: &pb::ExportAuditRequest,
        header: &str,
        start: u64,
    ) -> anyhow::Result<Self> {
        let file = PartialFile::create(path)?;
        let written = Written { last_index: start, ..Written::default() };
        let point = ResumePoint {
            arguments: arguments(path, request),
            token: String::new(),
            written: written.clone(),
            checksum: String::new(),
        };
        let mut created = Self { file, written, point };
        created.write(format!("{header}\n").as_bytes())?;
        Ok(created)
    }

    /// Opens the partial file, and discards what was written after `point`.
    pub(super) fn reopen(path: &Path, point: ResumePoint) -> anyhow::Result<Self> {
        let file = PartialFile::reopen(path, point.written.bytes, &point.checksum)?;
        Ok(Self { file, written: point.written.clone(), point })
    }

    fn write(&mut self, text: &[u8]) -> anyhow::Result<()> {
        self.file.append(text)?;
        self.written.bytes += text.len() as u64;
        Ok(())
    }

    pub(super) fn append(&mut self, lines: &Lines) -> anyhow::Result<()> {
        self.write(&lines.text)?;
        self.written.events += lines.events;
        self.written.whole += lines.whole;
        self.written.last_index = self.written.last_index.max(lines.last_index);
        if !lines.token.is_empty() {
            (self.point.token, self.point.written) = (hex::encode(&lines.token), self.written.clone());
            self.point.checksum = self.file.checksum();
        }
        Ok(())
    }

    /// Makes the newest point durable. Returns false if there is none.
    pub(super) fn save(&mut self) -> anyhow::Result<bool> {
        if self.point.token.is_empty() {
            return Ok(false);
        }
        self.file.save(&self.point).map(|()| true)
    }

    /// Writes the last line, if the node sent one, and gives the file its name.
    pub(super) fn finish(mut self, trailer: Option<String>) -> anyhow::Result<Written> {
        trailer.map_or(Ok(()), |line| self.write(format!("{line}\n").as_bytes()))?;
        self.file.finish()?;
        Ok(self.written)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(index: u64, token: &[u8]) -> Lines {
        Lines {
            text: format!("{index}\n").into(),
            events: 1,
            whole: 1,
            last_index: index,
            token: token.into(),
        }
    }

    #[test]
    fn resumed_file_continues_at_the_last_token() {
        let directory = tempfile::tempdir().unwrap();
        let (path, request) = (directory.path().join("a.jsonl"), pb::ExportAuditRequest::default());
        let mut file = ExportFile::create(&path, &request, "header", 0).unwrap();
        assert!(!file.save().unwrap() && ResumePoint::read(&path, &request).unwrap().is_none());
        file.append(&lines(1, b"one")).unwrap();
        file.append(&lines(2, b"")).unwrap();
        assert!(file.save().unwrap());
        drop(file);

        let refusal = |path: &Path, request| ResumePoint::read(path, request).err().unwrap().to_string();
        let other = pb::ExportAuditRequest { from_index: 2, ..request.clone() };
        assert!(refusal(&path, &other).ends_with("(CANNOT_RESUME)"));
        assert!(ResumePoint::read(&path.with_extension("txt"), &request).unwrap().is_none());

        let (point, token) = ResumePoint::read(&path, &request).unwrap().unwrap();
        assert_eq!((token.as_slice(), point.written.last_index), (&b"one"[..], 1));
        let mut file = ExportFile::reopen(&path, point).unwrap();
        file.append(&lines(2, b"two")).unwrap();
        assert!(file.save().unwrap());
        drop(file);
        let (point, _) = ResumePoint::read(&path, &request).unwrap().unwrap();
        let file = ExportFile::reopen(&path, point).unwrap();
        assert_eq!(file.finish(Some("trailer".to_owned())).unwrap().events, 2);
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "header\n1\n2\ntrailer\n");
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn shortened_or_changed_file_is_not_resumed() {
        let directory = tempfile::tempdir().unwrap();
        let (path, request) = (directory.path().join("a.jsonl"), pb::ExportAuditRequest::default());
        let mut file = ExportFile::create(&path, &request, "header", 0).unwrap();
        file.append(&lines(1, b"one")).unwrap();
        file.save().unwrap();
        drop(file);
        for (text, problem) in [("header\n1", "too short"), ("header\n7\n", "changed or damaged")] {
            std::fs::write(path.with_added_extension("partial"), text).unwrap();
            let (point, _) = ResumePoint::read(&path, &request).unwrap().unwrap();
            assert!(ExportFile::reopen(&path, point).err().unwrap().to_string().contains(problem));
        }
    }
}
