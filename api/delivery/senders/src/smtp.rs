//! Runs the SMTP dialog step by step, so that a failure identifies the setting to check.
//! Source: RFC 8314 (implicit TLS), RFC 3207 (STARTTLS), RFC 4954 (AUTH).

use std::error::Error as _;
use std::io::ErrorKind;

use lettre::Message;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Certificate, TlsParameters};
use lettre::transport::smtp::extension::ClientId;

use crate::error::refused;
use crate::host::{self, SETTING_BYTES_MAX};
use crate::{Mail, SendError};

const AUTHORITY_BYTES_MAX: usize = 256 * 1024;

/// Returns the connection once the server has taken the mail.
pub(crate) async fn hand_over(
    mail: &Mail<'_>,
    message: &Message,
) -> Result<Box<AsyncSmtpConnection>, SendError> {
    if mail.user.len().max(mail.password.len()) > SETTING_BYTES_MAX {
        return Err(refused("the user or the password for the mail server is too long: correct it"));
    }
    // Some relays reject clients that identify as localhost.
    let domain = message.envelope().from().map(|from| from.domain()).filter(|domain| domain.is_ascii());
    let greeting = domain.map(|domain| ClientId::Domain(domain.to_owned())).unwrap_or_default();
    let mut connection = Box::pin(connect(mail, &greeting)).await?;
    if let Some(token) = mail.access_token {
        let credentials = Credentials::new(mail.user.to_owned(), token.to_owned());
        let login = connection.auth(&[Mechanism::Xoauth2], &credentials).await;
        login.map_err(failed(
            "the login",
            "check that it offers XOAUTH2, and that the application may send as the user",
        ))?;
    } else if !mail.user.is_empty() {
        let credentials = Credentials::new(mail.user.to_owned(), mail.password.to_owned());
        let login = connection.auth(&[Mechanism::Plain, Mechanism::Login], &credentials).await;
        let advice = "check user and password, and that it offers PLAIN or LOGIN; \
                      Microsoft 365 needs token_url and client_id";
        login.map_err(failed("the login", advice))?;
    }
    let sent = connection.send(message.envelope(), &message.formatted()).await;
    sent.map_err(failed("the mail", "check sender and recipient, and whether it wants a login"))?;
    Ok(connection)
}

async fn connect(mail: &Mail<'_>, greeting: &ClientId) -> Result<Box<AsyncSmtpConnection>, SendError> {
    let unfit = || refused("write the mail server as smtps://host[:port] or smtp://host[:port], and no more");
    let (url, host) = host::parsed(mail.url).ok_or_else(unfit)?;
    let (port, tls_at_once, tls_later) = match (url.scheme(), url.path()) {
        ("smtps", "" | "/") => (465, Some(trust(&host, mail.authority).await?), None),
        ("smtp", "" | "/") if host::is_loopback(&host) && mail.authority.is_empty() => (587, None, None),
        ("smtp", "" | "/") => (587, None, Some(trust(&host, mail.authority).await?)),
        _ => return Err(unfit()),
    };
    let server = (host, url.port().unwrap_or(port));
    let connected = AsyncSmtpConnection::connect_tokio1(server, None, greeting, tls_at_once, None).await;
    let mut connection = Box::new(connected.map_err(failed("the connection", "check its host and port"))?);
    if let Some(tls) = tls_later {
        let secured = connection.starttls(tls, greeting).await;
        secured.map_err(failed("the step STARTTLS", "switch that on there, or use smtps://"))?;
    }
    Ok(connection)
}

async fn trust(host: &str, authority: &str) -> Result<TlsParameters, SendError> {
    let unfit = || refused("give the mail server's authority as certificates in PEM, and its host in ASCII");
    let mut tls = TlsParameters::builder(host.to_owned());
    if !authority.is_empty() {
        if authority.len() > AUTHORITY_BYTES_MAX || !authority.contains("-----BEGIN CERTIFICATE-----") {
            return Err(unfit());
        }
        tls = tls.add_root_certificate(Certificate::from_pem(authority.as_bytes()).map_err(|_| unfit())?);
    }
    // This reads the system's certificates from disk.
    let built = tokio::task::spawn_blocking(move || tls.build_rustls()).await;
    built
        .map_err(|_| SendError::Unavailable("the node is stopping: try again".to_owned()))?
        .map_err(|_| unfit())
}

fn failed(step: &'static str, advice: &'static str) -> impl Fn(Error) -> SendError {
    move |error| {
        let mut causes = std::iter::successors(error.source(), |&cause| cause.source());
        let broken = causes.find_map(|cause| cause.downcast_ref::<std::io::Error>());
        // This is a rustls error; its message covers only certificates and the protocol.
        if let Some(tls) = broken.filter(|broken| broken.kind() == ErrorKind::InvalidData) {
            return refused(format!(
                "TLS with the mail server fails ({tls}): check its authority, its host name and its port"
            ));
        }
        let code = error.status().map(|code| format!(" (code {code})")).unwrap_or_default();
        if error.is_permanent() || error.is_client() || error.is_tls() {
            refused(format!("the mail server refuses {step}{code}: {advice}"))
        } else {
            let cause = broken.map_or(code, |broken| format!(" ({broken})"));
            SendError::Unavailable(format!(
                "the mail server does not take {step} now{cause}: try again; if it lasts, {advice}"
            ))
        }
    }
}
