//! Saved logins, and the renewal of their tokens. Each is a file `login*.json` that only this person can read.

use std::cmp::Reverse;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::Context as _;
use aws_lc_rs::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Address, Failure, Gateway, enclosing_run, files, text_of};

pub(crate) const WHO_AM_I: &str = "Principals/WhoAmI";
/// A token for administration that expires sooner is renewed.
const RENEW_MS: u64 = 60_000;
/// How long the gateway may take to confirm a token. Agents give their token command only a few seconds.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// Older replaced logins are revoked at once.
const REPLACED_MAX: usize = 16;

/// What a token is for. One for calls cannot administer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Audience {
    Administration,
    Calls,
}

impl Audience {
    pub(super) fn resource(self, address: &Address) -> String {
        format!("{address}/{}", if self == Self::Calls { "mcp" } else { "admin" })
    }
}

/// Times are in milliseconds since the Unix epoch.
#[derive(Serialize, Deserialize)]
pub struct SavedLogin {
    #[serde(skip)]
    path: PathBuf,
    pub issuer: Address,
    /// The admin addresses that may get its token; empty if the login cannot administer.
    pub endpoints: Vec<String>,
    client_id: String,
    refresh_token: String,
    access_token: String,
    good_until: u64,
    #[serde(default)]
    call_token: String,
    #[serde(default)]
    call_token_renew_at: u64,
    #[serde(default)]
    created_at: u64,
    /// The client and refresh token of the logins that this one replaced. They last until a logout, so that a new login
    /// does not end the runs of the previous one.
    #[serde(default)]
    replaced: Vec<(String, String)>,
    /// How the gateway was reached, because agents run `only1 token` without the person's variables.
    #[serde(default)]
    pub(super) ca: Option<PathBuf>,
    #[serde(default)]
    proxy: Option<String>,
}

/// Returns the time in milliseconds since the Unix epoch.
pub fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

impl SavedLogin {
    /// Returns the latest first, and none inside a run. A damaged file counts as no login, so that the next one replaces it.
    pub fn all() -> anyhow::Result<Vec<Self>> {
        if enclosing_run()?.is_some() {
            return Ok(Vec::new());
        }
        let entries =
            files::directory().ok().and_then(|path| fs::read_dir(path).ok()).into_iter().flatten().flatten();
        let is_login = |name: &str| name.starts_with("login") && name.ends_with(".json");
        let entries = entries.filter(|entry| entry.file_name().to_str().is_some_and(is_login));
        let mut all: Vec<Self> = entries.filter_map(|entry| Self::read(&entry.path())).collect();
        all.sort_by_key(|login| Reverse(login.created_at));
        Ok(all)
    }

    /// Returns the login at a gateway, or the latest one.
    pub fn find(address: Option<&Address>) -> anyhow::Result<Self> {
        let found =
            Self::all()?.into_iter().find(|login| address.is_none_or(|address| login.issuer == *address));
        let named = address.map_or("https://HOST/t/TENANT".to_owned(), Address::to_string);
        Ok(found.ok_or_else(|| {
            Failure::new("NOT_LOGGED_IN", format!("you are not logged in: run `only1 login {named}`"))
        })?)
    }

    fn read(path: &Path) -> Option<Self> {
        Some(Self { path: path.to_owned(), ..serde_json::from_slice(&fs::read(path).ok()?).ok()? })
    }

    /// Saves a new login in place of an earlier one at the same gateway.
    pub(super) fn create(
        gateway: &Gateway,
        client_id: String,
        endpoints: Vec<String>,
        tokens: &Value,
        audience: Audience,
    ) -> anyhow::Result<()> {
        let (issuer, directory) = (gateway.address.clone(), files::directory()?);
        let hash = digest(&SHA256, issuer.to_string().as_bytes());
        let name = format!(
            "login-{:x}.json",
            u64::from_be_bytes(hash.as_ref().first_chunk().copied().unwrap_or_default())
        );
        let mut login = Self {
            path: Self::find(Some(&issuer)).map_or(directory.join(name), |earlier| earlier.path),
            issuer,
            endpoints,
            client_id,
            refresh_token: String::new(),
            access_token: String::new(),
            good_until: 0,
            call_token: String::new(),
            call_token_renew_at: 0,
            created_at: now_ms(),
            replaced: Vec::new(),
            ca: gateway.ca.clone(),
            proxy: gateway.proxy(),
        };
        files::create_private_directory(&directory)
            .with_context(|| format!("cannot create {}", directory.display()))?;
        let _lock = login.lock()?;
        login.replaced = Self::read(&login.path).map(Self::into_grants).unwrap_or_default();
        let oldest = login.replaced.split_off(REPLACED_MAX.min(login.replaced.len()));
        login.accept(tokens, audience)?;
        // They have usually expired.
        let _ = revoke(gateway, &oldest);
        Ok(())
    }

    /// Waits for other processes that change the file. A refresh token works once, and a second use ends the login.
    fn lock(&self) -> anyhow::Result<File> {
        let path = self.path.with_extension("lock");
        let mut options = File::options();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let file = options.create(true).write(true).truncate(false).open(&path);
        file.and_then(|file| file.lock().map(|()| file))
            .with_context(|| format!("cannot lock {}", path.display()))
    }

