//! Changes agents' files, and remembers each as it was, so that the change can be undone.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::document::{Document, Key, get, leaves, read};
use super::{Agent, NAME};
use crate::files;

/// Only the person can read its file, because it has the keys that were in their settings.
pub(super) struct Journal {
    path: PathBuf,
    entries: BTreeMap<PathBuf, Entry>,
}

#[derive(Serialize, Deserialize, Clone, PartialEq)]
struct Entry {
    agent: String,
    /// The file without the gateway's settings; `None` if it did not exist.
    original: Option<String>,
    written: String,
    /// The keys that were set or removed.
    keys: Vec<Key>,
}

/// What one file becomes.
pub(super) struct Change {
    pub(super) path: PathBuf,
    /// Describes the change. It shows none of the person's own values, except names of models.
    pub(super) lines: Vec<String>,
    before: Option<String>,
    after: Option<String>,
    entry: Option<Entry>,
}

impl Journal {
    pub(super) fn open(directory: &Path) -> anyhow::Result<Self> {
        let path = directory.join("connect.json");
        let entries = serde_json::from_str(read(&path)?.as_deref().unwrap_or("{}"));
        let damaged = || format!("{} is damaged: delete it, which leaves nothing to undo", path.display());
        Ok(Self { entries: entries.ok().with_context(damaged)?, path })
    }

    /// Returns the person's own settings in a file.
    pub(super) fn original(&self, path: &Path) -> anyhow::Result<Value> {
        Ok(Document::parse(path, self.undone(path, read(path)?)?.as_deref())?.value())
    }

    /// Plans a merge patch for each of an agent's files. Whatever was set earlier and is in no patch is undone.
    pub(super) fn plan(&self, agent: Agent, patches: &[(PathBuf, Value)]) -> anyhow::Result<Vec<Change>> {
        let earlier = self.entries.iter().filter(|(path, entry)| {
            entry.agent == agent.id() && patches.iter().all(|(patched, _)| patched != *path)
        });
        let patched = patches.iter().map(|(path, patch)| (path, Some(patch)));
        let files = patched.chain(earlier.map(|(path, _)| (path, None)));
        files.map(|(path, patch)| self.plan_file(agent, path, patch)).collect()
    }

    fn plan_file(&self, agent: Agent, path: &Path, patch: Option<&Value>) -> anyhow::Result<Change> {
        let (before, earlier) = (read(path)?, self.entries.get(path));
        let mut document = Document::parse(path, before.as_deref())?;
        let (old, original) = (document.value(), self.undone(path, before.clone())?);
        let (mut after, mut entry) = (original.clone(), None);
        if let Some(patch) = patch {
            let keys: Vec<_> = leaves(patch).into_iter().map(|(key, _)| key).collect();
            earlier.map(|earlier| earlier.revert(path, &mut document, &keys)).transpose()?;
            document.merge(patch).with_context(|| format!("cannot edit {}", path.display()))?;
            let written =
                before.clone().filter(|_| document.value() == old).unwrap_or_else(|| document.text());
            after = Some(written.clone());
            entry = Some(Entry { agent: agent.id().to_owned(), original, written, keys });
        }
        let is_read_only = fs::metadata(path).is_ok_and(|file| file.permissions().readonly());
        ensure!(before == after || !is_read_only, "{} is read-only", path.display());
        let new = Document::parse(path, after.as_deref())?.value();
        let lines =
            [describe('-', path, &old, &new, earlier)?, describe('+', path, &new, &old, entry.as_ref())?];
        Ok(Change { path: path.to_owned(), lines: lines.concat(), before, after, entry })
    }

    fn undone(&self, path: &Path, text: Option<String>) -> anyhow::Result<Option<String>> {
        let Some(entry) = self.entries.get(path).filter(|_| text.is_some()) else { return Ok(text) };
        if text.as_ref() == Some(&entry.written) {
            return Ok(entry.original.clone());
        }
        let mut document = Document::parse(path, text.as_deref())?;
        entry.revert(path, &mut document, &[])?;
        let is_wanted = |text: &String| entry.original.is_some() || text.contains(char::is_alphanumeric);
        Ok(Some(document.text()).filter(is_wanted))
    }

