//! The native JSON format: event fields under the names that filters use, with personal data handled as the sink
//! specifies.

use only1mcp_cluster::Opened;
use only1mcp_domain::audit::{AuditEvent, FIELDS};
use only1mcp_domain::model::SlotPart;
use only1mcp_domain::secret;
use serde_json::{Map, Value, json};

use super::{Json as _, cut, or, parsed, time};
use crate::batch::Item;
use crate::receiver::Connector;

pub(crate) fn document(link: &Connector, Item { sealed, event }: &Item) -> Value {
    let mut out = Map::with_capacity(32);
    let mut put = |name: &str, value: Value| drop(out.insert(name.to_owned(), value));
    put("audit_index", sealed.index.0.into());
    put("event_hash", sealed.hash.to_string().into());
    put("time", time(event.log_time.0).into());
    for (name, value) in
        FIELDS.map(|name| (name, event.field(name))).into_iter().filter(|(_, value)| !value.is_empty())
    {
        let is_person = event.resource.kind == "principal" && name.ends_with("_state");
        put(name, if is_person { person(link, &value).into() } else { value.into() });
    }
    if let Some(diff) = &event.diff {
        put("diff", diff.as_str().into());
    }
    // Keys that contain an account or an address have high cardinality, and each would become a column downstream.
    let (mut details, mut amounts) = (Map::new(), Vec::new());
    for (name, value) in &event.details {
        match name.split_once(' ') {
            None => drop(details.insert(name.clone(), value.clone().into())),
            Some(("source", address)) => amounts.push(
                json!({"name": format!("source {}", shown(link, "", address)).trim_end(), "value": value}),
            ),
            Some(_) => amounts.push(json!({"name": name, "value": value})),
        }
    }
    put("details", details.into());
    put("amounts", amounts.into());
    if or(link.sink.personal.as_str(), "omit") != "omit" {
        put("personal", personal(link, event));
    }
    Value::Object(out).tidy()
}

/// One line for lists.
pub(crate) fn summary(own: &Value) -> String {
    let parts = ["/actor", "/action", "/item", "/outcome", "/reason"].map(|path| own.text(path));
    let mut parts: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    parts.dedup();
    parts.join(" ")
}

/// Keeps only the event's identity and outcome, for receivers with a size limit.
pub(crate) fn shortened(own: &Value, bytes_max: usize) -> Value {
    let kept = ["tenant", "actor", "action", "resource_kind", "item", "reason"].map(|name| {
        (name, json!(cut(own.text(&format!("/{name}")), bytes_max).replace(char::is_control, " ")))
    });
    let whole = ["audit_index", "event_hash", "time", "kind", "severity", "outcome"]
        .map(|name| (name, json!(own.get(name))));
    whole.into_iter().chain(kept).chain([("truncated", json!(true))]).collect::<Value>().tidy()
}

fn personal(link: &Connector, event: &AuditEvent) -> Value {
    let mut out: Map<_, _> = ["ip_address", "user_agent"]
        .into_iter()
        .map(|name| (name.to_owned(), shown(link, "", &event.field(name)).into()))
        .collect();
    for (part, slot) in &event.personal {
        let prefix = if *part == SlotPart::Context { String::new() } else { format!("{}_", part.name()) };
        match link.shared.node.personal().open(&link.shared.port.state(), *part, slot) {
            Opened::Open { fields, .. } => out.extend(fields.iter().map(|(name, value)| {
                (format!("{prefix}{name}"), shown(link, &slot.key.to_string(), value).into())
            })),
            closed => drop(out.insert(format!("{prefix}status"), closed.status().into())),
        }
    }
    out.into()
}

/// Events that predate the encryption of personal data have it in the principal's description.
fn person(link: &Connector, state: &str) -> String {
    let mut state = parsed(state);
    for name in ["email", "display_name"] {
        if let Some(Value::String(value)) = state.get_mut(name) {
            *value = shown(link, "", value);
        }
    }
    state.to_string()
}

/// Pseudonyms differ per sink and user, so nobody can learn another user's pseudonym by generating events.
fn shown(link: &Connector, person: &str, value: &str) -> String {
    match (link.sink.personal.as_str(), &link.shared.port.state().cluster) {
        ("clear", _) => value.to_owned(),
        ("pseudonym", Some(cluster)) if !value.is_empty() => {
            let mac = secret::mac(
                &cluster.key_hash_key,
                &format!("pseudonym:{}:{person}:{value}", link.sink.job()),
            );
            format!("p-{}", cut(&mac.to_string(), 20))
        }
        _ => String::new(),
    }
}
