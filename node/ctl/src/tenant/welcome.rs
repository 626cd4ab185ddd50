//! The welcome mail. This command sends it, so that the operator's mail account is stored in no tenant.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use clap::Args;
use only1mcp_senders::{Letter, Mail};
use url::Url;

use crate::client::outbound::connector;
use crate::variable;

#[derive(Args, Debug)]
#[command(next_help_heading = "Welcome mail")]
pub(super) struct MailArgs {
    /// smtps://HOST, or smtp://HOST with STARTTLS, which is unencrypted only on loopback.
    #[arg(long, value_name = "URL", env = variable("ONLY1MCP_MAIL_SERVER"), hide_env_values = true)]
    mail_server: Option<String>,
    /// The sender's address.
    #[arg(long, value_name = "ADDRESS", env = variable("ONLY1MCP_MAIL_FROM"))]
    mail_from: Option<String>,
    /// The user name at the mail server. The password is the environment variable ONLY1MCP_MAIL_PASSWORD.
    #[arg(long, value_name = "NAME", env = variable("ONLY1MCP_MAIL_USER"))]
    mail_user: Option<String>,
    /// The CA of the mail server's certificate, if it is not in the system trust store.
    #[arg(long, value_name = "FILE", env = variable("ONLY1MCP_MAIL_CA"))]
    mail_ca: Option<PathBuf>,
}

impl MailArgs {
    pub(super) fn is_given(&self) -> bool {
        self.mail_server.is_some() && self.mail_from.is_some()
    }

    /// Finds what would keep the mail from going out, as far as that shows without sending one.
    pub(super) async fn check(&self) -> anyhow::Result<()> {
        let url = self.mail_server.as_deref().and_then(|url| Url::parse(url).ok());
        let is_bare =
            |url: &Url| url.username().is_empty() && url.password().is_none() && url.path().len() <= 1;
        let url =
            url.filter(|url| ["smtp", "smtps"].contains(&url.scheme()) && is_bare(url) && url.has_host());
        let url = url
            .context("write --mail-server as smtps://HOST[:PORT] or smtp://HOST[:PORT], with nothing else")?;
        ensure!(
            self.mail_from.as_ref().is_some_and(|from| from.contains('@')),
            "--mail-from is not a valid mail address"
        );
        self.password()?;
        self.authority()?;
        let port = url.port().unwrap_or(if url.scheme() == "smtps" { 465 } else { 587 });
        let host = url.host_str().unwrap_or_default();
        let reached = Box::pin(connector()?.tcp(host, port)).await;
        reached.map(drop).with_context(|| format!("the mail server {host}:{port} does not answer"))
    }

    fn password(&self) -> anyhow::Result<String> {
        let password = std::env::var("ONLY1MCP_MAIL_PASSWORD").unwrap_or_default();
        ensure!(
            self.mail_user.is_none() || !password.is_empty(),
            "--mail-user needs the variable ONLY1MCP_MAIL_PASSWORD"
        );
        Ok(password)
    }

    fn authority(&self) -> anyhow::Result<String> {
        let text = self.mail_ca.as_deref().map(only1mcp_text::read_pem).transpose()?;
        Ok(text.map(|text| text.to_string()).unwrap_or_default())
    }

    /// The invitation is the mail's only secret.
    pub(super) async fn send(&self, to: &str, name: &str, url: &str, invitation: &str) -> anyhow::Result<()> {
        let (password, authority) = (self.password()?, self.authority()?);
        let mail = Mail {
            connector: &connector()?,
            access_token: None,
            url: self.mail_server.as_deref().unwrap_or_default(),
            authority: &authority,
            user: self.mail_user.as_deref().unwrap_or_default(),
            password: &password,
            from: self.mail_from.as_deref().unwrap_or_default(),
        };
        let text = format!(
            "The MCP gateway is ready for {name}, and you are its first administrator.\n\n\
             MCP clients connect to {url}\n\n\
             Choose your password with this link. It works once, within three days:\n\n{invitation}\n"
        );
        let subject = format!("Welcome to the MCP gateway, {name}");
        Ok(mail
            .send_with_retries(&Letter { is_interactive: true, ..Letter::new(to, &subject, &text) })
            .await?)
    }
}
