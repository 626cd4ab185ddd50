//! What the generated editor and record page add for an identity provider.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use only1mcp_design::Card;
use only1mcp_files::editor::Draft;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::addresses::{default_address, urls};
use super::group_roles::{Roles, group_name};
use super::providers::{of_record, path, record};
use super::test_login;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::records::{Custom, Wording};
use crate::task::Task;

pub(crate) const EDITOR: Custom = Custom { defaults, wording, above, ..Custom::NONE };

fn defaults(ctx: &Context, draft: &mut Draft) {
    if draft.text("address").is_empty() {
        draft.set("address", &default_address(ctx));
    }
}

fn wording(draft: &Draft, path: &str) -> Wording {
    let kind = draft.text("type");
    let is_required = match path {
        "address" => kind != "tokens",
        "issuer" => {
            ["", "oidc", "tokens"].contains(&kind) && !["google", "github"].contains(&draft.text("preset"))
        }
        "client_id" => ["", "oidc", "oauth2"].contains(&kind),
        _ => false,
    };
    let hint = (path == "roles")
        .then_some("Each row gives a group one role. Repeat the group for more. The group * is everyone.");
    Wording { is_required, hint, ..Wording::default() }
}

fn above(ctx: &Context, draft: &Draft) -> Markup {
    let text = |path: &str| draft.text(path).to_owned();
    let provider = m::Provider {
        id: text("id"),
        r#type: text("type"),
        preset: text("preset"),
        address: text("address"),
        entity_id: text("entity_id"),
        ..Default::default()
    };
    card(ctx, &provider, !ctx.params.raw("name").is_empty())
}

fn card(ctx: &Context, provider: &m::Provider, is_saved: bool) -> Markup {
    let card = match is_saved {
        true => Card::new("Login")
            .note("A test uses the saved settings.")
            .action(ctx.link_button(&path(&provider.id), "small", "Groups and roles"))
            .action(test_login::button(ctx, provider, "small")),
        false => Card::new("Login").note("You can test the login after saving.").action(ctx.link_button(
            "sso",
            "small",
            "Use a preset",
        )),
    };
    let urls = urls(ctx, provider);
    html! { @if !urls.0.is_empty() { (card.body(urls)) } @else if provider.r#type != "password" { (card) } }
}

/// Empty for records of other kinds.
pub(crate) fn record_card(ctx: &Context, record: Option<&pb::Record>) -> Markup {
    record.and_then(of_record).map(|provider| card(ctx, &provider, true)).unwrap_or_default()
}

/// The roles in the second and later rows of each group, which a provider's record cannot hold.
pub(crate) struct RepeatedGroups(BTreeMap<String, BTreeSet<String>>);

impl RepeatedGroups {
    /// Returns those rows and the draft without them; `None` if no group is repeated.
    pub(crate) fn split(draft: &Draft) -> Option<(Self, Draft)> {
        let (mut repeated, mut rest, mut seen) = (Self(BTreeMap::new()), draft.clone(), BTreeSet::new());
        for row in draft.rows("roles") {
            let [group, role] = ["key", "value"].map(|part| draft.text(&format!("roles.{row}.{part}")));
            if !group.is_empty() && !role.is_empty() && !seen.insert(group) {
                repeated.0.entry(group.to_owned()).or_default().insert(role.to_owned());
                rest.remove(&format!("roles.{row}"));
            }
        }
        (!repeated.0.is_empty()).then_some((repeated, rest))
    }

    /// Adds the rows to a draft again.
    pub(crate) fn restore(&self, draft: &mut Draft) {
        for (group, roles) in &self.0 {
            for role in roles {
                let row = draft.add_row("roles");
                draft.set(&format!("{row}.key"), group);
                draft.set(&format!("{row}.value"), role);
            }
        }
    }

    /// Returns the task that saves the provider together with its groups' roles.
    pub(crate) async fn task<'v>(
        self,
        ctx: &'v Context,
        provider: &pb::Record,
        revision: u64,
    ) -> Result<Task<'v>, ConsoleError> {
        let mut provider = of_record(provider).ok_or(ConsoleError::NotFound)?;
        let roles = Roles::load(ctx).await?;
        let mut task = Task::new(ctx, "Save the identity provider?");
        for (group, mut chosen) in self.0 {
            match roles.own(&provider, &group) {
                Some((role, _)) => chosen.extend(role.inherits_from.iter().cloned()),
                None => chosen.extend(provider.roles.get(&group).cloned()),
            }
            let names = chosen.iter().map(|id| roles.name(id)).collect::<Vec<_>>().join(", ");
            task.warn(format!(
                "The rows of the group {} become one role, which includes {names}.",
                group_name(&group)
            ));
            Box::pin(roles.assign((ctx, &mut task), &mut provider, &group, chosen)).await?;
        }
        task.put(record(provider), revision);
        Ok(task)
    }
}
