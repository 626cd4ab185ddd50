//! The first records of a development cluster: upstreams, two tenants, and a key for each built-in role.

use anyhow::{Context as _, ensure};
use only1mcp_domain::model::{Quota, ResourceQuotas, TenantTier};
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::cluster_client::ClusterClient;
use only1mcp_proto::admin::principals_client::PrincipalsClient;
use only1mcp_proto::admin::records_client::RecordsClient;
use only1mcp_proto::admin::roles_client::RolesClient;
use only1mcp_proto::admin::tenants_client::TenantsClient;
use only1mcp_proto::admin::upstreams_client::UpstreamsClient;
use only1mcp_proto::model;
use tokio::time::{Duration, Instant, sleep};
use tonic::{Code, Status};

use crate::ctl::{Api, Connection};
use crate::demo;
use crate::dev::Cluster;
use crate::dev::summary::{DevKeys, DevTenant};

const WAIT_MAX: Duration = Duration::from_secs(20);
pub const TENANTS: [&str; 2] = ["acme", "globex"];
const OWN_KEYS: u32 = 5;

/// `--upstream NAME=…`.
pub struct NamedUpstream {
    name: String,
    transport: model::transport::Kind,
}

pub fn parse_upstreams(texts: &[String]) -> anyhow::Result<Vec<NamedUpstream>> {
    texts.iter().map(|text| parse_upstream(text)).collect()
}

fn parse_upstream(text: &str) -> anyhow::Result<NamedUpstream> {
    let (name, what) =
        text.split_once('=').with_context(|| format!("--upstream {text}: give NAME=URL-or-command"))?;
    only1mcp_domain::ids::UpstreamId::new(name).with_context(|| format!("--upstream {text}"))?;
    let transport = if what.starts_with("http://") || what.starts_with("https://") {
        model::transport::Kind::Http(model::HttpTransport { url: what.to_owned() })
    } else {
        let words = shlex::split(what).with_context(|| {
            format!("--upstream {text}: a quote is not closed, or a backslash ends the command")
        })?;
        let mut words = words.into_iter();
        let command = words.next().filter(|command| !command.is_empty());
        let command = command.with_context(|| format!("--upstream {text}: the command is empty"))?;
        model::transport::Kind::Stdio(model::StdioTransport {
            command,
            args: words.collect(),
            env: Vec::new(),
        })
    };
    Ok(NamedUpstream { name: name.to_owned(), transport })
}

pub(super) async fn api(cluster: &Cluster, index: usize) -> anyhow::Result<Api> {
    let endpoint = cluster.node(index)?.file.admin_url.clone();
    Connection::with_key(&endpoint, &cluster.ca, &cluster.saved_keys.root_key).api().await
}

pub async fn join_token(cluster: &Cluster) -> anyhow::Result<String> {
    // The node has just formed the cluster, and opens its admin port in a moment.
    let until = Instant::now() + WAIT_MAX;
    loop {
        let made = async {
            let mut client = ClusterClient::new(api(cluster, 0).await?);
            let made = client.create_join_token(pb::CreateJoinTokenRequest::default()).await?;
            anyhow::Ok(made.into_inner().token)
        };
        match made.await {
            Ok(token) => return Ok(token),
            Err(error) if Instant::now() >= until => return Err(error.context("cannot create a join token")),
            Err(_) => sleep(Duration::from_millis(20)).await,
        }
    }
}

/// Id of the leader, as the node at `index` sees it.
pub async fn leader(cluster: &Cluster, index: usize) -> anyhow::Result<Option<u64>> {
    let mut client = ClusterClient::new(api(cluster, index).await?);
    Ok(client.status(pb::StatusRequest {}).await?.into_inner().leader)
}

/// Returns once the node of that name is registered.
pub async fn wait_for_member(cluster: &Cluster, name: &str) -> anyhow::Result<()> {
    let until = cluster.ready_deadline();
    let mut client = ClusterClient::new(api(cluster, 0).await?);
    loop {
        let status = client.status(pb::StatusRequest {}).await?.into_inner();
        if status.members.iter().any(|member| member.name == name) {
            return Ok(());
        }
        ensure!(Instant::now() < until, "{name} was not admitted; see its log");
        sleep(Duration::from_millis(20)).await;
    }
}

