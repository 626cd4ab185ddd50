//! A rotating line-oriented file, for agents that tail files.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

use super::Connector;
use crate::attempt::AttemptResult;
use crate::batch::Item;
use crate::form::{or, own};

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let lines: String = items.iter().map(|item| link.line(item, own::document(link, item)) + "\n").collect();
    let sink = link.sink.clone();
    let write = move || {
        let directory = Path::new(sink.url.trim_start_matches("file://"));
        let path = directory.join(format!("{}.{}.log", sink.tenant, sink.id));
        fs::create_dir_all(directory)?;
        if fs::metadata(&path).is_ok_and(|about| about.len() >= or(sink.bytes_max, 100 << 20)) {
            rotate(&path, or(sink.files_max, 10))?;
        }
        append(&path, &lines)?;
        File::open(directory)?.sync_all()
    };
    let written = tokio::task::spawn_blocking(write).await.map_err(|_| "the node is stopping")?;
    written.map_err(|error| format!("cannot be written ({error})").into())
}

fn rotate(path: &Path, files_max: u32) -> io::Result<()> {
    let older = |number: u32| path.with_extension(format!("log.{number}"));
    for number in (1..files_max).rev().filter(|number| older(*number).exists()) {
        fs::rename(older(number), older(number + 1))?;
    }
    fs::rename(path, older(1))
}

fn append(path: &Path, lines: &str) -> io::Result<()> {
    let mut file = File::options().create(true).read(true).append(true).mode(0o640).open(path)?;
    // A line truncated by a crash or a full disk must not corrupt the next one.
    let mut last = *b"\n";
    file.read_at(&mut last, file.metadata()?.len().saturating_sub(1))?;
    if last != *b"\n" {
        file.write_all(b"\n")?;
    }
    file.write_all(lines.as_bytes())?;
    file.sync_data()
}
