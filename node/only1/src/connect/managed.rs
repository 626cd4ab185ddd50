//! `only1 connect --managed`: the files that device management puts on every machine of a fleet.

use serde_json::{Value, json};

use super::Agent;
use super::agents::{PerSystem, SYSTEMS};
use super::command::by_file;
use super::document::render;
use super::settings::{OPENCODE_PLUGIN, Setup, extend};
use crate::output::{Printer, warn};

/// An agent that is started from the desktop has only a minimal `PATH`.
const PROGRAM: PerSystem =
    ["/usr/local/bin/only1", "/usr/local/bin/only1", "C:/Program Files/only1/only1.exe"];

pub(super) fn print(printer: &Printer, setup: &Setup, agents: &[Agent]) -> anyhow::Result<()> {
    if setup.models.is_empty() {
        warn([&"these settings connect only tools, because none of your own models is mapped".to_owned()]);
    }
    let (mut text, mut files) = (Vec::new(), Vec::new());
    for (index, (system, program)) in SYSTEMS.into_iter().zip(PROGRAM).enumerate() {
        let (program, is_for_windows) = (vec![program.to_owned()], system == "Windows");
        let setup = Setup { program, is_for_windows, flags: Vec::new(), has_key: false, ..setup.clone() };
        for agent in agents {
            let (row, pick) = (agent.row(), |all: PerSystem| all.into_iter().nth(index).unwrap_or_default());
            let directory =
                row.managed.map_or(format!("~/{}", pick(row.directory)), |all| pick(all).to_owned());
            let [tools, models] = row.managed_files.map(|name| format!("{directory}/{name}"));
            let mut patches = vec![(tools, setup.tools(*agent))];
            if let Some(mut settings) = setup.models(*agent, &Value::Null) {
                if *agent == Agent::Opencode {
                    extend(&mut settings, [("plugin", json!(["./only1mcp.js"]))]);
                    patches.push((format!("{directory}/only1mcp.js"), OPENCODE_PLUGIN.into()));
                }
                patches.push((models, settings));
            }
            for (path, settings) in by_file(patches) {
                let content = render(&path, &settings)?;
                text.push(format!("==> {} on {system}: {path}\n{content}", agent.title()));
                files.push(json!({"agent": agent.id(), "system": system, "path": path, "content": content}));
            }
        }
    }
    printer.done(&text.join("\n"), &json!({"files": files}))
}
