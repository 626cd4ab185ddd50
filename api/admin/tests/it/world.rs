//! The test world: a formed cluster with two tenants, an API key for each tenant role, and a gRPC server on loopback.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_admin::ports::Ports;
use only1mcp_domain::command::{Actor, Command, Entry, FormCluster, RegisterNode, Secret32, Via};
use only1mcp_domain::ids::{ApiKeyId, Digest, NodeId, PrincipalId, TenantId};
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_domain::model::{ApiKey, ClusterSettings, Principal, PrincipalKind};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use pb::audit_client::AuditClient;
use pb::budgets_client::BudgetsClient;
use pb::cluster_client::ClusterClient;
use pb::costs_client::CostsClient;
use pb::decisions_client::DecisionsClient;
use pb::forecasts_client::ForecastsClient;
use pb::prices_client::PricesClient;
use pb::principals_client::PrincipalsClient;
use pb::records_client::RecordsClient;
use pb::roles_client::RolesClient;
use pb::sql_client::SqlClient;
use pb::tenants_client::TenantsClient;
use pb::upstreams_client::UpstreamsClient;
use pb::webhooks_client::WebhooksClient;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Channel, Server};
use tonic::{Request, Status};
use tonic_types::StatusExt as _;

use crate::memory::{Memory, NOW_MS, TwoZones};
use crate::memory_secrets::MemorySecrets;

pub const KEY_HASH_KEY: Secret32 = Secret32([5; 32]);

#[derive(Clone)]
pub struct Bearer(Option<String>);

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(key) = &self.0 {
            request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
        }
        Ok(request)
    }
}

pub type Api = InterceptedService<Channel, Bearer>;

pub struct World {
    pub secrets: Arc<MemorySecrets>,
    pub memory: Arc<Memory>,
    pub ports: Ports,
    pub channel: Channel,
    pub root_key: String,
    /// API keys by tenant and role, for instance `acme/viewer`.
    pub keys: BTreeMap<String, String>,
}

macro_rules! clients {
    ($($name:ident $client:ident;)*) => {
        impl World {
            $(pub fn $name(&self, key: &str) -> $client<Api> {
                $client::new(self.api(Some(key)))
            })*
        }
    };
}

clients! {
    cluster ClusterClient;
    tenants TenantsClient;
    principals PrincipalsClient;
    roles RolesClient;
    records RecordsClient;
    decisions DecisionsClient;
    upstreams UpstreamsClient;
    budgets BudgetsClient;
    webhooks WebhooksClient;
    prices PricesClient;
    costs CostsClient;
    forecasts ForecastsClient;
    sql SqlClient;
    audit AuditClient;
}

fn form(memory: &Memory) -> String {
    let system = TenantId::system();
    let root = PrincipalId::new("root").unwrap();
    let id = secret::key_id([1; 8]);
    let text = secret::format_key(&id, &[2; 32]);
    let mac = secret::mac(&KEY_HASH_KEY, secret::parse_key(&text).unwrap().1);
    let administrator = Principal {
        tenant: system.clone(),
        id: root.clone(),
        kind: PrincipalKind::Person,
        display_name: "Root".into(),
        email: String::new(),
        personal: None,
        projects: Vec::new(),
        attributes: BTreeMap::new(),
        enabled: true,
        created_at: TimestampMs(NOW_MS),
        updated_at: TimestampMs(NOW_MS),
    };
    let administrator_key = ApiKey::new(id, system.clone(), root.clone(), mac, TimestampMs(NOW_MS));
    let node = RegisterNode {
        token: None,
        name: "node-1".into(),
        peer_address: "127.0.0.1:1".into(),
        admin_address: "127.0.0.1:2".into(),
        http_address: "127.0.0.1:3".into(),
        region: "here".into(),
        zone: "a".into(),
        version: "0.1.0".into(),
    };
    let command = Command::FormCluster(FormCluster {
        cluster_id: Digest([9; 32]),
        settings: ClusterSettings { feature_level: RELEASE_36, ..ClusterSettings::new("test") },
        node,
        administrator,
        administrator_key,
        key_hash_key: KEY_HASH_KEY,
        session_key: Secret32([6; 32]),
    });
    let actor = Actor {
        tenant: system,
        principal: root,
        key: None,
        via: Via::Node(NodeId(1)),
        ip: None,
        user_agent: String::new(),
        personal: None,
        request_id: String::new(),
        conditions_met: None,
    };
    let entry = Entry {
        actor,
        command_id: None,
        request_digest: Digest::default(),
        observed_at: TimestampMs(NOW_MS),
        command,
        signature: None,
        origin: None,
    };
    memory.apply(&entry).outcome.unwrap();
    text
}

