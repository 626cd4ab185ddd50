//! The different names of one model. Price maps write a provider's name before the model's or leave it out, and list
//! some models under a separate provider name.

/// Whether price maps also list models of `provider` under the provider name `listed`.
/// Source: LiteLLM's price map, the field `litellm_provider` beside the model's name.
fn lists(provider: &str, listed: &str) -> bool {
    match provider {
        "amazon-nova" => listed == "amazon_nova",
        "azure" => listed == "azure_text",
        "bedrock" => listed == "bedrock_converse",
        "cohere" => listed == "cohere_chat",
        "openai" => listed == "text-completion-openai",
        // One provider name for each maker or kind of model, such as `vertex_ai-anthropic_models`.
        "fireworks_ai" | "vertex_ai" => {
            listed.strip_prefix(provider).is_some_and(|rest| rest.starts_with('-'))
        }
        _ => false,
    }
}

/// Returns provider and model as a metering names them, for a model that a price map calls `name` and lists under
/// `provider`. A provider's name before the model's is removed.
pub fn model_of<'a>(provider: &'a str, name: &'a str) -> (&'a str, &'a str) {
    match name.split_once('/') {
        Some((first, rest)) if !rest.is_empty() && (first == provider || lists(first, provider)) => {
            (first, rest)
        }
        _ => (provider, name),
    }
}

/// Returns what `find` returns for a model under its own name, or else under another of its names. `providers` are
/// those that have models.
pub(super) fn by_any_name<'a, T>(
    (provider, model): (&str, &str),
    providers: impl Iterator<Item = &'a String>,
    find: impl Fn(&str, &str) -> Option<T>,
) -> Option<T> {
    find(provider, model).or_else(|| {
        // Prices that were imported with the provider before the model's name are stored that way.
        let full = format!("{provider}/{model}");
        let mut others = providers.filter(|other| lists(provider, other) || lists(other, provider));
        find(provider, &full)
            .or_else(|| others.find_map(|other| find(other, &full).or_else(|| find(other, model))))
            .or_else(|| {
                let (first, rest) = model_of(provider, model);
                find(first, rest)
            })
    })
}

/// Splits a name into the model and its release, such as `2026-01-31`, `20260131`, `0131` or `001`. The release is empty
/// if the name has none, or ends in `latest`.
pub(super) fn split_release(name: &str) -> (&str, &str) {
    let split = |shape: &str| {
        let (model, release) = name.split_at_checked(name.len().checked_sub(shape.len())?)?;
        let fits =
            |(byte, wanted): (u8, u8)| if wanted == b'#' { byte.is_ascii_digit() } else { byte == wanted };
        let model = model.strip_suffix(['-', '@'])?;
        release.bytes().zip(shape.bytes()).all(fits).then_some((model, release))
    };
    let dated = ["20##-##-##", "20######", "##-20##", "####", "0##"].into_iter().find_map(split);
    dated.unwrap_or((name.strip_suffix("-latest").unwrap_or(name), ""))
}

/// Removes what hosts add to a model's name: a path, and the `us.maker.` and `-v1:0` of Amazon Bedrock.
fn without_host(name: &str) -> &str {
    let name = name.rsplit('/').next().unwrap_or(name);
    let is_revision = |text: &str| matches!(text.as_bytes(), [b'0'..=b'9', b':', b'0'..=b'9']);
    let mut name =
        name.rsplit_once("-v").filter(|(_, rest)| is_revision(rest)).map_or(name, |(model, _)| model);
    while let Some((prefix, rest)) = name.split_once('.')
        && prefix.bytes().all(|byte| byte.is_ascii_alphabetic())
        && rest.starts_with(|first: char| first.is_ascii_alphabetic())
    {
        name = rest;
    }
    name
}

/// Returns the maker's name of a model, without its release.
pub(super) fn family_name(name: &str) -> &str {
    split_release(without_host(name.strip_suffix("@default").unwrap_or(name))).0
}

/// Whether two names refer to one model. Different releases are different models.
/// `apply` depends on the result, so a change needs a feature level.
pub(super) fn is_same_model(one: &str, other: &str) -> bool {
    let [one, other] = [one, other].map(|name| split_release(without_host(name)));
    one.0.eq_ignore_ascii_case(other.0) && (one.1 == other.1 || one.1.is_empty() || other.1.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_and_release_dates_name_the_same_model() {
        for name in [
            "Big-4.1",
            "maker/big-4.1",
            "models/big-4.1-001",
            "big-4.1-2026-01-31",
            "big-4.1@20260131",
            "big-4.1-0131",
            "big-4.1-01-2026",
            "big-4.1-latest",
            "us.maker.big-4.1-20260131-v1:0",
        ] {
            assert!(is_same_model("big-4.1", name) && is_same_model(name, "big-4.1-latest"), "{name}");
        }
        for name in ["big-4", "big-5.1", "big-4.1-mini", "big-4.1-405", "big-4.1-v2", "äää", ""] {
            assert!(!is_same_model("big-4.1", name), "{name}");
        }
        assert!(!is_same_model("big-20260131", "big-20250131"));
    }

    #[test]
    fn provider_prefix_is_removed_from_model_name() {
        for (provider, name, expected) in [
            ("azure_ai", "azure_ai/grok-x", ("azure_ai", "grok-x")),
            ("openai", "gpt-x", ("openai", "gpt-x")),
            ("openrouter", "openrouter/maker/big", ("openrouter", "maker/big")),
            ("perplexity", "perplexity/perplexity/sonar", ("perplexity", "perplexity/sonar")),
            ("bedrock", "bedrock/us-east-1/maker.big-v1:0", ("bedrock", "us-east-1/maker.big-v1:0")),
            ("bedrock_converse", "bedrock/eu-west-1/maker.big", ("bedrock", "eu-west-1/maker.big")),
            ("bedrock_converse", "us.maker.big-v1:0", ("bedrock_converse", "us.maker.big-v1:0")),
            ("vertex_ai-maker_models", "vertex_ai/big@20260101", ("vertex_ai", "big@20260101")),
            ("vertex_ai-language-models", "gem-1", ("vertex_ai-language-models", "gem-1")),
            ("azure_text", "azure/old", ("azure", "old")),
            // With the name of another provider before it, or with nothing after it, the name stays as it is.
            ("azure_ai", "azure/big", ("azure_ai", "azure/big")),
            ("own", "maker/big", ("own", "maker/big")),
            ("own", "own/", ("own", "own/")),
        ] {
            assert_eq!(model_of(provider, name), expected, "{name} of {provider}");
        }
    }
}
