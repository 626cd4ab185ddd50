//! One question to a checker, from its request to its effect on the inspection.

use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use http::{Method, Request};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Checker, CheckerType, InspectionRule, Place};
use only1mcp_domain::secret_reference::is_stored_reference;
use only1mcp_inspection::{Cause, Examination};

use crate::error::CheckError;
use crate::presidio::{self, Document, SupportGap};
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

/// A check that awaits its responses.
pub struct Check(Protocol);

enum Protocol {
    Presidio(Document),
    Webhook,
}

impl Check {
    /// Returns the check and its requests, of which there are none if the content has nothing for this checker.
    pub fn start(
        checker: &Checker,
        subject: Subject<'_>,
    ) -> Result<(Self, Vec<Request<String>>), CheckError> {
        if is_stored_reference(&checker.secret) {
            return Err(CheckError::NoSecret);
        }
        let (protocol, bodies) = match CheckerType::parse(&checker.r#type).ok_or(CheckError::Misconfigured)? {
            CheckerType::Presidio => {
                let document = Document::new(subject)?;
                let bodies = document.request_bodies(checker);
                (Protocol::Presidio(document), bodies)
            }
            CheckerType::Webhook => (Protocol::Webhook, vec![webhook::request_body(subject)?]),
        };
        let requests: Result<_, _> =
            bodies.into_iter().map(|body| request(checker, Method::POST, &checker.url, body)).collect();
        Ok((Self(protocol), requests.map_err(|_| CheckError::Misconfigured)?))
    }

    /// Reads the body of each request's successful response, and adds the findings to `examination`.
    pub fn finish(
        self,
        subject: Subject<'_>,
        bodies: &[impl AsRef<[u8]>],
        examination: &mut Examination,
    ) -> Result<Checked, CheckError> {
        match self.0 {
            Protocol::Presidio(document) => presidio::apply(&document, subject, bodies, examination),
            Protocol::Webhook => {
                webhook::apply(subject, bodies.first().map(AsRef::as_ref).unwrap_or_default(), examination)
            }
        }
    }
}

pub(crate) fn request(
    checker: &Checker,
    method: Method,
    url: &str,
    body: String,
) -> Result<Request<String>, http::Error> {
    let mut request = Request::builder().method(method).uri(url).header(ACCEPT, "application/json");
    if !body.is_empty() {
        request = request.header(CONTENT_TYPE, "application/json");
    }
    if !checker.secret.is_empty() {
        let mut token = HeaderValue::try_from(format!("Bearer {}", checker.secret))?;
        token.set_sensitive(true);
        request = request.header(AUTHORIZATION, token);
    }
    request.body(body)
}

/// Records that a check failed. That stops the call, unless the rule or else the checker says otherwise.
/// INVARIANT: P5
pub fn record_failure(
    checker: Option<&Checker>,
    Subject { rule, place, .. }: Subject<'_>,
    error: &CheckError,
    examination: &mut Examination,
) {
    let cause = match error {
        CheckError::TooLarge { .. } => Cause::TooLarge,
        CheckError::UnsupportedContent(_) => Cause::Unreadable,
        CheckError::Unsupported(SupportGap::Entities { .. }) => Cause::UnsupportedEntity,
        CheckError::Interrupted => Cause::Interrupted,
        _ => Cause::CheckerFailed,
    };
    let fails_open = checker.is_some_and(|checker| checker.fail_open);
    examination.not_checked_with(
        rule,
        place,
        cause,
        &format!("checker {} {error}", rule.checker),
        !fails_open,
    );
}

/// Records that a check succeeded, but not for all entities.
pub fn record_gap(Subject { rule, place, .. }: Subject<'_>, gap: &SupportGap, examination: &mut Examination) {
    examination.not_checked(
        rule,
        place,
        Cause::UnsupportedEntity,
        &format!("checker {} {gap}", rule.checker),
    );
}
