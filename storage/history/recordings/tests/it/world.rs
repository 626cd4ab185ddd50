//! Members that share one state and one personal key.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_cluster::{Background, RecordedText, RecordingSearch};
use only1mcp_domain::State;
use only1mcp_domain::activity::Admission;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::{CallId, Digest, NodeId, PrincipalId, SubjectKeyId, TenantId};
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_domain::model::{CallPart, ClusterSettings, EncryptedSlot, SlotPart};
use only1mcp_domain::state::{Cluster, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_keys::{new_subject_key, open_slot, seal_slot};
use only1mcp_proto::{log, model, peer};
use only1mcp_recordings::{Host, Options, Peers, Recorder};
use only1mcp_storage::{Key32, MemDisk, MemOptions, Segments as _};
use parking_lot::Mutex;
use tokio::task::JoinHandle;

/// A principal for whom no node has a key.
pub const KEYLESS: &str = "keyless";

pub struct World {
    state: Mutex<Arc<State>>,
    key: (SubjectKeyId, Key32),
    /// `None` for a member that is down.
    members: Mutex<BTreeMap<NodeId, Option<Arc<Recorder>>>>,
    processes: AtomicU64,
    pub is_disk_low: AtomicBool,
    pub alarms: Mutex<Vec<String>>,
}

pub struct Member {
    id: NodeId,
    world: Arc<World>,
    pub disk: MemDisk,
    pub recorder: Arc<Recorder>,
    task: JoinHandle<()>,
}

impl World {
    pub fn new() -> Arc<Self> {
        let settings = ClusterSettings { feature_level: RELEASE_36, ..ClusterSettings::new("test") };
        let cluster = Cluster {
            id: Digest::default(),
            settings: Versioned { revision: 1, value: settings },
            key_hash_key: Secret32([1; 32]),
            session_key: Secret32([2; 32]),
            next_node: NodeId(9),
            epoch: 1,
            former_nodes: BTreeMap::new(),
            archive_keys: Default::default(),
            default_tier: None,
        };
        Arc::new(Self {
            state: Mutex::new(Arc::new(State { cluster: Some(cluster), ..State::default() })),
            key: new_subject_key().unwrap(),
            members: Mutex::default(),
            processes: AtomicU64::new(1),
            is_disk_low: AtomicBool::new(false),
            alarms: Mutex::default(),
        })
    }

    pub fn change(&self, change: impl FnOnce(&mut State)) {
        change(Arc::make_mut(&mut *self.state.lock()));
    }

    pub fn start(self: &Arc<Self>, id: u64) -> Member {
        self.start_on(id, MemDisk::new(MemOptions::default()), (u64::MAX, u64::MAX))
    }

    pub fn start_on(
        self: &Arc<Self>,
        id: u64,
        disk: MemDisk,
        (bytes_max, tenant_bytes_max): (u64, u64),
    ) -> Member {
        let (id, process) = (NodeId(id), self.processes.fetch_add(1, Ordering::Relaxed));
        let options = Options {
            process,
            bytes_max,
            tenant_bytes_max,
            background: Background::default(),
            without_secrets: |_| None,
        };
        let ports = Arc::new(Ports { id, world: self.clone() });
        let recorder = Recorder::new(options, Arc::new(disk.segments()), ports.clone(), ports);
        self.members.lock().insert(id, Some(recorder.clone()));
        Member { id, world: self.clone(), disk, task: tokio::spawn(recorder.clone().run()), recorder }
    }

    pub fn remove(&self, id: u64) {
        self.members.lock().remove(&NodeId(id));
    }

    fn running(&self, node: NodeId) -> Option<Arc<Recorder>> {
        self.members.lock().get(&node).cloned().flatten()
    }
}

/// Lets the background work of a minute happen.
pub async fn settle() {
    tokio::time::sleep(Duration::from_secs(60)).await;
}

/// The admission of call `number`, whose arguments are recorded up to 1 MiB.
pub fn admission(number: u8, (tenant, principal): (&str, &str), expires_at_ms: u64) -> Admission {
    let arguments = Some(model::PartPlan { expires_at_ms, bytes_max: 1 << 20 });
    let wire = log::Admission {
        call: vec![number; 16].into(),
        caller: Some(log::Caller {
            tenant: tenant.into(),
            principal: principal.into(),
            ..Default::default()
        }),
        tenant: tenant.into(),
        kind: log::ItemKind::Tool.into(),
        upstream: "mail".into(),
        argument_digest: vec![0; 32].into(),
        decision: vec![0; 16].into(),
        grant: "g".into(),
        mode: model::SealMode::Sealed.into(),
        observed_at_ms: u64::from(number),
        recording: Some(model::RecordingPlan { arguments, result: None }),
        ..Default::default()
    };
    wire.try_into().unwrap()
}

impl Member {
    /// Records a call by Ann that never expires.
    pub fn record(&self, number: u8, text: &str) {
        self.recorder.record(&admission(number, ("acme", "ann"), u64::MAX), CallPart::Arguments, text, false);
    }

    pub async fn read(&self, number: u8) -> Result<RecordedText, RecordingSearch> {
        let call = CallId([number; 16]);
        match self.recorder.find(call, TimestampMs(u64::from(number)), CallPart::Arguments).await {
            RecordingSearch::Found(slot) => {
                let fields = open_slot(&self.world.key.1, SlotPart::Secrets, &slot).unwrap();
                Ok(RecordedText::from_fields(call, CallPart::Arguments, fields).unwrap())
            }
            other => Err(other),
        }
    }

    pub fn files(&self) -> Vec<Digest> {
        self.disk.segments().addresses().unwrap()
    }

    /// Ends the process without warning, and returns its disk.
    pub fn kill(self) -> MemDisk {
        self.task.abort();
        self.world.members.lock().insert(self.id, None);
        self.disk
    }
}

struct Ports {
    id: NodeId,
    world: Arc<World>,
}

impl Host for Ports {
    fn state(&self) -> Arc<State> {
        self.world.state.lock().clone()
    }

    fn encrypt(&self, person: &(TenantId, PrincipalId), fields: &[(&str, &str)]) -> Option<EncryptedSlot> {
        let (id, key) = &self.world.key;
        (person.1.as_str() != KEYLESS).then(|| seal_slot((*id, key), SlotPart::Secrets, fields).unwrap())
    }

    fn has_disk_space(&self) -> bool {
        !self.world.is_disk_low.load(Ordering::Relaxed)
    }

    fn alarm(&self, text: String) {
        self.world.alarms.lock().push(text);
    }
}

impl Peers for Ports {
    fn others(&self) -> Vec<NodeId> {
        self.world.members.lock().keys().copied().filter(|node| *node != self.id).collect()
    }

    fn list(
        &self,
        node: NodeId,
        after: Option<peer::RecordingCursor>,
    ) -> BoxFuture<'_, Option<peer::ListRecordingFilesResponse>> {
        Box::pin(async move { self.world.running(node)?.list_files(after).await.ok() })
    }

    fn fetch(&self, node: NodeId, name: Bytes) -> BoxFuture<'_, Option<peer::FetchRecordingFileResponse>> {
        Box::pin(async move { self.world.running(node)?.fetch_file(&name).await.ok() })
    }

    fn find(
        &self,
        node: NodeId,
        wanted: peer::RecordingName,
    ) -> BoxFuture<'_, Option<peer::FindRecordingResponse>> {
        Box::pin(async move { self.world.running(node)?.find_here(wanted).await.ok() })
    }
}
