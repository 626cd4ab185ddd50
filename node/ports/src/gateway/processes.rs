//! Decides how the process of a stdio upstream starts: its sandbox, and the node's proxy and trust settings.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

use only1mcp_domain::model::{SandboxMode, Upstream};
use only1mcp_gateway::ports::Confinement;
use only1mcp_outbound::{Settings, TRUST_VARIABLES, read_certificates};
use only1mcp_sandbox::{Children, Home, Installations, Layout, OpenHomes};
use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

/// How long the file of trusted CAs is used before its sources are read again.
const TRUST_REFRESH: Duration = Duration::from_secs(10);

/// What a node needs to start child processes.
pub struct Processes {
    pub layout: Arc<Layout>,
    pub children: Arc<Children>,
    pub homes: OpenHomes,
    pub(super) installations: Installations,
    /// The arguments that make this binary confine a process, before those of the limits and the sandbox.
    confine_args: Vec<String>,
    /// `children.proxy_credentials` of the node's configuration.
    proxy_credentials: Vec<String>,
    trust_bundle: Mutex<Option<(Instant, PathBuf)>>,
}

impl Processes {
    pub fn new(layout: Layout, confine_args: Vec<String>, proxy_credentials: Vec<String>) -> Self {
        let (children, installations, trust_bundle) = Default::default();
        Self {
            homes: OpenHomes::load(&layout),
            layout: Arc::new(layout),
            children,
            installations,
            confine_args,
            proxy_credentials,
            trust_bundle,
        }
    }

    pub(super) fn confinement(
        &self,
        upstream: &Upstream,
        home: Option<&Home>,
        limit_flags: Vec<String>,
    ) -> Result<Confinement, String> {
        let settings = Settings::current();
        let mut args = [self.confine_args.clone(), limit_flags].concat();
        let (mut variables, mut secrets) = (Vec::<(String, OsString)>::new(), Vec::new());
        let mut proxy_ports = settings.proxy_ports();
        if may_use_proxy(upstream, &proxy_ports) {
            let name = format!("{}/{}", upstream.tenant, upstream.id);
            let with_credentials =
                self.proxy_credentials.iter().any(|listed| listed == "*" || *listed == name);
            for (name, value) in settings.proxy_variables(with_credentials) {
                secrets.extend(value.contains('@').then(|| value.clone()));
                variables.push((name, value.into()));
            }
        } else {
            proxy_ports.clear();
        }
        let bundle = self.trust_bundle(&settings);
        if let Some(bundle) = &bundle {
            variables.extend(TRUST_VARIABLES.iter().map(|name| ((*name).to_owned(), bundle.into())));
        }
        let mut policy = self.layout.upstream_policy(upstream, home);
        if let Some(policy) = &mut policy {
            policy.allow_outbound(&proxy_ports, bundle.as_deref());
            let text = serde_json::to_string(&*policy);
            args.push(format!(
                "--sandbox={}",
                text.map_err(|error| format!("its sandbox cannot be set up: {error}"))?
            ));
            variables
                .extend(policy.variables().into_iter().map(|(name, path)| (name.to_owned(), path.into())));
        }
        variables
            .extend(only1mcp_platform::child_variable().map(|(name, value)| (name.to_owned(), value.into())));
        let program = only1mcp_platform::current().own_binary();
        let program = program.map_err(|error| format!("the node's own binary cannot be found: {error}"))?;
        Ok(Confinement { program, args, variables, secrets, policy, children: self.children.clone() })
    }

    /// Returns a file with the node's CAs, unless those are the system's. The original files may lie beside the node's
    /// keys, or contain one.
    fn trust_bundle(&self, settings: &Settings) -> Option<PathBuf> {
        let mut written = self.trust_bundle.lock();
        if !written.as_ref().is_some_and(|(at, file)| at.elapsed() < TRUST_REFRESH && file.exists()) {
            let files: BTreeSet<PathBuf> =
                TRUST_VARIABLES.iter().filter_map(std::env::var_os).map(PathBuf::from).collect();
            let extra: Vec<_> = files.iter().flat_map(|file| read_certificates(file)).flatten().collect();
            let file = self.layout.write_trust_bundle(&settings.trust_bundle(&extra)?).inspect_err(|error| {
                tracing::warn!(%error, "cannot write the trusted CAs for stdio upstreams into sandbox_dir");
            });
            *written = Some((Instant::now(), file.ok()?));
        }
        written.as_ref().map(|(_, file)| file.clone())
    }
}

/// A proxy leads to any HTTPS server, so a sandbox that denies HTTPS has to name its port.
fn may_use_proxy(upstream: &Upstream, ports: &[u16]) -> bool {
    let sandbox =
        upstream.handling.sandbox.as_deref().filter(|sandbox| sandbox.mode != SandboxMode::Disabled);
    sandbox.is_none_or(|sandbox| {
        !sandbox.deny_https || ports.iter().all(|port| sandbox.outbound_ports().contains(port))
    })
}
