//! `ctl connect`: the configuration of an MCP client. It says where the client finds its key, and never holds one.

use anyhow::{Context as _, ensure};
use clap::{Args, ValueEnum};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_files::{SecretPlaceholder, to_value};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};
use tokio::time::timeout;
use tonic::{Code, Status};
use url::Url;

use crate::client::session::{Connection, Session};
use crate::output::{Output, Printer};
use crate::{error, records};

const EXAMPLES: &str = "\
The configuration goes to standard output, and where to put it to standard error. It never holds a key.

Examples:
  only1mcp ctl connect claude-code
  only1mcp ctl connect vscode --tenant acme --login
  only1mcp ctl connect codex --server support >> ~/.codex/config.toml
  only1mcp ctl connect cursor --address https://mcp.example.com";

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum Client {
    ClaudeCode,
    ClaudeDesktop,
    Cursor,
    #[value(alias = "vs-code")]
    Vscode,
    Codex,
    Inspector,
}

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct ConnectArgs {
    /// The MCP client to configure.
    client: Client,
    /// Where clients reach the gateway, without a path; nothing is then checked against the cluster. By default the
    /// address of the tenant's catalogue, of its login provider, its custom domain, or a node.
    #[arg(long, value_name = "URL", value_parser = origin)]
    address: Option<String>,
    /// The tenant; your own by default. The client's key must be one of this tenant.
    #[arg(long, value_parser = |id: &str| TenantId::new(id).map(|_| id.to_owned()).map_err(|why| why.to_string()))]
    tenant: Option<String>,
    /// A virtual server, instead of all tools of the tenant.
    #[arg(long, value_parser = |id: &str| UpstreamId::new(id).map(|_| id.to_owned()).map_err(|why| why.to_string()))]
    server: Option<String>,
    /// The person logs in with a browser, and needs no API key.
    #[arg(long)]
    login: bool,
}

/// The result is pasted into shells, so it contains no character that closes a quoted string.
fn origin(text: &str) -> Result<String, String> {
    let url = Url::parse(text).ok().filter(|url| ["http", "https"].contains(&url.scheme()));
    let bare = url.and_then(|url| {
        Some(url.origin().ascii_serialization()).filter(|bare| url.as_str() == format!("{bare}/"))
    });
    bare.filter(|bare| bare.chars().all(|one| one.is_ascii_alphanumeric() || ":/._-[]".contains(one)))
        .ok_or_else(|| "expected an address without a path, as https://mcp.example.com".to_owned())
}

pub(super) async fn run(
    connection: &Connection,
    output: Output,
    mut args: ConnectArgs,
) -> anyhow::Result<()> {
    if args.address.is_none() || (args.login && args.tenant.is_none()) {
        let session = Session::open(connection, output).await?;
        if args.tenant.is_none() {
            args.tenant =
                Some(session.principals().who_am_i(pb::WhoAmIRequest::default()).await?.into_inner().tenant);
        }
        if args.address.is_none() {
            let known = known_address(connection, &session, &args).await?;
            args.address = Some(
                origin(&known).ok().with_context(|| format!("{known:?} is no address: give --address"))?,
            );
        }
    }
    let (url, name) = (args.url(), args.server.as_deref().unwrap_or("only1mcp"));
    let (block, advice) = (args.client.block(name, &url, args.login), args.client.advice(args.login));
    let printer = Printer::new(output);
    if printer.is_table() {
        eprintln!("{advice}\n");
    }
    printer.done(&block, &json!({"name": name, "url": url, "advice": advice, "block": block}))
}

impl ConnectArgs {
    /// A key identifies its tenant. The tenant's URL would offer a login to a client whose key is wrong.
    fn url(&self) -> String {
        let tenant = self.tenant.as_ref().filter(|_| self.login).map(|id| format!("/t/{id}"));
        let server = self.server.as_ref().map(|id| format!("/s/{id}"));
        [self.address.clone(), tenant, server].into_iter().flatten().collect::<String>() + "/mcp"
    }
}

