//! Runs the SMTP dialog step by step, so that a failure identifies the setting to check.
//! Source: RFC 5321, RFC 8314 (implicit TLS), RFC 3207 (STARTTLS), RFC 4954 (AUTH), RFC 6531 (SMTPUTF8).

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lettre::Address;
use only1mcp_outbound::{Connector, OutboundError, TlsOptions, parse_certificates};
use tokio::time::{Duration, timeout};

use crate::error::refused;
use crate::host::{self, SETTING_BYTES_MAX};
use crate::wire::{Reply, Stream, Wire, WireError};
use crate::{Letter, Mail, SendError, slots};

const AUTHORITY_BYTES_MAX: usize = 256 * 1024;
const REPLY_TIMEOUT: Duration = Duration::from_mins(5);
const INTERACTIVE_REPLY_TIMEOUT: Duration = Duration::from_secs(30);
/// A sender that gives up sooner on the reply to a complete message causes duplicates.
const ACCEPTANCE_TIMEOUT: Duration = Duration::from_mins(10);
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);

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
    let (mut wire, extensions) = Box::pin(server.open(&from.email, reply_timeout)).await?;
    let mut sent = log_in(&mut wire, &extensions, mail).await;
    if sent.is_ok() {
        sent = transfer(&mut wire, &extensions, (&from.email, &to), &message).await;
    }
    // The outcome is settled, whatever becomes of QUIT.
    let _ = timeout(QUIT_TIMEOUT, wire.quit()).await;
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
    async fn open(&self, from: &Address, reply_timeout: Duration) -> Result<(Wire, Reply), SendError> {
        let unreached =
            failed("the connection", "check its host and port, and whether that is for smtp:// or smtps://");
        let tcp = self.connector.tcp(&self.host, self.port).await;
        let tcp = tcp.map_err(WireError::Broken).map_err(&unreached)?;
        let mut wire = if self.encryption == Encryption::Implicit {
            self.secure(Box::new(tcp), reply_timeout).await?
        } else {
            Wire::new(tcp, reply_timeout)
        };
        wire.reply().await.and_then(|greeting| greeting.of_class(2)).map_err(&unreached)?;
        // Some relays reject clients that identify as localhost.
        let hello = format!("EHLO {}", if from.domain().is_ascii() { from.domain() } else { "[127.0.0.1]" });
        let mut extensions = wire.command(&hello, 2).await.map_err(&unreached)?;
        if self.encryption == Encryption::StartTls {
            let (step, advice) = ("the step STARTTLS", "switch that on there, or use smtps://");
            if !extensions.offers("STARTTLS", None) {
                return Err(refused(format!("the mail server refuses {step}: {advice}")));
            }
            wire.command("STARTTLS", 2).await.map_err(failed(step, advice))?;
            wire = self.secure(wire.into_stream(), reply_timeout).await?;
            extensions = wire.command(&hello, 2).await.map_err(&unreached)?;
        }
        Ok((wire, extensions))
    }

    async fn secure(&self, stream: Box<dyn Stream>, reply_timeout: Duration) -> Result<Wire, SendError> {
        let secured = Box::pin(self.connector.secure(&self.host, self.port, stream)).await;
        Ok(Wire::new(secured.map_err(|error| handshake_failed(&error))?, reply_timeout))
    }
}

async fn log_in(wire: &mut Wire, extensions: &Reply, mail: &Mail<'_>) -> Result<(), SendError> {
    let Mail { user, password, access_token, .. } = *mail;
    let advice = if access_token.is_some() {
        "check that it offers XOAUTH2, and that the application may send as the user"
    } else {
        "check user and password, and that it offers PLAIN or LOGIN; Microsoft 365 needs token_url and client_id"
    };
    let offers = |mechanism| extensions.offers("AUTH", Some(mechanism));
    let encode = |text: &str| BASE64_STANDARD.encode(text);
    let (command, responses) = match access_token {
        // A challenge carries an error, and the empty response makes the server conclude.
        Some(token) if offers("XOAUTH2") => {
            let login = encode(&format!("user={user}\x01auth=Bearer {token}\x01\x01"));
            (format!("AUTH XOAUTH2 {login}"), vec![String::new()])
        }
        None if user.is_empty() => return Ok(()),
        None if offers("PLAIN") => {
            let login = encode(&format!("\0{user}\0{password}"));
            (format!("AUTH PLAIN {login}"), vec![login])
        }
        None if offers("LOGIN") => ("AUTH LOGIN".to_owned(), vec![encode(user), encode(password)]),
        _ => return Err(refused(format!("the mail server refuses the login: {advice}"))),
    };
    let mut reply = wire.exchange(&command).await;
    for response in responses {
        if matches!(reply, Ok(Reply { code: 334, .. })) {
            reply = wire.exchange(&response).await;
        }
    }
    reply.and_then(|reply| reply.of_class(2)).map(drop).map_err(failed("the login", advice))
}

async fn transfer(
    wire: &mut Wire,
    extensions: &Reply,
    (from, to): (&Address, &Address),
    message: &[u8],
) -> Result<(), SendError> {
    let (mut sender, recipient) = (format!("MAIL FROM:<{from}>"), format!("RCPT TO:<{to}>"));
    for (is_needed, extension, parameter) in [
        (!sender.is_ascii() || !recipient.is_ascii(), "SMTPUTF8", " SMTPUTF8"),
        (!message.is_ascii(), "8BITMIME", " BODY=8BITMIME"),
    ] {
        if is_needed && !extensions.offers(extension, None) {
            return Err(refused(format!("the mail server lacks {extension}: use addresses in ASCII")));
        }
        sender.extend(is_needed.then_some(parameter));
    }
    let advice = "check the address, and whether it wants a login";
    wire.command(&sender, 2).await.map_err(failed("the sender", advice))?;
    wire.command(&recipient, 2).await.map_err(failed("the recipient", advice))?;
    let not_taken = failed("the mail", "check sender, recipient and the server's limits");
    wire.command("DATA", 3).await.map_err(&not_taken)?;
    wire.data(message).await.map_err(&not_taken)?;
    wire.reply_timeout = ACCEPTANCE_TIMEOUT;
    wire.command(".", 2).await.map(drop).map_err(|error| match error {
        WireError::Code(_) => not_taken(error),
        _ => SendError::Unconfirmed(format!("the mail server did not confirm the mail ({})", cause(&error))),
    })
}

fn handshake_failed(error: &OutboundError) -> SendError {
    let why =
        format!("TLS with the mail server fails ({error}): check its authority, its host name and its port");
    if error.is_tls() { refused(why) } else { SendError::Unavailable(why) }
}

fn cause(error: &WireError) -> String {
    match error {
        WireError::Code(code) => format!("code {code}"),
        WireError::TimedOut => "it takes too long".to_owned(),
        WireError::Malformed => "its reply is not SMTP".to_owned(),
        WireError::Broken(error) => error.to_string(),
    }
}

fn failed(step: &'static str, advice: &'static str) -> impl Fn(WireError) -> SendError {
    move |error| {
        let cause = cause(&error);
        match error {
            WireError::Code(500..) => refused(format!("the mail server refuses {step} ({cause}): {advice}")),
            WireError::Code(_) => {
                SendError::Unavailable(format!("the mail server does not take {step} now ({cause})"))
            }
            _ => SendError::Unavailable(format!(
                "the mail server does not take {step} now ({cause}): if it lasts, {advice}"
            )),
        }
    }
}
