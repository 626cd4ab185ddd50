//! `ctl login`, `ctl logout` and `ctl token`, which are those of `only1`, and the token for administration.

use anyhow::bail;
use only1::login::{Audience, SavedLogin};
use only1::{Address, Options};

use crate::client::session::Connection;
use crate::variable;

/// `ctl` has its own `--ca` and `--key`.
#[derive(clap::Args, Debug)]
pub(crate) struct GatewayArgs {
    /// Your tenant's address, as https://HOST/t/TENANT. By default that of your latest login.
    #[arg(long, env = variable(only1::URL))]
    pub(crate) url: Option<Address>,
}

impl Connection {
    /// Returns the options with which `only1` reaches the public address `url`.
    pub(crate) fn client_options(&self, url: Option<Address>) -> anyhow::Result<Options> {
        Ok(Options { url, ca: self.ca.clone(), key: self.given_key()? })
    }
}

/// Returns the logged-in person's token for administration, if there is a login. It goes only to the admin addresses that
/// the login was made for.
pub(crate) async fn token(connection: &Connection) -> anyhow::Result<Option<String>> {
    let (logins, endpoints) = (SavedLogin::all()?, connection.endpoints());
    let Some(latest) = logins.first() else { return Ok(None) };
    let advice = format!("run `only1mcp ctl login {}` with that --endpoint", latest.issuer);
    let known = if latest.endpoints.is_empty() {
        "tools and models".to_owned()
    } else {
        latest.endpoints.join(" and ")
    };
    let Some(saved) =
        logins.into_iter().find(|saved| endpoints.iter().all(|one| saved.endpoints.contains(one)))
    else {
        bail!("you are logged in for {known}, and not for {}: {advice}", endpoints.join(" and "));
    };
    let gateway = saved.gateway(connection.ca.as_deref())?;
    tokio::task::spawn_blocking(move || saved.token(&gateway, Audience::Administration)).await?.map(Some)
}
