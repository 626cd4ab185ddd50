//! Why a connection or a request failed. Tenants read these texts, so they hold no address, header or secret.

use std::error::Error;
use std::io;

use rustls::{AlertDescription as Alert, CertificateError as Bad};

use crate::Pin;

/// A setting, a certificate or a key that cannot be used.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct SettingsError(pub String);

impl SettingsError {
    pub(crate) fn at(self, field: impl std::fmt::Display) -> Self {
        Self(format!("{field}: {self}"))
    }
}

impl From<&str> for SettingsError {
    fn from(problem: &str) -> Self {
        Self(problem.to_owned())
    }
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Cause {
    #[error("its URL is not valid")]
    InvalidUrl,
    #[error("{0}")]
    Settings(SettingsError),
    #[error("it is not a public address")]
    NotPublic,
    #[error("its address is link-local, a cloud's metadata service, or the node's own admin or peer port")]
    OffLimits,
    #[error("its address is that of the proxy")]
    IsProxy,
    #[error("its name does not resolve")]
    Unresolved,
    #[error("the lookup of its name timed out")]
    ResolveTimedOut,
    #[error("connection refused")]
    Refused,
    #[error("the connection attempt timed out")]
    ConnectTimedOut,
    #[error("no connection: {0}")]
    NoConnection(String),
    #[error("no connection to the proxy: {0}")]
    ProxyUnreachable(Box<Cause>),
    #[error("the proxy requires a user and a password: HTTP 407")]
    ProxyCredentialsRequired,
    #[error("the proxy rejects the user or the password: HTTP 407")]
    ProxyCredentialsRejected,
    #[error("the proxy denies access to it: HTTP {0}")]
    ProxyDenied(u16),
    #[error("the proxy cannot reach it: HTTP {0}")]
    ProxyFailed(u16),
    #[error("the proxy did not connect to it in time")]
    ProxyTimedOut,
    #[error("the proxy gave no valid answer to CONNECT")]
    ProxyProtocol,
    #[error("the TLS handshake timed out")]
    HandshakeTimedOut,
    #[error("no trusted authority signed its certificate")]
    UnknownAuthority,
    #[error("its certificate is self-signed or marked as a CA, and is not itself trusted")]
    SelfSigned,
    #[error("its certificate is for another name")]
    WrongName,
    #[error("its certificate has no subject alternative name")]
    NoName,
    #[error("its certificate has expired")]
    Expired,
    #[error("its certificate is not valid yet")]
    NotYetValid,
    #[error("its certificate is not valid")]
    InvalidCertificate,
    #[error("its certificate matches no pin: it has the fingerprint {0}")]
    PinMismatch(Pin),
    #[error("it requires a client certificate")]
    ClientCertificateRequired,
    #[error("it rejects the client certificate")]
    ClientCertificateRejected,
    /// Some servers reject a client without an alert, which looks like a crash.
    #[error("it closed the connection after it asked for a client certificate")]
    ClosedAfterCertificateRequest,
    #[error("it refuses the TLS handshake: it may need another TLS version, cipher or a client certificate")]
    HandshakeRefused,
    #[error("no TLS connection")]
    NoTls,
    #[error("the connection broke")]
    Broken,
    #[error("it did not answer in time")]
    TimedOut,
    #[error("its answer has more than {bytes_max} bytes")]
    TooLarge { bytes_max: usize },
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{cause}")]
pub struct OutboundError {
    pub(crate) cause: Cause,
    pub(crate) is_unsent: bool,
}

/// A failure before anything was sent.
impl From<Cause> for OutboundError {
    fn from(cause: Cause) -> Self {
        Self { cause, is_unsent: true }
    }
}

impl OutboundError {
    /// Names the cause of an error on an open connection, over which a request may have been sent.
    pub fn of(error: &(dyn Error + 'static)) -> Self {
        let cause = match (find::<rustls::Error>(error), find::<io::Error>(error).map(io::Error::kind)) {
            (Some(error), _) => of_tls(error),
            (None, Some(io::ErrorKind::ConnectionRefused)) => Cause::Refused,
            (None, Some(io::ErrorKind::TimedOut)) => Cause::TimedOut,
            (None, _) => Cause::Broken,
        };
        Self { cause, is_unsent: false }
    }

    pub fn cause(&self) -> &Cause {
        &self.cause
    }

    /// Whether the server certainly did not get the request.
    pub fn is_unsent(&self) -> bool {
        self.is_unsent
    }

    pub fn is_timeout(&self) -> bool {
        use Cause::*;
        let cause = if let ProxyUnreachable(cause) = &self.cause { cause } else { &self.cause };
        matches!(cause, ResolveTimedOut | ConnectTimedOut | ProxyTimedOut | HandshakeTimedOut | TimedOut)
    }

    pub fn is_proxy(&self) -> bool {
        use Cause::*;
        matches!(
            self.cause,
            ProxyUnreachable(_)
                | ProxyCredentialsRequired
                | ProxyCredentialsRejected
                | ProxyDenied(_)
                | ProxyFailed(_)
                | ProxyTimedOut
                | ProxyProtocol
        )
    }

    pub fn is_server_certificate(&self) -> bool {
        use Cause::*;
        matches!(
            self.cause,
            UnknownAuthority
                | SelfSigned
                | WrongName
                | NoName
                | Expired
                | NotYetValid
                | InvalidCertificate
                | PinMismatch(_)
        )
    }

    pub fn is_client_certificate(&self) -> bool {
        use Cause::*;
        matches!(
            self.cause,
            ClientCertificateRequired | ClientCertificateRejected | ClosedAfterCertificateRequest
        )
    }

    /// Whether TLS failed in a way that a retry will not fix.
    pub fn is_tls(&self) -> bool {
        self.is_server_certificate()
            || self.is_client_certificate()
            || matches!(self.cause, Cause::HandshakeRefused | Cause::NoTls)
    }
}

/// Finds an error in a chain. The `source` of an I/O error skips the error that it wraps.
pub(crate) fn find<'e, E: Error + 'static>(error: &'e (dyn Error + 'static)) -> Option<&'e E> {
    error.downcast_ref().or_else(|| match error.downcast_ref().and_then(io::Error::get_ref) {
        Some(inner) => find(inner),
        None => find(error.source()?),
    })
}

fn of_tls(error: &rustls::Error) -> Cause {
    match error {
        rustls::Error::InvalidCertificate(bad) => match bad {
            // An authority that was recreated under its old name causes a bad signature.
            Bad::UnknownIssuer | Bad::BadSignature => Cause::UnknownAuthority,
            Bad::NotValidForNameContext { presented, .. } if presented.is_empty() => Cause::NoName,
            Bad::NotValidForName | Bad::NotValidForNameContext { .. } => Cause::WrongName,
            Bad::Expired | Bad::ExpiredContext { .. } => Cause::Expired,
            Bad::NotValidYet | Bad::NotValidYetContext { .. } => Cause::NotYetValid,
            Bad::Other(other) => other.0.downcast_ref().cloned().unwrap_or(Cause::InvalidCertificate),
            _ => Cause::InvalidCertificate,
        },
        rustls::Error::AlertReceived(Alert::CertificateRequired) => Cause::ClientCertificateRequired,
        rustls::Error::AlertReceived(
            Alert::BadCertificate
            | Alert::UnsupportedCertificate
            | Alert::CertificateRevoked
            | Alert::CertificateExpired
            | Alert::CertificateUnknown
            | Alert::UnknownCA
            | Alert::DecryptError,
        ) => Cause::ClientCertificateRejected,
        rustls::Error::AlertReceived(
            Alert::HandshakeFailure | Alert::ProtocolVersion | Alert::AccessDenied,
        )
        | rustls::Error::PeerIncompatible(_) => Cause::HandshakeRefused,
        _ => Cause::NoTls,
    }
}
