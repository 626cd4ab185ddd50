//! One question to a checker, from its request to its effect on the inspection.

use http::Request;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Checker, CheckerType, InspectionAction, InspectionRule, Place};
use only1mcp_inspection::Examination;

use crate::error::CheckError;
use crate::presidio::Document;
use crate::webhook;

/// What is checked, and for which rule.
#[derive(Clone, Copy)]
pub struct Subject<'s> {
    pub rule: &'s InspectionRule,
    pub principal: &'s PrincipalId,
    /// The exposed name of the tool, prompt or resource.
    pub item: &'s str,
    pub place: Place,
    /// The content: valid JSON, or empty for a call without arguments.
    pub json: &'s str,
}

/// What a checker made of the content.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Checked {
    Unchanged,
    /// Parts of the content are replaced by placeholders.
    Masked(String),
    /// The content is new, so the other rules must inspect it again.
    Replaced(String),
}

/// A check that awaits its response.
pub struct Check<'s> {
    subject: Subject<'s>,
    protocol: Protocol,
}

enum Protocol {
    Presidio(Document),
    Webhook,
}

impl<'s> Check<'s> {
    /// Returns the check and its request; `None` if the content has nothing for this checker.
    pub fn start(
        checker: &Checker,
        subject: Subject<'s>,
    ) -> Result<Option<(Self, Request<String>)>, CheckError> {
        let (protocol, body) = match CheckerType::parse(&checker.r#type).ok_or(CheckError::Misconfigured)? {
            CheckerType::Presidio => {
                let Some(document) = Document::new(subject)? else { return Ok(None) };
                let body = document.request_body(checker);
                (Protocol::Presidio(document), body)
            }
            CheckerType::Webhook => (Protocol::Webhook, webhook::request_body(subject)?),
        };
        Ok(Some((Self { subject, protocol }, request(checker, body).map_err(|_| CheckError::Misconfigured)?)))
    }

    /// Reads the body of a successful response, and adds its findings to `examination`.
    pub fn finish(self, body: &[u8], examination: &mut Examination) -> Result<Checked, CheckError> {
        match self.protocol {
            Protocol::Presidio(document) => document.apply(self.subject, body, examination),
            Protocol::Webhook => webhook::apply(self.subject, body, examination),
        }
    }
}

fn request(checker: &Checker, body: String) -> Result<Request<String>, http::Error> {
    let mut request = Request::post(checker.url.as_str())
        .header(CONTENT_TYPE, "application/json")
        .header(ACCEPT, "application/json");
    if !checker.secret.is_empty() {
        let mut token = HeaderValue::try_from(format!("Bearer {}", checker.secret))?;
        token.set_sensitive(true);
        request = request.header(AUTHORIZATION, token);
    }
    request.body(body)
}

/// Records that a check failed. That stops the call, unless the checker fails open or the rule only observes.
/// INVARIANT: P5
pub fn record_failure(
    checker: Option<&Checker>,
    Subject { rule, place, .. }: Subject<'_>,
    error: &CheckError,
    examination: &mut Examination,
) {
    let fails_open = checker.is_some_and(|checker| checker.fail_open);
    let rule = with_action(rule, if fails_open { InspectionAction::Observe } else { rule.action });
    examination.fail_at(&rule, place, &format!("checker {} {error}", rule.checker));
}

/// Returns the rule under which a finding is recorded that has another effect than the rule's other findings.
pub(crate) fn with_action(rule: &InspectionRule, action: InspectionAction) -> InspectionRule {
    InspectionRule { action, ..rule.clone() }
}
