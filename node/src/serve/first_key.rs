//! Bootstraps the cluster, and stores the first administrator key in a file or a Kubernetes Secret.

use std::path::Path;

use anyhow::{Context as _, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use hyper::Request;
use only1mcp_node_protocols::erasure;
use only1mcp_node_protocols::members::form::{self, ADMINISTRATOR};
use only1mcp_node_protocols::phase::Phase;
use only1mcp_outbound::{Connector, Outbound, TlsOptions};
use serde_json::{Value, json};
use tokio::time::{Duration, sleep};
use zeroize::Zeroizing;

use crate::config::{ClusterConfig, NodeConfig};
use crate::serve::http::readiness::Readiness;
use crate::serve::member::Joined;
use crate::{pki, tls};

const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Kubernetes stores at most 1 MiB in a Secret.
const SECRET_BYTES_MAX: usize = 4 << 20;
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Returns once the key is stored. A node that is interrupted before that makes another at its next start.
pub async fn found(config: &NodeConfig, cluster: &ClusterConfig, joined: &Joined, readiness: &Readiness) {
    let (handle, mut key) = (&joined.handle, None);
    loop {
        let attempt = async {
            let epoch = handle.state().cluster.as_ref().map(|formed| formed.epoch);
            let made = match (key.take(), epoch) {
                (Some(made), _) => made,
                (None, None) => {
                    check_no_earlier_key(cluster).await?;
                    Zeroizing::new(form::form(config, handle, ADMINISTRATOR).await?.0)
                }
                // A new key would revoke the stored one.
                (None, Some(1)) => match (&cluster.administrator_key_file, &cluster.administrator_key_secret)
                {
                    (Some(file), _) if has_key(file) => {
                        Zeroizing::new(only1mcp_text::read(file)?.trim().to_owned())
                    }
                    (_, Some(secret)) if secret_has_key(cluster, secret).await? => return Ok(()),
                    _ => Zeroizing::new(form::recover_administrator(handle, ADMINISTRATOR).await?.0),
                },
                // A restored cluster has its administrators.
                (None, Some(_)) => return Ok(()),
            };
            erasure::first_generation(handle, &joined.personal).await;
            store(config, cluster, key.insert(made).as_str()).await
        };
        let Err(error) = attempt.await else { return };
        tracing::error!(
            code = "FIRST_KEY_NOT_STORED",
            error = format!("{error:#}"),
            "the first administrator's key is not stored yet"
        );
        readiness.set(Phase::Waiting {
            until: "it can store the first administrator's key: see its log".to_owned(),
        });
        sleep(RETRY_PAUSE).await;
    }
}

async fn check_no_earlier_key(cluster: &ClusterConfig) -> anyhow::Result<()> {
    let place = match (&cluster.administrator_key_file, &cluster.administrator_key_secret) {
        (Some(file), _) if has_key(file) => file.display().to_string(),
        (_, Some(secret)) if secret_has_key(cluster, secret).await? => format!("the Secret {secret}"),
        _ => return Ok(()),
    };
    anyhow::bail!(
        "{place} has the key of an earlier cluster, but the data directory has no cluster: mount its disk, \
         or stop the node, empty the directory and restore a backup, or remove that key to form a new cluster"
    )
}

/// An empty patch returns the Secret, so the service account needs no permission to `get` it.
async fn secret_has_key(cluster: &ClusterConfig, name: &str) -> anyhow::Result<bool> {
    let secret =
        patch_secret(cluster, name, &json!({})).await.with_context(|| format!("the Secret {name}"))?;
    Ok(secret.pointer("/data/key").and_then(Value::as_str).is_some_and(|key| !key.is_empty()))
}

fn has_key(file: &Path) -> bool {
    file.metadata().is_ok_and(|found| found.is_file() && found.len() > 0)
}

async fn store(config: &NodeConfig, cluster: &ClusterConfig, key: &str) -> anyhow::Result<()> {
    if let Some(file) = cluster.administrator_key_file.as_deref().filter(|file| !has_key(file)) {
        pki::write_private(file, &Zeroizing::new(format!("{key}\n")))?;
        tracing::info!(file = %file.display(), "the first administrator's key is stored");
    }
    if let Some(secret) = &cluster.administrator_key_secret
        && !secret_has_key(cluster, secret).await?
    {
        let ca = only1mcp_text::read(config.peer.tls.ca.as_deref().context("peer.tls.ca is missing")?)?;
        let data = json!({ "data": { "key": BASE64_STANDARD.encode(key), "ca.pem": BASE64_STANDARD.encode(ca.as_bytes()) } });
        patch_secret(cluster, secret, &data).await.with_context(|| format!("the Secret {secret}"))?;
        tracing::info!(secret, "the first administrator's key is stored");
    }
    Ok(())
}

/// Returns the Secret as it is afterwards.
async fn patch_secret(cluster: &ClusterConfig, name: &str, patch: &Value) -> anyhow::Result<Value> {
    let account = cluster.service_account_dir.as_deref().unwrap_or(Path::new(SERVICE_ACCOUNT_DIR));
    let variable =
        |name| std::env::var(name).with_context(|| format!("{name} is not set, so this is not a pod"));
    let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
    let host = if host.contains(':') { format!("[{host}]") } else { host };
    let read = |file| only1mcp_text::read(&account.join(file));
    let request = Request::patch(format!(
        "https://{host}:{port}/api/v1/namespaces/{}/secrets/{name}",
        read("namespace")?.trim()
    ))
    .header("authorization", format!("Bearer {}", read("token")?.trim()))
    .header("content-type", "application/merge-patch+json")
    .header("user-agent", "only1mcp")
    .body(patch.to_string().into())?;
    let trust = TlsOptions::trusting(&tls::authorities(&account.join("ca.crt"))?);
    // The API server is inside the cluster, where an egress proxy cannot reach it.
    let client: Outbound = Outbound::with(Connector::new(REQUEST_TIMEOUT).with_tls(trust).without_proxy());
    let answer = client
        .fetch(request, REQUEST_TIMEOUT, SECRET_BYTES_MAX)
        .await
        .context("Kubernetes cannot be reached")?;
    let status = answer.status();
    ensure!(
        status.is_success(),
        "Kubernetes answers {status}: it has to exist, and the pod's service account needs `patch` on it"
    );
    serde_json::from_slice(answer.body()).context("the answer of Kubernetes is not JSON")
}