impl World {
    pub async fn new() -> Self {
        let memory = Memory::new();
        let root_key = form(&memory);
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let secrets = MemorySecrets::new(memory.clone());
        let ports = Ports {
            secrets: secrets.start_resolver("{tenant}"),
            cluster: memory.clone(),
            host: memory.clone(),
            backup: memory.clone(),
            proofs: memory.clone(),
            totals: memory.totals.clone(),
            zones: Arc::new(TwoZones),
            personal: Arc::new(only1mcp_cluster::NoEncryption),
            sinks: Arc::new(crate::no_sinks::NoSinks),
            recordings: Arc::new(crate::no_recordings::NoRecordings),
            sql: Some(Arc::new(crate::scripted_engine::ScriptedEngine)),
            trail_columns: Arc::default(),
            sql_slots: Arc::default(),
            gateway: Arc::new(crate::scripted_gateway::ScriptedGateway),
            traffic: Arc::default(),
            derived: Default::default(),
        };
        let routes = only1mcp_admin::routes(ports.clone()).unwrap();
        let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
        tokio::spawn(Server::builder().add_routes(routes).serve_with_incoming(incoming));
        let channel = Channel::from_shared(format!("http://{address}")).unwrap().connect().await.unwrap();
        let mut world = Self { memory, secrets, ports, channel, root_key, keys: BTreeMap::new() };
        for tenant in ["acme", "other"] {
            world.make_tenant(tenant).await;
        }
        world
    }

    async fn make_tenant(&mut self, tenant: &str) {
        let root = self.root_key.clone();
        let record = m::Tenant {
            id: tenant.into(),
            name: tenant.into(),
            count_tokens: Some(false),
            ..Default::default()
        };
        let request = pb::CreateTenantRequest { options: None, tenant: Some(record) };
        self.tenants(&root).create_tenant(request).await.unwrap();
        for role in ["admin", "developer", "viewer"] {
            self.make_principal(tenant, role).await;
            self.grant(tenant, role, role).await;
            let key = self.make_key(tenant, role).await;
            self.keys.insert(format!("{tenant}/{role}"), key);
        }
    }

    pub async fn make_principal(&self, tenant: &str, id: &str) {
        let principal = m::Principal {
            tenant: tenant.into(),
            id: id.into(),
            kind: m::PrincipalKind::Person.into(),
            display_name: id.into(),
            ..Default::default()
        };
        let request = pb::CreatePrincipalRequest { options: None, principal: Some(principal) };
        self.principals(&self.root_key).create_principal(request).await.unwrap();
    }

    pub async fn grant(&self, tenant: &str, principal: &str, role: &str) -> pb::CreateGrantResponse {
        let grant = m::Grant {
            tenant: tenant.into(),
            principal: principal.into(),
            role: role.into(),
            ..Default::default()
        };
        let request = pb::CreateGrantRequest { options: None, grant: Some(grant) };
        self.roles(&self.root_key).create_grant(request).await.unwrap().into_inner()
    }

    pub async fn make_key(&self, tenant: &str, principal: &str) -> String {
        let request =
            pb::CreateKeyRequest { tenant: tenant.into(), principal: principal.into(), ..Default::default() };
        self.principals(&self.root_key).create_key(request).await.unwrap().into_inner().key
    }

    /// Lets the horizon of irreversible actions follow every later jump of log time.
    pub fn confirm_clock(&self) {
        self.memory.change(|state, _| state.clock.confirmed_until = TimestampMs(u64::MAX));
    }

    pub fn key(&self, name: &str) -> &str {
        &self.keys[name]
    }

    pub fn api(&self, key: Option<&str>) -> Api {
        InterceptedService::new(self.channel.clone(), Bearer(key.map(str::to_owned)))
    }
}

/// Returns the stable code of an error.
pub fn code(status: &Status) -> String {
    status.get_error_details().error_info().map(|info| info.reason.clone()).unwrap_or_default()
}

pub fn key_id(text: &str) -> ApiKeyId {
    secret::parse_key(text).unwrap().0
}

/// Returns write options whose command id repeats one byte.
pub fn with_command_id(byte: u8) -> Option<pb::WriteOptions> {
    Some(pb::WriteOptions { command_id: vec![byte; 16].into(), ..Default::default() })
}

pub fn principal_request(options: Option<pb::WriteOptions>, id: &str) -> pb::CreatePrincipalRequest {
    let principal = m::Principal {
        tenant: "acme".into(),
        id: id.into(),
        kind: m::PrincipalKind::Person.into(),
        ..Default::default()
    };
    pb::CreatePrincipalRequest { options, principal: Some(principal) }
}
