//! The fields that describe a sink for notifications, and its test message.

use std::time::Duration;

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Field, Tone, callout};
use only1mcp_domain::model::SinkType;
use only1mcp_proto::{admin as pb, model as m};
use tonic::{Code, Request};
use unicode_normalization::UnicodeNormalization as _;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::rejection::Rejection;
use crate::task::{self, Task};

const TYPE: &str = "_sink_type";
const NAME: &str = "_sink_name";
const WEBHOOK: &str = "_sink_webhook";
const KEY: &str = "_sink_key";
const RECIPIENTS: &str = "_sink_to";
/// Precedes the id of a stored sink among the types.
const STORED: &str = "sink:";
const TYPES: [(&str, &str); 5] = [
    ("slack", "Slack"),
    ("teams", "Microsoft Teams"),
    ("mail", "Email"),
    ("sms", "Text message"),
    ("pagerduty", "PagerDuty"),
];
const TEST_TIMEOUT: Duration = Duration::from_secs(40);

pub(super) struct Destination {
    pub(super) id: String,
    /// `None` for a stored sink.
    new: Option<Box<m::Sink>>,
    /// The form field with its address.
    field: &'static str,
}

pub(super) fn fields(ctx: &Context, stored: &[pb::SinkStatus], rejection: &Rejection) -> Markup {
    let stored = stored
        .iter()
        .filter(|sink| sink.enabled && SinkType::parse(&sink.r#type).is_some_and(|kind| !kind.takes_trail()));
    let stored = stored.map(|sink| (format!("{STORED}{}", sink.id), format!("Existing: {}", sink.id)));
    let types = TYPES.map(|(value, text)| (value.to_owned(), text.to_owned())).into_iter().chain(stored);
    let webhook = html! {
        span data-for="slack" { "In your Slack app, open Incoming Webhooks and add one for the channel." }
        span data-for="teams" { "In the channel, open Workflows and create one that posts webhook requests." }
    };
    let recipients = html! {
        span data-for="mail" { "Email addresses" } span data-for="sms" { "Phone numbers with country codes" }
        ", separated by commas. Messages go out through a " (ctx.anchor("records/sender", "sender")) "."
    };
    let text = |name: &str, label: &str| {
        Field::text(name, label).value(ctx.form.get(name)).error(rejection.error(name))
    };
    let secret = |name: &str, label: &str| ctx.secret_field(name, label).error(rejection.error(name));
    html! {
        div.stack.destination {
            (Field::select(TYPE, "Send to", types).value(chosen(ctx)).error(rejection.error(TYPE)))
            div data-for="slack teams" { (secret(WEBHOOK, "Webhook URL").rich_hint(webhook)) }
            div data-for="pagerduty" { (secret(KEY, "Integration key").hint("From the service's Events API v2 integration. The test opens and resolves an incident.")) }
            div data-for="mail sms" { (text(RECIPIENTS, "Recipients").rich_hint(recipients)) }
            div data-for="slack teams mail sms pagerduty" { (text(NAME, "Name").hint("Optional, such as the name of the channel. It becomes the id, which keeps only Latin letters and digits: #Ops Team gives ops-team.")) }
        }
    }
}

/// Whether the form has the address of a new sink.
pub(crate) fn has_new_sink(ctx: &Context) -> bool {
    [WEBHOOK, KEY, RECIPIENTS].iter().any(|name| !ctx.form.get(name).is_empty())
}

/// Whether the id would keep nothing of the name.
fn is_lost(name: &str) -> bool {
    !name.is_empty() && !name.nfkd().any(|letter| letter.is_ascii_alphanumeric())
}

fn chosen(ctx: &Context) -> &str {
    Some(ctx.form.get(TYPE)).filter(|chosen| !chosen.is_empty()).unwrap_or("slack")
}

/// Accepts lists as mail programs and address books copy them.
fn recipients(text: &str, is_mail: bool) -> Vec<String> {
    if is_mail {
        let words = text.split(|c: char| c.is_whitespace() || ",;<>\"".contains(c));
        let has_names = text.contains('<');
        return words
            .filter(|word| word.contains('@') || !(has_names || word.is_empty()))
            .map(str::to_owned)
            .collect();
    }
    let numbers = text.split([',', ';']).map(|number| number.replace([' ', '-', '(', ')'], ""));
    numbers.filter(|number| !number.is_empty()).collect()
}

impl Destination {
    pub(super) async fn read(ctx: &Context) -> Result<Self, ConsoleError> {
        let kind = chosen(ctx);
        if let Some(id) = kind.strip_prefix(STORED) {
            return Ok(Self { id: id.to_owned(), new: None, field: TYPE });
        }
        let name = Some(ctx.form.get(NAME)).filter(|name| !name.is_empty()).unwrap_or(kind);
        let id = Box::pin(task::free_id(ctx, "sink", name)).await?;
        let (field, secret, to) = match kind {
            "mail" | "sms" => (RECIPIENTS, "", recipients(ctx.form.get(RECIPIENTS), kind == "mail")),
            "pagerduty" => (KEY, ctx.form.secret(KEY), Vec::new()),
            _ => (WEBHOOK, ctx.form.secret(WEBHOOK), Vec::new()),
        };
        let (tenant, r#type, secret) = (ctx.tenant.clone(), kind.to_owned(), secret.to_owned());
        let sink =
            m::Sink { tenant, id: id.clone(), r#type, secret, to, enabled: true, ..Default::default() };
        Ok(Self { id, new: Some(Box::new(sink)), field })
    }

    pub(super) fn add_to(&self, task: &mut Task<'_>) {
        if let Some(sink) = &self.new {
            task.create(task::plain(m::plain_record::Kind::Sink(sink.clone())));
        }
    }

    /// Sends a test message, unless this form already has. Returns why it did not arrive.
    pub(super) async fn test(&self, ctx: &Context) -> Result<Option<Rejection>, ConsoleError> {
        if task::is_continued(ctx) {
            return Ok(None);
        }
        if self.new.as_ref().is_some_and(|sink| sink.secret.is_empty() && sink.to.is_empty()) {
            return Ok(Some(Rejection::at(self.field, "This field is required.")));
        }
        if self.new.is_some() && is_lost(ctx.form.get(NAME)) {
            return Ok(Some(Rejection::at(
                NAME,
                "Include a Latin letter or a digit, or leave the name empty.",
            )));
        }
        let mut request = Request::new(pb::TestSinkRequest {
            tenant: ctx.tenant.clone(),
            sink: if self.new.is_some() { String::new() } else { self.id.clone() },
            definition: self.new.as_deref().cloned(),
        });
        request.set_timeout(TEST_TIMEOUT);
        let is_plain = self.new.as_ref().is_some_and(|sink| sink.secret.starts_with("http://"));
        let problem = match ctx.admin.call_once(request).await {
            Ok(response) => response.problem,
            Err(status) if is_plain && status.code() == Code::PermissionDenied => {
                return Ok(Some(Rejection::at(
                    self.field,
                    "Enter an https URL. Only an operator can add an unencrypted sink.",
                )));
            }
            Err(status) => {
                return Rejection::of(status, &[("secret", self.field), ("to", self.field)]).map(Some);
            }
        };
        let content = html! {
            strong { "The test message was not delivered, and nothing was saved." }
            p { (self.id) ": " (crate::advice::render(ctx, &problem)) }
        };
        Ok((!problem.is_empty())
            .then(|| Rejection::above(StatusCode::BAD_REQUEST, callout(Tone::Danger, content))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipients_are_read_as_people_paste_them() {
        assert_eq!(recipients("\"Lee, Ann\" <a@x.test>; b@x.test,", true), ["a@x.test", "b@x.test"]);
        assert_eq!(recipients("a@x.test typo", true), ["a@x.test", "typo"]);
        assert_eq!(recipients("+1 (555) 010-0000, ", false), ["+15550100000"]);
    }

    #[test]
    fn a_name_must_leave_something_in_the_id() {
        assert_eq!(["#運用", "#é", ""].map(is_lost), [true, false, false]);
    }
}
