//! Adds an identity provider from a preset, or changes its settings, and continues with its test.

use maud::{Markup, html};
use only1mcp_design::{Card, Field};
use only1mcp_proto::model as m;

use super::addresses::{address_field, default_address, read_address, urls};
use super::presets::Product;
use super::providers::{load, path, product, record};
use crate::context::Context;
use crate::page::Page;
use crate::params::Params;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::task::{self, Step, Task};

const FIELDS: [&str; 8] =
    ["address", "issuer", "client_id", "client_secret", "metadata_url", "metadata", "scopes", "title"];

const OWN_KEYS_FIELD: &str = "own_keys";

fn is_new(ctx: &Context) -> bool {
    ctx.params.get("id").is_empty()
}

/// Returns the provider that the fields describe. Its other settings are those of `stored`.
fn provider(ctx: &Context, fields: &Params, stored: m::Provider) -> m::Provider {
    let (product, text) = (Product::find(fields.get("preset")), |name: &str| fields.get(name).to_owned());
    m::Provider {
        tenant: ctx.tenant.clone(),
        id: text("id"),
        title: text("title"),
        r#type: product.provider_type().to_owned(),
        preset: if product.is_preset() { product.key.to_owned() } else { String::new() },
        address: text("address"),
        issuer: fields.get("issuer").trim_end_matches("/.well-known/openid-configuration").to_owned(),
        client_id: text("client_id"),
        client_secret: fields.secret("client_secret").to_owned(),
        scopes: fields.get("scopes").replace(',', " ").split_whitespace().map(str::to_owned).collect(),
        metadata_url: text("metadata_url"),
        metadata: text("metadata"),
        enabled: stored.enabled || is_new(ctx),
        ..stored
    }
}

fn settings(ctx: &Context, product: &Product, fields: &Params, rejection: &Rejection) -> Markup {
    let filled = |field: Field, name: &str| field.value(fields.get(name)).error(rejection.error(name));
    html! {
        @if product.key == "saml" {
            (filled(Field::input("url", "metadata_url", "Metadata URL").hint("The gateway then follows new signing certificates."), "metadata_url"))
            (filled(Field::text_area("metadata", "Metadata XML", 4).code().hint("Paste it if there is no metadata URL."), "metadata"))
        } @else {
            @if !product.issuer.is_empty() {
                (filled(Field::input("url", "issuer", "Issuer URL").hint(&format!("Such as {}", product.issuer)).required(), "issuer"))
            }
            (filled(Field::text("client_id", "Client ID").code().required(), "client_id"))
            (ctx.secret_field("client_secret", "Client secret").error(rejection.error("client_secret")).mark_required(is_new(ctx))
                .hint(if is_new(ctx) { "" } else { "Leave it empty to keep it, unless you change the issuer." }))
        }
        div.fields {
            (filled(Field::text("title", "Name on the login page"), "title"))
            @if product.key == "oidc" { (filled(Field::text("scopes", "Scopes").hint("Remove those that your identity provider lacks."), "scopes")) }
            @else if !is_new(ctx) { input type="hidden" name="scopes" value=(fields.get("scopes")); }
        }
    }
}

fn page(ctx: &Context, fields: &Params, rejection: &Rejection) -> Outcome {
    let product = Product::find(fields.get("preset"));
    let registration = html! {
        p { (product.registration) " " (product.groups) }
        (urls(ctx, &provider(ctx, fields, m::Provider::default())))
        (address_field().value(fields.get("address")).error(rejection.error("address")).required())
    };
    let form = html! {
        (rejection.callout)
        input type="hidden" name="preset" value=(product.key);
        // The id is part of the URI that the person has registered, so it is not derived again.
        input type="hidden" name="id" value=(fields.get("id"));
        (Card::new("1. Register the gateway at your identity provider").body(registration))
        (Card::new("2. Enter the values that it shows").body(settings(ctx, product, fields, rejection)))
        @if is_new(ctx) && ctx.may_write("login_policy") {
            (Field::checkbox(OWN_KEYS_FIELD, "Let people create their own API keys", !fields.get(OWN_KEYS_FIELD).is_empty())
                .hint("For scripts, and for clients that cannot log in. Such a key has only its owner's tools and models, and expires."))
        }
        div.actions { button.button.primary { "Save and test login" } (ctx.link_button("sso", "", "Cancel")) }
    };
    Page::new(&format!("Connect {}", product.name))
        .status(rejection.status)
        .parent("Single sign-on", ctx.url("sso"))
        .description("After the test, you choose what each group gets. Until then, a login allows nothing.")
        .add(html! { div.narrow { (ctx.post_form(&ctx.path, form)) } })
        .reply()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let product = Product::find(ctx.query.get("preset"));
    let (id, title) =
        if product.is_preset() { (product.key, product.name) } else { ("sso", "Single sign-on") };
    let (id, address) = (task::free_id(ctx, "provider", id).await?, default_address(ctx));
    let defaults = [
        ("preset", product.key),
        ("id", id.as_str()),
        ("title", title),
        ("address", address.as_str()),
        ("scopes", "email profile groups offline_access"),
        (OWN_KEYS_FIELD, "true"),
    ];
    let fields: Params =
        defaults.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    page(ctx, &fields, &Rejection::default())
}

pub(super) async fn show_settings(ctx: &Context) -> Outcome {
    let (stored, _) = load(ctx).await?;
    let (preset, scopes) = (product(&stored).key.to_owned(), stored.scopes.join(" "));
    let m::Provider { id, title, address, issuer, client_id, metadata_url, metadata, .. } = stored;
    let names =
        ["preset", "scopes", "id", "title", "address", "issuer", "client_id", "metadata_url", "metadata"];
    let values = [preset, scopes, id, title, address, issuer, client_id, metadata_url, metadata];
    page(ctx, &names.map(str::to_owned).into_iter().zip(values).collect(), &Rejection::default())
}

fn read_form(ctx: &Context, stored: m::Provider) -> Result<m::Provider, Rejection> {
    let provider = m::Provider { address: read_address(ctx)?, ..provider(ctx, &ctx.form, stored) };
    if provider.r#type == "saml" && provider.metadata.is_empty() == provider.metadata_url.is_empty() {
        return Err(Rejection::at("metadata_url", "Enter either the metadata's URL or its XML."));
    }
    Ok(provider)
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let mut task = Task::new(ctx, "Save the identity provider?");
    let (stored, revision) = if is_new(ctx) { Default::default() } else { load(ctx).await? };
    match read_form(ctx, stored) {
        Ok(provider) => task.put(record(provider), revision),
        Err(rejection) => return page(ctx, &ctx.form, &rejection),
    };
    if !ctx.form.get(OWN_KEYS_FIELD).is_empty() {
        Box::pin(crate::security::own_keys::set(ctx, &mut task, true)).await?;
    }
    match task.save(&FIELDS.map(|name| (name, name))).await? {
        Step::Saved(saved) => saved.redirect(
            ctx.url(&format!("{}/test", path(ctx.form.get("id")))),
            "The identity provider was saved.",
        ),
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => page(ctx, &ctx.form, &rejection),
    }
}
