//! Assembles the gateway and the model proxy from the same parts as `only1mcp serve`.

use std::path::PathBuf;
use std::sync::Arc;

use axum::http::{Request, Response};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_cluster::{Background, NoEncryption, SecretReport, SecretsPort};
use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_domain::ids::{NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::{AnyRecord, EncryptedSlot, Upstream};
use only1mcp_domain::secret_reference::Reference;
use only1mcp_enforcer::Enforcer;
use only1mcp_gateway::{Config, Gateway};
use only1mcp_identity::{Fetch, OwnTokens, Tokens};
use only1mcp_login::{HttpClients, Logins};
use only1mcp_models::ModelProxy;
use only1mcp_ports::{ConsensusPort, GatewayPort, LoginCluster, PeerHomes, Processes};
use only1mcp_proto::peer;
use only1mcp_recordings::{Host, Options, Peers, Recorder};
use only1mcp_sandbox::Layout;

use super::provider::SimProvider;
use super::watched_port::WatchedPort;
use crate::node::SimHost;

/// Shorter than the scenario's partitions.
const SEAL_MS_MAX: u64 = 1_500;

pub fn start(host: &Arc<SimHost>, handle: &Handle, enforcer: &Arc<Enforcer>) -> ModelProxy {
    let (cluster, personal, absent) =
        (ConsensusPort::new(handle.clone()), Arc::new(NoEncryption), Arc::new(Absent));
    let (tokens, own) = (Arc::new(Tokens::new(absent.clone())), Arc::new(OwnTokens::default()));
    let login = LoginCluster {
        enforcer: enforcer.clone(),
        cluster: cluster.clone(),
        personal: personal.clone(),
        secrets: absent.clone(),
    };
    let clients =
        HttpClients { providers: absent.clone(), upstreams: absent.clone(), untrusted: absent.clone() };
    let logins = Logins::new(Arc::new(login), clients, (own.clone(), tokens.clone()));
    let options = Options {
        process: 0,
        bytes_max: 0,
        tenant_bytes_max: 0,
        background: Background::default(),
        without_secrets: |_| None,
    };
    let recorder = Recorder::new(options, Arc::new(host.disk.segments()), absent.clone(), absent.clone());
    let layout = Layout { protected: Vec::new(), homes: PathBuf::new(), user_home: None };
    let processes = Arc::new(Processes::new(layout, Vec::new(), Vec::new()));
    let port = GatewayPort::new(
        enforcer.clone(),
        cluster,
        (personal, absent),
        (tokens, own),
        logins,
        recorder,
        processes,
    );
    let (port, config) = (Arc::new(port), Config { seal_ms_max: SEAL_MS_MAX, ..Config::default() });
    let gateway = Gateway::new(port.clone(), Arc::new(PeerHomes::new(handle.clone())), config);
    let watched = Arc::new(WatchedPort { inner: port, host: host.clone() });
    ModelProxy::with_transport(Arc::new(gateway.handle()), watched, Box::new(SimProvider(host.clone())))
}

/// What no world has: identity providers, secret managers and recordings.
struct Absent;

impl Fetch for Absent {
    fn send(&self, _: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        Box::pin(async { Err("identity providers are not simulated".to_owned()) })
    }
}

impl SecretsPort for Absent {
    fn check(&self, _: &TenantId, _: &Reference) -> Result<(), String> {
        Err("secret managers are not simulated".to_owned())
    }

    fn with_values(&self, state: &Arc<State>) -> Arc<State> {
        state.clone()
    }

    fn upstream(&self, upstream: Arc<Upstream>) -> Arc<Upstream> {
        upstream
    }

    fn generation(&self) -> u64 {
        0
    }

    fn settle(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn read_once(&self, record: AnyRecord) -> BoxFuture<'_, AnyRecord> {
        Box::pin(async { record })
    }

    fn report(&self, _: &TenantId) -> SecretReport {
        SecretReport { prefixes: Vec::new(), references: Vec::new(), unreadable_upstreams: Vec::new() }
    }
}

impl Host for Absent {
    fn state(&self) -> Arc<State> {
        Arc::default()
    }

    fn encrypt(&self, _: &(TenantId, PrincipalId), _: &[(&str, &str)]) -> Option<EncryptedSlot> {
        None
    }

    fn has_disk_space(&self) -> bool {
        false
    }

    fn alarm(&self, _: String) {}
}

impl Peers for Absent {
    fn others(&self) -> Vec<NodeId> {
        Vec::new()
    }

    fn list(
        &self,
        _: NodeId,
        _: Option<peer::RecordingCursor>,
    ) -> BoxFuture<'_, Option<peer::ListRecordingFilesResponse>> {
        Box::pin(async { None })
    }

    fn fetch(&self, _: NodeId, _: Bytes) -> BoxFuture<'_, Option<peer::FetchRecordingFileResponse>> {
        Box::pin(async { None })
    }

    fn find(&self, _: NodeId, _: peer::RecordingName) -> BoxFuture<'_, Option<peer::FindRecordingResponse>> {
        Box::pin(async { None })
    }
}
