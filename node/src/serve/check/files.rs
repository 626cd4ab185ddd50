//! Checks certificates, keys and tokens. They are read as the node reads them, and compared with each other.

use anyhow::{Context as _, bail, ensure};
use only1mcp_keys::{KeyContext, KeyFile, KeyRing, Purpose, RingError};
use only1mcp_node_protocols::members::form::ADMINISTRATOR;
use only1mcp_node_protocols::members::{first_entry, join};
use only1mcp_proofs::VerifierKey;
use tokio::time::{Duration, timeout};

use super::host::DirectoryState;
use super::report::CheckReport;
use crate::config::{NodeConfig, TlsFiles};
use crate::serve::member::Authorities;
use crate::tls::{self, CertificateStore};
use crate::{keys, pki};

/// The timeout for a key service.
const KEYS_TIMEOUT: Duration = Duration::from_secs(30);

pub fn certificates(config: &NodeConfig, now_ms: u64, report: &mut CheckReport) {
    if let Some(file) = config.cluster.as_ref().and_then(|cluster| cluster.secret_file.as_ref()) {
        let read = pki::JoinSecret::read(file, only1mcp_domain::time::TimestampMs(now_ms));
        report.add_if_wrong("cluster.secret_file", read.map(drop).map_err(Into::into));
    }
    if let Some(dir) = config.cluster.as_ref().and_then(|cluster| cluster.certificate_dir.as_ref()) {
        report.add_if_wrong(
            "cluster.certificate_dir",
            if dir.exists() { super::host::may_write(dir) } else { Ok(()) },
        );
    }
    let certificate = |files, now_ms| match config.makes(files) {
        true => Ok("made from the join secret at each start".to_owned()),
        false => certificate(files, now_ms),
    };
    report.add("peer.tls", certificate(&config.peer.tls, now_ms));
    report.add_if_wrong("peer.tls", first_entry::check_certificate(config));
    report.add("admin.tls", certificate(&config.admin.tls, now_ms));
    if let Some(files) = &config.http.tls {
        report.add("http.tls", certificate(files, now_ms));
    }
    report.add_if_wrong("authorities", Authorities::read(config).map(drop));
    report.add_if_wrong(
        "traces",
        config.traces.as_ref().map(crate::telemetry::collector).transpose().map(drop),
    );
    for witness in &config.witnesses {
        let key = witness.key.parse::<VerifierKey>();
        report.add_if_wrong("witnesses", key.map(drop).map_err(anyhow::Error::msg));
    }
}

/// Checks that certificate and key belong together and that the certificate is valid now.
fn certificate(files: &TlsFiles, now_ms: u64) -> anyhow::Result<String> {
    let TlsFiles { cert, key, ca } = files.clone();
    let shown = cert.display().to_string();
    let cert_store = CertificateStore::load(tls::TlsFiles { certificate: cert, key, ca })?;
    let about = pki::describe(&cert_store.certificate_der())?;
    ensure!(
        pki::valid_from_ms(&cert_store.certificate_der())? <= now_ms,
        "{shown} is valid from {} on, which this host's clock has not reached: set the clock",
        about.not_before
    );
    match about.not_after_ms.checked_sub(now_ms) {
        Some(left_ms) => Ok(format!("{shown}, {} days left", left_ms / 86_400_000)),
        None => bail!(
            "{shown} expired on {}: make a new one with `only1mcp pki node NAME --force`, or set the clock",
            about.not_after
        ),
    }
}

pub(super) const WITHOUT_PERSONAL_DATA: &str =
    "they open the data directory; personal data needs another member or the key table";

/// Checks that the keys open the data directory or, for a new directory, that the key source gives keys.
pub async fn keys(config: &NodeConfig, directory: &DirectoryState) -> anyhow::Result<String> {
    config.keys.read_previous().context("keys.previous")?;
    if let Some(file) = &config.keys.tenants {
        KeyFile::open(file).context("keys.tenants")?;
    }
    let ring = directory.existing().map_or(Ok(None), KeyRing::read)?;
    let Some(source) = keys::source(&config.keys).await? else {
        ensure!(
            ring.is_none(),
            "the data directory is encrypted, but `plaintext: true` is configured: configure its keys"
        );
        return Ok("none: everything is written unencrypted, as configured".to_owned());
    };
    ensure!(
        ring.is_some() || !directory.existing().is_some_and(|found| found.holds_data()),
        "the data directory is not encrypted, or has lost its file `key-ring`: set `plaintext: true`, or put the file back"
    );
    let owner = config.key_owner();
    let context =
        KeyContext { cluster: owner.cluster, node: owner.node, ring: [0; 16], id: 0, purpose: Purpose::Data };
    let asked = async {
        let Some(ring) = &ring else {
            source.provider.generate(&context).await?;
            return Ok::<_, RingError>("the key source provides keys for a new data directory");
        };
        let opened = ring.open_available(source.provider.as_ref()).await?;
        Ok(if ring.locked_generations(&opened.generations).is_empty() {
            "they open the data directory"
        } else {
            WITHOUT_PERSONAL_DATA
        })
    };
    let result = timeout(KEYS_TIMEOUT, asked).await.context("the key service does not answer")??;
    Ok(result.to_owned())
}

/// Describes how the node is, or will become, a member.
pub fn membership(config: &NodeConfig, directory: &DirectoryState) -> anyhow::Result<String> {
    first_entry::check_registration(config)?;
    if let Some(identity) = directory.identity()? {
        return Ok(format!("node {} of cluster {}", identity.node, identity.cluster_name));
    }
    if matches!(directory, DirectoryState::InUse(_)) {
        return Ok("none yet: the running node waits for its cluster".to_owned());
    }
    let Some(join) = &config.join else {
        first_entry::check(config, ADMINISTRATOR)?;
        if let Some(cluster) = &config.cluster {
            return Ok(format!("none yet: it looks for its cluster among {} peers", cluster.peers.len()));
        }
        return Ok("none yet: `only1mcp init` forms a cluster on it".to_owned());
    };
    join::read_token(&join.token_file)?;
    for peer in &join.peers {
        let port = peer.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
        ensure!(
            port.is_some(),
            "join.peers: {peer} has no port: give HOST:PORT, the peer address of a member"
        );
    }
    Ok(format!("none yet: it joins by the token in {}", join.token_file.display()))
}
