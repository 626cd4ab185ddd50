//! Follows the tutorial with its own commands and files, the reference filesystem server, and a login in Chromium.

use serde_json::{Value, json};

use super::page::{Block, Page};
use crate::cluster::BINARY;
use crate::peers::{kit, succeed};

#[tokio::test]
async fn extended_tutorial_works_as_written() {
    let page = Page::read("deploy/manual/getting-started/tutorial.md");
    let with_introduction = |block: &Block| {
        let before = page.prose.iter().rfind(|(line, text)| *line < block.line && !text.is_empty());
        json!({ "kind": block.kind, "text": block.text, "introduction": before.unwrap().1 })
    };
    let blocks: Value = page.blocks.iter().map(with_introduction).collect();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/tutorial.mjs");
    succeed("node", &[script, kit().to_str().unwrap(), BINARY, &blocks.to_string()]).await;
}
