//! The form that describes a new tenant, and its validation.

use std::collections::BTreeMap;

use http::header::HOST;
use maud::{Markup, html};
use only1mcp_client::provisioning::{Isolation, Recipe, mail_address, mode, node_address, origin};
use only1mcp_design::{Card, Field, Table};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::isolation_mode::Mode;
use only1mcp_proto::model::{IsolationMode, Tenant};

use super::quotas::QUOTAS;
use super::tenants::isolation_text;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::Params;
use crate::text::capitalized;

pub(super) const PATH: &str = "tenants/-/new";
/// Begins the name of the checkbox of each node, before its id.
const NODE_PREFIX: &str = "node-";
/// The quotas by which the form compares templates.
const COMPARED_QUOTAS: usize = 6;

/// What is wrong with a form, by the name of the field.
pub(super) type Errors = BTreeMap<&'static str, String>;

/// What the form can choose from.
pub(super) struct Choices {
    pub(super) status: pb::StatusResponse,
    /// Each template's name, with the tenant that it creates: the default tier, then from the smallest up.
    templates: Vec<(String, Tenant)>,
}

/// A valid form.
pub(super) struct NewTenant {
    pub(super) tenant: Tenant,
    pub(super) template: String,
    pub(super) admin: String,
    pub(super) email: String,
    pub(super) address: String,
    pub(super) wants_key: bool,
}

impl NewTenant {
    pub(super) fn dedicated_nodes(&self) -> &[u64] {
        match mode(&self.tenant) {
            Some(Mode::Hybrid(hybrid)) => &hybrid.dedicated_nodes,
            _ => &[],
        }
    }
}

impl Choices {
    pub(super) async fn read(ctx: &Context) -> Result<Self, ConsoleError> {
        let (status, tiers) = tokio::try_join!(
            ctx.admin.call_once(pb::StatusRequest {}),
            ctx.admin.call_once(pb::ListTemplatesRequest {})
        )?;
        let templates = Recipe::built_in().and_then(|recipe| {
            let all = recipe.templates.iter();
            all.map(|(name, template)| anyhow::Ok((name.clone(), template.new_tenant("", &tiers)?))).collect()
        });
        let mut templates: Vec<(String, Tenant)> =
            templates.map_err(|error| tonic::Status::internal(error.to_string()))?;
        templates.sort_by_key(|(_, tenant)| (tenant.tier != tiers.default_tier, tenant.tier));
        Ok(Self { status, templates })
    }