/// Returns once every node is a voter, so that any one may be killed.
pub async fn wait_for_voters(cluster: &Cluster) -> anyhow::Result<()> {
    let until = cluster.ready_deadline();
    let mut client = ClusterClient::new(api(cluster, 0).await?);
    loop {
        let status = client.status(pb::StatusRequest {}).await?.into_inner();
        if status.members.iter().filter(|member| member.role == "voter").count() == cluster.nodes.len() {
            return Ok(());
        }
        ensure!(Instant::now() < until, "not every node became a voter");
        sleep(Duration::from_millis(20)).await;
    }
}

/// Registers the demo server and those of the command line, for all tenants.
pub async fn upstreams(cluster: &Cluster, demo_port: u16, named: &[NamedUpstream]) -> anyhow::Result<()> {
    let mut client = UpstreamsClient::new(api(cluster, 0).await?);
    let demo = NamedUpstream {
        name: "demo".to_owned(),
        transport: model::transport::Kind::Http(model::HttpTransport {
            url: format!("http://127.0.0.1:{demo_port}{}", demo::DEMO_PATH),
        }),
    };
    for upstream in std::iter::once(&demo).chain(named) {
        let is_process = matches!(upstream.transport, model::transport::Kind::Stdio(_));
        let sandbox = if is_process { stored_sandbox(&mut client, &upstream.name).await? } else { None };
        let record = model::Upstream {
            tenant: "system".to_owned(),
            id: upstream.name.clone(),
            description: "registered by only1mcp dev".to_owned(),
            transport: Some(model::Transport { kind: Some(upstream.transport.clone()) }),
            session_mode: model::SessionMode::PerSession.into(),
            enabled: true,
            sandbox,
            ..model::Upstream::default()
        };
        client.put_upstream(pb::PutUpstreamRequest { options: None, upstream: Some(record) }).await?;
    }
    Ok(())
}

/// Returns the sandbox from an earlier start. It stays, because the command line of `dev` cannot set one.
async fn stored_sandbox(
    client: &mut UpstreamsClient<Api>,
    id: &str,
) -> Result<Option<Box<model::Sandbox>>, Status> {
    let request =
        pb::GetUpstreamRequest { tenant: "system".to_owned(), upstream: id.to_owned(), ..Default::default() };
    match client.get_upstream(request).await {
        Ok(answer) => Ok(answer.into_inner().record.and_then(|record| record.upstream?.sandbox)),
        Err(status) if status.code() == Code::NotFound => Ok(None),
        Err(status) => Err(status),
    }
}

/// Enables login to the first tenant for the demo provider's users, and lets them create their own keys.
pub async fn people(cluster: &Cluster, demo_port: u16) -> anyhow::Result<()> {
    let text = str::to_owned;
    let provider = model::Provider {
        tenant: text(TENANTS[0]),
        id: text("example"),
        title: text("the example company"),
        issuer: format!("http://127.0.0.1:{demo_port}{}", demo::PEOPLE_PATH),
        client_id: text("only1mcp"),
        address: cluster.node(0)?.file.http_url.clone(),
        roles: [(text("engineering"), text("developer")), (text("*"), text("viewer"))].into(),
        enabled: true,
        ..model::Provider::default()
    };
    create_if_missing(cluster, model::plain_record::Kind::Provider(Box::new(provider))).await?;
    let policy = model::LoginPolicy {
        tenant: text(TENANTS[0]),
        id: text("default"),
        own_keys_max: OWN_KEYS,
        ..model::LoginPolicy::default()
    };
    create_if_missing(cluster, model::plain_record::Kind::LoginPolicy(policy)).await
}