/// `None` for what the caller may not read, or an older cluster does not have.
fn readable<T>(answer: Result<T, Status>) -> Result<Option<T>, Status> {
    match answer {
        Err(status) if error::code(&status).eq_ignore_ascii_case(Reason::TenantUnknown.code()) => Err(status),
        Err(status) if matches!(status.code(), Code::PermissionDenied | Code::InvalidArgument) => Ok(None),
        answer => answer.map(Some),
    }
}

async fn list(session: &Session, kind: &str, tenant: &str) -> Result<Option<Vec<Value>>, Status> {
    let value =
        |known: &pb::KnownRecord| Some(to_value(known.record.as_ref()?, SecretPlaceholder::Nothing)?.1);
    Ok(readable(records::list(session, kind, tenant).await)?
        .map(|all| all.iter().filter_map(value).collect()))
}

fn text<'r>(record: &'r Value, field: &str) -> Option<&'r str> {
    record.get(field)?.as_str().filter(|text| !text.is_empty())
}

async fn known_address(
    connection: &Connection,
    session: &Session,
    args: &ConnectArgs,
) -> anyhow::Result<String> {
    let tenant = args.tenant.as_deref().unwrap_or_default();
    let request = pb::GetTenantRequest { consistency: session.consistency(), tenant: tenant.to_owned() };
    let record = readable(session.tenants().get_tenant(request).await)?;
    let catalogues = list(session, "catalogue", tenant).await?;
    if let (Some(id), Some(catalogues)) = (&args.server, &catalogues)
        && let Some(servers) = list(session, "virtual_server", tenant).await?
    {
        let published = catalogues.iter().filter_map(|one| one.get("published")?.as_array()).flatten();
        let exists = servers.iter().filter_map(|one| one.get("id")).chain(published).any(|known| known == id);
        ensure!(
            exists,
            "{tenant} has no virtual server {id}: see `ctl get virtual_servers --tenant {tenant}`"
        );
    }
    let providers = list(session, "provider", tenant).await?;
    let in_browser =
        |one: &&Value| one.get("enabled") != Some(&false.into()) && text(one, "type") != Some("tokens");
    let of_provider = providers.iter().flatten().filter(in_browser).find_map(|one| text(one, "address"));
    ensure!(
        !args.login || providers.is_none() || of_provider.is_some(),
        "{tenant} has no login provider: leave --login out, or give --tenant or --address"
    );
    let of_catalogue = catalogues.iter().flatten().find_map(|one| text(one, "address"));
    // A login works at its provider's address only.
    if let Some(address) = of_provider.filter(|_| args.login).or(of_catalogue).or(of_provider) {
        return Ok(address.to_owned());
    }
    match record.and_then(|answer| answer.into_inner().record?.tenant?.custom_domain) {
        Some(domain) => Ok(format!("https://{domain}")),
        None => node_address(connection, session).await,
    }
}

async fn node_address(connection: &Connection, session: &Session) -> anyhow::Result<String> {
    let status = readable(session.cluster().status(pb::StatusRequest {}).await)?;
    let is_any = |address: &str, starts: &[&str]| starts.iter().any(|start| address.starts_with(start));
    let mut members = status.into_iter().flat_map(|status| status.into_inner().members);
    let member =
        members.find(|one| one.role != "removed" && !is_any(&one.http_address, &["0.0.0.0:", "[::]:"]));
    let address = member
        .context("the cluster shows you no address for clients: give --address https://HOST")?
        .http_address;
    eprintln!("warning: {address} is one node; --address names a load balancer");
    // Members do not record their scheme. Plain HTTP is never suggested beyond loopback.
    let secure = format!("https://{address}");
    let is_plain = is_any(&address, &["127.0.0.1:", "[::1]:", "localhost:"])
        && !matches!(timeout(session.timeout, connection.stream(&secure, true)).await, Ok(Ok(_)));
    Ok(if is_plain { format!("http://{address}") } else { secure })
}

