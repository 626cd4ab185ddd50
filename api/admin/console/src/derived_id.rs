//! Derives the id of a new record from its name.

use http::StatusCode;
use only1mcp_domain::hex;
use only1mcp_domain::limits::SLUG_BYTES_MAX;
use only1mcp_domain::model::BUILT_IN_ROLES;
use only1mcp_proto::admin as pb;
use sha2::{Digest as _, Sha256};
use unicode_normalization::UnicodeNormalization as _;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::task;
use crate::widgets::random_id;

/// Returns lowercase letters, digits and hyphens. If letters of `name` are lost, a digest of it keeps ids distinct.
pub(crate) fn slug(name: &str, fallback: &str) -> String {
    let is_accent = |letter: &char| ('\u{300}'..='\u{36f}').contains(letter);
    let text: String = name.nfkd().filter(|letter| !is_accent(letter)).flat_map(char::to_lowercase).collect();
    let text = text.replace('ß', "ss");
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let stem = words.collect::<Vec<_>>().join("-");
    let stem = if stem.is_empty() { fallback.replace('_', "-") } else { stem };
    if stem.len() <= SLUG_BYTES_MAX
        && text.chars().all(|letter| letter.is_ascii() || !letter.is_alphanumeric())
    {
        return stem;
    }
    let digest = hex::prefix(&Sha256::digest(text.trim()), 3);
    with_suffix(&stem, &digest)
}

fn with_suffix(stem: &str, suffix: &str) -> String {
    let stem: String = stem.chars().take(SLUG_BYTES_MAX - 1 - suffix.len()).collect();
    format!("{}-{suffix}", stem.trim_end_matches('-'))
}

/// Returns an id that no record of the kind has. The write must still require that.
pub(crate) async fn free_id(ctx: &Context, kind: &str, name: &str) -> Result<String, ConsoleError> {
    let stem = slug(name, if kind == "upstream" { "server" } else { kind });
    for number in 1..10 {
        let id = if number == 1 { stem.clone() } else { with_suffix(&stem, &number.to_string()) };
        if !Box::pin(is_taken(ctx, kind, &id)).await? {
            return Ok(id);
        }
    }
    Ok(with_suffix(&stem, &format!("{:.6}", random_id())))
}

/// A record that the caller may not read counts as absent.
async fn is_taken(ctx: &Context, kind: &str, id: &str) -> Result<bool, ConsoleError> {
    let found = match kind {
        "role" if BUILT_IN_ROLES.contains(&id) => Ok(true),
        // A tenant's own upstream would silently take the place of a shared one.
        "upstream" => {
            let request = pb::GetUpstreamRequest {
                tenant: ctx.tenant.clone(),
                upstream: id.to_owned(),
                ..Default::default()
            };
            ctx.admin.call(request).await.map(|_| true).map_err(ConsoleError::from)
        }
        _ => task::get(ctx, kind, id).await.map(|found| found.is_some()),
    };
    match found {
        Err(error) if matches!(error.status(), StatusCode::NOT_FOUND | StatusCode::FORBIDDEN) => Ok(false),
        found => found,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use only1mcp_domain::ids::UpstreamId;

    use super::*;

    #[test]
    fn names_in_any_script_give_valid_and_distinct_ids() {
        for (name, id) in [(" Café  Größe! ", "cafe-grosse"), ("Ｊｉｒａ__2", "jira-2"), ("?", "server")]
        {
            assert_eq!(slug(name, "server"), id);
        }
        let (long, longer) = ("a".repeat(SLUG_BYTES_MAX), "a".repeat(SLUG_BYTES_MAX + 1));
        let ids =
            ["営業", "経理", "فروش", "IT 営業", "IT 経理", &long, &longer].map(|name| slug(name, "server"));
        assert!(ids.iter().all(|id| UpstreamId::new(id.as_str()).is_ok()), "{ids:?}");
        assert_eq!(BTreeSet::from(ids).len(), 7);
    }
}
