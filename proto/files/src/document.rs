//! The records of one or several files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{PlainRecord, plain_record};

use crate::cases::Case;
use crate::error::{FileError, Position};
use crate::read::{Sources, read, read_cases};

/// Extensions of the files that are read from a directory.
const ENDINGS: [&str; 3] = ["yaml", "yml", "json"];
/// The maximum directory depth. Symbolic links can form cycles.
const DEPTH_MAX: usize = 16;
/// The maximum number of files in a directory.
const FILES_MAX: usize = 10_000;

/// A record of a file.
#[derive(Clone, PartialEq, Debug)]
pub struct DesiredRecord {
    pub record: pb::Record,
    pub file: Arc<str>,
    /// Where it begins.
    pub at: Position,
    /// Only create it: an existing one stays as it is.
    pub only_if_missing: bool,
    /// The stops, conditions and limits that the file removes.
    pub clear: Vec<String>,
    /// The fields that the file omits, and whose defaults are only for a new record.
    pub keep: Vec<String>,
}

impl DesiredRecord {
    pub fn new(record: pb::Record, file: Arc<str>, at: Position) -> Self {
        Self { record, file, at, only_if_missing: false, clear: Vec::new(), keep: Vec::new() }
    }

    /// Returns the tenant and the id, if the record is a sink.
    fn sink_name(&self) -> Option<(String, String)> {
        match &self.record.kind {
            Some(pb::record::Kind::Plain(PlainRecord { kind: Some(plain_record::Kind::Sink(sink)) })) => {
                Some((sink.tenant.clone(), sink.id.clone()))
            }
            _ => None,
        }
    }
}

/// The content of one or more files.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Document {
    /// The source that applies the records, if a file names one.
    pub source: Option<String>,
    pub records: Vec<DesiredRecord>,
    /// The cases under `tests:`. They are never applied.
    pub cases: Vec<Case>,
    /// Warnings about content that is reinterpreted or ignored, each with its position.
    pub remarks: Vec<String>,
    /// The files that hold no document at all, and the groups of records that are left blank.
    pub blanks: Vec<(String, Position)>,
}

impl Document {
    /// Reads a file, or recursively every `.yaml`, `.yml` and `.json` file of a directory. Hidden files are skipped.
    /// Errors: up to twenty for each file.
    pub fn load(path: &Path, tenant: &str, sources: &dyn Sources) -> Result<Self, Vec<FileError>> {
        Self::load_by(path, |name, text| read(name, text, tenant, sources))
    }

    /// Reads the same files as [`Self::load`], but only their cases.
    pub fn load_cases(path: &Path, tenant: &str, sources: &dyn Sources) -> Result<Self, Vec<FileError>> {
        Self::load_by(path, |name, text| read_cases(name, text, tenant, sources))
    }

    fn load_by(
        path: &Path,
        read: impl Fn(&str, &str) -> Result<Self, Vec<FileError>>,
    ) -> Result<Self, Vec<FileError>> {
        let files = files_of(path).map_err(|fault| vec![fault])?;
        let (mut all, mut faults) = (Self::default(), Vec::new());
        for file in files {
            let name = file.display().to_string();
            let text = only1mcp_text::read_large_file(&file);
            let text = text.map_err(|error| vec![FileError::of_file(&*name, error.to_string())]);
            match text.and_then(|text| read(&name, &text)).map(|one| all.add(&name, one)) {
                Ok(Ok(())) => {}
                Ok(Err(fault)) => faults.push(fault),
                Err(more) => faults.extend(more),
            }
        }
        if faults.is_empty() { Ok(all) } else { Err(faults) }
    }

    /// Adds what another file holds. Errors: it names another source.
    pub fn add(&mut self, file: &str, other: Self) -> Result<(), FileError> {
        match (&self.source, other.source) {
            (Some(one), Some(another)) if *one != another => {
                let problem = format!("names the source {another:?}, another file {one:?}");
                return Err(FileError::of_file(file, problem));
            }
            (None, Some(source)) => self.source = Some(source),
            _ => {}
        }
        // A directory can have thousands of files, and few of them affect the records of others.
        let needs_normalizing = other.records.iter().any(|wanted| wanted.sink_name().is_some());
        self.records.extend(other.records);
        self.cases.extend(other.cases);
        self.remarks.extend(other.remarks);
        self.blanks.extend(other.blanks);
        if needs_normalizing {
            self.normalize();
        }
        Ok(())
    }

    /// Drops placeholders for sinks that are described elsewhere.
    pub(crate) fn normalize(&mut self) {
        let described = self.records.iter().filter(|wanted| !wanted.only_if_missing);
        let mut known: BTreeSet<_> = described.filter_map(DesiredRecord::sink_name).collect();
        self.records.retain(|wanted| {
            !wanted.only_if_missing || wanted.sink_name().is_none_or(|name| known.insert(name))
        });
    }

    /// Checks that pruning by this document is meant. A generator that fails leaves an empty file, and all records that
    /// the source made from it would be deleted.
    pub fn check_for_prune(&self) -> Result<(), FileError> {
        let Some((file, at)) = self.blanks.first().cloned() else { return Ok(()) };
        let nothing = if at == Position::default() { "{}" } else { "[]" };
        let problem = format!(
            "is empty, so pruning would delete whatever it used to hold: restore it, remove it, or write `{nothing}` if it \
             is meant to hold nothing (PRUNE_EMPTY)"
        );
        Err(FileError { file, at, problem })
    }

    /// The request that applies these records.
    pub fn request(&self) -> pb::ApplyRequest {
        let wanted = |wanted: &DesiredRecord| pb::WantedRecord {
            record: Some(wanted.record.clone()),
            only_if_missing: wanted.only_if_missing,
            clear: wanted.clear.clone(),
            keep: wanted.keep.clone(),
        };
        pb::ApplyRequest {
            source: self.source.clone().unwrap_or_default(),
            records: self.records.iter().map(wanted).collect(),
            ..Default::default()
        }
    }
}

/// Returns the file itself, or those of a directory in the order of their names.
fn files_of(path: &Path) -> Result<Vec<PathBuf>, FileError> {
    let mut files = Vec::new();
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    collect(path, 0, &mut files)?;
    if files.is_empty() {
        let problem = format!("holds no file that ends with .{}", ENDINGS.join(", ."));
        return Err(FileError::of_file(path.display().to_string(), problem));
    }
    files.sort();
    Ok(files)
}

fn collect(directory: &Path, depth: usize, files: &mut Vec<PathBuf>) -> Result<(), FileError> {
    let fault = |problem: String| FileError::of_file(directory.display().to_string(), problem);
    if depth > DEPTH_MAX {
        return Err(fault(format!("is nested more than {DEPTH_MAX} deep")));
    }
    let entries = std::fs::read_dir(directory).map_err(|error| fault(format!("cannot be read: {error}")))?;
    for entry in entries {
        let path = entry.map_err(|error| fault(format!("cannot be read: {error}")))?.path();
        let is_hidden = path.file_name().is_none_or(|name| name.to_string_lossy().starts_with('.'));
        let ending = path.extension().map(|ending| ending.to_string_lossy().to_lowercase());
        if is_hidden {
            continue;
        }
        if path.is_dir() {
            collect(&path, depth + 1, files)?;
        } else if ending.is_some_and(|ending| ENDINGS.contains(&ending.as_str())) {
            files.push(path);
        }
        if files.len() > FILES_MAX {
            return Err(fault(format!("holds more than {FILES_MAX} files")));
        }
    }
    Ok(())
}
