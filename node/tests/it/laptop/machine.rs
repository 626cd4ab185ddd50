//! Runs programs as a person who has none of an administrator's variables.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use hyper::Method;
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

use crate::cluster::BINARY;
use crate::http;

pub struct Laptop {
    pub home: TempDir,
}

impl Laptop {
    pub fn new() -> Self {
        Self { home: tempfile::tempdir().unwrap() }
    }

    /// Returns the path of `only1`, which a build of the workspace puts beside the server.
    pub fn client() -> PathBuf {
        Path::new(BINARY).with_file_name("only1")
    }

    /// Returns a command whose environment has only a home, and a path with both binaries.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let path = format!("{}:/usr/bin:/bin", Path::new(BINARY).parent().unwrap().display());
        let mut command = Command::new(program);
        command.env_clear().env("HOME", self.home.path()).env("PATH", path);
        command.current_dir(self.home.path()).stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    /// Runs a line of `sh`. Returns its standard output, or all of its output if it fails.
    pub async fn try_run(&self, line: &str) -> Result<String, String> {
        let output = self.command("sh").args(["-c", line]).output().await.unwrap();
        let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        match output.status.success() {
            true => Ok(text),
            false => Err(format!("{}{text}", String::from_utf8_lossy(&output.stderr))),
        }
    }

    pub async fn run(&self, line: &str) -> String {
        self.try_run(line).await.unwrap_or_else(|output| panic!("`{line}` failed: {output}"))
    }

    pub async fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(line).await).unwrap()
    }

    /// Logs in as a person of the example company of `dev`, such as Ann.
    pub async fn log_in(&self, address: &str, person: &str) {
        Self::complete_login(self.command(Self::client()).args(["login", address]), person).await;
    }

    /// Starts a login command, and does what the person would do in a browser. Returns the page that asks for consent.
    pub async fn complete_login(command: &mut Command, person: &str) -> String {
        let mut login = command.env("BROWSER", "true").stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(login.stdout.take().unwrap()).lines();
        let address = loop {
            let line = lines.next_line().await.unwrap().expect("the login command ended");
            if line.contains("/authorize?") {
                break line.trim().to_owned();
            }
        };
        let consent = visit(&address, person).await;
        assert!(login.wait().await.unwrap().success());
        consent
    }
}

/// Agrees, chooses the person, and ends at the program that sent the browser. Returns the first page.
async fn visit(start: &str, person: &str) -> String {
    let page = http::get(start, None).await.unwrap();
    let cookie = page.headers["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned();
    let text = page.text();
    let request = text.split("name=\"request\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let tenant = start.split("/authorize").next().unwrap();
    let headers = [("cookie", cookie.as_str()), ("content-type", "application/x-www-form-urlencoded")];
    let to = |answer: http::Answer| {
        assert_eq!(answer.status, 303, "{}", answer.text());
        answer.headers["location"].to_str().unwrap().to_owned()
    };
    let form = format!("request={request}&provider=example");
    let people = to(http::send(Method::POST, &format!("{tenant}/login"), &headers, form).await.unwrap());
    let back = to(http::get(&format!("{people}&person={person}"), None).await.unwrap());
    let end = to(http::send(Method::GET, &back, &headers[..1], "").await.unwrap());
    assert!(http::get(&end, None).await.unwrap().text().contains("You are logged in"));
    text
}
