//! Checks, before a node writes anything, that it can bootstrap its cluster: applies the first log entry to an empty
//! state, and checks the node's certificate.

use std::collections::BTreeMap;

use anyhow::Context as _;
use only1mcp_apply::Apply as _;
use only1mcp_config::NodeConfig;
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, FormCluster, Secret32};
use only1mcp_domain::ids::{Digest, PrincipalId, TenantId};
use only1mcp_domain::model::{Principal, PrincipalKind};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;
use only1mcp_tls::host::HostClock;
use only1mcp_tls::pki;

use crate::members::form::{ADMINISTRATOR, new_key, registration, settings, socket_entry};

/// Errors: no cluster can be formed with this configuration, or with this administrator's id.
pub fn check(config: &NodeConfig, administrator: &str) -> anyhow::Result<()> {
    let principal = PrincipalId::new(administrator).map_err(|error| {
        anyhow::anyhow!(
            "{administrator:?} cannot be the administrator's id: {error}. Give a short one, such as `mara`, or a mail \
             address"
        )
    })?;
    apply_to_empty_state(config, &principal)
        .map_err(|rejection| anyhow::anyhow!("no cluster can be formed: {rejection}"))
}

/// Errors: a cluster would reject this node's name, addresses or location.
pub fn check_registration(config: &NodeConfig) -> anyhow::Result<()> {
    // With default settings and a valid administrator, only the registration can be at fault.
    let config = NodeConfig { form: None, ..config.clone() };
    apply_to_empty_state(&config, &PrincipalId::new(ADMINISTRATOR)?)
        .map_err(|rejection| anyhow::anyhow!("the cluster would reject this node's record: {rejection}"))
}

fn apply_to_empty_state(config: &NodeConfig, principal: &PrincipalId) -> Result<(), Rejection> {
    let key_hash_key = Secret32([0; 32]);
    let (administrator_key, _) = new_key(&key_hash_key, principal, "");
    let now = TimestampMs(HostClock.now_ms());
    let first = FormCluster {
        cluster_id: Digest::default(),
        settings: settings(&config.form.clone().unwrap_or_default()),
        node: registration(config),
        administrator: Principal {
            tenant: TenantId::system(),
            id: principal.clone(),
            kind: PrincipalKind::Person,
            display_name: String::new(),
            email: String::new(),
            personal: None,
            projects: Vec::new(),
            attributes: BTreeMap::default(),
            enabled: true,
            created_at: now,
            updated_at: now,
        },
        administrator_key,
        key_hash_key,
        session_key: Secret32([0; 32]),
    };
    let entry = socket_entry(principal, Command::FormCluster(first));
    State::default().apply(1, &entry).outcome.map(drop)
}

/// Errors: peers would reject the node's certificate, so the node would wait for them forever.
pub fn check_certificate(config: &NodeConfig) -> anyhow::Result<()> {
    let tls = &config.peer.tls;
    if config.makes(tls) {
        return Ok(pki::node_urn(&config.name).map(drop)?);
    }
    let ca = tls.ca.as_ref().context("peer.tls.ca is missing")?;
    Ok(pki::check_node_certificate(&config.name, &tls.cert, ca)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_first_entry_is_refused_before_writing() {
        let config = |more: &str| -> NodeConfig {
            let text = format!(
                "name: node-1\ndata_dir: data\nkeys: {{ plaintext: true }}\nhttp: {{ listen: '127.0.0.1:1' }}\n\
                 peer: {{ listen: '127.0.0.1:2', tls: {{ cert: c, key: k, ca: a }} }}\n\
                 admin: {{ listen: '127.0.0.1:3', tls: {{ cert: c, key: k }} }}\n{more}"
            );
            only1mcp_yaml::from_str(&text).unwrap()
        };
        check(&config(""), "root").unwrap();
        check(&config(""), "mara.muster@example.org").unwrap();
        for wrong in ["", "Mara Muster", "-x", &"n".repeat(129)] {
            let error = check(&config(""), wrong).unwrap_err().to_string();
            assert!(error.contains("cannot be the administrator's id"), "{wrong}: {error}");
        }
        for (wrong, named) in [
            ("form: { cluster_name: '' }", "cluster_name"),
            (
                "form: { heartbeat_ms: 2500, election_ms_min: 8000, election_ms_max: 9000 }",
                "staleness_ms_max",
            ),
            (format!("zone: {}", "z".repeat(129)).as_str(), "zone"),
        ] {
            let error = check(&config(wrong), "root").unwrap_err().to_string();
            assert!(error.contains(named), "{wrong}: {error}");
            assert_eq!(check_registration(&config(wrong)).is_ok(), wrong.starts_with("form:"), "{wrong}");
        }
    }
}
