//! What the generated editor and record page add for an identity provider.

use maud::{Markup, html};
use only1mcp_design::Card;
use only1mcp_files::editor::Draft;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::addresses::{default_address, urls};
use super::providers::{of_record, path};
use super::test_login;
use crate::context::Context;
use crate::records::{Custom, Wording};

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
    let hint = (path == "roles").then_some(
        "Each row gives a group one role; the page of a group gives it more. The group * is everybody.",
    );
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
            .action(ctx.link_button(&path(&provider.id), "small", "Groups"))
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
