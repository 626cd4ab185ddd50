//! Sends real files through a node under the recommended rules: as they are, and with a key planted in each.

use std::path::{Path, PathBuf};

use only1mcp_domain_test_support::secrets::{Generator, Sample};
use serde_json::{Value, json};

use super::RECOMMENDED;
use crate::common::cluster::Cluster;
use crate::common::echo;
use crate::common::load::Client;

/// Larger files are generated, and no agent reads them whole.
const FILE_BYTES_MAX: usize = 256 << 10;

pub async fn measure(root: &Path, directory: &Path) {
    let cluster = Cluster::start(directory, 1, echo::start().await, 1).await;
    let tenant = cluster.about["tenants"][0]["id"].as_str().unwrap();
    let ctl = |words: &[&str]| cluster.ctl(&[words, &["--tenant", tenant, "--wait"]].concat());
    cluster.set_limits();
    ctl(&["apply", "--yes", "-f", RECOMMENDED]);
    let mut caller = Caller::connect(&cluster).await;
    let (files, mut refused, mut masked) = (text_files(root), 0, 0);
    // The echo tool gets a file as an argument and returns it, so one call both writes and reads it.
    for (path, text) in &files {
        let path = path.strip_prefix(root).unwrap().display();
        match caller.echo(text).await {
            Err(why) => {
                refused += 1;
                println!("refused {path}: {why}");
            }
            Ok(seen) if seen != *text => {
                masked += 1;
                let same = seen.lines().zip(text.lines()).take_while(|(seen, line)| seen == line);
                println!("masked {path}: line {}", same.count() + 1);
            }
            Ok(_) => {}
        }
    }
    println!("\n{} files: {refused} refused, {masked} masked", files.len());

    // This rule would keep the planted keys from reaching the tool.
    ctl(&["inspection", "delete", "secrets-in-arguments"]);
    let (mut generator, mut hidden) = (Generator(3), 0);
    let is_key = |sample: &Sample| sample.kind.starts_with("vendor_key") || sample.kind == "private_key";
    let keys = std::iter::repeat_with(|| generator.samples()).flatten().filter(is_key);
    for ((path, text), key) in files.iter().zip(keys) {
        let middle = text[..text.floor_char_boundary(text.len() / 2)].rfind('\n').map_or(0, |end| end + 1);
        let planted = format!("{}\"{}\"\n{}", &text[..middle], key.text, &text[middle..]);
        let mut parts = key.secret.lines().filter(|line| !line.starts_with("-----"));
        match caller.echo(&planted).await {
            Ok(seen) if !parts.any(|part| seen.contains(part)) => hidden += 1,
            Ok(_) => println!("missed {} in {}", key.kind, path.display()),
            Err(why) => println!("refused {} with a key: {why}", path.display()),
        }
    }
    println!("{hidden} of {} planted keys masked", files.len());
}

/// Returns the UTF-8 files below `directory` in a fixed order, except git's own.
fn text_files(directory: &Path) -> Vec<(PathBuf, String)> {
    let mut entries: Vec<_> = std::fs::read_dir(directory).unwrap().map(Result::unwrap).collect();
    entries.sort_by_key(std::fs::DirEntry::file_name);
    let mut files = Vec::new();
    for entry in entries.into_iter().filter(|entry| entry.file_name() != ".git") {
        let kind = entry.file_type().unwrap();
        if kind.is_dir() {
            files.extend(text_files(&entry.path()));
        } else if kind.is_file()
            && let Ok(text) = std::fs::read_to_string(entry.path())
            && (1..=FILE_BYTES_MAX).contains(&text.len())
        {
            files.push((entry.path(), text));
        }
    }
    files
}

struct Caller {
    client: Client,
    tool: &'static str,
    calls: u64,
}

impl Caller {
    async fn connect(cluster: &Cluster) -> Self {
        let target = cluster.targets[0].clone();
        Self { tool: target.tool, client: Client::connect(target).await, calls: 0 }
    }

    /// Returns the text that comes back. Errors: the message of a refusal.
    async fn echo(&mut self, text: &str) -> Result<String, String> {
        self.calls += 1;
        let params = json!({"name": self.tool, "arguments": {"text": text}});
        let request = json!({"jsonrpc": "2.0", "id": self.calls, "method": "tools/call", "params": params});
        let (_, _, body) = self.client.post(request.to_string()).await.unwrap();
        let answer: Value = serde_json::from_slice(&body).unwrap();
        match answer["result"]["content"][0]["text"].as_str() {
            Some(text) if answer["result"]["isError"] != true => Ok(text.to_owned()),
            Some(why) => Err(why.to_owned()),
            None => Err(answer["error"]["message"].to_string()),
        }
    }
}
