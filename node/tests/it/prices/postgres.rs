//! A PostgreSQL server on loopback.

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use only1mcp_test_support::peers::peer;
use only1mcp_test_support::process::Guard;

const NOBODY: u32 = 65_534;

pub struct Postgres {
    pub url: String,
    _server: Guard,
    _home: tempfile::TempDir,
}

impl Postgres {
    /// Its user `finance` needs no password.
    pub async fn start(port: usize) -> Self {
        let home = tempfile::tempdir().unwrap();
        let is_root = home.path().metadata().unwrap().uid() == 0;
        if is_root {
            std::os::unix::fs::chown(home.path(), Some(NOBODY), Some(NOBODY)).unwrap();
        }
        let command = |program: &str| {
            // PostgreSQL does not run as root. It keeps root's access to files, because the peers' directory may be private.
            let mut command = Command::new(if is_root { PathBuf::from("setpriv") } else { peer(program) });
            if is_root {
                command.args([format!("--reuid={NOBODY}"), format!("--regid={NOBODY}")]);
                command.args(["--clear-groups", "--securebits=+no_setuid_fixup"]);
                command.args(["--inh-caps=+dac_override", "--ambient-caps=+dac_override"]).arg(peer(program));
            }
            command.current_dir(home.path()).stdout(Stdio::null()).stderr(Stdio::null());
            command
        };
        let created = command("initdb")
            .args(["--no-sync", "--no-locale", "--encoding=UTF8", "-U", "finance", "data"])
            .status();
        assert!(created.unwrap().success());
        let server = Guard::start(command("postgres").args([
            "-F",
            "-D",
            "data",
            "-h",
            "127.0.0.1",
            "-k",
            "",
            "-p",
            &port.to_string(),
        ]));
        let postgres =
            Self { url: format!("postgres://127.0.0.1:{port}/postgres"), _server: server, _home: home };
        crate::cluster::eventually("PostgreSQL answers", async || postgres.rows("SELECT 1") == ["1"]).await;
        postgres
    }

    /// Returns the rows with `|` between their values, or none if the query fails.
    pub fn rows(&self, query: &str) -> Vec<String> {
        let mut psql = Command::new(peer("psql"));
        let output = psql
            .env("PGTZ", "UTC")
            .args(["-XqAt", "-U", "finance", "-c", query, &self.url])
            .output()
            .unwrap();
        String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
    }
}
