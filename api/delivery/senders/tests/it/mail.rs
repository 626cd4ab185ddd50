//! Mail reaches aiosmtpd as it was written, and only over a connection that is what the settings ask for.

use std::process::Stdio;
use std::sync::LazyLock;
use std::time::Duration;

use only1mcp_outbound::Connector;
use only1mcp_senders::{ATTACHMENTS_BYTES_MAX, Attachment, Letter, Mail, SendError};
use only1mcp_test_support::peers::peer;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

const TO: &str = "jo@people.example";
static CONNECTOR: LazyLock<Connector> = LazyLock::new(|| Connector::new(Duration::from_secs(60)));

pub fn plain() -> Mail<'static> {
    Mail {
        url: "",
        authority: "",
        user: "",
        password: "",
        access_token: None,
        from: "Tür <gate@example.com>",
        connector: &CONNECTOR,
    }
}

struct Mailbox {
    said: Lines<BufReader<ChildStdout>>,
    _process: Child,
}

impl Mailbox {
    /// Returns it with its address.
    async fn start(scheme: &str, args: &[&str]) -> (Self, String) {
        let mut process = Command::new(peer("identity-python"))
            .args([concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/mailbox.py"), "0"])
            .args(args)
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut mailbox =
            Self { said: BufReader::new(process.stdout.take().unwrap()).lines(), _process: process };
        let url = mailbox.line().await.replace("ready ", &format!("{scheme}://127.0.0.1:"));
        (mailbox, url)
    }

    async fn line(&mut self) -> String {
        let line = tokio::time::timeout(Duration::from_secs(90), self.said.next_line()).await;
        line.expect("the mail server hangs").unwrap().expect("the mail server has ended")
    }

    async fn mail(&mut self) -> Value {
        serde_json::from_str(&self.line().await).unwrap()
    }
}

/// A certificate that is its own authority, and a file with it and its key.
fn certificate() -> (String, tempfile::NamedTempFile) {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, made.cert.pem() + &made.signing_key.serialize_pem()).unwrap();
    (made.cert.pem(), file)
}

async fn is_refused(mail: Mail<'_>, to: &str, advice: &str) {
    let sent = mail.send(&Letter::new(to, "Refused", "Never")).await;
    let Err(SendError::Refused(said)) = &sent else { panic!("{advice}: {sent:?}") };
    assert!(said.contains(advice), "{advice}: {said}");
    assert!(!said.contains("people.example") && !said.contains("sesame"), "{said}");
}

#[tokio::test]
async fn both_kinds_of_tls_check_the_server_and_log_in() {
    let ((authority, file), (stranger, _)) = (certificate(), certificate());
    for (scheme, flag, without) in [("smtps", "--smtps", "LOGIN"), ("smtp", "--starttls", "PLAIN")] {
        let args = [flag, file.path().to_str().unwrap(), "--login", "gate:sesame ö", "--without", without];
        let (mut mailbox, url) = Mailbox::start(scheme, &args).await;
        let mail = Mail { url: &url, authority: &authority, user: "gate", password: "sesame ö", ..plain() };
        is_refused(Mail { password: "sesame", ..mail }, TO, "(code 535): check user and password").await;
        is_refused(Mail { user: "", ..mail }, TO, "wants a login").await;
        is_refused(Mail { authority: &stranger, ..mail }, TO, "check its authority").await;
        is_refused(Mail { url: &url.replace("127.0.0.1", "localhost"), ..mail }, TO, "host name").await;
        mail.send(&Letter::new(TO, "Code", "123456")).await.unwrap();
        assert_eq!(mailbox.mail().await, json!({ "to": TO, "subject": "Code", "text": "123456" }));
    }
}

#[tokio::test]
async fn any_text_arrives_and_none_becomes_a_header() {
    let (mut mailbox, url) = Mailbox::start("smtp", &[]).await;
    let mail = Mail { url: &url, ..plain() };
    let (to, subject, text) = ("jö@people.example", "Grüße, 世界", format!("Hallo\n.\n{}", "ü".repeat(2000)));
    mail.send(&Letter::new(to, subject, &text)).await.unwrap();
    assert_eq!(mailbox.mail().await, json!({ "to": to, "subject": subject, "text": text }));
    for to in ["", "jo", "jo@people.example\r\nBcc: x@example.com", "jo@people.example, x@example.com"] {
        is_refused(mail, to, "not one mail address").await;
    }
    is_refused(Mail { from: "\"A\r\nBcc: x\" <gate@example.com>", ..mail }, TO, "write the sender").await;
    mail.send(&Letter::new(TO, "Hi\r\nBcc: x", "a\r\n.\r\nQUIT\r.\rb")).await.unwrap();
    assert_eq!(
        mailbox.mail().await,
        json!({ "to": TO, "subject": "Hi  Bcc: x", "text": "a\n.\nQUIT\n.\nb" })
    );
    for (subject, text, fits) in [(512, 65_536, true), (513, 1, false), (1, 65_537, false)] {
        let (subject, text) = ("s".repeat(subject), "t".repeat(text));
        let letter = Letter::new(TO, &subject, &text);
        let (sent, _) = tokio::join!(mail.send(&letter), async {
            if fits {
                assert_eq!(mailbox.mail().await["text"], text);
            }
        });
        assert_eq!(sent.is_ok(), fits);
    }
}

#[tokio::test]
async fn failures_say_what_to_do() {
    let (_mailbox, url) = Mailbox::start("smtp", &[]).await;
    let mail = Mail { url: &url, ..plain() };
    is_refused(Mail { authority: &certificate().0, ..mail }, TO, "refuses the step STARTTLS").await;
    is_refused(Mail { authority: "authority.pem", ..mail }, TO, "in PEM").await;
    is_refused(Mail { url: &url.replace("smtp", "smtps"), ..mail }, TO, "TLS with").await;
    for url in [
        String::new(),
        url.replace("smtp", "http"),
        url.replace("//", "//a:sesame@"),
        format!("{url}?tls=no"),
    ] {
        is_refused(Mail { url: &url, ..mail }, TO, "write the mail server").await;
    }
    is_refused(mail, "unknown@people.example", "code 550").await;
    let sent = mail.send(&Letter::new("full@people.example", "Hi", "Hi")).await;
    assert!(matches!(&sent, Err(SendError::Unavailable(said)) if !said.contains("full")), "{sent:?}");
}

#[tokio::test]
async fn attachments_arrive_unchanged_up_to_their_limit() {
    let (mut mailbox, url) = Mailbox::start("smtp", &[]).await;
    let (mail, text) = (Mail { url: &url, ..plain() }, "a,ü\n.\nb\r\n");
    let file = Attachment {
        name: "a\r\nBcc: x.csv",
        media_type: "text/csv; charset=utf-8",
        content: text.as_bytes(),
    };
    mail.send(&Letter { attachments: &[file], ..Letter::new(TO, "Report", "Attached") }).await.unwrap();
    let files = json!({"a  Bcc: x.csv": text});
    assert_eq!(
        mailbox.mail().await,
        json!({"to": TO, "subject": "Report", "text": "Attached", "files": files})
    );
    let content = vec![b'x'; ATTACHMENTS_BYTES_MAX];
    let refused = mail
        .send(&Letter {
            attachments: &[file, Attachment { content: &content, ..file }],
            ..Letter::new(TO, "Report", "Attached")
        })
        .await;
    assert!(matches!(refused, Err(SendError::Refused(why)) if why.contains("attachments exceed")));
}
