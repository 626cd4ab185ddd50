//! Adds a provider and tests it, as `ctl model provider add` does. Its key is never rendered.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::models::{SetupError, new_provider, parse_model};
use only1mcp_design::{Card, Field, Tone, callout};
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::limits::SLUG_BYTES_MAX;
use only1mcp_domain::model::ModelPreset;
use only1mcp_proto::{admin as pb, model as m};

use super::{cloud, provider};
use crate::context::Context;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::task::{Step, Task};
use crate::text::{as_sentence, with_code};
use crate::widgets::ctl_command;

pub(super) const PATH: &str = "models/-/new";
/// The API's names of fields, and the form's.
const FIELDS: [(&str, &str); 17] = [
    ("models.region", "region"),
    ("models.node_identity", "node_identity"),
    ("models.role_arn", "role_arn"),
    ("models.external_id", "external_id"),
    ("oauth.client_id", "client_id"),
    ("oauth.client_secret", "key"),
    ("id", "id"),
    ("transport.url", "url"),
    ("headers.authorization", "key"),
    ("headers.x-api-key", "key"),
    ("headers.api-key", "key"),
    ("headers.value", "key"),
    ("models.models", "models"),
    ("models.models.name", "models"),
    ("models.models.id", "models"),
    ("models.models.price_provider", "models"),
    ("models.models.price_model", "models"),
];

pub(super) fn preset_title(preset: ModelPreset) -> &'static str {
    match preset {
        ModelPreset::OpenAi => "OpenAI",
        ModelPreset::Anthropic => "Anthropic",
        ModelPreset::Azure => "Azure OpenAI",
        ModelPreset::Foundry => "Microsoft Foundry",
        ModelPreset::Bedrock => "Amazon Bedrock",
        ModelPreset::BedrockMantle => "Amazon Bedrock (Mantle)",
        ModelPreset::Vertex => "Google Vertex AI",
        ModelPreset::Vllm => "vLLM",
        ModelPreset::Ollama => "Ollama",
        ModelPreset::LlamaCpp => "llama.cpp",
        ModelPreset::Compatible => "OpenAI-compatible server",
    }
}

pub(super) fn show(ctx: &Context) -> Outcome {
    page(ctx, 0, &Rejection::default())
}

/// `revision` is that of the provider after a failed test, which the form then replaces; otherwise 0.
fn page(ctx: &Context, revision: u64, rejection: &Rejection) -> Outcome {
    let card = Card::new("").body(ctx.post_form(PATH, fields(ctx, revision, rejection)));
    Page::new("Add a model provider")
        .status(rejection.status)
        .parent("Model providers", ctx.url("models"))
        .description("The gateway requests its list of models, and calls none. In the next step you import or enter their prices.")
        .add(html! { div.stack.narrow { (card) } })
        .reply()
}

fn fields(ctx: &Context, revision: u64, rejection: &Rejection) -> Markup {
    let filled = |field: Field, name| field.value(ctx.form.get(name)).error(rejection.error(name));
    // No default, so that a key cannot go to a vendor that was not chosen.
    let presets =
        [("", "Choose…")].into_iter().chain(ModelPreset::ALL.map(|one| (one.name(), preset_title(one))));
    let url = Field::text("url", "Base URL")
        .code()
        .hint("As the nodes reach it. Leave it empty for the public service of OpenAI, Anthropic, Bedrock or Vertex AI.")
        .value(&without_credentials(ctx.form.get("url")))
        .error(rejection.error("url"));
    let key = ctx.secret_field("key", "API key").error(rejection.error("key")).rich_hint(with_code(
        "It is never shown. A secret reference such as `${vault:secret/acme/openai#key}` works too.",
    ));
    let mut name = filled(Field::text("id", "ID").code(), "id").rich_hint(with_code(
        "Optional; the preset's name by default. Clients request its models as `ID__MODEL`.",
    ));
    if revision > 0 {
        name = name.value(&id(ctx)).read_only(true);
    }
    let models = Field::text_area("models", "Models", 2).code().rich_hint(with_code(
        "Optional; all that it lists by default. One on each line. Clouds list none, so name each model or \
         deployment: `my-deployment,price=azure/gpt-5`.",
    ));
    html! {
        (rejection.callout)
        input type="hidden" name="revision" value=(revision);
        (filled(Field::select("preset", "Preset", presets), "preset").required())
        (url) (key) (cloud::fields(ctx, rejection)) (name) (filled(models, "models"))
        div.actions {
            @if revision == 0 {
                button.button.primary { "Add and test" }
                (ctx.link_button("models", "", "Cancel"))
            } @else {
                button.button.primary { "Save and test again" }
                (ctx.link_button(&provider::path(&id(ctx)), "", "Keep it as it is"))
            }
        }
        (ctl_command(&["model", "provider", "add", "ID", "--preset", "PRESET", "--api-key-file", "FILE", "--tenant", &ctx.tenant]))
    }
}

