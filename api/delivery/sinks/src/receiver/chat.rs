//! Notifications for Slack and Microsoft Teams. They contain caller-controlled text, so they are sent as plain text
//! without links or mentions.

use serde_json::json;

use super::Connector;
use crate::attempt::{AttemptResult, Outgoing};
use crate::form::Notice;

pub(super) async fn slack(link: &Connector, Notice { title, text, .. }: Notice) -> AttemptResult {
    let text = format!("{title}\n{text}").replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    link.fetch(Outgoing::post(
        &link.sink.secret,
        &json!({"text": text, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false}),
    ))
    .await
    .map(drop)
}

pub(super) async fn teams(link: &Connector, Notice { title, text, .. }: Notice) -> AttemptResult {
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
