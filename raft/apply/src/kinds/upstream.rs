//! Upstreams: the MCP servers behind the gateway. Those of `system` are shared, so all tenants are concerned.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Environment, Flow, Handling, Permission, Quota, ResourceQuotas, SessionMode, Transport, Upstream,
    client_key,
};
use only1mcp_domain::outcome::{Effect, Rejection};
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::authority::{Required, has_node_identity};
use crate::change::Change;
use crate::describe::without_query;
use crate::homes;
use crate::json::Object;
use crate::kinds::tenant::{ensure_open, is_resident, not_found};
use crate::kinds::{
    caller_headers, tool_pin, upstream_login, upstream_models, upstream_oauth, upstream_replicas,
    upstream_sandbox, upstream_tls,
};
use crate::records::{Kind, SecretFields, WriteMode, fits_row, with_stand_ins};
use crate::stops::Switches;
use crate::validate::{Check, description, distinct, document, ensure, filled, invalid, list, list_of, url};

impl Kind for Upstream {
    const PUT_EVENT: EventKind = EventKind::ServerModified;
    const DELETE_EVENT: EventKind = EventKind::ServerRemoved;
    const PERMISSION: Permission = Permission::ServerModify;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);

    type Options = ();

    fn describe(&self, level: u32) -> String {
        let redacted = level >= limits::release_17::REDACTED_ADDRESSES;
        let transport = if redacted { self.transport.redacted() } else { self.transport.clone() };
        let transport = match &transport {
            Transport::Http { url } => Object::new().text("url", without_query(url)),
            Transport::Stdio { command, args, env } => {
                Object::new().text("command", command).texts("args", args).texts("env_names", env.keys())
            }
        };
        let mode = match self.session_mode {
            SessionMode::PerSession => "per_session",
            SessionMode::SharedStateless => "shared_stateless",
        };
        let described = Object::new()
            .text("id", &self.id)
            .text("description", &self.description)
            .object("transport", transport)
            .text("session_mode", mode)
            .texts("header_names", self.headers.iter().map(|header| &header.name))
            .flag("enabled", self.enabled)
            .texts("disabled_tools", &self.disabled_tools)
            .number("concurrency_max", self.concurrency_max)
            .number("call_timeout_ms", self.call_timeout_ms)
            .optional(
                "environment",
                (self.environment != Environment::Production).then(|| self.environment.name()),
            );
        if self.handling == Handling::default() {
            return described.bounded();
        }
        let Handling { stateful, warm, silence_timeout_ms, ref oauth, ref openapi, .. } = self.handling;
        let mut described = described
            .flag("stateful", stateful)
            .flag("warm", warm)
            .number("silence_timeout_ms", silence_timeout_ms);
        if let Some(oauth) = oauth {
            described = described.object("oauth", upstream_oauth::describe(oauth));
        }
        if !openapi.is_empty() {
            described = described.text("openapi", self.handling.redacted_openapi());
        }
        if let Some(sandbox) = &self.handling.sandbox {
            described = described.object("sandbox", upstream_sandbox::describe(sandbox));
        }
        if let Some(tls) = &self.handling.tls {
            described = described.object("tls", upstream_tls::describe(tls));
        }
        if let Some(provider) = self.model_provider() {
            described = described.object("models", upstream_models::describe(provider));
        }
        let identity_header = Some(&self.handling.identity_header).filter(|name| !name.is_empty());
        described
            .some_texts("forward_headers", &self.handling.forward_headers)
            .optional("identity_header", identity_header)
            .some_texts("replicas", self.handling.redacted_replicas())
            .bounded()
    }

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        let mut fields = vec![
            ("headers", self.headers != old.headers),
            // Under a tenant's own key, every write encrypts them anew.
            ("secrets", self.secrets != old.secrets),
            ("openapi", self.handling.openapi != old.handling.openapi),
            ("oauth", self.handling.oauth != old.handling.oauth),
            ("replicas", self.handling.replicas != old.handling.replicas),
            ("tls.client_key", client_key(self) != client_key(old)),
        ];
        match (&self.transport, &old.transport) {
            (Transport::Http { url }, Transport::Http { url: old_url }) => {
                fields.push(("transport.url", url != old_url))
            }
            (Transport::Stdio { args, env, .. }, Transport::Stdio { args: old_args, env: old_env, .. }) => {
                fields.extend([("transport.args", args != old_args), ("transport.env", env != old_env)]);
            }
            _ => {}
        }
        fields
    }

    fn since_level(&self) -> u32 {
        if self.handling.sandbox.as_ref().is_some_and(|sandbox| sandbox.home.is_some() || sandbox.pass_roots)
            || self.model_provider().is_some_and(|provider| provider.has_extensions())
            || self.handling.oauth.as_ref().is_some_and(|oauth| oauth.flow == Flow::ServiceAccount)
        {
            return limits::RELEASE_36;
        }
        if self.is_model_provider() {
            return limits::release_35::MODELS;
        }
        if self.handling.oauth.as_ref().is_some_and(|oauth| oauth.has_extensions()) {
            return limits::release_35::INFRASTRUCTURE;
        }
        if self.handling.tls.is_some() || !self.handling.replicas.is_empty() {
            return limits::release_35::INFRASTRUCTURE;
        }
        if self.handling.sandbox.is_some() {
            return limits::release_24::PROTECTION;
        }
        if self.handling.has_caller_headers() {
            return limits::release_24::INTEROP;
        }
        if self.environment != Environment::Production {
            return limits::RELEASE_17;
        }
        if self.handling.oauth.is_some() || !self.handling.openapi.is_empty() {
            return limits::release_17::CATALOG;
        }
        if self.handling == Handling::default() { 0 } else { limits::release_17::HANDLING }
    }

    /// An upstream over stdio starts a process on every node, one with OpenAPI sends any request into the nodes' network,
    /// and the nodes' identity belongs to no tenant. So only operators may set them.
    fn needed_to_put(&self, state: &State, _must: WriteMode) -> Required {
        let is_process = matches!(self.transport, Transport::Stdio { .. });
        let uses_node = self.uses_node_identity() || has_node_identity(state, &self.tenant, &self.id);
        if is_process || !self.handling.openapi.is_empty() || uses_node {
            return Required::operator();
        }
        let known = state.upstreams.contains_key(&self.key());
        if known {
            Required::within(&self.tenant, Self::PERMISSION)
        } else {
            Self::needed_to_create(&self.tenant)
        }
    }

    fn needed_to_create(tenant: &TenantId) -> Required {
        Required::within(tenant, Permission::ServerCreate)
    }

    fn needed_to_delete(tenant: &TenantId) -> Required {
        Required::within(tenant, Permission::ServerDelete)
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        upstream_models::check_same_protocol(old, self)?;
        check_fields(self, state.feature_level())?;
        let sealed = self.secrets.is_some() || !has_secrets(self);
        ensure(
            sealed || !is_resident(state, &self.tenant),
            "headers",
            "are not sealed, and the tenant's data stays in its region",
        )
    }

    fn quota(quotas: &ResourceQuotas) -> Option<(Quota, &'static str)> {
        Some((quotas.max_backends, "backends of this tenant by its quota"))
    }

    /// The time of creation stays.
    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let mut new = Self { created_at: old.map_or(self.created_at, |old| old.created_at), ..self.clone() };
        new.keep_reset_of(old);
        let has_times = change.state.feature_level() >= limits::RELEASE_36;
        new.keep_declaration_times(old, if has_times { change.entry.observed_at.0 } else { 0 });
        Ok(new)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        upstream_login::forget_unused(change, old, self);
        if old.is_some_and(|old| old.handling.sandbox.is_some()) && self.handling.sandbox.is_none() {
            self.check_unused(change.state)?;
            homes::remove_of_upstream(change, &self.tenant, &self.id);
        }
        Ok(report.kind(if old.is_none() { EventKind::ServerAdded } else { EventKind::ServerModified }))
    }

    fn switches(&mut self) -> Switches<'_> {
        Switches { enabled: Some(&mut self.enabled), disabled_tools: Some(&mut self.disabled_tools) }
    }

    fn check_unused(&self, state: &State) -> Check {
        homes::check_holds(state, |home| home.is_of(&self.tenant, &self.id))
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        tool_pin::forget(change, &self.tenant, &self.id);
        homes::remove_of_upstream(change, &self.tenant, &self.id);
        crate::people::group_records::follow_upstream_deletion(change, &self.tenant, &self.id);
        upstream_login::forget(change, |state, login| {
            // A shared upstream of the same id may take its place.
            let is_own =
                login.tenant == self.tenant && state.feature_level() >= limits::release_35::AUTHORITY;
            login.upstream == self.id && (is_own || upstream_in(state, &login.tenant, &self.id).is_none())
        });
        report
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
        change.effect(Effect::UpstreamsChanged { tenant: tenant.clone() });
    }
}

