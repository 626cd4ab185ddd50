//! The part of a new provider's form that is for Bedrock, Vertex AI and Azure.

use maud::{Markup, html};
use only1mcp_client::models::CloudSetup;
use only1mcp_design::Field;
use only1mcp_domain::model::ModelPreset;

use crate::context::Context;
use crate::rejection::Rejection;

const TEXTS: [(&str, &str, &str); 6] = [
    ("region", "Region", "For Bedrock and Vertex AI, such as us-east-1 or global."),
    ("project", "Google Cloud project", "Paste the service account's JSON key as the API key."),
    (
        "entra_tenant",
        "Entra ID tenant",
        "For an application's identity at Azure, in place of a resource's key.",
    ),
    ("client_id", "Entra ID client ID", "Enter the application's secret as the API key."),
    ("role_arn", "AWS role to assume", "With the nodes' identity."),
    ("external_id", "External ID", "If the role's trust policy requires one."),
];

pub(super) fn fields(ctx: &Context, rejection: &Rejection) -> Markup {
    let is_cloud = ctx.form.get("preset").parse().is_ok_and(ModelPreset::is_cloud);
    let is_used = is_cloud || TEXTS.iter().any(|(name, ..)| !ctx.form.get(name).is_empty());
    let identity = Field::select(
        "node_identity",
        "Credentials",
        [("", "The key above"), ("true", "The nodes' own cloud identity")],
    )
    .hint("Only operators may use the nodes' identity.")
    .value(ctx.form.get("node_identity"))
    .error(rejection.error("node_identity"));
    html! {
        details open[is_used || !rejection.error("node_identity").is_empty()] {
            summary { "Bedrock, Vertex AI and Azure" }
            div.stack {
                (identity)
                @for (name, label, hint) in TEXTS {
                    (Field::text(name, label).code().hint(hint).value(ctx.form.get(name)).error(rejection.error(name)))
                }
            }
        }
    }
}

/// Returns the API key, unless what was entered as one is an identity's secret.
pub(super) fn read<'k>(
    ctx: &Context,
    preset: ModelPreset,
    entered: Option<&'k str>,
) -> (Option<&'k str>, CloudSetup) {
    let [region, project, entra_tenant, client_id, role_arn, external_id] =
        TEXTS.map(|(name, ..)| ctx.form.get(name).to_owned());
    let is_identity = preset == ModelPreset::Vertex || !client_id.is_empty();
    let setup = CloudSetup {
        region,
        project,
        node_identity: !ctx.form.get("node_identity").is_empty(),
        role_arn,
        external_id,
        entra_tenant,
        client_id,
        secret: entered.filter(|_| is_identity).map(str::to_owned),
        ..CloudSetup::default()
    };
    (entered.filter(|_| !is_identity), setup)
}