    /// Takes over the answer to a request for tokens, and writes the file. The caller holds the lock.
    fn accept(&mut self, tokens: &Value, audience: Audience) -> anyhow::Result<String> {
        let field = |name| {
            text_of(tokens, name)
                .map(str::to_owned)
                .with_context(|| format!("the gateway returned no {name}"))
        };
        let lifetime_ms =
            tokens.get("expires_in").and_then(Value::as_u64).unwrap_or_default().saturating_mul(1_000);
        let token = field("access_token")?;
        self.refresh_token = field("refresh_token")?;
        match audience {
            Audience::Administration => {
                (self.access_token, self.good_until) = (token.clone(), now_ms().saturating_add(lifetime_ms));
            }
            // Agents cache what they get, so it has at least half of its lifetime left.
            Audience::Calls => {
                (self.call_token, self.call_token_renew_at) =
                    (token.clone(), now_ms().saturating_add(lifetime_ms / 2));
            }
        }
        self.write().map(|()| token)
    }

    fn write(&self) -> anyhow::Result<()> {
        files::replace(&self.path, &serde_json::to_vec_pretty(self)?, None)
            .with_context(|| format!("cannot write {}", self.path.display()))
    }

    /// `ca` replaces the file that the login was made with.
    pub fn gateway(&self, ca: Option<&Path>) -> Result<Gateway, Failure> {
        Ok(Gateway::new(self.issuer.clone(), ca.or(self.ca.as_deref()))?
            .with_fallback_proxy(self.proxy.as_deref()))
    }

    fn fresh(&self, audience: Audience) -> Option<&str> {
        let (token, renew_at) = match audience {
            Audience::Administration => (&self.access_token, self.good_until.saturating_sub(RENEW_MS)),
            Audience::Calls => (&self.call_token, self.call_token_renew_at),
        };
        (now_ms() < renew_at).then_some(token)
    }

    /// Returns a token, which is renewed if it is about to expire.
    pub fn token(&self, gateway: &Gateway, audience: Audience) -> anyhow::Result<String> {
        self.fresh(audience).map_or_else(|| self.renew(gateway, audience, ""), |token| Ok(token.to_owned()))
    }

    /// Like [`SavedLogin::token`], but asks the gateway whether a saved token still works. Agents retry a dead one for minutes.
    pub(crate) fn working_token(&self, gateway: &Gateway, audience: Audience) -> anyhow::Result<String> {
        let Some(token) = self.fresh(audience) else { return self.renew(gateway, audience, "") };
        match gateway.with_timeout(CHECK_TIMEOUT).post_json(
            &format!("api/{WHO_AM_I}"),
            Some(token),
            // Calls are decided on the node's own state too, and it needs no round trip to the leader.
            &json!({"consistency": {"level": "LEVEL_LOCAL"}}),
        ) {
            Err(failure) if failure.status == Some(401) => self.renew(gateway, audience, token),
            _ => Ok(token.to_owned()),
        }
    }

    /// `refused` is a token that must not be returned again.
    fn renew(&self, gateway: &Gateway, audience: Audience, refused: &str) -> anyhow::Result<String> {
        let _lock = self.lock()?;
        let mut saved = Self::read(&self.path).filter(|saved| saved.issuer == self.issuer);
        let saved = saved.as_mut().ok_or_else(|| self.ended(audience, "you have logged out"))?;
        if let Some(token) = saved.fresh(audience).filter(|token| *token != refused) {
            return Ok(token.to_owned());
        }
        let resource = audience.resource(&saved.issuer);
        let mut form = vec![("grant_type", "refresh_token"), ("client_id", &saved.client_id)];
        form.push(("refresh_token", &saved.refresh_token));
        form.extend((audience == Audience::Calls).then_some(("resource", resource.as_str())));
        match gateway.post_form("token", &form) {
            Ok(tokens) => saved.accept(&tokens, audience),
            Err(failure) if failure.code == "invalid_grant" => {
                Err(self.ended(audience, failure.message.trim_end_matches(": log in again")).into())
            }
            Err(failure) => {
                Err(Failure { message: format!("cannot renew your login: {}", failure.message), ..failure }
                    .into())
            }
        }
    }

    fn ended(&self, audience: Audience, why: &str) -> Failure {
        let program =
            if audience == Audience::Calls && self.endpoints.is_empty() { "only1" } else { "only1mcp ctl" };
        Failure::new("LOGIN_ENDED", format!("{why}: run `{program} login {}`", self.issuer))
    }

    /// Returns the client and refresh token of this login and of those that it replaced, the latest first.
    fn into_grants(self) -> Vec<(String, String)> {
        [vec![(self.client_id, self.refresh_token)], self.replaced].concat()
    }

    /// Deletes the file even if the gateway is gone. Returns whether the logins have ended there too.
    pub(super) fn log_out(&self, ca: Option<&Path>) -> anyhow::Result<Result<(), Failure>> {
        let _lock = self.lock()?;
        let grants = Self::read(&self.path).map(Self::into_grants).unwrap_or_default();
        fs::remove_file(&self.path).with_context(|| format!("cannot delete {}", self.path.display()))?;
        Ok(self.gateway(ca).and_then(|gateway| revoke(&gateway, &grants)))
    }
}

fn revoke(gateway: &Gateway, grants: &[(String, String)]) -> Result<(), Failure> {
    grants.iter().try_for_each(|(client, token)| {
        gateway.post_form("revoke", &[("token", token), ("client_id", client)]).map(drop)
    })
}