pub(crate) fn set_enabled(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &UpstreamId,
    enabled: bool,
) -> Result<Report, Rejection> {
    let old = find(change, tenant, id)?;
    let new = Upstream { enabled, updated_at: change.entry.observed_at, ..old.clone() };
    Ok(replace(change, &old, new))
}

pub(crate) fn set_tool_enabled(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &UpstreamId,
    tool: &String,
    enabled: bool,
) -> Result<Report, Rejection> {
    filled("tool", tool, limits::TOOL_NAME_BYTES_MAX)?;
    let old = find(change, tenant, id)?;
    let mut new = Upstream { updated_at: change.entry.observed_at, ..old.clone() };
    new.disabled_tools.retain(|known| known != tool);
    if !enabled {
        new.disabled_tools.push(tool.clone());
    }
    let level = change.state.feature_level();
    check_fields(&with_stand_ins(&new, level), level)?;
    fits_row(&new)?;
    Ok(replace(change, &old, new))
}

pub(crate) fn reset(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &UpstreamId,
) -> Result<Report, Rejection> {
    let supported = change.state.feature_level() >= limits::release_35::INFRASTRUCTURE;
    ensure(supported, "command", "needs feature level 31: run `ctl cluster upgrade finish`")?;
    let old = find(change, tenant, id)?;
    let new = upstream_sandbox::reset(&old, change.entry.observed_at)?;
    old.check_unused(change.state)?;
    homes::remove_of_upstream(change, tenant, id);
    Ok(replace(change, &old, new))
}

