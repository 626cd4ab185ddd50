//! `ctl import`: the files of other products become records that a cluster takes, without their secrets and without
//! allowing more than they did. Every secret in `import/samples` begins with `hush`.

mod applied;
mod files;
mod models;

use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::cluster::BINARY;

/// A directory in which a person imports files.
struct Desk(tempfile::TempDir);

impl Desk {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).unwrap();
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.0.path()).stdin(Stdio::null());
        command
    }

    /// Imports the content as the file `input`. No output may show a secret.
    fn import(&self, product: &str, content: impl AsRef<[u8]>, more: &[&str]) -> Output {
        self.write("input", content);
        let output =
            self.command(BINARY).args(["ctl", "import", product, "input"]).args(more).output().unwrap();
        let both = [text(&output.stdout), text(&output.stderr)].concat();
        assert!(!both.contains("hush"), "{product} shows a secret:\n{both}");
        output
    }

    fn records(&self, product: &str, content: impl AsRef<[u8]>) -> Value {
        let output = self.import(product, content, &["--output", "json"]);
        assert!(output.status.success(), "{product}: {}", text(&output.stderr));
        serde_json::from_slice(&output.stdout).unwrap()
    }

    fn refusal(&self, product: &str, content: impl AsRef<[u8]>, more: &[&str]) -> String {
        let output = self.import(product, content, more);
        assert!(!output.status.success() && output.stdout.is_empty(), "{}", text(&output.stdout));
        text(&output.stderr)
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn sample(product: &str) -> String {
    let ending = if matches!(product, "litellm" | "agentgateway") { "yaml" } else { "json" };
    std::fs::read_to_string(format!(
        "{}/tests/it/import/samples/{product}.{ending}",
        env!("CARGO_MANIFEST_DIR")
    ))
    .unwrap()
}
