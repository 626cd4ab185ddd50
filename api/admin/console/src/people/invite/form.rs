//! The form of an invitation, with the choices that the tenant and the caller's permissions allow.

use maud::{Markup, html};
use only1mcp_design::{Card, Field};
use only1mcp_domain::model::Role;
use only1mcp_proto::admin::{principals_methods, records_methods, roles_methods};
use only1mcp_proto::model as m;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::sso;

/// No id begins with `-`.
pub(super) const NO_ROLE: &str = "-";

/// How the person will log in.
#[derive(Clone, Copy)]
pub(super) enum LoginMethod<'p> {
    /// With the provider's revision.
    SingleSignOn(&'p m::Provider, u64),
    Password {
        needs_provider: bool,
    },
    Later,
}

impl<'p> LoginMethod<'p> {
    /// Returns those on offer, the default first.
    pub(super) fn offered(ctx: &Context, providers: &'p [(m::Provider, u64)]) -> Vec<Self> {
        let may_configure = ctx.may(&records_methods::TRY_PROVIDER);
        // A provider with SCIM admits only the people whom it has provisioned.
        let company = providers.iter().filter(|(one, _)| {
            one.enabled
                && sso::is_single_sign_on(one)
                && one.scim_principal.is_empty()
                && (may_configure || !one.mail_domains.is_empty())
        });
        let mut methods: Vec<Self> =
            company.map(|(one, revision)| Self::SingleSignOn(one, *revision)).collect();
        let passwords = providers.iter().filter(|(one, _)| one.r#type == "password");
        match passwords.map(|(one, _)| one.enabled).max() {
            _ if !ctx.may(&principals_methods::RESET_CREDENTIAL) => {}
            Some(true) => methods.push(Self::Password { needs_provider: false }),
            None if may_configure || !sso::may_read(ctx) => {
                methods.push(Self::Password { needs_provider: may_configure })
            }
            Some(false) | None => {}
        }
        methods.push(Self::Later);
        methods
    }

    pub(super) fn value(self) -> &'p str {
        match self {
            Self::SingleSignOn(provider, _) => &provider.id,
            Self::Password { .. } => "-password",
            Self::Later => "-later",
        }
    }

    fn radio(self, is_chosen: bool) -> Markup {
        let (label, hint) = match self {
            Self::SingleSignOn(provider, _) if provider.mail_domains.is_empty() => (
                sso::title(provider),
                "Their company account. The identity provider is then trusted for the email addresses of this domain."
                    .to_owned(),
            ),
            Self::SingleSignOn(provider, _) => (
                sso::title(provider),
                format!("Their company account at {}.", provider.mail_domains.join(", ")),
            ),
            Self::Password { needs_provider } => {
                let effect =
                    if needs_provider { " This turns on password login for invited people." } else { "" };
                ("Password or passkey".to_owned(), format!("They choose it through a link.{effect}"))
            }
            Self::Later => (
                "No login yet".to_owned(),
                "Only adds the person, for example to give it an API key.".to_owned(),
            ),
        };
        html! {
            div.field.checkbox {
                label { span.field-label { (label) } input type="radio" name="method" value=(self.value()) checked[is_chosen]; }
                p.field-hint { (hint) }
            }
        }
    }
}

async fn role_field(ctx: &Context) -> Result<Field, ConsoleError> {
    let mut roles = Box::pin(crate::tools::role_choices(ctx)).await?;
    roles.retain(|(id, _)| !id.starts_with(Role::PERSONAL_PREFIX));
    let ends =
        [("", "Choose a role"), (NO_ROLE, "No role yet")].map(|(id, text)| (id.to_owned(), text.to_owned()));
    let [first, last] = ends;
    Ok(Field::select("role", "Role", [first].into_iter().chain(roles).chain([last]))
        .hint("Developers can call all tools, and viewers only see them. The role of a group makes them a member.")
        .required())
}

pub(in crate::people) async fn show(ctx: &Context) -> Outcome {
    page(ctx, &Rejection::default()).await
}

pub(super) async fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let role = match (ctx.may(&roles_methods::CREATE_GRANT), ctx.may(&roles_methods::LIST_ROLES)) {
        (true, true) => Some(role_field(ctx).await?),
        (true, false) => Some(
            Field::text("role", "Role").hint("Such as developer. Your roles do not allow you to list them."),
        ),
        (false, _) => None,
    };
    let providers = sso::providers(ctx).await?;
    let methods = LoginMethod::offered(ctx, &providers);
    let chosen = methods.iter().position(|method| method.value() == ctx.form.get("method")).unwrap_or(0);
    let needs_address =
        methods.iter().any(|method| matches!(method, LoginMethod::Password { needs_provider: true }));
    let address = Some(ctx.form.get("address").to_owned())
        .filter(|text| !text.is_empty())
        .unwrap_or_else(|| sso::default_address(ctx));
    let is_open = (needs_address && address.is_empty())
        || ["address", "projects"].iter().any(|name| !rejection.error(name).is_empty());
    let filled = |field: Field, name: &str| field.value(ctx.form.get(name)).error(rejection.error(name));
    let fields = html! {
        (rejection.callout)
        div.fields {
            (filled(Field::input("email", "email", "Email address").required(), "email"))
            (filled(Field::text("name", "Name").placeholder("Optional"), "name"))
        }
        @if let Some(role) = role { (filled(role, "role")) }
        fieldset.login-methods {
            legend { "Logs in with" }
            @for (position, method) in methods.iter().enumerate() { (method.radio(position == chosen)) }
            @for (provider, _) in providers.iter().filter(|(one, _)| sso::is_single_sign_on(one) && !one.scim_principal.is_empty()) {
                p.field-hint { (sso::title(provider)) " adds its people by SCIM. Assign them to the application there." }
            }
        }
        details open[is_open] {
            summary { "More options" }
            div.stack {
                (filled(Field::text("projects", "Projects").code().hint("The projects in which the person may act, separated by commas."), "projects"))
                @if needs_address { (sso::address_field().value(&address).error(rejection.error("address"))) }
            }
        }
        div.actions {
            button.button.primary { @if methods.len() > 1 { "Send invitation" } @else { "Add person" } }
            (ctx.link_button("people", "", "Cancel"))
        }
    };
    frame(ctx, "Invite a person")
        .status(rejection.status)
        .description(
            "You get a link to pass on. If a mail server is set up, the person also gets it by email.",
        )
        .add(html! { div.narrow { (Card::new("").body(ctx.post_form("invite", fields))) } })
        .reply()
}

pub(super) fn frame(ctx: &Context, title: &str) -> Page {
    ctx.link("people", &[]).into_iter().fold(Page::new(title), |page, url| page.parent("People", url))
}