fn replace(change: &mut Change<'_>, old: &Upstream, new: Upstream) -> Report {
    let level = change.state.feature_level();
    let report = Report::changed(Some(old.describe(level)), Some(new.describe(level)));
    let tenant = new.tenant.clone();
    change.put(new);
    Upstream::announce(change, &tenant);
    report
}

fn find(change: &Change<'_>, tenant: &TenantId, id: &UpstreamId) -> Result<Upstream, Rejection> {
    ensure_open(change.state, tenant)?;
    let record = change.state.upstreams.get(&(tenant.clone(), id.clone()));
    record.map(|record| record.value.clone()).ok_or_else(|| not_found("upstream", id.as_str()))
}

fn check_fields(upstream: &Upstream, level: u32) -> Check {
    description(&upstream.description)?;
    upstream_models::check(upstream, level)?;
    match &upstream.transport {
        Transport::Http { url: address } => url("transport.url", address)?,
        Transport::Stdio { command, args, env } => {
            filled("transport.command", command, limits::ARGUMENT_BYTES_MAX)?;
            list_of("transport.args", args.len(), limits::UPSTREAM_ARGS_MAX)?;
            args.iter().try_for_each(|arg| argument("transport.args", arg))?;
            list_of("transport.env", env.len(), limits::UPSTREAM_ARGS_MAX)?;
            for (name, value) in env {
                filled("transport.env", name, limits::NAME_BYTES_MAX)?;
                ensure(!name.contains('='), "transport.env", "has a name with '=' in it")?;
                argument("transport.env", value)?;
            }
        }
    }
    list_of("headers", upstream.headers.len(), limits::UPSTREAM_HEADERS_MAX)?;
    for header in &upstream.headers {
        filled("headers.name", &header.name, limits::NAME_BYTES_MAX)?;
        let token = header.name.bytes().all(|b| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b));
        ensure(token, "headers.name", "holds a character that no header's name has")?;
    }
    match &upstream.secrets {
        Some(_) => ensure(!has_secrets(upstream), "headers.value", "is told besides what is sealed")?,
        None => literal_header_values(upstream)?,
    }
    let names: Vec<String> = upstream.headers.iter().map(|header| header.name.to_ascii_lowercase()).collect();
    distinct("headers", &names)?;
    list("disabled_tools", upstream.disabled_tools.len())?;
    distinct("disabled_tools", &upstream.disabled_tools)?;
    upstream
        .disabled_tools
        .iter()
        .try_for_each(|tool| filled("disabled_tools", tool, limits::TOOL_NAME_BYTES_MAX))?;
    let calls = (1..=limits::UPSTREAM_CONCURRENCY_MAX).contains(&upstream.concurrency_max);
    ensure(calls, "concurrency_max", &format!("is not from 1 to {}", limits::UPSTREAM_CONCURRENCY_MAX))?;
    let ms_max = if level >= limits::release_17::HANDLING {
        limits::CALL_TIMEOUT_MS_MAX
    } else {
        limits::EARLIER_CALL_TIMEOUT_MS_MAX
    };
    let time = (1..=ms_max).contains(&upstream.call_timeout_ms);
    ensure(time, "call_timeout_ms", &format!("is not from 1 to {ms_max}"))?;
    let Handling { stateful, silence_timeout_ms, .. } = upstream.handling;
    ensure(
        silence_timeout_ms <= upstream.call_timeout_ms,
        "silence_timeout_ms",
        "is longer than call_timeout_ms",
    )?;
    let is_shared = upstream.session_mode == SessionMode::SharedStateless;
    ensure(!(stateful && is_shared), "stateful", "does not go with a shared stateless session")?;
    if let Some(oauth) = &upstream.handling.oauth {
        upstream_oauth::check(upstream, oauth)?;
    }
    let openapi = &upstream.handling.openapi;
    ensure(
        openapi.is_empty() || matches!(upstream.transport, Transport::Http { .. }),
        "openapi",
        "needs the address of the API as url",
    )?;
    upstream
        .handling
        .openapi_url()
        .map_or_else(|| document("openapi", openapi), |address| url("openapi", address))?;
    caller_headers::check(upstream)?;
    upstream_replicas::check(upstream)?;
    if let Some(sandbox) = &upstream.handling.sandbox {
        upstream_sandbox::check(upstream, sandbox)?;
    }
    if let Some(tls) = &upstream.handling.tls {
        upstream_tls::check(upstream, tls)?;
    }
    fits_row(upstream)
}

