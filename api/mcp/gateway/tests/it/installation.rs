//! The first start of a process runs alone, and outlasts its callers.

use std::sync::LazyLock;

use only1mcp_domain::model::Upstream;
use only1mcp_gateway::Health;
use only1mcp_sandbox::{Installations, Layout, Turn};
use serde_json::json;

use crate::programs::{program, text};
use crate::world::{World, until};

/// The description of the one upstream whose starts the fake orders.
const INSTALLS: &str = "installs itself";

pub async fn turn(upstream: &Upstream) -> Option<Turn> {
    static ALL: LazyLock<Installations> = LazyLock::new(Installations::default);
    let layout = Layout { protected: Vec::new(), homes: "unused".into(), user_home: None };
    if upstream.description == INSTALLS { ALL.turn(&layout, upstream).await } else { None }
}

#[tokio::test]
async fn slow_installation_runs_once_and_finishes_after_its_callers_gave_up() {
    let directory = std::env::temp_dir().join(format!("only1mcp-installation-{}", std::process::id()));
    std::fs::create_dir_all(&directory).unwrap();
    let install = format!("cd {}; while [ ! -e go ]; do : > pid.$$; sleep 0.05; done", directory.display());
    let up = Upstream { description: INSTALLS.to_owned(), ..program(&install, "answer ok") };
    let world = World::with(1, vec![up], |config| config.process_start_ms_max = 2_000).await;
    let (first, second) = (world.ann().await, world.ann().await);
    let answers = tokio::join!(first.call(1, "up__t", json!({})), second.call(1, "up__t", json!({})));
    for answer in [answers.0, answers.1] {
        assert!(answer.to_string().contains("may still be installing"), "{answer}");
    }
    std::fs::write(directory.join("go"), "").unwrap();
    until("the installation has finished", || world.gateway.upstream_health()[0].health == Health::Ok).await;
    assert_eq!(std::fs::read_dir(&directory).unwrap().count(), 2, "more than one process installed");
    assert_eq!(text(&world.ann().await.call(1, "up__t", json!({})).await), "ok");
    world.shutdown().await;
    std::fs::remove_dir_all(directory).unwrap();
}
