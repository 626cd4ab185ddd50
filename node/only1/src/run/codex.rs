//! No variable overrides Codex's settings, so a run gives it another home: a changed copy of the settings, and links to
//! the rest. Its daemon and its own login stay behind.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use anyhow::Context as _;
use toml_edit::{DocumentMut, InlineTable, Item, TableLike, value};

use super::agents::Task;
use super::bypass::Bypass;
use super::environment::openai_url;
use crate::connect::{Agent, NAME as PROVIDER, RUN_AUTHORIZATION};
use crate::{files, value_of};

const SETTINGS: &str = "config.toml";
/// The fields in which a provider or an MCP server gets a credential.
const CREDENTIALS: [&str; 7] = [
    "auth",
    "env_key",
    "experimental_bearer_token",
    "requires_openai_auth",
    "bearer_token",
    "bearer_token_env_var",
    "http_headers_helper",
];

/// Returns the file of the new settings. The home is kept, because Codex stores the paths of its sessions.
pub(super) fn override_home(task: &Task<'_>, command: &mut Command) -> Result<Option<PathBuf>, Bypass> {
    let Some(own) = Agent::Codex.directory() else { return Ok(None) };
    let mut hasher = DefaultHasher::new();
    (&own, task.parent.address().to_string(), task.has_models).hash(&mut hasher);
    let name = format!("codex-{:x}", hasher.finish());
    let create = |home: PathBuf| files::create_private_directory(&home).map(|()| home);
    let lasting = files::directory().map_err(io::Error::other).and_then(|parent| create(parent.join(&name)));
    // Without a writable home, Codex runs only if it was given a directory.
    let Ok(home) = lasting.or_else(|_| create(own.join(format!("{PROVIDER}-{name}")))) else {
        return Ok(None);
    };
    fill(task, &own, &home).map_err(|error| Bypass(format!("{error:#}")))?;
    command.env("CODEX_HOME", &home);
    if own.is_dir() && value_of("CODEX_SQLITE_HOME").is_none() {
        command.env("CODEX_SQLITE_HOME", own);
    }
    Ok(Some(home.join(SETTINGS)))
}

fn fill(task: &Task<'_>, own: &Path, home: &Path) -> anyhow::Result<()> {
    let names_in =
        |directory| fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.file_name());
    for name in names_in(home).filter(|name| name != SETTINGS && !own.join(name).exists()) {
        if home.join(&name).is_symlink() || name.to_string_lossy().ends_with(SETTINGS) {
            let _ = fs::remove_file(home.join(name));
        }
    }
    // Sessions of a run can be resumed outside it.
    for name in ["sessions", "thread-writer-locks"] {
        let _ = fs::create_dir(own.join(name));
    }
    for name in names_in(own).filter(|name| name != SETTINGS).chain([SETTINGS.into()]) {
        let (from, to, name) = (own.join(&name), home.join(&name), name.to_string_lossy());
        let is_private = name.starts_with("app-server") || (name == "auth.json" && task.has_models);
        if name.ends_with(SETTINGS) {
            let text = if from.exists() { fs::read_to_string(&from) } else { Ok(String::new()) };
            let copy = || {
                anyhow::Ok(files::replace(&to, rewrite(task, &text?, name != SETTINGS)?.as_bytes(), None)?)
            };
            copy().with_context(|| format!("cannot copy {}", from.display()))?;
        } else if !is_private && !name.contains(".sqlite") && !name.starts_with(PROVIDER) {
            // It exists since an earlier run, or Codex does without it.
            let _ = link(&from, &to);
        }
    }
    Ok(())
}

#[cfg(unix)]
fn link(from: &Path, to: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(from, to)
}

/// Symbolic links need a privilege; junctions and hard links do not.
#[cfg(windows)]
fn link(from: &Path, to: &Path) -> io::Result<()> {
    if from.is_file() {
        let _ = fs::remove_file(to);
        return fs::hard_link(from, to).or_else(|_| fs::copy(from, to).map(drop));
    }
    if to.exists() {
        return Ok(());
    }
    Command::new("cmd").args(["/c", "mklink", "/J"]).args([to, from]).output().map(drop)
}

fn rewrite(task: &Task<'_>, text: &str, is_profile: bool) -> anyhow::Result<String> {
    // The parser's own message quotes the line, which may hold a secret.
    let mut document = text.parse::<DocumentMut>().map_err(|error| anyhow::anyhow!("{}", error.message()))?;
    let (settings, address) = (document.as_table_mut(), task.parent.address());
    let is_at_gateway =
        |table: &dyn TableLike, field| table.get(field).and_then(Item::as_str).map(|url| address.covers(url));
    table(settings, "features")?.insert("daemon_auto_start", value(false));
    for server in table(settings, "mcp_servers")?.iter_mut().filter_map(|(_, item)| item.as_table_like_mut())
    {
        match is_at_gateway(server, "url") {
            Some(true) => use_run_credential(server)?,
            // `only1 connect` has written this header for another gateway.
            Some(false) => {
                let headers = table(server, "env_http_headers")?;
                if headers.get("Authorization").and_then(Item::as_str) == Some(RUN_AUTHORIZATION) {
                    headers.remove("Authorization");
                }
            }
            None => {}
        }
    }
    if task.has_models {
        let url = openai_url(address);
        let earlier = settings.insert("model_provider", value(PROVIDER));
        // Without a permission for the provider's search, which Codex asks for by default, every call is refused.
        if !is_profile && earlier.as_ref().and_then(Item::as_str) != Some(PROVIDER) {
            settings.entry("web_search").or_insert(value("disabled"));
        }
        settings.insert("openai_base_url", value(&url));
        let providers = table(settings, "model_providers")?;
        table(providers, PROVIDER)?.entry("base_url").or_insert(value(&url));
        // A flag or a resumed session can select any of them. One without an address is built in.
        for (name, provider) in providers.iter_mut() {
            let Some(provider) = provider.as_table_like_mut() else { continue };
            let Some(is_kept) = is_at_gateway(provider, "base_url") else { continue };
            if !is_kept {
                provider.clear();
                provider.insert("base_url", value(&url));
            }
            provider.entry("name").or_insert(value(name.get()));
            use_run_credential(provider)?;
        }
    }
    Ok(document.to_string())
}

fn use_run_credential(entry: &mut dyn TableLike) -> anyhow::Result<()> {
    for field in CREDENTIALS {
        entry.remove(field);
    }
    for field in ["http_headers", "env_http_headers"] {
        let headers = table(entry, field)?;
        let names: Vec<String> = headers.iter().map(|(name, _)| name.to_owned()).collect();
        for name in
            names.iter().filter(|name| ["authorization", "x-api-key"].contains(&&*name.to_lowercase()))
        {
            headers.remove(name);
        }
    }
    table(entry, "env_http_headers")?.insert("Authorization", value(RUN_AUTHORIZATION));
    Ok(())
}

fn table<'t>(parent: &'t mut dyn TableLike, name: &str) -> anyhow::Result<&'t mut dyn TableLike> {
    let item = parent.entry(name).or_insert(value(InlineTable::new()));
    item.as_table_like_mut().with_context(|| format!("{name} is not a table"))
}
