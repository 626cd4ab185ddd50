//! Decides whose certificates are believed. There is no setting that believes everybody's: passwords go this way.

use std::sync::{Arc, LazyLock};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};

use crate::error::{LdapError, unusable};

/// Read once, since it is hundreds of files.
static SYSTEM: LazyLock<RootCertStore> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    roots
});

/// Trusts the system's authorities and those in `authority`.
pub(crate) async fn config(authority: &str) -> Result<Arc<ClientConfig>, LdapError> {
    let mut roots = tokio::task::spawn_blocking(|| SYSTEM.clone()).await.map_err(unusable)?;
    let own: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(authority.as_bytes()).collect();
    let (taken, ignored) = roots.add_parsable_certificates(own.unwrap_or_default());
    if ignored > 0 || (taken == 0 && !authority.trim().is_empty()) {
        return Err(unusable("its authority is not a list of certificates in PEM"));
    }
    let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().map_err(unusable)?;
    Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()))
}