impl Client {
    fn advice(self, login: bool) -> String {
        let place = match self {
            Self::ClaudeCode | Self::Inspector => "Run this command.",
            Self::ClaudeDesktop => "Add this to claude_desktop_config.json; it needs Node.js.",
            Self::Cursor => "Add this to ~/.cursor/mcp.json.",
            Self::Vscode => "Add this to .vscode/mcp.json.",
            Self::Codex => "Add this to ~/.codex/config.toml.",
        };
        let then = match (self, login) {
            (Self::ClaudeCode, true) => "Then log in with /mcp in Claude Code.",
            (Self::Codex, true) => "Then run `codex mcp login` with the server's name.",
            (_, true) => "The client opens a browser for the login.",
            (Self::ClaudeDesktop, false) => "Replace YOUR-KEY with your API key.",
            (Self::Vscode, false) => "VS Code asks for your API key once.",
            (_, false) => "Start the client with its own API key in ONLY1MCP_KEY, not an administrator's.",
        };
        format!("{place} {then}")
    }

    fn block(self, name: &str, url: &str, login: bool) -> String {
        let keyed = |text| if login { "" } else { text };
        let file = match (self, login) {
            (Self::ClaudeCode, _) => {
                // In single quotes, so that Claude Code stores the variable's name.
                let key = keyed(" --header 'Authorization: Bearer ${ONLY1MCP_KEY}'");
                return format!("claude mcp add --scope user --transport http {name} '{url}'{key}");
            }
            (Self::Inspector, _) => {
                let key = keyed(" --header \"X-API-Key: $ONLY1MCP_KEY\"");
                return format!(
                    "npx @modelcontextprotocol/inspector --cli '{url}' --transport http --method tools/list{key}"
                );
            }
            (Self::Codex, _) => {
                let key = keyed("\nbearer_token_env_var = \"ONLY1MCP_KEY\"");
                return format!("[mcp_servers.{name}]\nurl = \"{url}\"{key}");
            }
            (Self::ClaudeDesktop, true) => {
                json!({"mcpServers": {name: {"command": "npx", "args": ["-y", "mcp-remote", url]}}})
            }
            (Self::ClaudeDesktop, false) => json!({"mcpServers": {name: {
                "command": "npx",
                "args": ["-y", "mcp-remote", url, "--header", "X-API-Key:${ONLY1MCP_KEY}"],
                "env": {"ONLY1MCP_KEY": "YOUR-KEY"},
            }}}),
            (Self::Cursor, true) => json!({"mcpServers": {name: {"url": url}}}),
            (Self::Cursor, false) => {
                json!({"mcpServers": {name: {"url": url, "headers": {"Authorization": "Bearer ${env:ONLY1MCP_KEY}"}}}})
            }
            (Self::Vscode, true) => json!({"servers": {name: {"type": "http", "url": url}}}),
            (Self::Vscode, false) => json!({
                "inputs": [{"type": "promptString", "id": "only1mcp", "description": "API key", "password": true}],
                "servers": {name: {"type": "http", "url": url, "headers": {"Authorization": "Bearer ${input:only1mcp}"}}},
            }),
        };
        format!("{file:#}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_an_origin_that_is_safe_to_paste() {
        assert_eq!(origin("https://MCP.example:443/").unwrap(), "https://mcp.example");
        assert_eq!(origin("http://[::1]:7400").unwrap(), "http://[::1]:7400");
        for bad in ["a.example", "ftp://a", "https://a/mcp", "https://me:key@a", "https://a?b", "https://a'b"]
        {
            assert!(origin(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_login_names_the_tenant_and_no_key() {
        for &client in Client::value_variants() {
            for (login, url) in [(true, "https://a/t/acme/s/desk/mcp"), (false, "https://a/s/desk/mcp")] {
                let [address, tenant, server] =
                    ["https://a", "acme", "desk"].map(|text| Some(text.to_owned()));
                let block = client.block(
                    "desk",
                    &ConnectArgs { client, address, tenant, server, login }.url(),
                    login,
                );
                assert!(block.contains(url) && block.to_lowercase().contains("key") != login, "{block}");
            }
        }
    }
}
