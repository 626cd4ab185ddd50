//! A short audit trail, and its pack as a cluster of one node would sign it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead};

use only1mcp_domain::activity::{PACK_ACTION, PACK_RESOURCE};
use only1mcp_domain::audit::merkle::{self, Complete, Nodes, TreeHead, leaf};
use only1mcp_domain::audit::{
    self, AuditEvent, ChainHead, ChainedEvent, EventActor, EventKind, EventOutcome, EventResource, Severity,
    Signers,
};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{Digest, NodeId, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_packs::{Batch, Collector, Manifest, PACK_FORMAT, PROOF_FILE, PackFile, PackFiles};
use only1mcp_proofs::{Bundle, Checkpoint, Note, NoteSignature, Origin, PROOF_FORMAT, Pinned, SigningKey};

const ORIGIN: Origin = Origin { cluster: Digest([7; 32]), epoch: 1 };
pub const CLUSTER_KEY: u8 = 1;

pub fn event(at_ms: u64, tenant: &str, kind: EventKind, action: &str, resource: (&str, &str)) -> AuditEvent {
    AuditEvent {
        kind,
        severity: Severity::Info,
        tenant: TenantId::new(tenant).unwrap(),
        actor: EventActor { tenant: tenant.into(), id: "ann".into(), via: "key:k1".into() },
        impersonator: None,
        action: action.into(),
        resource: EventResource { kind: resource.0.into(), id: resource.1.into() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: None,
        node: NodeId(1),
        observed_at: TimestampMs(at_ms),
        log_time: TimestampMs(at_ms),
        request_id: String::new(),
        session_id: String::new(),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: vec![("grant".into(), "g1".into()), ("seal_mode".into(), "journaled".into())],
        personal: Vec::new(),
        signature: None,
    }
}

/// The period has the events 2 to 6. Event 3 is another tenant's.
pub fn trail() -> Vec<AuditEvent> {
    let call =
        |at_ms, tenant| event(at_ms, tenant, EventKind::AccessGranted, "tools/call", ("tool", "demo__echo"));
    vec![
        call(999, "acme"),
        call(1_000, "acme"),
        call(1_100, "other"),
        event(1_200, "acme", EventKind::AccessDenied, "tools/call", ("tool", "=cmd()\n9,forged")),
        event(1_300, "system", EventKind::BackupRestored, "cluster.restore", ("cluster", "")),
        call(1_999, "acme"),
        call(2_000, "acme"),
    ]
}

pub fn chain(events: &[AuditEvent]) -> Vec<ChainedEvent> {
    let mut head = ChainHead::default();
    events.iter().map(|event| head.append(audit::encode(event))).collect()
}

struct Tree(Complete);

impl Nodes for Tree {
    type Error = ();

    fn node(&mut self, level: u32, index: u64) -> Result<Digest, ()> {
        self.0.get(level, index).ok_or(())
    }
}

/// Returns the tree of a chain, and its checkpoint.
fn checkpoint(chain: &[ChainedEvent], key: u8) -> (Tree, String) {
    let (mut tree, size) = (Tree(Complete::default()), chain.len() as u64);
    chain.iter().for_each(|event| tree.0.push(leaf(event.index, event.digest)));
    let head = TreeHead { size, root: merkle::root(&mut tree, size).unwrap() };
    let text = Checkpoint { origin: ORIGIN, tree: head, chain: chain.last().unwrap().hash }.text();
    let signatures =
        vec![NoteSignature::ed25519(&ORIGIN.to_string(), &SigningKey::from_seed([key; 32]), &text)];
    (tree, Note { text, signatures }.to_string())
}

pub fn pinned() -> Pinned {
    let key = SigningKey::from_seed([CLUSTER_KEY; 32]).public();
    Pinned { origin: ORIGIN, index: 0, signers: Signers([(NodeId(1), Some(key))].into()) }
}

#[derive(Clone)]
pub struct Sample {
    pub manifest: Manifest,
    pub files: BTreeMap<String, String>,
}

impl Sample {
    /// Returns the signed pack of the events in `first_index..=6`.
    pub fn new(first_index: u64) -> Self {
        let mut events = chain(&trail());
        let mut manifest = Manifest {
            format: PACK_FORMAT.into(),
            tenant: "acme".into(),
            from_ms: 1_000,
            to_ms: 2_000,
            created_ms: 2_000,
            first_index,
            last_index: 6,
            checkpoint: checkpoint(&events, CLUSTER_KEY).1,
            has_calls: true,
            ..Manifest::default()
        };
        events.retain(|event| (first_index..=6).contains(&event.index.0));
        let mut collector = Collector::new(&manifest);
        for batch in events.chunks(2) {
            assert!(collector.push(Batch::of(&manifest, batch, |_| None)).is_empty());
        }
        let (_, files) = collector.finish(&mut manifest);
        let mut sample = Self { manifest, files: BTreeMap::new() };
        files.into_iter().for_each(|file| sample.put(file));
        sample.sign(CLUSTER_KEY, PACK_ACTION);
        sample
    }

    pub fn put(&mut self, file: PackFile) {
        self.files.insert(file.name, String::from_utf8(file.content).unwrap());
    }

    /// Writes the manifest with the hashes of the tables as they are now.
    pub fn write_manifest(&mut self) {
        let tables = self.files.iter().filter(|(name, _)| name.ends_with(".csv"));
        let tables =
            tables.map(|(name, text)| PackFile { name: name.clone(), content: text.clone().into_bytes() });
        self.manifest.files = tables.map(|file| file.entry()).collect();
        self.put(self.manifest.file());
    }

    /// Writes the manifest, and the proof of an event with its hash.
    pub fn sign(&mut self, key: u8, action: &str) {
        self.write_manifest();
        let (mut events, hash) = (trail(), self.manifest.file().entry().sha256);
        events.push(event(3_000, "acme", EventKind::AuditLogExport, action, (PACK_RESOURCE, &hash)));
        let chain = chain(&events);
        let ((mut tree, checkpoint), last) = (checkpoint(&chain, key), &chain[7]);
        let proof = Bundle {
            format: PROOF_FORMAT.into(),
            index: 8,
            previous: chain[6].hash.to_string(),
            digest: last.digest.to_string(),
            hash: last.hash.to_string(),
            bytes: Some(hex::encode(&last.bytes)),
            checkpoint,
            path: merkle::prove_inclusion(&mut tree, 7, 8).unwrap().iter().map(ToString::to_string).collect(),
        };
        self.put(PackFile::json(PROOF_FILE, &proof));
    }
}

impl PackFiles for Sample {
    fn names(&self) -> BTreeSet<String> {
        self.files.keys().cloned().collect()
    }

    fn open(&self, name: &str) -> io::Result<Box<dyn BufRead + '_>> {
        Ok(Box::new(self.files[name].as_bytes()))
    }
}
