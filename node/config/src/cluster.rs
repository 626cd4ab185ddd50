//! The section `cluster` of `node.yaml`: the peers that form and repair a cluster automatically.

use std::collections::BTreeSet;
use std::path::PathBuf;

use only1mcp_domain::limits;
use serde::{Deserialize, Serialize};

use crate::node::{NodeConfig, TlsFiles, yes};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterConfig {
    /// The advertised peer addresses of all nodes, in the same order on each; at most 16. The first peer forms the
    /// cluster.
    pub peers: Vec<String>,
    /// As `join.voter`. The first peer must be a voter.
    #[serde(default = "yes")]
    pub voter: bool,
    /// The IDs of removed nodes whose names may rejoin.
    #[serde(default)]
    pub readmit: Vec<u64>,
    /// Where the first peer writes the first administrator key. While the file has a key, no new cluster forms. The
    /// first peer requires this or `administrator_key_secret`.
    pub administrator_key_file: Option<PathBuf>,
    /// A Secret in the pod's namespace that receives that key as `key`, along with `ca.pem`.
    pub administrator_key_secret: Option<String>,
    /// The directory with `token`, `namespace` and `ca.crt` for writing that Secret; defaults to the Kubernetes mount.
    pub service_account_dir: Option<PathBuf>,
    /// A file with the join secret: at least 32 random characters. Requires `certificate_dir`.
    pub secret_file: Option<PathBuf>,
    /// Where the node writes `ca.pem` and the certificate derived from the join secret. Requires `secret_file`.
    pub certificate_dir: Option<PathBuf>,
    /// Names and addresses for that certificate, in addition to the advertised ones and `localhost`.
    #[serde(default)]
    pub hosts: Vec<String>,
    /// The configuration that this was read from.
    #[serde(skip)]
    pub(super) file: PathBuf,
}

impl ClusterConfig {
    /// Returns the section as it is in the file now, or as it was at startup if the file is invalid.
    pub fn reread(&self) -> Self {
        NodeConfig::load(&self.file).ok().and_then(|config| config.cluster).unwrap_or_else(|| self.clone())
    }

    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        [
            &mut self.administrator_key_file,
            &mut self.service_account_dir,
            &mut self.secret_file,
            &mut self.certificate_dir,
        ]
        .into_iter()
        .flatten()
    }

    pub(super) fn check(&self, node: &NodeConfig, refuse: &mut impl FnMut(bool, &'static str, &str)) {
        let (own, is_first) = (node.peer_address(), node.is_first_peer());
        let has_port = |peer: &String| {
            peer.rsplit_once(':')
                .is_some_and(|(host, port)| !host.contains('/') && port.parse::<u16>().is_ok())
        };
        let is_name = |name: &String| {
            !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
        };
        refuse(node.join.is_some(), "cluster", "cannot be combined with `join`: remove one of them");
        refuse(!self.peers.iter().all(has_port), "cluster.peers", "give each as HOST:PORT");
        refuse(self.peers.len() > limits::NODES_MAX, "cluster.peers", "a cluster has at most 16 nodes");
        refuse(
            BTreeSet::from_iter(&self.peers).len() < self.peers.len(),
            "cluster.peers",
            "names an address twice",
        );
        refuse(
            !self.peers.contains(&own),
            "cluster.peers",
            &format!("lacks this node's address {own}: add it, or set peer.advertise"),
        );
        refuse(
            is_first && !self.voter,
            "cluster.voter",
            "the first peer forms the cluster, so it must be a voter",
        );
        refuse(
            is_first && self.administrator_key_file.is_none() && self.administrator_key_secret.is_none(),
            "cluster.administrator_key_file",
            "the first peer needs this or administrator_key_secret to store the first administrator's key",
        );
        refuse(
            !self.administrator_key_secret.iter().all(is_name),
            "cluster.administrator_key_secret",
            "is not the name of a Secret",
        );
        refuse(
            self.secret_file.is_some() != self.certificate_dir.is_some(),
            "cluster.certificate_dir",
            "must be set together with secret_file",
        );
    }
}

impl NodeConfig {
    pub fn is_first_peer(&self) -> bool {
        self.cluster.as_ref().is_some_and(|cluster| cluster.peers.first() == Some(&self.peer_address()))
    }

    pub fn wants_to_vote(&self) -> bool {
        self.join.as_ref().is_none_or(|join| join.voter)
            && self.cluster.as_ref().is_none_or(|cluster| cluster.voter)
    }

    /// Returns the addresses in `cluster.peers` or `join.peers`.
    pub fn listed_peers(&self) -> Vec<String> {
        let listed = self.cluster.iter().flat_map(|cluster| &cluster.peers);
        listed.chain(self.join.iter().flat_map(|join| &join.peers)).cloned().collect()
    }

    /// Whether the node writes these files itself when it starts.
    pub fn makes(&self, files: &TlsFiles) -> bool {
        self.own_certificate().is_some_and(|own| own.cert == files.cert)
    }

    fn own_certificate(&self) -> Option<TlsFiles> {
        let dir = self.cluster.as_ref()?.certificate_dir.as_ref()?;
        Some(TlsFiles {
            cert: dir.join("node.pem"),
            key: dir.join("node-key.pem"),
            ca: Some(dir.join("ca.pem")),
        })
    }

    /// Assigns the certificate derived from the join secret to each port that needs one and has none.
    pub(super) fn use_own_certificates(&mut self) {
        let Some(own) = self.own_certificate() else { return };
        let for_clients = TlsFiles { ca: None, ..own.clone() };
        for (tls, files) in [(&mut self.peer.tls, own), (&mut self.admin.tls, for_clients.clone())] {
            if *tls == TlsFiles::default() {
                *tls = files;
            }
        }
        let http = &mut self.http;
        if http.domains_dir.is_some() || !(http.listen.ip().is_loopback() || http.plain_http_beyond_loopback)
        {
            http.tls.get_or_insert(for_clients);
        }
    }
}
