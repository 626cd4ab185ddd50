//! `soak --upgrade-from BINARY`: upgrades a cluster of a released binary to this checkout, under load.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context as _, Result};

use crate::measurement::Measurement;
use crate::run;

pub fn soak(release: &Path) -> Result<ExitCode> {
    let release =
        release.canonicalize().with_context(|| format!("cannot find the binary {}", release.display()))?;
    run::say("the release serves 10,000 priced calls and is then upgraded node by node, which takes minutes");
    let measurement = Measurement {
        test: "upgrade_from_release::rolling_upgrade_keeps_every_call_and_cost",
        mark: "upgrade: ",
        variable: ("ONLY1MCP_RELEASE_BIN", &release.display().to_string()),
        name: "upgrade",
        title: "Rolling upgrade from a release",
        before: "",
        after: "Every node has every receipt, and its cost records, report and budget have the same total.",
        command: "cargo xtask soak --upgrade-from BINARY",
    };
    measurement.run()
}
