//! The node's identity as stored in its data directory. It is written before the node first takes part in a cluster.

use anyhow::Context as _;
use only1mcp_consensus::{Seed, Timing};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_storage::DataDirectory;
use serde::{Deserialize, Serialize};

use super::feature_level::feature_level_max;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Identity {
    /// 1, or since release 36 the cluster's level. Older versions then stop here. They would otherwise take rows
    /// that they cannot decode for damage, and discard them.
    pub format: u32,
    pub node: u64,
    /// The name in the node's certificate. Empty in directories that were made before this field existed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    pub cluster_name: String,
    pub heartbeat_ms: u64,
    pub election_ms_min: u64,
    pub election_ms_max: u64,
    /// The members that the cluster named when this node joined.
    pub seeds: Vec<KnownMember>,
    /// The longest `election_ms_max` this node ever ran with. Promises from before a restart may last that long.
    #[serde(default)]
    pub promised_ms_max: u64,
    /// Whether the node took part in the cluster. From then on an empty Raft log means that the log was lost.
    #[serde(default)]
    pub took_part: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct KnownMember {
    pub node: u64,
    pub name: String,
    pub peer_address: String,
}

const FORMAT: u32 = 1;

impl Identity {
    pub fn new(node: NodeId, cluster_name: String, timing: Timing, seeds: Vec<KnownMember>) -> Self {
        Self {
            format: FORMAT,
            node: node.0,
            name: String::new(),
            cluster_name,
            heartbeat_ms: timing.heartbeat_ms,
            election_ms_min: timing.election_ms_min,
            election_ms_max: timing.election_ms_max,
            seeds,
            promised_ms_max: timing.election_ms_max,
            took_part: false,
        }
    }

    /// `None` for a directory that never took part in a cluster.
    pub fn read(directory: &DataDirectory) -> anyhow::Result<Option<Self>> {
        let Some(bytes) = directory.identity()? else { return Ok(None) };
        let identity: Self = serde_json::from_slice(&bytes).context("the identity file is not readable")?;
        let (level, known) = (identity.format, feature_level_max());
        anyhow::ensure!(
            level <= known,
            "the cluster is at feature level {level}, and this version knows levels up to {known}: start a newer one"
        );
        Ok(Some(identity))
    }

    pub fn write(&self, directory: &DataDirectory) -> anyhow::Result<()> {
        directory.write_identity(&serde_json::to_vec_pretty(self)?)?;
        Ok(())
    }

    /// Notes the cluster's feature level. Returns whether that changed the identity.
    pub fn raise_format(&mut self, level: u32) -> bool {
        let is_raised = level >= RELEASE_36 && level > self.format;
        if is_raised {
            self.format = level;
        }
        is_raised
    }

    /// Binds the directory to the node of that name.
    /// Errors: the directory belongs to another node. Peers know each id by one certificate, so the node would wait for
    /// them forever.
    pub fn belong_to(&mut self, name: &str, directory: &DataDirectory) -> anyhow::Result<()> {
        if self.name.is_empty() {
            name.clone_into(&mut self.name);
        }
        anyhow::ensure!(
            self.name == name,
            "{} is the data directory of {}, and the configuration is that of {name}: give each node its own data_dir",
            directory.root().display(),
            self.name
        );
        Ok(())
    }

    /// Whether this node was to form its cluster, and may not have done so.
    pub fn is_founder(&self) -> bool {
        !self.took_part && self.seeds.is_empty()
    }

    /// Stores the timing that the node is about to run with, because it must remember how long its promises last.
    pub fn runs_with(&mut self, timing: Timing, directory: &DataDirectory) -> anyhow::Result<()> {
        if timing == self.timing() && timing.election_ms_max <= self.promised_ms_max {
            return Ok(());
        }
        self.promised_ms_max = self.promised_ms_max.max(self.election_ms_max).max(timing.election_ms_max);
        self.heartbeat_ms = timing.heartbeat_ms;
        self.election_ms_min = timing.election_ms_min;
        self.election_ms_max = timing.election_ms_max;
        self.write(directory)
    }

    pub fn timing(&self) -> Timing {
        Timing {
            heartbeat_ms: self.heartbeat_ms,
            election_ms_min: self.election_ms_min,
            election_ms_max: self.election_ms_max,
        }
    }

    pub fn seeds(&self) -> Vec<Seed> {
        let seed = |member: &KnownMember| Seed {
            node: NodeId(member.node),
            name: member.name.clone(),
            peer_address: member.peer_address.clone(),
        };
        self.seeds.iter().map(seed).collect()
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_test_support::golden::golden;

    use super::*;

    #[test]
    fn identity_file_format_is_stable() {
        let directory = tempfile::tempdir().unwrap();
        let directory = DataDirectory::open(directory.path()).unwrap();
        let timing = Timing { heartbeat_ms: 100, election_ms_min: 500, election_ms_max: 1_000 };
        let seed = KnownMember { node: 1, name: "node-1".into(), peer_address: "10.0.0.1:7401".into() };
        let mut identity = Identity::new(NodeId(3), "one".into(), timing, vec![seed]);
        identity.took_part = true;
        identity.write(&directory).unwrap();
        let stored = golden("identity.v1.json", &directory.identity().unwrap().unwrap());
        directory.write_identity(&stored).unwrap();
        let read = Identity::read(&directory).unwrap().unwrap();
        assert_eq!((read.node, read.timing(), read.promised_ms_max), (3, timing, 1_000));
        assert_eq!((read.seeds()[0].node, read.took_part), (NodeId(1), true));
    }

    #[test]
    fn directory_of_a_newer_feature_level_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let directory = DataDirectory::open(directory.path()).unwrap();
        let timing = Timing { heartbeat_ms: 100, election_ms_min: 500, election_ms_max: 1_000 };
        let mut identity = Identity::new(NodeId(2), "one".into(), timing, Vec::new());
        assert!(!identity.raise_format(35), "a rollback must stay possible");
        for (level, is_read) in [(feature_level_max(), true), (feature_level_max() + 1, false)] {
            assert!(identity.raise_format(level));
            identity.write(&directory).unwrap();
            assert_eq!(Identity::read(&directory).is_ok(), is_read, "{level}");
        }
    }

    #[test]
    fn directory_is_refused_to_another_node() {
        let directory = tempfile::tempdir().unwrap();
        let directory = DataDirectory::open(directory.path()).unwrap();
        let timing = Timing { heartbeat_ms: 100, election_ms_min: 500, election_ms_max: 1_000 };
        let mut identity = Identity::new(NodeId(2), "one".into(), timing, Vec::new());
        identity.belong_to("node-2", &directory).unwrap();
        identity.write(&directory).unwrap();
        let mut read = Identity::read(&directory).unwrap().unwrap();
        read.belong_to("node-2", &directory).unwrap();
        let refused = read.belong_to("node-1", &directory).unwrap_err().to_string();
        assert!(refused.contains("the data directory of node-2"), "{refused}");
    }
}