/// Returns what may be shown again of the URL field, into which a key may have been pasted. Text never becomes empty,
/// which would stand for the vendor's address.
fn without_credentials(text: &str) -> String {
    match url::Url::parse(text) {
        Ok(url) if url.has_host() => {
            format!("{}://{}", url.scheme(), &url[url::Position::BeforeHost..url::Position::AfterPath])
        }
        _ if text.is_empty() => String::new(),
        _ => "https://".to_owned(),
    }
}

fn id(ctx: &Context) -> String {
    match ctx.form.get("id") {
        "" => ctx.form.get("preset").replace('.', "-"),
        id => id.to_owned(),
    }
}

fn read_form(ctx: &Context) -> Result<m::Upstream, Rejection> {
    let given = |name| Some(ctx.form.get(name)).filter(|text| !text.is_empty());
    let preset: ModelPreset =
        ctx.form.get("preset").parse().map_err(|_| Rejection::at("preset", "Choose a preset."))?;
    let is_base_url = |text: &str| {
        !text.contains(['@', '?', '#'])
            && url::Url::parse(text).is_ok_and(|url| matches!(url.scheme(), "http" | "https"))
    };
    // The default URLs of other presets are on each node's own host.
    if !given("url").map_or(preset.needs_key(), is_base_url) {
        return Err(Rejection::at(
            "url",
            "Enter a URL such as https://llm.example.com/v1, without a username or query.",
        ));
    }
    let id = id(ctx);
    if UpstreamId::new(id.as_str()).is_err() {
        let rule = format!(
            "Use up to {SLUG_BYTES_MAX} lowercase letters, digits and hyphens, and begin with a letter or digit."
        );
        return Err(Rejection::at("id", rule));
    }
    let lines = ctx.form.get("models").lines().map(str::trim).filter(|line| !line.is_empty());
    let models = lines.map(parse_model).collect::<Result<Vec<_>, String>>();
    let models = models.map_err(|problem| Rejection::at("models", as_sentence(&problem)))?;
    let (key, cloud) = cloud::read(ctx, preset, given("key"));
    let record = new_provider(preset, given("url"), key, &cloud, models).map_err(|error| match error {
        SetupError::MissingRegion(_) => Rejection::at("region", "Enter the region."),
        SetupError::MissingProject => Rejection::at("project", "Enter the ID of the project."),
        SetupError::MissingDirectory => Rejection::at("entra_tenant", "Enter the application's tenant ID."),
        SetupError::MissingUrl(_) => Rejection::at("url", "Enter the base URL."),
        SetupError::MissingKey(_) | SetupError::EmptyKey => Rejection::at("key", "Enter the API key."),
        SetupError::MalformedKey | SetupError::MalformedServiceAccount => {
            Rejection::at("key", as_sentence(&error.to_string()))
        }
        SetupError::MissingDeployments => Rejection::at("models", format!("{error}. Enter at least one.")),
    })?;
    Ok(m::Upstream { tenant: ctx.tenant.clone(), id, ..record })
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let revision: u64 = ctx.form.get("revision").parse().unwrap_or_default();
    let mut task = Task::new(ctx, "Save the model provider?");
    match read_form(ctx) {
        Ok(upstream) => task.put(pb::record::Kind::Upstream(upstream), revision),
        Err(rejection) => return page(ctx, revision, &rejection),
    }
    let taken = Rejection::at("id", "An upstream with this ID exists. Enter another ID.");
    if revision == 0 && Box::pin(is_shared(ctx)).await {
        return page(ctx, 0, &taken);
    }
    match task.save(&FIELDS).await? {
        Step::Saved(_) => {}
        Step::Confirm(page) => return page.reply(),
        Step::Rejected(rejection) if revision == 0 && rejection.status == StatusCode::CONFLICT => {
            return page(ctx, 0, &taken);
        }
        Step::Rejected(rejection) => return page(ctx, revision, &rejection),
    }
    let synced = provider::sync(ctx, &id(ctx), false).await?;
    let Some(problem) = provider::failure(&synced) else {
        return provider::report_success(ctx, &synced);
    };
    let problem = html! { (problem) p { "The model provider is saved. Correct it here, or keep it and discover its models later." } };
    page(ctx, synced.provider.revision, &Rejection::above(StatusCode::OK, callout(Tone::Danger, problem)))
}

/// A tenant's own upstream would silently take the place of a shared one.
async fn is_shared(ctx: &Context) -> bool {
    let request =
        pb::GetUpstreamRequest { tenant: ctx.tenant.clone(), upstream: id(ctx), ..Default::default() };
    let found = ctx.admin.call_once(request).await.ok();
    found.and_then(|found| found.record?.upstream).is_some_and(|one| one.tenant != ctx.tenant)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_is_shown_again_without_a_pasted_key() {
        for (entered, shown) in
            [("http://u:hush@a.test:81/v1?key=hush", "http://a.test:81/v1"), ("hush", "https://"), ("", "")]
        {
            assert_eq!(without_credentials(entered), shown);
        }
    }
}