/// Whether the record contains the value of a header or of an environment variable in plain text.
fn has_secrets(upstream: &Upstream) -> bool {
    let in_environment = match &upstream.transport {
        Transport::Http { .. } => false,
        Transport::Stdio { env, .. } => env.values().any(|value| !value.is_empty()),
    };
    let of_client = upstream.handling.oauth.as_ref().is_some_and(|oauth| !oauth.client_secret.is_empty())
        || !client_key(upstream).is_empty();
    in_environment || of_client || upstream.headers.iter().any(|header| !header.value.is_empty())
}

/// Checks the values of headers, before they are encrypted: `apply` cannot check them afterwards. The messages contain
/// nothing of the value, not even its length, because it is a secret.
/// Errors: `Invalid`.
pub fn header_values(upstream: &Upstream) -> Result<(), Rejection> {
    literal_header_values(&with_stand_ins(upstream, limits::release_35::INFRASTRUCTURE))
}

fn literal_header_values(upstream: &Upstream) -> Check {
    for header in &upstream.headers {
        let value = header.value.as_str();
        ensure(!value.is_empty(), "headers.value", "is empty")?;
        ensure(value.len() <= limits::HEADER_VALUE_BYTES_MAX, "headers.value", "is too long")?;
        let printable = value.chars().all(|c| matches!(c, ' '..='~' | '\t'));
        ensure(printable, "headers.value", "holds a character that no header's value has")?;
    }
    Ok(())
}

/// Checks an argument or environment value. It may contain control characters, but no zero byte, because no process can
/// be given one.
fn argument(field: &str, value: &str) -> Check {
    if value.len() > limits::ARGUMENT_BYTES_MAX {
        return Err(invalid(
            field,
            format!("has an entry of more than {} bytes", limits::ARGUMENT_BYTES_MAX),
        ));
    }
    ensure(!value.contains('\0'), field, "holds a zero byte")
}
