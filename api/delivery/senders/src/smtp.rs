//! Submits one mail over a connection of `only1mcp-outbound`, step by step, so that a failure names the setting to check.
//! Source: RFC 5321, 4.5.3.2 (timeouts); RFC 8314 (implicit TLS); RFC 3207 (STARTTLS); RFC 6531 (SMTPUTF8).

use std::fmt::Display;

use lettre::Address;
use mail_send::smtp::AssertReply as _;
use mail_send::smtp::message::Parameters;
use mail_send::{Credentials, Error, SmtpClient};
use only1mcp_outbound::{Connector, OutboundError, TlsOptions, parse_certificates};
use smtp_proto::{EXT_8BIT_MIME, EXT_SMTP_UTF8, EXT_START_TLS, EhloResponse};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, join};
use tokio::time::{Duration, timeout};

use crate::error::refused;
use crate::host::{self, SETTING_BYTES_MAX};
use crate::{Letter, Mail, SendError, slots};

const AUTHORITY_BYTES_MAX: usize = 256 * 1024;
/// All that a server sends on one connection. The library does not bound the number of lines in a reply.
const RECEIVED_BYTES_MAX: u64 = 256 * 1024;
const REPLY_TIMEOUT: Duration = Duration::from_mins(5);
const INTERACTIVE_REPLY_TIMEOUT: Duration = Duration::from_secs(30);
const UPLOAD_TIMEOUT: Duration = Duration::from_mins(10);
/// A sender that gives up sooner on the reply to a complete message causes duplicates.
const ACCEPTANCE_TIMEOUT: Duration = Duration::from_mins(10);
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

type Client = SmtpClient<Box<dyn Stream>>;
type Extensions = EhloResponse<String>;

#[derive(PartialEq, Eq)]
enum Encryption {
    None,
    Implicit,
    StartTls,
}

struct Server {
    host: String,
    port: u16,
    encryption: Encryption,
    connector: Connector,
}

/// Returns once the server has accepted the mail.
pub(crate) async fn submit(mail: &Mail<'_>, letter: &Letter<'_>) -> Result<(), SendError> {
    if mail.user.len().max(mail.password.len()) > SETTING_BYTES_MAX {
        return Err(refused("the user or the password for the mail server is too long: correct it"));
    }
    let (server, (from, to)) = (Server::of(mail)?, letter.addresses(mail.from)?);
    let account = (server.host.clone(), server.port, mail.user.to_ascii_lowercase());
    let _slot = slots::take(account, ACCEPTANCE_TIMEOUT).await?;
    // Encoded only now, so that waiting mail holds no copy of its attachments.
    let message = letter.encode(&from, &to)?;
    let reply_timeout = if letter.is_interactive { INTERACTIVE_REPLY_TIMEOUT } else { REPLY_TIMEOUT };
    let (mut client, extensions) = Box::pin(server.open(&from.email, reply_timeout)).await?;
    let mut sent = log_in(&mut client, &extensions, mail).await;
    if sent.is_ok() {
        sent = transfer(&mut client, &extensions, (from.email.as_ref(), to.as_ref()), &message).await;
    }
    // The outcome is settled, whatever becomes of QUIT.
    let _ = timeout(QUIT_TIMEOUT, quit(client)).await;
    sent
}

impl Server {
    fn of(mail: &Mail<'_>) -> Result<Self, SendError> {
        let unfit =
            || refused("write the mail server as smtps://host[:port] or smtp://host[:port], and no more");
        let (url, host) = host::parsed(mail.url).ok_or_else(unfit)?;
        let (port, encryption) = match (url.scheme(), url.path()) {
            ("smtps", "" | "/") => (465, Encryption::Implicit),
            ("smtp", "" | "/") if host::is_loopback(&host) && mail.authority.is_empty() => {
                (587, Encryption::None)
            }
            ("smtp", "" | "/") => (587, Encryption::StartTls),
            _ => return Err(unfit()),
        };
        let mut connector = mail.connector.clone();
        if encryption == Encryption::None {
            connector = connector.without_proxy();
        }
        if !mail.authority.is_empty() {
            let authorities = Some(mail.authority.as_bytes())
                .filter(|pem| pem.len() <= AUTHORITY_BYTES_MAX)
                .and_then(|pem| parse_certificates(pem).ok())
                .ok_or_else(|| refused("give the mail server's authority as certificates in PEM"))?;
            connector = connector.with_tls(TlsOptions::trusting(&authorities));
        }
        Ok(Self { host, port: url.port().unwrap_or(port), encryption, connector })
    }

    /// Returns the connection, and the server's reply to EHLO.
    async fn open(&self, from: &Address, timeout: Duration) -> Result<(Client, Extensions), SendError> {
        let (step, advice) =
            ("the connection", "check its host and port, and whether that is for smtp:// or smtps://");
        let tcp = self.connector.tcp(&self.host, self.port).await;
        let (input, output) = tcp.map_err(|error| unavailable(step, error, advice))?.into_split();
        let mut client = Client { stream: Box::new(join(input.take(RECEIVED_BYTES_MAX), output)), timeout };
        if self.encryption == Encryption::Implicit {
            client = self.secure(client).await?;
        }
        positive_reply(&mut client, timeout).await.map_err(failed(step, advice))?;
        // Some relays reject clients that identify as localhost.
        let name = if from.domain().is_ascii() { from.domain() } else { "[127.0.0.1]" };
        let mut extensions = client.ehlo(name).await.map_err(failed(step, advice))?;
        if self.encryption == Encryption::StartTls {
            let not_started = failed("the step STARTTLS", "switch that on there, or use smtps://");
            if !extensions.has_capability(EXT_START_TLS) {
                return Err(not_started(Error::MissingStartTls));
            }
            client.cmd("STARTTLS\r\n").await.and_then(|reply| reply.assert_code(220)).map_err(not_started)?;
            client = self.secure(client).await?;
            extensions = client.ehlo(name).await.map_err(failed(step, advice))?;
        }
        Ok((client, extensions))
    }

