//! Recognizes the paths of the model APIs on the client port.

/// The first segments of the model APIs' paths below `/v1`.
const MODEL_ROOTS: [&str; 5] = ["chat", "embeddings", "messages", "models", "responses"];

/// Splits a path of the model APIs into its tenant and the part below `/v1`. Clients disagree on whether a base URL
/// includes `/v1`, so it may be missing or doubled.
pub fn model_path(path: &str) -> Option<(Option<&str>, &str)> {
    let (tenant, rest) = match path.strip_prefix("/t/") {
        Some(after) => {
            let (tenant, rest) = after.split_at(after.find('/')?);
            (Some(tenant), rest)
        }
        None => (None, path),
    };
    match ["/v1/v1", "/v1"]
        .into_iter()
        .find_map(|version| rest.strip_prefix(version).filter(|below| below.starts_with('/')))
    {
        Some(below) => Some((tenant, below)),
        None => MODEL_ROOTS.contains(&rest.split('/').nth(1)?).then_some((tenant, rest)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn model_paths_do_not_overlap_other_routes() {
        assert_eq!(model_path("/v1/batches"), Some((None, "/batches")));
        assert_eq!(model_path("/t/acme/v1/models"), Some((Some("acme"), "/models")));
        for other in [
            "/t/v1/mcp",
            "/s/v1/mcp",
            "/t/acme/access/v1/evaluation",
            "/v0.1/servers",
            "/t/acme",
            "/t/chat/mcp",
            "/v1",
            "/",
        ] {
            assert_eq!(model_path(other), None, "{other}");
        }
    }

    #[test]
    fn the_version_of_a_model_path_may_be_missing_or_doubled() {
        for (prefix, tenant) in [("", None), ("/t/acme", Some("acme"))] {
            for version in ["", "/v1", "/v1/v1"] {
                let path = format!("{prefix}{version}/messages/count_tokens");
                assert_eq!(model_path(&path), Some((tenant, "/messages/count_tokens")));
            }
        }
    }
}
