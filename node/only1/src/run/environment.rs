//! The environment of a run's command: what common clients read, and nothing that holds the parent's credential.

use std::collections::BTreeMap;
use std::env;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::surroundings;
use crate::caller::CA;
use crate::connect::RUN_AUTHORIZATION;
use crate::connect::system_authorities;
use crate::output::warn;
use crate::{Address, Caller, KEY, RUN, URL, value_of};

const AUTHORITIES: &str = "SSL_CERT_FILE";
const CERTIFICATE: [&str; 2] = ["ONLY1MCP_CERT", "ONLY1MCP_CERT_KEY"];
/// Claude Code's switches select a provider, except those with these endings. So a future provider is covered.
const SWITCH_PREFIX: &str = "CLAUDE_CODE_USE_";
const FEATURE_SWITCHES: [&str; 3] = ["_TOOL", "_SEARCH", "_PLUGINS"];
/// With these, Claude Code or Codex would use the person's own account.
const OWN_ACCOUNTS: [&str; 5] = [
    "ANTHROPIC_UNIX_SOCKET",
    "CLAUDE_CODE_API_KEY_FILE_DESCRIPTOR",
    "CLAUDE_CODE_OAUTH_TOKEN",
    "CLAUDE_CODE_OAUTH_TOKEN_FILE_DESCRIPTOR",
    "CODEX_ACCESS_TOKEN",
];
/// Keys of providers whose clients cannot be pointed at the gateway.
const OTHER_PROVIDERS: [&str; 14] = [
    "AWS_BEARER_TOKEN_BEDROCK",
    "AZURE_OPENAI_API_KEY",
    "CEREBRAS_API_KEY",
    "COHERE_API_KEY",
    "DEEPSEEK_API_KEY",
    "FIREWORKS_API_KEY",
    "GEMINI_API_KEY",
    "GOOGLE_API_KEY",
    "GOOGLE_GENERATIVE_AI_API_KEY",
    "GROQ_API_KEY",
    "MISTRAL_API_KEY",
    "OPENROUTER_API_KEY",
    "TOGETHER_API_KEY",
    "XAI_API_KEY",
];

/// Gives the command the run's credential in place of its parent's. Returns the run's directory.
pub(super) fn enter_run(
    command: &mut Command,
    parent: &Caller,
    id: &str,
    credential: &str,
) -> Option<PathBuf> {
    // A variable that had the parent's credential is one that some client reads.
    let overridden: Vec<_> = command.get_envs().map(|(name, _)| name.to_owned()).collect();
    for (name, value) in env::vars_os().filter(|(name, _)| !overridden.contains(name)) {
        match value.to_str() {
            Some(text) if text.contains(&parent.credential) => {
                command.env(name, text.replace(&parent.credential, credential));
            }
            None if value.to_string_lossy().contains(&parent.credential) => {
                command.env_remove(name);
            }
            _ => {}
        }
    }
    for name in CERTIFICATE {
        command.env_remove(name);
    }
    let mut own = BTreeMap::from([
        (RUN, id.to_owned()),
        (KEY, credential.to_owned()),
        (URL, format!("{}/mcp", parent.address())),
        (RUN_AUTHORIZATION, format!("Bearer {credential}")),
    ]);
    // The saved login, which remembers the file, is out of reach from here on.
    own.extend(parent.gateway.ca.as_ref().map(|file| (CA, file.display().to_string())));
    command.envs(&own);
    let unsaved =
        |error| format!("a helper that gets none of the run's variables can use your login: {error}");
    let directory =
        surroundings::save(id, &own).inspect_err(|error| warn([&unsaved(error.to_string())])).ok()?;
    command.envs(authorities(parent, &directory).map(|file| (AUTHORITIES, file)));
    // Without `PATH`, programs are looked up in default directories, which one entry would replace.
    let path = env::var_os("PATH").unwrap_or_else(|| "/usr/local/bin:/usr/bin:/bin".into());
    command
        .envs(env::join_paths(env::split_paths(&path).chain([directory.clone()])).map(|path| ("PATH", path)));
    Some(directory)
}

/// Adds the gateway's authority to those that Python and OpenSSL trust. Their variable replaces the system's file.
fn authorities(parent: &Caller, directory: &Path) -> Option<PathBuf> {
    let (own, file) = (parent.gateway.ca.as_deref()?, directory.join("authorities.pem"));
    let others =
        std::fs::read_to_string(value_of(AUTHORITIES).map(PathBuf::from).or_else(system_authorities)?)
            .ok()?;
    std::fs::write(&file, format!("{}\n{others}", *only1mcp_text::read_pem(own).ok()?)).ok().map(|()| file)
}

/// Points the SDKs and frameworks of model providers at the gateway.
pub(super) fn route_models(command: &mut Command, parent: &Caller, credential: &str) {
    let (anthropic, openai) = (parent.address().to_string(), openai_url(parent.address()));
    command.env("ANTHROPIC_BASE_URL", &anthropic).env("OPENAI_BASE_URL", &openai);
    command
        .envs(["ANTHROPIC_API_KEY", "ANTHROPIC_AUTH_TOKEN", "OPENAI_API_KEY"].map(|name| (name, credential)));
    // In a terminal, Claude Code asks about each new key in this variable. It has the other one.
    if Path::new(command.get_program()).file_stem() == Some("claude".as_ref()) && io::stdin().is_terminal() {
        command.env_remove("ANTHROPIC_API_KEY");
    }
    // LangChain, LiteLLM and Codex prefer these.
    let preferred = [
        ("ANTHROPIC_API_URL", anthropic.as_str()),
        ("ANTHROPIC_API_BASE", &anthropic),
        ("OPENAI_API_BASE", &openai),
        ("CODEX_API_KEY", credential),
    ];
    command.envs(preferred.into_iter().filter(|(name, _)| env::var_os(name).is_some()));
    let names = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    for name in names.filter(|name| is_provider_switch(name) || OWN_ACCOUNTS.contains(&name.as_str())) {
        command.env_remove(name);
    }
    for name in OTHER_PROVIDERS {
        if value_of(name).is_some_and(|key| !key.contains(&parent.credential)) {
            command.env_remove(name);
            warn([&format!(
                "{name} is not passed on, because its calls would go past the run; --models none keeps it"
            )]);
        }
    }
}

pub(super) fn openai_url(address: &Address) -> String {
    format!("{address}/v1")
}

pub(super) fn is_provider_switch(name: &str) -> bool {
    name.starts_with(SWITCH_PREFIX) && !FEATURE_SWITCHES.iter().any(|end| name.ends_with(end))
}
