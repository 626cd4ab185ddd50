//! The environment of a run's command: what common clients read, and nothing that holds the parent's credential.

use std::ffi::OsString;

use anyhow::Context as _;
use only1mcp_client::token_command::RUN_AUTHORIZATION;
use tokio::process::Command;

const RUN: &str = "ONLY1MCP_RUN";
const KEY: &str = "ONLY1MCP_KEY";
const CERTIFICATE: [&str; 2] = ["ONLY1MCP_CERT", "ONLY1MCP_CERT_KEY"];
/// With these, Claude Code or an SDK would send another credential, or pass the gateway by.
const OTHER_MODEL_ACCESS: [&str; 7] = [
    "ANTHROPIC_API_KEY",
    "CLAUDE_CODE_OAUTH_TOKEN",
    "CLAUDE_CODE_USE_BEDROCK",
    "CLAUDE_CODE_USE_FOUNDRY",
    "CLAUDE_CODE_USE_MANTLE",
    "CLAUDE_CODE_USE_VERTEX",
    "CODEX_API_KEY",
];

/// Returns the credential of the run that this process is in, if any. It never falls back to the person's login.
pub(crate) fn enclosing_credential() -> anyhow::Result<Option<String>> {
    let set = |name| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
    let Some(run) = set(RUN) else { return Ok(None) };
    set(KEY)
        .map(Some)
        .with_context(|| format!("this process is in the run {run}, but {KEY} was not passed on to it"))
}

pub(super) struct RunEnvironment<'a> {
    pub(super) id: &'a str,
    pub(super) credential: &'a str,
    pub(super) parent_credential: &'a str,
    /// As `https://HOST/t/TENANT`.
    pub(super) address: &'a str,
    pub(super) has_models: bool,
}

impl RunEnvironment<'_> {
    pub(super) fn apply(&self, command: &mut Command, inherited: impl Iterator<Item = (OsString, OsString)>) {
        // A variable that had the parent's credential is one that some client reads.
        for (name, value) in inherited {
            match value.to_str() {
                Some(text) if text.contains(self.parent_credential) => {
                    command.env(name, text.replace(self.parent_credential, self.credential));
                }
                None if value.to_string_lossy().contains(self.parent_credential) => {
                    command.env_remove(name);
                }
                _ => {}
            }
        }
        command
            .env(RUN, self.id)
            .env(KEY, self.credential)
            .env("ONLY1MCP_URL", format!("{}/mcp", self.address));
        command.env(RUN_AUTHORIZATION, format!("Bearer {}", self.credential));
        let others = OTHER_MODEL_ACCESS.into_iter().filter(|_| self.has_models);
        for name in CERTIFICATE.into_iter().chain(others) {
            command.env_remove(name);
        }
        if self.has_models {
            command.env("ANTHROPIC_BASE_URL", self.address).env("ANTHROPIC_AUTH_TOKEN", self.credential);
            command
                .env("OPENAI_BASE_URL", format!("{}/v1", self.address))
                .env("OPENAI_API_KEY", self.credential);
        }
    }
}
