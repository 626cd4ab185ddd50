//! Follows the tutorial and the recipes with their own commands and files, real servers, and logins in Chromium.

use serde_json::{Value, json};

use super::page::{Block, Page};
use crate::cluster::BINARY;
use crate::peers::{kit, succeed};

/// `ports` replaces the first two digits of the page's ports.
async fn follow(name: &str, ports: &str) {
    let page = Page::read(&format!("deploy/manual/getting-started/{name}"));
    let with_introduction = |block: &Block| {
        let before = page.prose.iter().rfind(|(line, text)| *line < block.line && !text.is_empty());
        json!({ "kind": block.kind, "text": block.text, "introduction": before.unwrap().1 })
    };
    let blocks: Value = page.blocks.iter().map(with_introduction).collect();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/tutorial.mjs");
    succeed("node", &[script, kit().to_str().unwrap(), BINARY, &blocks.to_string(), ports]).await;
}

#[tokio::test]
async fn extended_tutorial_works_as_written() {
    follow("tutorial.md", "174").await;
}

#[tokio::test]
async fn extended_recipes_work_as_written() {
    follow("recipes.md", "175").await;
}