    async fn secure(&self, client: Client) -> Result<Client, SendError> {
        let secured = Box::pin(self.connector.secure(&self.host, self.port, client.stream)).await;
        let stream = Box::new(secured.map_err(|error| handshake_failed(&error))?);
        Ok(Client { stream, timeout: client.timeout })
    }
}

async fn log_in(client: &mut Client, extensions: &Extensions, mail: &Mail<'_>) -> Result<(), SendError> {
    let (credentials, advice) = match mail.access_token {
        Some(token) => (
            Credentials::new_xoauth2(mail.user, token),
            "check that it offers XOAUTH2, and that the application may send as the user",
        ),
        None if mail.user.is_empty() => return Ok(()),
        None => (
            Credentials::new(mail.user, mail.password),
            "check user and password, and that it offers PLAIN or LOGIN; Microsoft 365 needs token_url and client_id",
        ),
    };
    client.authenticate(credentials, extensions).await.map(drop).map_err(failed("the login", advice))
}

async fn transfer(
    client: &mut Client,
    extensions: &Extensions,
    (from, to): (&str, &str),
    message: &[u8],
) -> Result<(), SendError> {
    let mut parameters = Parameters::new();
    for (is_needed, extension, parameter) in [
        (!from.is_ascii() || !to.is_ascii(), EXT_SMTP_UTF8, "SMTPUTF8"),
        (!message.is_ascii(), EXT_8BIT_MIME, "BODY=8BITMIME"),
    ] {
        if is_needed {
            if !extensions.has_capability(extension) {
                return Err(refused(format!("the mail server lacks {parameter}: use addresses in ASCII")));
            }
            parameters.add(parameter);
        }
    }
    let advice = "check the address, and whether it wants a login";
    client.mail_from(from, &parameters).await.map_err(failed("the sender", advice))?;
    client.rcpt_to(to, &Parameters::new()).await.map_err(failed("the recipient", advice))?;
    // The library's `data` does not report whether the server may have got the message.
    let not_taken = failed("the mail", "check sender, recipient and the server's limits");
    client.cmd("DATA\r\n").await.and_then(|reply| reply.assert_code(354)).map_err(&not_taken)?;
    let upload = client.write_message(message.strip_suffix(b"\r\n").unwrap_or(message));
    within(UPLOAD_TIMEOUT, upload).await.map_err(&not_taken)?;
    positive_reply(client, ACCEPTANCE_TIMEOUT).await.map_err(|error| match error {
        Error::UnexpectedReply(_) => not_taken(error),
        _ => SendError::Unconfirmed(format!("the mail server did not confirm the mail ({})", cause(&error))),
    })
}

/// Waits until the server has closed the connection, because it counts the connection until then.
async fn quit(mut client: Client) -> Result<(), Error> {
    client.cmd("QUIT\r\n").await?;
    client.stream.shutdown().await?;
    client.read().await.map(drop)
}

async fn positive_reply(client: &mut Client, limit: Duration) -> Result<(), Error> {
    within(limit, client.read()).await?.assert_positive_completion()
}

async fn within<T>(
    limit: Duration,
    step: impl Future<Output = Result<T, impl Into<Error>>>,
) -> Result<T, Error> {
    timeout(limit, step).await.map_err(|_| Error::Timeout)?.map_err(Into::into)
}

fn handshake_failed(error: &OutboundError) -> SendError {
    let why =
        format!("TLS with the mail server fails ({error}): check its authority, its host name and its port");
    if error.is_tls() { refused(why) } else { SendError::Unavailable(why) }
}

fn failed(step: &'static str, advice: &'static str) -> impl Fn(Error) -> SendError {
    move |error| match error {
        Error::UnexpectedReply(reply) | Error::AuthenticationFailed(reply) => match reply.code() {
            code @ 500.. => refused(format!("the mail server refuses {step} (code {code}): {advice}")),
            code => SendError::Unavailable(format!("the mail server does not take {step} now (code {code})")),
        },
        Error::MissingStartTls | Error::UnsupportedAuthMechanism => {
            refused(format!("the mail server refuses {step}: {advice}"))
        }
        _ => unavailable(step, cause(&error), advice),
    }
}

fn unavailable(step: &str, cause: impl Display, advice: &str) -> SendError {
    SendError::Unavailable(format!(
        "the mail server does not take {step} now ({cause}): if it lasts, {advice}"
    ))
}

/// The library's own texts quote the server, which can echo the recipient.
fn cause(error: &Error) -> String {
    match error {
        Error::Timeout => "it takes too long".to_owned(),
        Error::Io(error) => OutboundError::of(error).to_string(),
        _ => "it closed the connection, or its reply is not SMTP".to_owned(),
    }
}
