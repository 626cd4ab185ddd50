//! Notices in Slack and Microsoft Teams. Callers choose words in them, so they go as plain text: no link, no mention.

use serde_json::json;

use super::Link;
use crate::attempt::{Outgoing, Tried};
use crate::form::Notice;

pub(super) async fn slack(link: &Link, Notice { title, text, .. }: Notice) -> Tried {
    let text = format!("{title}\n{text}").replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    link.fetch(Outgoing::post(
        &link.sink.secret,
        &json!({"text": text, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false}),
    ))
    .await
    .map(drop)
}

pub(super) async fn teams(link: &Link, Notice { title, text, .. }: Notice) -> Tried {
    let block = |text, weight| json!({"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": text, "weight": weight}]});
    let lines = text.lines().filter(|line| !line.is_empty()).take(100).map(|line| block(line, "Default"));
    let card = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "body": std::iter::once(block(&title, "Bolder")).chain(lines).collect::<Vec<_>>(),
    });
    let attachment = json!({"contentType": "application/vnd.microsoft.card.adaptive", "content": card});
    link.fetch(Outgoing::post(&link.sink.secret, &json!({"type": "message", "attachments": [attachment]})))
        .await
        .map(drop)
}
