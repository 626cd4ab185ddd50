//! The arguments for an upstream's CAs, pins and client certificate.

use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;
use only1mcp_domain::secret_reference::is_reference;
use only1mcp_outbound::{Pin, parse_certificates};
use only1mcp_proto::model as m;
use only1mcp_text::read_pem;
use serde_json::{Value, json};

#[derive(Args, Debug)]
#[command(next_help_heading = "TLS")]
pub(crate) struct UpstreamTlsArgs {
    /// CAs to trust for this upstream in addition to the node's, or its self-signed certificate (PEM).
    #[arg(long, value_name = "FILE")]
    tls_ca: Option<PathBuf>,
    /// Accept only the certificate with this SHA-256 fingerprint, whatever its issuer, name and dates. May be repeated.
    #[arg(long, value_name = "FINGERPRINT", conflicts_with = "tls_ca")]
    tls_pin: Vec<String>,
    /// The client certificate chain that the gateway presents to the upstream (PEM).
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    tls_cert: Option<PathBuf>,
    /// Its private key (PEM), or a secret reference. The key is never shown.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
}

impl UpstreamTlsArgs {
    pub(crate) fn message(&self) -> anyhow::Result<Option<Box<m::UpstreamTls>>> {
        if self.tls_ca.is_none() && self.tls_pin.is_empty() && self.tls_cert.is_none() {
            return Ok(None);
        }
        let reference = self.tls_key.as_ref().and_then(|key| key.to_str()).filter(|key| is_reference(key));
        Ok(Some(Box::new(m::UpstreamTls {
            certificate_authority: read(&self.tls_ca)?,
            pins: self.tls_pin.clone(),
            client_certificate: read(&self.tls_cert)?,
            client_key: Some(reference.map_or_else(|| read(&self.tls_key), |text| Ok(text.to_owned()))?),
        })))
    }
}

fn read(file: &Option<PathBuf>) -> anyhow::Result<String> {
    let Some(file) = file else { return Ok(String::new()) };
    let pem = read_pem(file)?;
    ensure!(!pem.is_empty(), "{} is empty", file.display());
    Ok(pem.to_string())
}

/// Shows certificates by their fingerprints.
pub(super) fn to_json(tls: &m::UpstreamTls) -> Value {
    let fingerprints = |pem: &str| -> Vec<String> {
        parse_certificates(pem.as_bytes()).iter().flatten().map(|one| Pin::of(one).to_string()).collect()
    };
    json!({
        "certificate_authority": fingerprints(&tls.certificate_authority),
        "pins": tls.pins,
        "client_certificate": fingerprints(&tls.client_certificate).first(),
    })
}
