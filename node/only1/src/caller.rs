//! Decides which credential goes to which gateway.

use std::path::PathBuf;

use clap::Args;
use serde_json::Value;

use crate::login::{Audience, SavedLogin};
use crate::run::{enclosing_run, run_variable};
use crate::{Address, Failure, Gateway, value_of, variable};

/// The variable with the id of the run that a process is in.
pub const RUN: &str = "ONLY1MCP_RUN";
pub const KEY: &str = "ONLY1MCP_KEY";
pub const URL: &str = "ONLY1MCP_URL";
pub(crate) const CA: &str = "ONLY1MCP_CA";

#[derive(Args, Debug, Clone, Default)]
#[command(next_help_heading = "Connection")]
pub struct Options {
    /// Your tenant's address, as https://HOST/t/TENANT. By default that of your latest login.
    #[arg(long, global = true, env = variable(URL))]
    pub url: Option<Address>,
    /// Certificates of an authority to trust besides the system's. A login remembers the file.
    #[arg(long, global = true, value_name = "FILE", env = variable(CA))]
    pub ca: Option<PathBuf>,
    /// An API key, instead of a login.
    #[arg(skip = value_of(KEY))]
    pub key: Option<String>,
}

impl Options {
    /// Whether the environment has a key, and says that it is for this gateway. A key alone may be an administrator's, so
    /// agents do not get it.
    pub(crate) fn has_key_for_url(&self) -> bool {
        self.key.is_some()
            && self.url.as_ref().zip(value_of(URL)).is_some_and(|(address, url)| address.covers(&url))
    }

    /// The virtual server that the address names.
    pub(crate) fn server(&self) -> Option<&str> {
        self.url.as_ref()?.server.as_deref()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Source {
    Run,
    Key,
    Login,
}

/// A credential for tools and models, and the gateway that it is for.
#[derive(Clone)]
pub struct Caller {
    pub gateway: Gateway,
    pub credential: String,
    pub source: Source,
}

impl Caller {
    /// Uses the enclosing run, or else a key, or else the saved login.
    pub fn find(options: &Options) -> anyhow::Result<Self> {
        let run = enclosing_run()?;
        let Some(credential) = options.key.clone().or_else(|| run.clone()) else {
            return Self::of_login(&SavedLogin::find(options.url.as_ref())?, options);
        };
        let source = if run.as_ref() == Some(&credential) { Source::Run } else { Source::Key };
        let missing =
            format!("{KEY} is set, but not {URL}: set it to https://HOST/t/TENANT, or unset the key");
        let address = options.url.clone().or_else(|| run_variable(URL)?.parse().ok());
        let address = address.ok_or_else(|| Failure::new("NO_ADDRESS", missing))?;
        if let Some(own) = run_variable(URL).filter(|own| source == Source::Run && !address.covers(own)) {
            Err(Failure::new(
                "OTHER_GATEWAY",
                format!("this process is in a run at {own}, and not at {address}"),
            ))?;
        }
        let ca = options.ca.clone().or_else(|| run_variable(CA).map(PathBuf::from));
        Ok(Self { gateway: Gateway::new(address, ca.as_deref())?, credential, source })
    }

    pub(crate) fn of_login(saved: &SavedLogin, options: &Options) -> anyhow::Result<Self> {
        let gateway = saved.gateway(options.ca.as_deref())?;
        Ok(Self {
            credential: saved.working_token(&gateway, Audience::Calls)?,
            gateway,
            source: Source::Login,
        })
    }

    pub fn address(&self) -> &Address {
        &self.gateway.address
    }

    /// Calls a method of the public API, such as `SelfService/ListOwnModels`.
    pub fn call(&self, method: &str, request: &Value) -> Result<Value, Failure> {
        self.gateway.post_json(&format!("api/{method}"), Some(&self.credential), request)
    }
}
