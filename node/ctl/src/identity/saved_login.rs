//! The file in which `ctl login` keeps its tokens, and their renewal. Only this person can read it.

use std::fs::File;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_outbound::oauth::{TokenErrorKind, Tokens};
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};
use only1mcp_tls::host::HostClock;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::gateway::{Gateway, text_of};
use crate::client::session::Connection;

/// A token for administration that expires sooner is renewed.
const RENEW_MS: u64 = 60_000;

/// What a token is for. One for calls cannot administer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Audience {
    Administration,
    Calls,
}

/// Times are in milliseconds since the Unix epoch.
#[derive(Serialize, Deserialize, Default)]
pub(crate) struct SavedLogin {
    /// The admin addresses that it is for. No other server gets the token.
    pub(super) endpoints: Vec<String>,
    pub(crate) issuer: String,
    pub(super) client_id: String,
    pub(super) refresh_token: String,
    pub(super) access_token: String,
    pub(super) good_until: u64,
    /// The `--ca` of the login, because agents run `ctl token` without the person's variables.
    #[serde(default)]
    pub(super) ca: Option<PathBuf>,
    #[serde(default)]
    pub(super) call_token: String,
    #[serde(default)]
    pub(super) call_token_renew_at: u64,
}

/// The file that stores the tokens; `None` if the user has no configuration directory.
pub(super) fn place() -> Option<PathBuf> {
    let directory = |name: &str| std::env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
    let config = directory("XDG_CONFIG_HOME").or_else(|| Some(directory("HOME")?.join(".config")))?;
    Some(config.join("only1mcp").join("login.json"))
}

/// Waits for other processes that change the file. A refresh token works once, and a second use ends the login.
pub(super) fn lock() -> anyhow::Result<File> {
    let path = place().context("neither HOME nor XDG_CONFIG_HOME is set, so the login cannot be saved")?;
    let (directory, path) = (path.parent().unwrap_or(Path::new(".")), path.with_extension("lock"));
    let locked = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory).and_then(|()| {
        let file = File::options().create(true).append(true).mode(0o600).open(&path)?;
        file.lock().map(|()| file)
    });
    locked.with_context(|| format!("cannot lock {}", path.display()))
}

impl SavedLogin {
    pub(crate) fn read() -> anyhow::Result<Option<Self>> {
        let Some(path) = place().filter(|path| path.exists()) else { return Ok(None) };
        let text = std::fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let saved = serde_json::from_slice(&text);
        saved.map(Some).with_context(|| format!("{} is damaged: delete it and log in again", path.display()))
    }

    /// Takes over the answer to a request for tokens, and writes the file. The caller holds the [`lock`].
    pub(super) fn save(&mut self, tokens: Tokens, audience: Audience) -> anyhow::Result<String> {
        let (now_ms, lifetime_ms) =
            (HostClock.now_ms(), tokens.expires_in_s.unwrap_or_default().saturating_mul(1_000));
        let token = tokens.access_token.context("no access_token came")?;
        self.refresh_token = tokens.refresh_token.context("no refresh_token came")?;
        // An earlier version ignores the request for a narrower token.
        let found = if administers(&token) { Audience::Administration } else { Audience::Calls };
        match found {
            Audience::Administration => {
                (self.access_token, self.good_until) = (token.clone(), now_ms.saturating_add(lifetime_ms));
            }
            // Agents cache what they get, so it has at least half of its lifetime left.
            Audience::Calls => {
                (self.call_token, self.call_token_renew_at) =
                    (token.clone(), now_ms.saturating_add(lifetime_ms / 2));
            }
        }
        let path = place().context("HOME is not set")?;
        AtomicFile::private(&path)
            .replace(Temporary::Unique, &serde_json::to_vec_pretty(self)?)
            .with_context(|| format!("cannot write {}", path.display()))?;
        ensure!(
            found == audience,
            "the gateway is too old to issue a token for tools and models: upgrade it"
        );
        Ok(token)
    }

    /// Returns the address of the gateway, and the tenant.
    pub(crate) fn address_and_tenant(&self) -> Option<(String, String)> {
        self.issuer.rsplit_once("/t/").map(|(address, tenant)| (address.to_owned(), tenant.to_owned()))
    }

    pub(crate) fn gateway(&self, connection: &Connection) -> anyhow::Result<Gateway> {
        Gateway::new(&Connection {
            ca: connection.ca.clone().or_else(|| self.ca.clone()),
            ..connection.clone()
        })
    }

    fn fresh(&self, audience: Audience) -> Option<String> {
        let (token, renew_at) = match audience {
            Audience::Administration => (&self.access_token, self.good_until.saturating_sub(RENEW_MS)),
            Audience::Calls => (&self.call_token, self.call_token_renew_at),
        };
        (HostClock.now_ms() < renew_at).then(|| token.clone())
    }

    /// Returns a token, which is renewed if necessary.
    pub(crate) async fn token(&self, connection: &Connection, audience: Audience) -> anyhow::Result<String> {
        if let Some(token) = self.fresh(audience) {
            return Ok(token);
        }
        let _lock = tokio::task::spawn_blocking(lock).await??;
        let saved = Self::read()?.filter(|saved| saved.issuer == self.issuer);
        let mut saved = saved.context("you have logged out meanwhile")?;
        if let Some(token) = saved.fresh(audience) {
            return Ok(token);
        }
        let resource = format!("{}/mcp", saved.issuer);
        let mut form = vec![("grant_type", "refresh_token"), ("refresh_token", saved.refresh_token.as_str())];
        form.extend((audience == Audience::Calls).then_some(("resource", resource.as_str())));
        let tokens = match saved.gateway(connection)?.token(&saved.issuer, &saved.client_id, &form).await {
            Err(error) if error.kind == TokenErrorKind::Unavailable => {
                bail!("your login cannot be renewed at the moment ({error}): try again")
            }
            result => result.with_context(|| format!("run `only1mcp ctl login {resource}`"))?,
        };
        saved.save(tokens, audience)
    }
}

fn administers(token: &str) -> bool {
    let claims = token.split('.').nth(1).and_then(|part| URL_SAFE_NO_PAD.decode(part).ok());
    let claims: Value = claims.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default();
    text_of(&claims, "aud").is_none_or(|audience| audience.ends_with("/admin"))
}
