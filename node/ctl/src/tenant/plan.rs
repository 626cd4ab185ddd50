//! Says for each action who does it, before anything is done: we, a hook, nobody by the operator's wish, or nobody at all.

use anyhow::{bail, ensure};
use only1mcp_client::provisioning::{Recipe, mode};
use only1mcp_proto::model::isolation_mode::Mode;
use serde_json::{Value, json};

use super::hook::Hook;
use super::order::TenantSpec;
use super::provision::Options;
use crate::output::Column;

pub(super) const COMPUTE: &str = "provision_compute";
pub(super) const MONITORING: &str = "setup_monitoring";
pub(super) const ADMIN: &str = "create_admin_user";
pub(super) const WELCOME: &str = "send_welcome_email";

pub(super) const COLUMNS: [Column<'static>; 4] =
    [("STEP", "step"), ("ACTION", "action"), ("BY", "by"), ("WHAT", "what")];

enum Executor {
    Us(&'static str),
    Hook {
        hook: Hook,
        afterwards: bool,
    },
    Skipped,
    /// With what would do instead of a hook, if anything.
    Missing(Option<&'static str>),
}

pub(super) struct Plan(Vec<(String, String, Executor)>);

impl Plan {
    pub(super) fn new(recipe: &Recipe, options: &Options, order: &TenantSpec) -> anyhow::Result<Self> {
        for name in &options.skip {
            let is_known = recipe.actions.iter().any(|action| action.name == *name);
            ensure!(
                is_known,
                "--skip names {name:?}, which is not an action in the file (PROVISIONING_REFUSED)"
            );
        }
        let mut all = Vec::new();
        for action in &recipe.actions {
            let name = action.name.as_str();
            ensure!(
                !(action.afterwards && name == COMPUTE),
                "{COMPUTE} cannot come `afterwards`: the tenant needs its answer (PROVISIONING_FILE)"
            );
            let by = if options.skip.contains(&action.name) {
                Executor::Skipped
            } else if let Some(hook) = options.hook(recipe, name)? {
                Executor::Hook { hook, afterwards: action.afterwards || name == WELCOME }
            } else {
                built_in_executor(name, options, order)
            };
            all.push((action.step.clone(), action.name.clone(), by));
        }
        Ok(Self(all))
    }

    /// Errors: an action has nobody who does it, or lacks another.
    pub(super) fn check(&self, options: &Options, order: &TenantSpec) -> anyhow::Result<()> {
        let (mut names, mut lines) = (Vec::new(), String::new());
        for (_, name, by) in &self.0 {
            let Executor::Missing(instead) = by else { continue };
            names.push(name.as_str());
            lines += &format!("\n  {name} {}", needs(*instead));
        }
        if !names.is_empty() {
            let directory = options
                .hooks
                .as_ref()
                .map_or("the directory that --hooks names".into(), |path| path.display().to_string());
            bail!(
                "nothing was started, because these actions have no hook:{lines}\nA hook is an executable with the \
                 action's name in {directory}. To continue without them, add --skip {} (HOOK_MISSING)",
                names.join(",")
            );
        }
        ensure!(
            self.has(ADMIN) || !(self.has(WELCOME) || options.admin_key.is_some()),
            "{WELCOME} and --admin-key need the action {ADMIN} (PROVISIONING_REFUSED)"
        );
        match order.missing_flags() {
            Some(missing_flags) if self.hook(COMPUTE).is_none() => {
                bail!("the tenant's isolation needs {missing_flags} (PROVISIONING_REFUSED)")
            }
            _ => Ok(()),
        }
    }

    /// Whether the action is in the file and not skipped.
    pub(super) fn has(&self, action: &str) -> bool {
        self.0.iter().any(|(_, name, by)| name == action && !matches!(by, Executor::Skipped))
    }

    pub(super) fn hook(&self, action: &str) -> Option<&Hook> {
        self.hooks(false).chain(self.hooks(true)).find(|hook| hook.action == action)
    }

    /// The hooks that run before the tenant is made, or those after, in the order of the file.
    pub(super) fn hooks(&self, after: bool) -> impl Iterator<Item = &Hook> {
        self.0.iter().filter_map(move |(_, _, by)| match by {
            Executor::Hook { hook, afterwards } if *afterwards == after => Some(hook),
            _ => None,
        })
    }

    pub(super) fn rows(&self) -> Vec<Value> {
        let row = |(step, action, by): &(String, String, Executor)| {
            let (by, what) = match by {
                Executor::Us(what) => ("only1mcp", (*what).to_owned()),
                Executor::Hook { hook, afterwards } => {
                    let when = if *afterwards { ", once the tenant is created" } else { "" };
                    ("hook", format!("{}{when}", hook.program.display()))
                }
                Executor::Skipped => ("skipped", String::new()),
                Executor::Missing(instead) => ("missing", needs(*instead)),
            };
            json!({"step": step, "action": action, "by": by, "what": what})
        };
        self.0.iter().map(row).collect()
    }
}

fn needs(instead: Option<&str>) -> String {
    instead.map_or_else(|| "needs a hook".to_owned(), |instead| format!("needs a hook, or {instead}"))
}

/// The built-in implementation of an action that has no hook.
fn built_in_executor(action: &str, options: &Options, order: &TenantSpec) -> Executor {
    let tenant = &order.tenant;
    let has_networks = tenant.network_config.as_ref().is_some_and(|network| !network.ip_allowlist.is_empty());
    Executor::Us(match action {
        "create_database_schema" => "the tenant's namespace, with quotas and built-in roles",
        "create_storage_bucket" => "no bucket: a quota in the cluster's own store",
        "generate_encryption_keys" if tenant.data_region.is_empty() => "a key for each person's data",
        "generate_encryption_keys" => "a key of the tenant for its region, and one for each person's data",
        "create_firewall_rules" if has_networks => "calls must come from the tenant's networks",
        "create_firewall_rules" => "no rule without --network: calls may come from anywhere",
        "setup_dns_records" if tenant.custom_domain.is_none() => {
            "no record without --custom-domain: it has a path"
        }
        COMPUTE => match (order.missing_flags(), mode(tenant)) {
            (Some(missing_flags), _) => return Executor::Missing(Some(missing_flags)),
            (None, Some(Mode::Hybrid(_))) => "the specified nodes are dedicated to it",
            (None, Some(Mode::Physical(_))) => "the specified cluster is dedicated to it",
            (None, Some(Mode::Logical(_)) | None) => "its calls run on the shared nodes",
        },
        "configure_load_balancer" => "every node accepts its calls, and forwards them where needed",
        MONITORING => "alerts on refusals and budgets",
        ADMIN => "a person with the role admin, invited to choose a password",
        WELCOME if options.admin_email.is_some() && options.mail.is_given() => "a mail with the invitation",
        WELCOME => return Executor::Missing(Some("--admin-email, --mail-server and --mail-from")),
        _ => return Executor::Missing(None),
    })
}
