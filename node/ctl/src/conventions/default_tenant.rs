//! `ONLY1MCP_TENANT`, the default of `--tenant`. A forgotten variable must not redirect a command unnoticed.

use std::ffi::OsStr;
use std::sync::LazyLock;

use anyhow::{bail, ensure};
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches};
use only1mcp_domain::ids::TenantId;

const VARIABLE: &str = "ONLY1MCP_TENANT";
const ARG: &str = "tenant";
/// The help of each `--tenant` that has no doc comment of its own.
const HELP: &str = "The tenant; your own by default";

static VALUE: LazyLock<Option<String>> =
    LazyLock::new(|| Some(std::env::var_os(crate::variable(VARIABLE)?)?.to_string_lossy().trim().to_owned()));

/// What a command does if the variable is set and `--tenant` is not given.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Policy {
    Ignore,
    Use,
    /// Uses it, and says so.
    Announce,
    /// Uses it where files name no tenant, and says so.
    Fallback,
    /// Fails. Ignoring the variable would be unsafe too: `list` and `delete` would act on different tenants.
    Refuse,
}

impl Policy {
    /// A verb that is not listed here counts as destructive.
    fn of(path: &str) -> Self {
        if matches!(path, "cluster watch" | "import" | "tenant edit") {
            return Self::Ignore;
        }
        match path.rsplit(' ').next().unwrap_or_default() {
            "check" | "connect" | "data-access" | "diff" | "explain" | "export" | "findings" | "forecast"
            | "frameworks" | "get" | "health" | "impact" | "investigate" | "list" | "observed" | "offers"
            | "pending" | "preview" | "processing" | "query" | "replay" | "report" | "show" | "sql"
            | "status" | "story" | "tools" | "traffic" | "try" | "undeclared" | "wait" | "watch"
            | "what-can" | "who-can" => Self::Use,
            "apply" => Self::Fallback,
            // These check files, which may name another tenant.
            "lint" | "rehearse" | "test" => Self::Announce,
            "approve" | "ask" | "break-glass" | "call" | "configure" | "create" | "create-key" | "edit"
            | "enable" | "hold" | "import" | "invite" | "keep" | "open" | "recall" | "reconcile"
            | "refuse" | "run" | "run-as" | "set" | "start" | "stop" | "sync" | "tool-enable" | "unlock"
            | "update" => Self::Announce,
            _ => Self::Refuse,
        }
    }
}

/// Sets the default and the help of `--tenant`. Unlike clap's `env`, a default does not conflict with `--all-tenants`.
pub(super) fn apply(path: &str, arg: Arg) -> Arg {
    if arg.get_id() != ARG {
        return arg;
    }
    let help = arg.get_help().map_or_else(|| HELP.to_owned(), ToString::to_string);
    let arg = match Policy::of(path) {
        Policy::Ignore => return arg.help(help),
        Policy::Use | Policy::Announce | Policy::Fallback => arg.help(format!("{help} [env: {VARIABLE}]")),
        Policy::Refuse => arg.help(format!("{help} [required if {VARIABLE} is set]")),
    };
    match VALUE.as_deref() {
        Some(tenant) => arg.default_value(tenant).hide_default_value(true),
        None => arg,
    }
}

/// A tenant that a command got from the environment.
#[derive(Debug)]
pub(crate) struct DefaultTenant {
    tenant: &'static str,
    policy: Policy,
}

impl DefaultTenant {
    pub(super) fn used_by(path: &str, matches: &ArgMatches) -> Option<Self> {
        let tenant = VALUE.as_deref()?;
        let source = |id: &str| {
            matches.ids().find(|known| known.as_str() == id).and_then(|_| matches.value_source(id))
        };
        let given = |id: &str| source(id) == Some(ValueSource::CommandLine);
        let policy = match path {
            "apply" if !given("dry_run") && (given("prune") || given("allow_shorter_retention")) => {
                Policy::Refuse
            }
            "model provider sync" if given("prune") => Policy::Refuse,
            // These forms do not read `--tenant`.
            "budget force-close" if !given("limit") => Policy::Ignore,
            "key create" if !given("principal") => Policy::Ignore,
            _ if given("all_tenants") || given("me") => Policy::Ignore,
            _ => Policy::of(path),
        };
        // An empty value, as from an unset shell variable, confirms nothing.
        let is_empty = given(ARG) && matches.get_raw(ARG).into_iter().flatten().all(OsStr::is_empty);
        let is_missing =
            source(ARG) == Some(ValueSource::DefaultValue) || (is_empty && policy == Policy::Refuse);
        (policy != Policy::Ignore && is_missing).then_some(Self { tenant, policy })
    }

    /// Runs before the command connects. Errors: the variable is invalid, or the command is destructive.
    pub(crate) fn check(&self) -> anyhow::Result<()> {
        let tenant = self.tenant;
        ensure!(TenantId::new(tenant).is_ok(), "{VARIABLE} is {tenant:?}, which is not a valid tenant id");
        match self.policy {
            Policy::Ignore | Policy::Use => {}
            Policy::Announce => eprintln!("note: using tenant {tenant} from {VARIABLE}"),
            Policy::Fallback => {
                eprintln!("note: records without a tenant default to {tenant}, from {VARIABLE}")
            }
            Policy::Refuse => bail!(
                "this command is destructive, so it does not take its tenant from {VARIABLE}: pass --tenant {tenant} to confirm"
            ),
        }
        Ok(())
    }
}
