//! Notices by mail and SMS, against loopback servers that behave as Exchange Online and Twilio document.

use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Sender, Sink, SinkType};
use parking_lot::Mutex;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::memory::Memory;
use crate::node::sink;
use crate::receiver::{Answer, Receiver};

const MAILBOX: &str = "gate@example.com";

/// Returns the reply code for a recipient and a subject.
type Verdict = Box<dyn FnMut(&str, &str) -> u16 + Send>;

/// An SMTP server with password logins turned off.
pub struct Exchange {
    url: String,
    verdict: Mutex<Verdict>,
    /// The subject and the recipient of each accepted mail.
    accepted: Mutex<Vec<String>>,
    /// The subject, the recipient and the `Message-ID` of each attempt.
    attempts: Mutex<Vec<[String; 3]>>,
}

impl Exchange {
    pub async fn start(verdict: impl FnMut(&str, &str) -> u16 + Send + 'static) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = Arc::new(Self {
            url: format!("smtp://{}", listener.local_addr().unwrap()),
            verdict: Mutex::new(Box::new(verdict)),
            accepted: Mutex::default(),
            attempts: Mutex::default(),
        });
        let own = server.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(own.clone().serve(stream));
            }
        });
        server
    }

    pub fn set_verdict(&self, verdict: impl FnMut(&str, &str) -> u16 + Send + 'static) {
        *self.verdict.lock() = Box::new(verdict);
    }

    /// The subjects that a recipient got, in order.
    pub fn inbox(&self, name: &str) -> Vec<String> {
        let (accepted, to) = (self.accepted.lock(), format!(" {name}@example.com"));
        accepted.iter().filter_map(|mail| mail.strip_suffix(&to)).map(str::to_owned).collect()
    }

    /// The `Message-ID` of each attempt at one mail.
    pub fn ids(&self, subject: &str, name: &str) -> Vec<String> {
        let attempts = self.attempts.lock();
        let own = attempts.iter().filter(|[other, to, _]| other == subject && to.starts_with(name));
        own.map(|[.., id]| id.clone()).collect()
    }

    async fn serve(self: Arc<Self>, stream: TcpStream) -> std::io::Result<()> {
        let login = BASE64_STANDARD.encode(format!("user={MAILBOX}\x01auth=Bearer good\x01\x01"));
        let (reader, mut writer) = stream.into_split();
        let (mut lines, mut to, mut is_logged_in) = (BufReader::new(reader).lines(), String::new(), false);
        writer.write_all(b"220 ready\r\n").await?;
        while let Some(line) = lines.next_line().await? {
            let reply = match line.split(' ').next().unwrap() {
                "EHLO" => "250-hello\r\n250 AUTH PLAIN XOAUTH2".to_owned(),
                "AUTH" => {
                    is_logged_in = line == format!("AUTH XOAUTH2 {login}");
                    if is_logged_in { "235 accepted" } else { "535 5.7.139 unsuccessful" }.to_owned()
                }
                "QUIT" => "221 closing".to_owned(),
                _ if !is_logged_in => "530 not authenticated".to_owned(),
                "RCPT" => {
                    to = line.split(['<', '>']).nth(1).unwrap().to_owned();
                    "250 ok".to_owned()
                }
                "DATA" => {
                    writer.write_all(b"354 continue\r\n").await?;
                    let (mut subject, mut id) = (String::new(), String::new());
                    while let Some(line) = lines.next_line().await?.filter(|line| line != ".") {
                        subject.extend(line.strip_prefix("Subject: "));
                        id.extend(line.strip_prefix("Message-ID: "));
                    }
                    self.attempts.lock().push([subject.clone(), to.clone(), id]);
                    let code = self.verdict.lock()(&to, &subject);
                    self.accepted.lock().extend((code == 250).then(|| format!("{subject} {to}")));
                    format!("{code} done")
                }
                _ => "250 ok".to_owned(),
            };
            writer.write_all(format!("{reply}\r\n").as_bytes()).await?;
        }
        Ok(())
    }
}