    /// The journal is written first, so that a crash loses none of the person's settings.
    pub(super) fn apply(&mut self, change: &Change) -> anyhow::Result<()> {
        let (path, earlier) = (&change.path, self.entries.get(&change.path).cloned());
        self.record(path, change.entry.clone().or(earlier.clone()))?;
        let written =
            if change.before == change.after { Ok(()) } else { write(path, change.after.as_deref()) };
        self.record(path, if written.is_ok() { change.entry.clone() } else { earlier })?;
        written.with_context(|| format!("cannot write {}", path.display()))
    }

    fn record(&mut self, path: &Path, entry: Option<Entry>) -> anyhow::Result<()> {
        if self.entries.get(path) == entry.as_ref() {
            return Ok(());
        }
        self.entries.remove(path);
        self.entries.extend(entry.map(|entry| (path.to_owned(), entry)));
        let text = serde_json::to_string(&self.entries)?;
        let written = match self.entries.is_empty() {
            true => fs::remove_file(&self.path),
            false => self
                .path
                .parent()
                .map_or(Ok(()), files::create_private_directory)
                .and_then(|()| files::replace(&self.path, text.as_bytes(), None)),
        };
        written.with_context(|| format!("cannot write {}", self.path.display()))
    }
}

impl Entry {
    /// Restores the keys that are not in `kept`, unless the person has changed them since.
    fn revert(&self, path: &Path, document: &mut Document, kept: &[Key]) -> anyhow::Result<()> {
        let original = Document::parse(path, self.original.as_deref())?.value();
        let (written, current) = (Document::parse(path, Some(&self.written))?.value(), document.value());
        for key in self.keys.iter().filter(|key| !kept.contains(key)) {
            if get(&current, key) == get(&written, key) && get(&current, key) != get(&original, key) {
                document.set(key, get(&original, key));
            }
        }
        let parents =
            self.keys.iter().flat_map(|key| (1..key.len()).rev().filter_map(|depth| key.get(..depth)));
        for parent in parents.filter(|parent| get(&original, parent).is_none()) {
            // An agent would refuse to start with what it has added to a server that has no address.
            let is_own = parent.iter().any(|name| name == NAME);
            let is_unused = !kept.iter().any(|key| key.starts_with(parent));
            if is_unused
                && get(&document.value(), parent).is_some_and(|left| is_own || leaves(left).is_empty())
            {
                document.set(parent, None);
            }
        }
        Ok(())
    }
}

/// Lists what is in `settings` and not in `other`. `entry` says which values are the gateway's.
fn describe(
    sign: char,
    path: &Path,
    settings: &Value,
    other: &Value,
    entry: Option<&Entry>,
) -> anyhow::Result<Vec<String>> {
    let written = Document::parse(path, entry.map(|entry| entry.written.as_str()))?.value();
    let differing = leaves(settings).into_iter().filter(|(key, value)| get(other, key) != Some(value));
    let lines = differing.map(|(key, value)| {
        let name = key.join(".");
        let is_own =
            entry.is_some_and(|entry| entry.keys.contains(&key)) && get(&written, &key) == Some(value);
        match value.as_str().filter(|_| key.is_empty()) {
            Some(text) => format!("{sign} the whole file, {} lines", text.lines().count()),
            None if is_own || name.to_lowercase().ends_with("model") => format!("{sign} {name} = {value}"),
            None => format!("{sign} {name} = (your value)"),
        }
    });
    Ok(lines.collect())
}

/// Writes through a symbolic link, and keeps the permissions. `None` deletes the file.
fn write(path: &Path, text: Option<&str>) -> std::io::Result<()> {
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let Some(text) = text else { return fs::remove_file(target) };
    if target.is_symlink() {
        return fs::write(target, text);
    }
    target.parent().map_or(Ok(()), files::create_private_directory)?;
    let permissions = fs::metadata(&target).ok().map(|file| file.permissions());
    match files::replace(&target, text.as_bytes(), permissions) {
        // A file that is mounted into a container cannot be replaced.
        Err(error) if error.kind() == std::io::ErrorKind::ResourceBusy => fs::write(target, text),
        outcome => outcome,
    }
}
