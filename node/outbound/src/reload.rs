//! A value that is parsed from files, and again when they change.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use zeroize::Zeroizing;

use crate::SettingsError;

pub(crate) const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

type Content = Zeroizing<Vec<u8>>;
type Parse<T> = fn(&[u8]) -> Result<T, SettingsError>;

pub(crate) struct Reloaded<T> {
    paths: Vec<PathBuf>,
    parse: Parse<T>,
    state: Mutex<State<T>>,
}

struct State<T> {
    value: Arc<T>,
    content: Result<Content, SettingsError>,
    read_at: Instant,
}

impl<T> Reloaded<T> {
    /// `parse` gets the files joined, each followed by a line break.
    pub(crate) fn open(paths: &[&Path], parse: Parse<T>) -> Result<Self, SettingsError> {
        let paths: Vec<_> = paths.iter().map(PathBuf::from).collect();
        let content = read_all(&paths)?;
        let state =
            State { value: Arc::new(parse(&content)?), content: Ok(content), read_at: Instant::now() };
        Ok(Self { paths, parse, state: Mutex::new(state) })
    }

    /// Returns the last valid value, because a certificate and its key are not replaced at the same instant.
    pub(crate) fn get(&self) -> Arc<T> {
        let mut state = self.state.lock();
        if state.read_at.elapsed() >= RELOAD_INTERVAL {
            let content = read_all(&self.paths);
            if content != state.content {
                match content.clone().and_then(|content| (self.parse)(&content)) {
                    Ok(value) => state.value = Arc::new(value),
                    Err(problem) => tracing::error!(
                        code = "RELOAD_FAILED", files = ?self.paths, %problem, "the previous content stays in use"
                    ),
                }
            }
            (state.content, state.read_at) = (content, Instant::now());
        }
        state.value.clone()
    }
}

pub(crate) fn read(path: &Path) -> Result<Content, SettingsError> {
    let content = std::fs::read(path).map(Zeroizing::new);
    content.map_err(|error| SettingsError(format!("cannot read {}: {error}", path.display())))
}

fn read_all(paths: &[PathBuf]) -> Result<Content, SettingsError> {
    let mut all = Content::default();
    for path in paths {
        all.extend(without_byte_order_mark(&read(path)?).iter().chain(b"\n"));
    }
    Ok(all)
}

pub(crate) fn without_byte_order_mark(text: &[u8]) -> &[u8] {
    text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text)
}
