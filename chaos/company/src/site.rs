//! The files that nodes start with: certificates, key files and configurations, as `only1mcp serve` reads them.

use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use only1mcp_domain::time::TimestampMs;
use only1mcp_keys::KeyFile;
use only1mcp_node::config::NodeConfig;
use only1mcp_node::host::HostClock;
use only1mcp_node::pki::{self, Authority, NodeSubject, Overwrite, PkiDirectory, Validity};

const CERTIFICATE_DAYS: u32 = 365;
/// Holds the first port of the nodes and the port of the upstreams, which the cluster's state names.
const PORTS_FILE: &str = "ports.json";

/// The directory of one cluster.
pub struct Site {
    root: PathBuf,
    first_port: u16,
    /// The address of all upstreams and of the identity provider. It is held so that it cannot be anybody else's.
    outside: TcpListener,
}

impl Site {
    /// The number of consecutive ports in a node's configuration: peer, admin and HTTP.
    pub const NODE_PORTS: u16 = 3;

    /// Creates the directory and a certificate authority. Errors: `root` exists and is not empty.
    pub fn create(root: &Path, first_port: u16) -> Result<Self> {
        std::fs::create_dir_all(root).with_context(|| format!("cannot create {}", root.display()))?;
        ensure!(root.read_dir()?.next().is_none(), "{} is not empty", root.display());
        let outside = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let ports = [first_port, outside.local_addr()?.port()];
        std::fs::write(root.join(PORTS_FILE), serde_json::to_vec(&ports)?)?;
        let site = Self { root: root.canonicalize()?, first_port, outside };
        PkiDirectory::new(site.pki()).save_authority(&Authority::create(validity()?)?, Overwrite::Refuse)?;
        Ok(site)
    }

    /// Opens a directory that [`Site::create`] made, or a copy of one. Errors: the upstreams' port is in use.
    pub fn open(root: &Path) -> Result<Self> {
        let [first_port, outside]: [u16; 2] = serde_json::from_slice(&std::fs::read(root.join(PORTS_FILE))?)?;
        let outside = TcpListener::bind((Ipv4Addr::LOCALHOST, outside))?;
        Ok(Self { root: root.canonicalize()?, first_port, outside })
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    fn pki(&self) -> PathBuf {
        self.root.join("pki")
    }

    pub fn ca_file(&self) -> PathBuf {
        self.pki().join(pki::CA_BUNDLE_FILE)
    }

    pub fn config_file(&self, number: u16) -> PathBuf {
        self.root.join(format!("node-{number}.yaml"))
    }

    /// Returns the socket at the upstreams' address, for a benchmark that answers there.
    pub fn upstream_listener(&self) -> Result<TcpListener> {
        Ok(self.outside.try_clone()?)
    }

    pub(crate) fn outside_url(&self) -> Result<String> {
        Ok(format!("http://{}", self.outside.local_addr()?))
    }

    /// Writes the files of a node. Nodes are numbered from 1, and later ones join the first.
    pub fn add_node(&self, number: u16) -> Result<NodeConfig> {
        let name = format!("node-{number}");
        let subject =
            NodeSubject { name: name.clone(), dns: Vec::new(), ips: vec![Ipv4Addr::LOCALHOST.into()] };
        let issued = PkiDirectory::new(self.pki()).authority()?.issue_node(&subject, validity()?)?;
        PkiDirectory::save_issued(&self.pki(), &name, &issued, Overwrite::Refuse)?;
        KeyFile::create(&self.root.join(format!("{name}.keys")))?;

        let listen = |number: u16, port: u16| {
            format!("'127.0.0.1:{}'", self.first_port + number.saturating_sub(1) * Self::NODE_PORTS + port)
        };
        let tls = format!("{{ cert: pki/{name}.pem, key: pki/{name}-key.pem, ca: pki/ca.pem }}");
        let cluster = match number {
            1 => "form: { cluster_name: company }".to_owned(),
            _ => format!("join: {{ peers: [{}], token_file: {name}.token }}", listen(1, 0)),
        };
        let (peer, admin, http) = (listen(number, 0), listen(number, 1), listen(number, 2));
        let text = format!(
            "name: {name}\n\
             data_dir: {name}\n\
             region: local\n\
             zone: a\n\
             peer: {{ listen: {peer}, tls: {tls} }}\n\
             admin: {{ listen: {admin}, tls: {tls} }}\n\
             http: {{ listen: {http} }}\n\
             keys: {{ file: {name}.keys }}\n\
             {cluster}\n"
        );
        std::fs::write(self.config_file(number), text)?;
        Ok(NodeConfig::read(&self.config_file(number))?)
    }
}

fn validity() -> Result<Validity> {
    Ok(Validity::new(TimestampMs(HostClock.now_ms()), CERTIFICATE_DAYS)?)
}
