//! Gives orders to `browser.mjs`, which has the deadlines.

use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::process::{Child, ChildStdout, Command, Stdio};

use only1mcp_factors::{Ceremony, PASSKEY_SCRIPT};
use only1mcp_test_support::peers::{peer, peer_file};
use serde_json::{Value, json};

pub struct Browser {
    process: Child,
    said: Lines<BufReader<ChildStdout>>,
    _home: tempfile::TempDir,
}

impl Browser {
    pub fn start() -> Self {
        let home = tempfile::tempdir().unwrap();
        let mut process = Command::new(peer("node"))
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/browser.mjs"))
            .args([peer_file("browser/node_modules/playwright-core"), peer("chromium")])
            .arg(PASSKEY_SCRIPT)
            .env("HOME", home.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        Self { said: BufReader::new(process.stdout.take().unwrap()).lines(), process, _home: home }
    }

    pub fn order(&mut self, order: Value) -> String {
        writeln!(self.process.stdin.as_mut().unwrap(), "{order}").unwrap();
        self.said.next().expect("the browser has ended").unwrap()
    }

    /// Presses the form's button. Returns what was posted, or else what the page says.
    pub fn press(&mut self, origin: &str, kind: &str, ceremony: &Ceremony) -> String {
        self.order(json!({ "origin": origin, "kind": kind, "options": ceremony.options }))
    }

    /// Presses the button, and the form must be posted.
    pub fn answer(&mut self, origin: &str, kind: &str, ceremony: &Ceremony) -> String {
        let said = self.press(origin, kind, ceremony);
        assert!(said.starts_with('{'), "{kind} at {origin}: {said}");
        said
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // Waiting closes its input, at which it ends Chromium too.
        let _ = self.process.wait();
    }
}