async fn create_if_missing(cluster: &Cluster, kind: model::plain_record::Kind) -> anyhow::Result<()> {
    let plain = model::PlainRecord { kind: Some(kind) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    let records = vec![pb::WantedRecord { record, only_if_missing: true, ..Default::default() }];
    let request = pb::ApplyRequest { records, ..pb::ApplyRequest::default() };
    match RecordsClient::new(api(cluster, 0).await?).apply(request).await {
        Ok(_) => Ok(()),
        // The tenant has a login policy with another id.
        Err(status) if status.code() == Code::ResourceExhausted => Ok(()),
        Err(status) => Err(status.into()),
    }
}

/// Accepts "already exists" as success, because an interrupted start may have made the record.
fn made_or_exists<T>(answer: Result<T, Status>) -> anyhow::Result<()> {
    match answer {
        Ok(_) => Ok(()),
        Err(status) if status.code() == Code::AlreadyExists => Ok(()),
        Err(status) => Err(status.into()),
    }
}

/// Makes a tenant with a key for each role. Existing records are left as they are, but the keys are always new, because
/// a key is shown only once.
pub async fn tenant(cluster: &Cluster, id: &str) -> anyhow::Result<DevTenant> {
    let api = &api(cluster, 0).await?;
    // A few large results would end a day's experiments.
    let quotas = ResourceQuotas {
        max_tokens_per_day: Quota::Unlimited,
        ..ResourceQuotas::template(TenantTier::Professional)
    };
    let record = model::Tenant {
        id: id.to_owned(),
        quotas: Some((&quotas).into()),
        name: id.to_owned(),
        tier: model::TenantTier::Professional.into(),
        seal_mode: model::SealMode::Sealed.into(),
        status: model::TenantStatus::Active.into(),
        ..model::Tenant::default()
    };
    let request = pb::CreateTenantRequest { options: None, tenant: Some(record) };
    made_or_exists(TenantsClient::new(api.clone()).create_tenant(request).await)?;
    let keys = DevKeys {
        admin: member(api, id, "admin").await?,
        developer: member(api, id, "developer").await?,
        viewer: member(api, id, "viewer").await?,
        auditor: member(api, id, "auditor").await?,
    };
    let restriction = model::ToolRestriction {
        tenant: id.to_owned(),
        id: "administrators-only".to_owned(),
        tools: "demo__admin_only".to_owned(),
        allowed_roles: vec!["admin".to_owned()],
        rate_limit: None,
        require_approval: false,
        description: "shows how a single tool is kept for one role".to_owned(),
        ..Default::default()
    };
    let request = pb::PutRestrictionRequest { options: None, restriction: Some(restriction) };
    RolesClient::new(api.clone()).put_restriction(request).await?;
    Ok(DevTenant { id: id.to_owned(), keys })
}

/// A service account named after the role it holds, and its key.
async fn member(api: &Api, tenant: &str, role: &str) -> anyhow::Result<String> {
    let mut principals = PrincipalsClient::new(api.clone());
    let principal = model::Principal {
        tenant: tenant.to_owned(),
        id: role.to_owned(),
        kind: model::PrincipalKind::Service.into(),
        display_name: format!("{role} of {tenant}"),
        enabled: true,
        ..model::Principal::default()
    };
    let request = pb::CreatePrincipalRequest { options: None, principal: Some(principal) };
    made_or_exists(principals.create_principal(request).await)?;
    let grant = model::Grant {
        tenant: tenant.to_owned(),
        principal: role.to_owned(),
        role: role.to_owned(),
        // A service account has no second factor. The waiver appears in the audit trail.
        waive_mfa: role == "auditor",
        ..model::Grant::default()
    };
    let mut roles = RolesClient::new(api.clone());
    let request = pb::ListGrantsRequest {
        tenant: tenant.to_owned(),
        principal: role.to_owned(),
        ..pb::ListGrantsRequest::default()
    };
    if roles.list_grants(request).await?.into_inner().records.is_empty() {
        roles.create_grant(pb::CreateGrantRequest { options: None, grant: Some(grant) }).await?;
    }
    let request = pb::CreateKeyRequest {
        tenant: tenant.to_owned(),
        principal: role.to_owned(),
        label: "made by only1mcp dev".to_owned(),
        ..pb::CreateKeyRequest::default()
    };
    Ok(principals.create_key(request).await?.into_inner().key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upstream_is_a_url_or_a_command() {
        let url = parse_upstream("files=http://127.0.0.1:9/mcp").unwrap();
        assert!(matches!(url.transport, model::transport::Kind::Http(_)));
        let command = parse_upstream("everything=npx -y server-everything stdio").unwrap();
        let model::transport::Kind::Stdio(stdio) = command.transport else { panic!("not a command") };
        assert_eq!((stdio.command.as_str(), stdio.args.len()), ("npx", 3));
        for bad in ["files", "=http://x", "Bad Name=x", "files=", "files=  ", "files=''"] {
            assert!(parse_upstream(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn command_is_split_like_in_a_shell() {
        let words = |text: &str| match parse_upstream(text)?.transport {
            model::transport::Kind::Stdio(stdio) => Ok([vec![stdio.command], stdio.args].concat()),
            model::transport::Kind::Http(_) => anyhow::bail!("not a command"),
        };
        let quoted = r#"x='/my servers/run' --name "a \"b\" 'c'" d\ e --empty ''"#;
        let expected = ["/my servers/run", "--name", "a \"b\" 'c'", "d e", "--empty", ""];
        assert_eq!(words(quoted).unwrap(), expected);
        for open in ["x=run 'a b", "x=run \"a", "x=run a\\"] {
            assert!(words(open).unwrap_err().to_string().contains("is not closed"), "{open}");
        }
    }
}
