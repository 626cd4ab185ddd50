//! Timeouts, retries and the limit on connections. The test plays the server, and skips time while the client waits.

use only1mcp_senders::{CONNECTIONS_MAX, Letter, Mail, SendError};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::{Duration, pause, resume, sleep, timeout};

use crate::mail::plain;

struct Dialog(BufReader<TcpStream>);

impl Dialog {
    async fn accept(server: &TcpListener) -> Self {
        Self(BufReader::new(server.accept().await.unwrap().0))
    }

    /// Replies, and returns what the client sends next, up to `end`.
    async fn reply(&mut self, reply: &str, end: &str) -> String {
        self.0.write_all(format!("{reply}\r\n").as_bytes()).await.unwrap();
        let mut text = String::new();
        while !text.ends_with(end) {
            assert_ne!(self.0.read_line(&mut text).await.unwrap(), 0, "{text}");
        }
        text
    }

    /// Reads a message and returns its id, without confirming it.
    async fn message(&mut self) -> String {
        for reply in ["220 ready", "250 hello", "250 ok", "250 ok"] {
            self.reply(reply, "\r\n").await;
        }
        let message = self.reply("354 continue", "\r\n.\r\n").await;
        message.lines().find_map(|line| line.strip_prefix("Message-ID: ")).unwrap().to_owned()
    }

    async fn conclude(mut self, reply: &str) {
        self.reply(reply, "QUIT\r\n").await;
    }
}

async fn server() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.unwrap()
}

fn letter() -> Letter<'static> {
    Letter::new("jo@people.example", "Hi", "Hi")
}

fn send(server: &TcpListener, letter: Letter<'static>) -> JoinHandle<Result<(), SendError>> {
    let url = format!("smtp://{}", server.local_addr().unwrap());
    tokio::spawn(async move { Mail { url: &url, ..plain() }.send(&letter).await })
}

async fn skip(seconds: u64) {
    pause();
    sleep(Duration::from_secs(seconds)).await;
    resume();
}

#[tokio::test]
async fn acceptance_is_awaited_for_ten_minutes() {
    let server = server().await;
    let (sent, mut dialog) = (send(&server, letter()), Dialog::accept(&server).await);
    dialog.message().await;
    skip(540).await;
    dialog.conclude("250 queued").await;
    assert_eq!(sent.await.unwrap(), Ok(()));
    let (sent, mut dialog) = (send(&server, letter()), Dialog::accept(&server).await);
    dialog.message().await;
    skip(610).await;
    assert!(sent.is_finished());
    assert!(matches!(sent.await.unwrap(), Err(SendError::Unconfirmed(_))));
}

#[tokio::test]
async fn silent_server_is_given_up_sooner_if_somebody_waits() {
    let server = server().await;
    for is_interactive in [true, false] {
        let sent = send(&server, Letter { is_interactive, ..letter() });
        let mut dialog = Dialog::accept(&server).await;
        dialog.reply("220 ready", "\r\n").await;
        skip(240).await;
        assert_eq!(sent.is_finished(), is_interactive);
        skip(70).await;
        assert!(matches!(sent.await.unwrap(), Err(SendError::Unavailable(why)) if why.contains("too long")));
    }
}

#[tokio::test]
async fn endless_reply_is_given_up() {
    let server = server().await;
    let (sent, mut dialog) = (send(&server, letter()), Dialog::accept(&server).await);
    while dialog.0.write_all("220-\r\n".repeat(1_000).as_bytes()).await.is_ok() {}
    assert!(matches!(sent.await.unwrap(), Err(SendError::Unavailable(why)) if why.contains("not SMTP")));
}

#[tokio::test]
async fn unknown_extensions_and_replies_without_text_are_accepted() {
    let server = server().await;
    let url = format!("smtp://{}", server.local_addr().unwrap());
    let (mail, letter) = (Mail { url: &url, user: "a", password: "b", ..plain() }, letter());
    let (sent, ()) = tokio::join!(mail.send(&letter), async {
        let mut dialog = Dialog::accept(&server).await;
        dialog.reply("220-one\r\n220 two", "\r\n").await;
        let extensions = "250-hello [::1]\r\n250-SIZE\r\n250-X-EXPS GSSAPI NTLM\r\n250-AUTH=LOGIN\r\n\
                          250-auth NTLM login\r\n250-XAVERYLONGEXTENSIONNAME\r\n250 ";
        assert_eq!(dialog.reply(extensions, "\r\n").await, "AUTH LOGIN\r\n");
        assert_eq!(dialog.reply("334 VXNlcm5hbWU6", "\r\n").await, "YQ==\r\n");
        assert_eq!(dialog.reply("334 UGFzc3dvcmQ6", "\r\n").await, "Yg==\r\n");
        for reply in ["235", "250 2.1.0", "250"] {
            dialog.reply(reply, "\r\n").await;
        }
        assert!(dialog.reply("354", "\r\n.\r\n").await.ends_with("Hi\r\n.\r\n"));
        dialog.conclude("250").await;
    });
    assert_eq!(sent, Ok(()));
}

#[tokio::test]
async fn full_server_delays_only_its_own_mail() {
    let (full, other, mut open) = (server().await, server().await, Vec::new());
    for _ in 0..CONNECTIONS_MAX {
        open.push((send(&full, letter()), Dialog::accept(&full).await));
    }
    let (_waiting, _passing) = (send(&full, letter()), send(&other, letter()));
    let first = Dialog::accept(&other).await.message().await;
    assert!(timeout(Duration::ZERO, full.accept()).await.is_err());
    open.pop();
    assert_ne!(Dialog::accept(&full).await.message().await, first);
}

#[tokio::test]
async fn retry_keeps_the_message_id_and_a_permanent_refusal_ends_it() {
    let (server, letter, mut ids) = (server().await, letter(), Vec::new());
    let url = format!("smtp://{}", server.local_addr().unwrap());
    let mail = Mail { url: &url, ..plain() };
    let (sent, ()) = tokio::join!(mail.send_with_retries(&letter), async {
        for reply in ["432 busy", "550 unknown"] {
            let mut dialog = Dialog::accept(&server).await;
            ids.push(dialog.message().await);
            dialog.conclude(reply).await;
        }
        drop(server);
    });
    assert!(matches!(sent, Err(SendError::Refused(why)) if why.contains("550")));
    assert!(ids[0] == ids[1] && ids[0].ends_with("@example.com>"), "{ids:?}");
}
