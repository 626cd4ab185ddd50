//! Applies one of the sets of inspection rules that come with the product.

use maud::html;
use only1mcp_client::inspection::RuleSet;
use only1mcp_design::Card;
use only1mcp_proto::{admin as pb, model as m};

use super::inspection_rules::KIND;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::task::{self, Step, Task};
use crate::widgets::ctl_command;

pub(super) const PATH: &str = "protection/sets";
const ALERT_KIND: &str = "alert";

pub(super) fn may_apply(ctx: &Context) -> bool {
    may_create(ctx, KIND)
}

fn may_create(ctx: &Context, name: &str) -> bool {
    ctx.kinds.iter().any(|kind| kind.name == name && kind.may_create)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    page(ctx, &Rejection::default())
}

fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let page = Page::new("Rule sets")
        .parent("Protection", ctx.url("protection"))
        .description("A set replaces the rules that have the same IDs, so you can switch between the two.")
        .status(rejection.status)
        .add(&rejection.callout);
    RuleSet::ALL.into_iter().fold(page, |page, set| page.add(card(ctx, set))).reply()
}

fn card(ctx: &Context, set: RuleSet) -> Card {
    let (title, text) = match set {
        RuleSet::Recommended => (
            "Recommended",
            "Refuses or masks only what is almost certainly a live secret or an attack, and observes the rest. \
             Prompts are never changed: a secret in one raises an alert.",
        ),
        RuleSet::Strict => (
            "Strict",
            "Also masks development passwords and secrets in prompts, and refuses text that quotes an attack. \
             Agents cannot read or write some tests and configuration files.",
        ),
    };
    let form = html! {
        input type="hidden" name="set" value=(set.name());
        p { (text) }
        div.actions {
            button.button.primary[set == RuleSet::Recommended] { "Apply the " (set.name()) " rules" }
        }
    };
    let command = ctl_command(&["inspection", "recommended", "--set", set.name()]);
    Card::new(title).body(html! { (ctx.post_form(PATH, form)) (command) })
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let set = RuleSet::parse(ctx.form.get("set"))
        .ok_or_else(|| ConsoleError::Invalid("Choose a set of rules.".to_owned()))?;
    let mut task = Task::new(ctx, &format!("Apply the {} rules?", set.name()));
    let mut replaced = Vec::new();
    for record in set.records(&ctx.tenant).map_err(ConsoleError::Invalid)? {
        let Some(pb::record::Kind::Plain(m::PlainRecord { kind: Some(record) })) = record.kind else {
            continue;
        };
        match &record {
            m::plain_record::Kind::InspectionRule(rule) => {
                let known = task::get(ctx, KIND, &rule.id).await?;
                replaced.extend(known.is_some().then(|| rule.id.clone()));
                task.put(task::plain(record), known.map_or(0, |known| known.revision));
            }
            m::plain_record::Kind::Alert(alert) if !may_create(ctx, ALERT_KIND) => task.warn(format!(
                "Your roles do not allow you to create the alert {}. Unless it exists, secrets in prompts only leave findings.",
                alert.id
            )),
            // An existing alert keeps its sinks.
            m::plain_record::Kind::Alert(alert) if task::get(ctx, ALERT_KIND, &alert.id).await?.is_none() => {
                task.create(task::plain(record));
            }
            _ => {}
        }
    }
    if !replaced.is_empty() {
        task.warn(format!(
            "These rules are replaced, with any changes made to them: {}.",
            replaced.join(", ")
        ));
    }
    match task.save(&[]).await? {
        Step::Saved(saved) => {
            saved.redirect(ctx.url("protection"), format!("The {} rules are applied.", set.name()))
        }
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => page(ctx, &rejection),
    }
}
