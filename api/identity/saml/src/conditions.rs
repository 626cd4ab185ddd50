//! Checks that an authentic assertion is meant for this service, this request and this moment.
//! Source: "Profiles for SAML 2.0", sections 4.1.4.2, 4.1.4.3 and 4.1.5.

use crate::envelope::Envelope;
use crate::error::{MALFORMED, SamlError, refused, require};
use crate::service::{Service, is_name};
use crate::time;
use crate::xml::{Node, at, only};

/// How far the provider's clock may be off, either way.
pub(crate) const SKEW_MS: i128 = 120_000;
const BEARER: &str = "urn:oasis:names:tc:SAML:2.0:cm:bearer";
/// The last two need no check: assertions are neither kept nor passed on.
const KNOWN_CONDITIONS: [&str; 3] = ["AudienceRestriction", "OneTimeUse", "ProxyRestriction"];
pub(crate) const TIME: &str = "the assertion has expired or is not valid yet, or a clock is wrong";
const RECIPIENT: &str = "the response is meant for another address";
const NO_BEARER: &str = "the assertion has no bearer confirmation that expires";

/// What a response must match.
pub(crate) struct Expected<'a> {
    pub issuer: &'a str,
    pub service: &'a Service<'a>,
    /// `None` for an unsolicited response.
    pub request_id: Option<&'a str>,
    pub now_ms: u64,
}

impl Expected<'_> {
    pub fn check(&self, envelope: &Envelope) -> Result<(), SamlError> {
        let Envelope { response, is_response_signed, assertion } = envelope;
        require(
            assertion.attr("Version") == Some("2.0") && assertion.attr("ID").is_some_and(is_name),
            MALFORMED,
        )?;
        let is_issuer = |node: &Node| node.text.trim() == self.issuer.trim();
        require(only(assertion, &["Issuer"]).is_some_and(is_issuer), "the assertion is from another issuer")?;
        // A signed response must name its destination. Source: "Bindings for SAML 2.0", section 3.5.5.2.
        let destination = response.attr("Destination");
        require(destination.map_or(!is_response_signed, |url| url == self.service.consumer_url), RECIPIENT)?;
        self.check_request(in_response_to(response).is_none_or(|id| Some(id) == self.request_id))?;

        self.check_confirmations(assertion, in_response_to(response).filter(|_| *is_response_signed))?;
        self.check_conditions(assertion)?;
        let statements = at(assertion, &["AuthnStatement"]);
        statements
            .into_iter()
            .try_for_each(|statement| self.check_expiry(statement.attr("SessionNotOnOrAfter")))
    }

    /// One valid bearer confirmation is enough. `signed_request_id` is the ID in a signed response.
    fn check_confirmations(
        &self,
        assertion: &Node,
        signed_request_id: Option<&str>,
    ) -> Result<(), SamlError> {
        let bearers: Vec<&Node> = at(assertion, &["Subject", "SubjectConfirmation"])
            .into_iter()
            .filter(|confirmation| confirmation.attr("Method") == Some(BEARER))
            .filter_map(|confirmation| only(confirmation, &["SubjectConfirmationData"]))
            .collect();
        if self.request_id.is_none() {
            self.check_request(bearers.iter().all(|data| in_response_to(data).is_none()))?;
        }
        let check = |data: &Node| {
            require(data.attr("NotOnOrAfter").is_some(), NO_BEARER)?;
            require(data.attr("Recipient") == Some(self.service.consumer_url), RECIPIENT)?;
            self.check_request(in_response_to(data).or(signed_request_id) == self.request_id)?;
            self.check_window(data)
        };
        bearers.into_iter().map(check).reduce(Result::or).unwrap_or_else(|| Err(refused(NO_BEARER)))
    }

    fn check_conditions(&self, assertion: &Node) -> Result<(), SamlError> {
        let other_audience = "the assertion's audience is not this service";
        let conditions = only(assertion, &["Conditions"]).ok_or_else(|| refused(other_audience))?;
        let is_known = |child: &Node| KNOWN_CONDITIONS.contains(&child.local_name.as_str());
        require(
            conditions.children.iter().all(is_known),
            "the assertion has a condition that is not known here",
        )?;
        // Every restriction must list this service, among any others.
        let restrictions = at(conditions, &["AudienceRestriction"]);
        let lists_service = |restriction: &&Node| {
            at(restriction, &["Audience"])
                .iter()
                .any(|node| node.text.trim() == self.service.entity_id.trim())
        };
        require(!restrictions.is_empty() && restrictions.iter().all(lists_service), other_audience)?;
        self.check_window(conditions)
    }

    fn check_request(&self, matches: bool) -> Result<(), SamlError> {
        match self.request_id {
            Some(_) => require(matches, "the response does not answer this request"),
            None => require(matches, "the response answers a request, so it cannot start a login"),
        }
    }

    fn check_window(&self, node: &Node) -> Result<(), SamlError> {
        if let Some(start) = node.attr("NotBefore") {
            require(parse_time(start)? - SKEW_MS <= i128::from(self.now_ms), TIME)?;
        }
        self.check_expiry(node.attr("NotOnOrAfter"))
    }

    fn check_expiry(&self, end: Option<&str>) -> Result<(), SamlError> {
        end.map_or(Ok(()), |end| require(i128::from(self.now_ms) < parse_time(end)? + SKEW_MS, TIME))
    }
}

pub(crate) fn parse_time(text: &str) -> Result<i128, SamlError> {
    time::parse_ms(text).ok_or_else(|| refused("the assertion has a time that cannot be read"))
}

/// Some providers send an empty attribute instead of none.
fn in_response_to(node: &Node) -> Option<&str> {
    node.attr("InResponseTo").filter(|id| !id.is_empty())
}