    /// Returns the values of a new form. People usually reach the gateway where the operator reaches the console.
    pub(super) fn defaults(&self, ctx: &Context) -> Params {
        let host = ctx.headers.get(HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
        let is_admin_port = self.status.members.iter().any(|member| {
            member.admin_address.rsplit_once(':').is_some_and(|(_, port)| host.ends_with(&format!(":{port}")))
        });
        let scheme = if host.starts_with("127.0.0.1:") { "http" } else { "https" };
        let here = origin(&format!("{scheme}://{host}")).ok().filter(|_| !is_admin_port);
        let address = here.or_else(|| node_address(&self.status).ok()).unwrap_or_default();
        let values = [("admin", "admin"), ("isolation", "logical"), ("address", &address)];
        values.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    pub(super) fn validate(&self, form: &Params) -> Result<NewTenant, Errors> {
        let mut errors = Errors::new();
        let mut require = |field, is_valid: bool, text: &str| {
            errors.extend((!is_valid).then(|| (field, text.to_owned())));
        };
        let [id, name, admin, email] = ["id", "name", "admin", "email"].map(|field| form.get(field));
        require(
            "id",
            TenantId::new(id).is_ok(),
            "Use lowercase letters, digits and hyphens, such as initech.",
        );
        require("admin", PrincipalId::new(admin).is_ok(), "Use an ID without spaces, such as admin.");
        require(
            "email",
            email.is_empty() || mail_address(email).is_ok(),
            "Enter one address, such as ann@initech.example.",
        );
        let address = origin(form.get("address"));
        require(
            "address",
            address.is_ok(),
            "Enter an HTTPS address without a path, such as https://mcp.example.com.",
        );
        let template = self.templates.iter().find(|(name, _)| name == form.get("template"));
        require("template", template.is_some(), "Choose a template.");
        let (template, mut tenant) = template.cloned().unwrap_or_default();
        let isolation = match (form.get("isolation"), mode(&tenant)) {
            ("logical", _) | ("", Some(Mode::Logical(_)) | None) => Isolation::Logical,
            ("hybrid", _) | ("", Some(Mode::Hybrid(_))) => Isolation::Hybrid,
            _ => Isolation::Physical,
        };
        let nodes: Vec<u64> =
            form.iter().filter_map(|(name, _)| name.strip_prefix(NODE_PREFIX)?.parse().ok()).collect();
        let (is_valid, problem) = match isolation {
            Isolation::Logical => {
                (nodes.is_empty(), "Choose dedicated nodes here, or clear the nodes below.")
            }
            Isolation::Hybrid => {
                (!nodes.is_empty(), "Select the tenant's nodes below, or choose shared nodes.")
            }
            Isolation::Physical => (
                false,
                "A dedicated cluster needs that cluster's credentials: use ctl tenant provision, or choose shared or dedicated nodes.",
            ),
        };
        require("isolation", is_valid, problem);
        if !errors.is_empty() {
            return Err(errors);
        }
        let mut place = isolation.without_place(id);
        if let Mode::Hybrid(hybrid) = &mut place {
            hybrid.dedicated_nodes = nodes;
        }
        tenant.isolation_mode = Some(IsolationMode { mode: Some(place) });
        (tenant.id, tenant.name) = (id.to_owned(), if name.is_empty() { id } else { name }.to_owned());
        Ok(NewTenant {
            tenant,
            template,
            admin: admin.to_owned(),
            email: email.to_owned(),
            address: address.unwrap_or_default(),
            wants_key: !form.get("key").is_empty(),
        })
    }

    /// Returns the form with these values. `notice` stands above it.
    pub(super) fn page(&self, ctx: &Context, values: &Params, errors: &Errors, notice: Markup) -> Page {
        let filled = |field: Field, name: &str| {
            field.value(values.get(name)).error(errors.get(name).map_or("", String::as_str))
        };
        let text = |name: &str, label: &str| filled(Field::text(name, label), name);
        let templates = self.templates.iter().map(|(name, _)| (name.as_str(), capitalized(name)));
        let places = [("", "As in the template"), ("logical", "Shared nodes"), ("hybrid", "Dedicated nodes")];
        let fields = html! {
            div.fields {
                (text("id", "Tenant ID").hint("Part of its URLs, and permanent.").code().required())
                (text("name", "Display name").hint("The ID by default."))
            }
            div.fields {
                (filled(Field::select("template", "Template", templates), "template"))
                (filled(Field::select("isolation", "Runs on", places), "isolation"))
            }
            fieldset.dedicated-nodes {
                legend { "Dedicated nodes" }
                div.actions {
                    @for node in self.status.members.iter().filter(|member| member.role != "removed") {
                        @let name = format!("{NODE_PREFIX}{}", node.id);
                        (Field::checkbox(&name, &node.name, !values.get(&name).is_empty()))
                    }
                }
            }
            (text("address", "Gateway address").hint("Where the tenant's people log in and their MCP clients connect.").required())
            fieldset {
                legend { "First administrator" }
                div.fields {
                    (text("admin", "Administrator ID").code().required())
                    (filled(Field::input("email", "email", "Email address"), "email").hint("Optional. No email is sent."))
                }
                (Field::checkbox("key", "Also create an API key that expires in 7 days", !values.get("key").is_empty()))
            }
            div.actions {
                button.button.primary { "Review" }
                a.button href=(ctx.url("tenants")) { "Cancel" }
            }
        };
        let form = Card::new("").body(ctx.post_form(PATH, fields));
        frame(ctx, "Create a tenant")
            .description("Creates a tenant with quotas, alerts and a first administrator.")
            .add(notice)
            .add(html! { div.columns { (form) (self.comparison()) } })
    }

    fn comparison(&self) -> Card {
        let table = Table::new("Templates").column("Setting");
        let mut table =
            self.templates.iter().fold(table, |table, (name, _)| table.number(&capitalized(name)));
        let mut row = |label: &str, value: &dyn Fn(&Tenant) -> String| {
            let values = self.templates.iter().map(|(_, tenant)| html! { (value(tenant)) });
            table.push([html! { (label) }].into_iter().chain(values));
        };
        row("Runs on", &|tenant| isolation_text(tenant).to_owned());
        for quota in QUOTAS.iter().take(COMPARED_QUOTAS) {
            row(quota.label, &|tenant| quota.limit_text(&tenant.quotas.unwrap_or_default()));
        }
        let note = "Quotas can be changed later. For your own templates, hooks or a data region, use ctl tenant provision.";
        Card::new("Templates").note(note).flush(table)
    }
}

pub(super) fn frame(ctx: &Context, title: &str) -> Page {
    Page::new(title).parent("Tenants", ctx.url("tenants"))
}
