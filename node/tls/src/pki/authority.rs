//! Creates certificates: the root, and those that it issues to nodes and administrators.

use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use only1mcp_domain::hex;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::time::TimestampMs;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SanType,
};
use rustls::pki_types::CertificateDer;

use super::PkiError;
use super::identity::{admin_urn, node_urn};

/// How long before their creation certificates become valid, for hosts whose clocks are behind.
pub(super) const BACKDATED_S: u64 = 3_600;
/// The longest validity, enough for a root of twenty years.
/// Units: days.
pub const VALID_DAYS_MAX: u32 = 7_305;
const DAY_S: u64 = 86_400;

/// The period in which a certificate is valid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Validity {
    from: TimestampMs,
    now: TimestampMs,
    days: u32,
}

impl Validity {
    /// Errors: `BadValidity` for zero days or more than twenty years.
    pub fn new(now: TimestampMs, days: u32) -> Result<Self, PkiError> {
        if !(1..=VALID_DAYS_MAX).contains(&days) {
            return Err(PkiError::BadValidity { days, days_max: VALID_DAYS_MAX });
        }
        Ok(Self { from: now, now, days })
    }

    /// Begins the period in the year 2000 at the latest, so that it has begun even if the issuer's clock is ahead.
    pub(super) fn without_start(self) -> Self {
        Self { from: self.from.min(TimestampMs(946_684_800_000)), ..self }
    }

    fn apply(self, params: &mut CertificateParams) {
        let epoch = rcgen::date_time_ymd(1970, 1, 1);
        let now_s = self.now.0 / 1_000;
        params.not_before = epoch + Duration::from_secs((self.from.0 / 1_000).saturating_sub(BACKDATED_S));
        params.not_after = epoch + Duration::from_secs(now_s.saturating_add(u64::from(self.days) * DAY_S));
    }
}

/// The names in a node's certificate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeSubject {
    pub name: String,
    /// Host names by which clients reach the node.
    pub dns: Vec<String>,
    pub ips: Vec<IpAddr>,
}

/// The names in an administrator's certificate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientSubject {
    pub tenant: TenantId,
    pub principal: PrincipalId,
}

/// A certificate with its key, as PEM.
pub struct Issued {
    pub certificate_pem: String,
    pub key_pem: String,
}

impl fmt::Debug for Issued {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Issued").field("certificate_pem", &self.certificate_pem).finish_non_exhaustive()
    }
}

/// A root with its key, which issues certificates.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Creates a new root and returns it with its key, as PEM.
    pub fn create(validity: Validity) -> Result<Issued, PkiError> {
        Self::root_of(&KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?, validity)
    }

    pub(super) fn root_of(key: &KeyPair, validity: Validity) -> Result<Issued, PkiError> {
        let mut params = CertificateParams::default();
        // Each root has its own name, which shows in a bundle of two which one issued a certificate.
        let id = params.key_identifier(key);
        let mark = hex::prefix(&id, 4);
        params.distinguished_name = distinguished_name(&format!("Only1MCP cluster CA {mark}"));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        validity.apply(&mut params);
        let root = params.self_signed(key)?;
        Ok(Issued { certificate_pem: root.pem(), key_pem: key.serialize_pem() })
    }

    /// Creates an authority from an existing root and its key.
    pub fn from_root(root: &CertificateDer<'_>, key_pem: &str) -> Result<Self, PkiError> {
        let key = KeyPair::from_pem(key_pem)?;
        Ok(Self { issuer: Issuer::from_ca_cert_der(root, key)? })
    }

    /// Issues a node's certificate for use as both server and client, because every node is both.
    pub fn issue_node(&self, subject: &NodeSubject, validity: Validity) -> Result<Issued, PkiError> {
        let mut names = vec![uri(&node_urn(&subject.name)?)?];
        for host in &subject.dns {
            names.push(SanType::DnsName(host.as_str().try_into()?));
        }
        names.extend(subject.ips.iter().copied().map(SanType::IpAddress));
        let usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(&subject.name, names, usages, validity)
    }

    /// Issues an administrator's certificate, for use as client only.
    pub fn issue_client(&self, subject: &ClientSubject, validity: Validity) -> Result<Issued, PkiError> {
        let names = vec![uri(&admin_urn(&subject.tenant, &subject.principal))?];
        let usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(subject.principal.as_str(), names, usages, validity)
    }

    fn issue(
        &self,
        common_name: &str,
        names: Vec<SanType>,
        usages: Vec<ExtendedKeyUsagePurpose>,
        validity: Validity,
    ) -> Result<Issued, PkiError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::default();
        params.distinguished_name = distinguished_name(common_name);
        params.subject_alt_names = names;
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = usages;
        params.use_authority_key_identifier_extension = true;
        validity.apply(&mut params);
        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok(Issued { certificate_pem: certificate.pem(), key_pem: key.serialize_pem() })
    }
}

/// Whether the root's public key belongs to the private key.
pub fn key_matches_root(root_der: &[u8], key_pem: &str) -> Result<bool, PkiError> {
    use rcgen::PublicKeyData as _;
    use x509_parser::prelude::FromDer as _;

    let key = KeyPair::from_pem(key_pem)?;
    let (_, root) = x509_parser::certificate::X509Certificate::from_der(root_der)
        .map_err(|error| PkiError::NotACertificate { detail: error.to_string() })?;
    Ok(root.public_key().raw == key.subject_public_key_info().as_slice())
}

fn distinguished_name(common_name: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, common_name);
    name
}

fn uri(text: &str) -> Result<SanType, PkiError> {
    Ok(SanType::URI(text.try_into()?))
}
