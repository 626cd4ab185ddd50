//! One pasted server, with what the person has entered for it and the result of its test.

use only1mcp_client::import::PastedServer;
use only1mcp_domain::hex;
use only1mcp_proto::{admin as pb, model as m};
use prost::Message as _;
use sha2::{Digest as _, Sha256};
use tokio::time::{Duration, Instant};

use crate::context::Context;
use crate::error::ConsoleError;
use crate::rejection::Rejection;
use crate::upstreams::trial;

/// Present once the person has seen the servers, so that an absent checkbox means "no".
pub(super) const LISTED_FIELD: &str = "listed";
/// A test with less time would blame the server.
const TEST_TIME_MIN: Duration = Duration::from_secs(3);
const API_FIELDS: [(&str, &str); 5] = [
    ("description", "name"),
    ("transport.url", "url"),
    ("headers.name", "header"),
    ("headers.value", "token"),
    ("tls.certificate_authority", "ca"),
];

pub(super) enum Test {
    NotRun,
    MissingValues,
    Rejected(Rejection),
    /// It refuses a client without a login, as expected.
    AsksForLogin,
    Done(pb::TryUpstreamResponse),
}

pub(super) struct Candidate<'a> {
    pub(super) ctx: &'a Context,
    pub(super) position: usize,
    pub(super) server: &'a PastedServer,
    pub(super) name: String,
    pub(super) id: String,
    /// The gateway's own URL, as far as it is known.
    pub(super) gateway_url: &'a str,
    pub(super) test: Test,
}

pub(super) fn is_operator(ctx: &Context) -> bool {
    ctx.may(&pb::tenants_methods::CREATE_TENANT)
}

impl Candidate<'_> {
    /// Returns the name of one of its form fields.
    pub(super) fn field(&self, name: &str) -> String {
        format!("{name}.{}", self.position)
    }

    pub(super) fn entered(&self, name: &str) -> &str {
        self.ctx.form.secret(&self.field(name))
    }

    fn is_ticked(&self, name: &str, default: bool) -> bool {
        if self.ctx.form.get(LISTED_FIELD).is_empty() { default } else { !self.entered(name).is_empty() }
    }

    pub(super) fn needs_operator(&self) -> bool {
        self.server.is_process() && !is_operator(self.ctx)
    }

    pub(super) fn is_selected(&self) -> bool {
        let default = !self.server.is_disabled() && self.server.lost_restrictions().is_empty();
        !self.needs_operator() && self.is_ticked("add", default)
    }

    pub(super) fn has_login(&self) -> bool {
        self.is_ticked("login", self.server.has_login())
    }

    pub(super) fn address(&self) -> &str {
        Some(self.entered("address")).filter(|address| !address.is_empty()).unwrap_or(self.gateway_url)
    }

    fn answers(&self) -> Vec<&str> {
        (0..self.server.questions.len()).map(|number| self.entered(&format!("value{number}"))).collect()
    }

    pub(super) fn is_complete(&self) -> bool {
        !self.answers().contains(&"")
    }

    pub(super) fn upstream(&self) -> m::Upstream {
        let mut upstream = self.server.upstream(&self.answers());
        (upstream.tenant, upstream.id) = (self.ctx.tenant.clone(), self.id.clone());
        if upstream.description.is_empty() && self.name != self.id {
            upstream.description.clone_from(&self.name);
        }
        let Some(m::Transport { kind: Some(m::transport::Kind::Http(http)) }) = &mut upstream.transport
        else {
            return upstream;
        };
        if !self.entered("url").is_empty() {
            self.entered("url").clone_into(&mut http.url);
        }
        if let Some(header) = header(self.entered("header"), self.entered("token")) {
            upstream.headers.retain(|other| !other.name.eq_ignore_ascii_case(&header.name));
            upstream.headers.push(header);
        }
        let login = m::UpstreamOauth {
            flow: "login".to_owned(),
            address: self.address().trim_end_matches('/').to_owned(),
            ..*upstream.oauth.take().unwrap_or_default()
        };
        upstream.oauth = self.has_login().then(|| Box::new(login));
        if !self.entered("ca").is_empty() {
            self.entered("ca").clone_into(&mut upstream.tls.get_or_insert_default().certificate_authority);
        }
        upstream
    }

    /// Identifies what was tested, so that saving need not start a process again.
    pub(super) fn fingerprint(&self) -> String {
        let unnamed = m::Upstream { id: String::new(), description: String::new(), ..self.upstream() };
        hex::encode(&Sha256::digest(unnamed.encode_to_vec()))
    }

    pub(super) fn has_passed(&self) -> bool {
        match &self.test {
            Test::NotRun => self.entered("passed") == self.fingerprint(),
            Test::MissingValues | Test::Rejected(_) => false,
            Test::AsksForLogin => true,
            Test::Done(result) => result.works,
        }
    }

    pub(super) async fn run_test(&mut self, deadline: Instant) {
        let time = deadline.saturating_duration_since(Instant::now());
        if !self.is_complete() {
            self.test = Test::MissingValues;
        } else if time >= TEST_TIME_MIN {
            // Nobody has logged in yet, but the server's refusal shows that it is there.
            let anonymous = m::Upstream { oauth: None, ..self.upstream() };
            self.test = match Box::pin(trial::run(self.ctx, &anonymous, time)).await {
                Ok(result) if self.has_login() && result.advice.starts_with("it requires credentials") => {
                    Test::AsksForLogin
                }
                Ok(result) => Test::Done(result),
                Err(status) => {
                    Test::Rejected(Rejection::of(status, &API_FIELDS).unwrap_or_else(
                        |error: ConsoleError| Rejection::above(error.status(), error.callout()),
                    ))
                }
            };
        }
    }
}

/// A token without a scheme is a bearer token, unless it has a header of its own.
fn header(name: &str, token: &str) -> Option<m::HeaderSecret> {
    let name = if name.is_empty() { "Authorization" } else { name.trim_end_matches(':') };
    let scheme =
        if name.eq_ignore_ascii_case("authorization") && !token.contains(' ') { "Bearer " } else { "" };
    (!token.is_empty())
        .then(|| m::HeaderSecret { name: name.to_owned(), value: Some(format!("{scheme}{token}")) })
}