pub fn sender(id: &str, url: &str, user: &str, from: &str) -> Sender {
    Sender {
        tenant: TenantId::system(),
        id: RecordId::new(id).unwrap(),
        url: url.into(),
        certificate_authority: String::new(),
        user: user.into(),
        password: "sesame".into(),
        from: from.into(),
        token_url: String::new(),
        client_id: String::new(),
        scope: String::new(),
    }
}

/// A sender for the server, with a token endpoint of its own. A token for another scope is of no use there.
pub async fn oauth_sender(server: &Exchange) -> Sender {
    let endpoint = Receiver::with(|request| {
        let client = ["grant_type", "client_id", "client_secret"].map(|name| request.field(name));
        if client != ["client_credentials", "app", "sesame"] {
            return Answer::text(401, json!({"error": "invalid_client"}));
        }
        let token =
            if request.field("scope") == "https://outlook.office365.com/.default" { "good" } else { "other" };
        Answer::text(200, json!({"token_type": "Bearer", "expires_in": 3599, "access_token": token}))
    })
    .await;
    Sender {
        token_url: endpoint.url.clone(),
        client_id: "app".into(),
        ..sender(Sender::MAIL, &server.url, MAILBOX, MAILBOX)
    }
}

#[tokio::test]
async fn mail_logs_in_by_xoauth2_where_passwords_are_turned_off() {
    let server = Exchange::start(|_, _| 250).await;
    let sink = Sink { to: vec!["ada@example.com".into()], ..sink(SinkType::Mail) };
    let (memory, good) = (Memory::with_sink(&sink), oauth_sender(&server).await);
    for (sender, advice) in [
        (sender(Sender::MAIL, &server.url, MAILBOX, MAILBOX), "Microsoft 365 needs token_url and client_id"),
        (Sender { password: "wrong".into(), ..good.clone() }, "401 invalid_client"),
        (Sender { scope: "other".into(), ..good.clone() }, "the application may send as the user"),
    ] {
        memory.keep(sender);
        let error = memory.test_sink(&sink).await.unwrap_err();
        assert!(error.contains(advice), "{error}");
    }
    memory.keep(good);
    memory.test_sink(&sink).await.unwrap();
    assert_eq!(server.accepted.lock().len(), 1);
}

#[tokio::test]
async fn recipient_of_a_later_notice_still_gets_the_refused_one() {
    let mut has_recovered = false;
    let server = Exchange::start(move |to, subject| match (subject, to) {
        ("a", _) if !has_recovered => 550,
        ("b", "bob@example.com") if !has_recovered => {
            has_recovered = true;
            452
        }
        _ => 250,
    })
    .await;
    let sink = Sink { to: vec!["ada@example.com".into(), "bob@example.com".into()], ..sink(SinkType::Mail) };
    let memory = Memory::with_sink(&sink);
    memory.keep(oauth_sender(&server).await);
    memory.fire(&["a", "b"]).await;
    memory.deliver(&sink).await;
    let mut accepted = server.accepted.lock().clone();
    accepted.sort();
    assert_eq!(
        accepted,
        ["a ada@example.com", "a bob@example.com", "b ada@example.com", "b bob@example.com"]
    );
}

#[tokio::test]
async fn sms_is_sent_from_a_name_or_a_short_code() {
    let twilio = Receiver::with(|_| Answer::text(201, json!({"sid": "SM1", "status": "queued"}))).await;
    let sink = Sink { to: vec!["+12025550123".into()], ..sink(SinkType::Sms) };
    let memory = Memory::with_sink(&sink);
    for from in ["Initech Ops", "894546"] {
        memory.keep(sender(Sender::SMS, &twilio.origin, "AC1", from));
        memory.test_sink(&sink).await.unwrap();
        assert_eq!(twilio.received().pop().unwrap().field("From"), from);
    }
}
