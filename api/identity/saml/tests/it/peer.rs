//! Runs `provider.py`, which knows the service by our metadata and answers our real requests.

use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};

use only1mcp_saml::{Assertion, IdentityProvider, LoginRequest, SamlError, Service};
pub use only1mcp_saml_test_support::xmlsec::{REQUEST, encoded};
use only1mcp_test_support::peers::peer;
use serde_json::{Value, json};

pub const SERVICE: Service<'_> = Service {
    entity_id: "https://gateway.example/saml?a&b",
    consumer_url: "https://gateway.example/back",
    key: None,
};

pub struct Peer {
    pub metadata: String,
    pub provider: IdentityProvider,
    /// A certificate of a key that signs nothing, in base64.
    pub stranger: String,
    pub now_ms: u64,
    /// A response about `alice` whose assertion is signed.
    pub good: String,
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
    _directory: tempfile::TempDir,
}

impl Peer {
    pub fn start() -> Self {
        let package = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
        let directory = tempfile::tempdir().unwrap();
        let metadata =
            Service { key: only1mcp_saml_test_support::xmlsec::service().key, ..SERVICE }.metadata().unwrap();
        let mut child = Command::new(peer("identity-python"))
            .arg(package.join("tests/it/provider.py"))
            .args(["pipe", directory.path().to_str().unwrap(), &metadata])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the peer identity-python is not there: run `cargo xtask test`, which installs it");
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let (metadata, stranger, now_ms): (String, _, _) =
            serde_json::from_str(&lines.next().unwrap().unwrap()).unwrap();
        let provider = IdentityProvider::parse(&metadata).unwrap();
        let mut peer = Self {
            metadata,
            provider,
            stranger,
            now_ms,
            good: String::new(),
            child,
            lines,
            _directory: directory,
        };
        peer.good = peer.respond(json!({}));
        peer
    }

    /// Returns the XML of a response. `how` has `login`, or arguments of pysaml2's `create_authn_response`.
    pub fn respond(&mut self, mut how: Value) -> String {
        how["address"] =
            redirect(self.provider.login_request(&SERVICE, REQUEST, "state", self.now_ms)).into();
        writeln!(self.child.stdin.as_mut().unwrap(), "{how}").unwrap();
        serde_json::from_str(&self.lines.next().expect("the provider has ended").unwrap()).unwrap()
    }

    pub fn verify(&self, xml: &str) -> Result<Assertion, SamlError> {
        self.provider.verify(&SERVICE, &encoded(xml), REQUEST, self.now_ms)
    }

    pub fn log_in(&mut self, how: Value) -> Result<Assertion, SamlError> {
        let xml = self.respond(how);
        self.verify(&xml)
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub fn redirect(request: Result<LoginRequest, SamlError>) -> String {
    let Ok(LoginRequest::Redirect(url)) = request else { panic!("no redirect: {request:?}") };
    url
}

/// The first element of this name, with its tags.
pub fn element<'x>(xml: &'x str, name: &str) -> &'x str {
    let is_it = |tag: &&str| tag.ends_with(&format!(":{name}"));
    let tag = xml.split('<').filter_map(|rest| rest.split([' ', '>']).next()).find(is_it).unwrap();
    &xml[xml.find(&format!("<{tag}")).unwrap()..xml.find(&format!("</{tag}>")).unwrap() + tag.len() + 3]
}

#[track_caller]
pub fn assert_refused(outcome: Result<Assertion, SamlError>, words: &str) {
    let fits =
        matches!(&outcome, Err(SamlError::Refused(why)) if why.contains(words) && !why.contains("alice"));
    assert!(fits, "not refused with `{words}`: {outcome:?}");
}
