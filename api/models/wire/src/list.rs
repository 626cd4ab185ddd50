//! Writes the gateway's model list, and reads a provider's.

use bytes::Bytes;
use serde_json::json;

use crate::Dialect;
use crate::json::Value;

/// Where servers state a model's context window.
const CONTEXT_PATHS: [&[&str]; 5] = [
    &["max_input_tokens"],
    &["max_model_len"],
    &["context_length"],
    &["meta", "n_ctx"],
    &["meta", "n_ctx_train"],
];

/// A model in the gateway's list.
#[derive(Clone, Copy, Debug)]
pub struct ListedModel<'a> {
    pub id: &'a str,
    pub owner: &'a str,
}

/// A model in a provider's list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OfferedModel {
    pub id: String,
    pub context_tokens: Option<u64>,
    pub output_tokens: Option<u64>,
}

/// The body of `GET /v1/models`, as a single page.
pub fn model_list(dialect: Dialect, models: &[ListedModel<'_>]) -> Bytes {
    let data: Vec<_> = models.iter().map(|model| entry(dialect, *model)).collect();
    let [first, last] = [models.first(), models.last()].map(|model| model.map(|model| model.id));
    let list = match dialect {
        // Codex logs an error over plain HTTP unless there is a member `models`. Over HTTPS, however, that member would
        // replace its own catalog, and every model would lose `apply_patch`.
        Dialect::OpenAi => json!({"object": "list", "data": data}),
        Dialect::Anthropic => json!({"data": data, "has_more": false, "first_id": first, "last_id": last}),
    };
    list.to_string().into()
}

/// The body of `GET /v1/models/ID`.
pub fn model_entry(dialect: Dialect, model: ListedModel<'_>) -> Bytes {
    entry(dialect, model).to_string().into()
}

/// Both APIs require a release date. The epoch stands for an unknown one.
fn entry(dialect: Dialect, ListedModel { id, owner }: ListedModel<'_>) -> serde_json::Value {
    match dialect {
        Dialect::OpenAi => json!({"id": id, "object": "model", "created": 0, "owned_by": owner}),
        Dialect::Anthropic => {
            json!({"type": "model", "id": id, "display_name": id, "created_at": "1970-01-01T00:00:00Z"})
        }
    }
}

/// Reads a provider's list in either dialect. Returns `None` if the body is something else.
pub fn parse_model_list(body: &[u8]) -> Option<Vec<OfferedModel>> {
    let (_, data) = Value::root(body).members().find(|(key, _)| key.is("data"))?;
    (data.is_unset() || data.raw().starts_with(b"[")).then(|| data.items().filter_map(offered).collect())
}

fn offered(model: Value<'_>) -> Option<OfferedModel> {
    Some(OfferedModel {
        id: model.get("id")?.as_str()?.into_owned(),
        context_tokens: CONTEXT_PATHS.iter().find_map(|path| model.count(path)),
        output_tokens: model.count(&["max_tokens"]).or_else(|| model.count(&["max_output_tokens"])),
    })
}
