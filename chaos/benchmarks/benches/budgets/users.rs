//! Creates many principals in one tenant, each with its own key and MCP session.

use std::path::Path;

use only1mcp_node::ctl::{Api, Connection};
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::principals_client::PrincipalsClient;
use only1mcp_proto::admin::roles_client::RolesClient;
use only1mcp_proto::model;
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep};

use crate::common::cluster::Cluster;
use crate::common::load::{Client, Target};

/// The number of principals that are created at one time.
const WORKERS: usize = 32;
const ROLE: &str = "caller";
/// How often to try whether a node knows a new key.
const KEY_ATTEMPTS: usize = 1_000;
const RETRY_PAUSE: Duration = Duration::from_millis(20);

pub async fn make(cluster: &Cluster, tenant: &str, count: usize) -> Vec<Target> {
    cluster.ctl(&["role", "put", ROLE, "--tenant", tenant, "--permission", "ToolAll"]);
    cluster.ctl(&["tenant", "update", tenant, "--quota", "max_users=unlimited"]);
    let text = |name: &str| cluster.about[name].as_str().unwrap().to_owned();
    let endpoint = cluster.about["nodes"][0]["admin_url"].as_str().unwrap();
    let api = Connection::with_key(endpoint, Path::new(&text("ca")), &text("root_key")).api().await.unwrap();
    let mut workers = JoinSet::new();
    for worker in 0..WORKERS {
        let (api, tenant, addresses) = (api.clone(), tenant.to_owned(), cluster.addresses.clone());
        workers.spawn(async move {
            let mut made = Vec::new();
            for number in (worker..count).step_by(WORKERS) {
                let key = Some(principal(&api, &tenant, &format!("user-{number}")).await);
                let address = addresses[number % addresses.len()];
                let mut target = Target { key, ..Target::new(address, "bench__echo") };
                target.session = Some(session(&target).await);
                made.push(target);
            }
            made
        });
    }
    workers.join_all().await.into_iter().flatten().collect()
}

/// Opens an MCP session. The key was created through another node, so this one may not know it yet.
async fn session(target: &Target) -> String {
    for _ in 0..KEY_ATTEMPTS {
        match Client::connect(target.clone()).await.initialize().await {
            Err(text) if text.contains("key_unknown") => sleep(RETRY_PAUSE).await,
            session => return session.unwrap().unwrap(),
        }
    }
    panic!("the key of a user did not come to {}", target.address)
}

/// Creates a service account that may call every tool, and returns its key.
async fn principal(api: &Api, tenant: &str, id: &str) -> String {
    let mut principals = PrincipalsClient::new(api.clone());
    let principal = model::Principal {
        tenant: tenant.to_owned(),
        id: id.to_owned(),
        kind: model::PrincipalKind::Service.into(),
        enabled: true,
        ..model::Principal::default()
    };
    let request = pb::CreatePrincipalRequest { options: None, principal: Some(principal) };
    principals.create_principal(request).await.unwrap();
    let (tenant, principal, role) = (tenant.to_owned(), id.to_owned(), ROLE.to_owned());
    let grant =
        model::Grant { tenant: tenant.clone(), principal: principal.clone(), role, ..Default::default() };
    let request = pb::CreateGrantRequest { options: None, grant: Some(grant) };
    RolesClient::new(api.clone()).create_grant(request).await.unwrap();
    let request = pb::CreateKeyRequest { tenant, principal, ..Default::default() };
    principals.create_key(request).await.unwrap().into_inner().key
}
