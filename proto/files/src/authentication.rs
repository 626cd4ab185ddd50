//! Reads the section `authentication` of a file: providers, and a login policy made of `session` and `mfa`.
//! Source: specification, `oauth-providers.yaml`.

use crate::read::Reader;
use crate::section::{kind, map, take};
use crate::tree::{Key, Node, Value};

/// The specification's names, and those of the login policy.
pub(crate) const SESSION: [(&str, &str); 6] = [
    ("jwt_secret", "jwt_secret"),
    ("access_token_ttl", "access_token"),
    ("refresh_token_ttl", "refresh_token"),
    ("idle_timeout", "idle"),
    ("administrator_idle_timeout", "administrator_idle"),
    ("absolute_timeout", "session"),
];
pub(crate) const MFA: [(&str, &str); 3] =
    [("required_for_roles", "mfa_roles"), ("providers", "mfa_methods"), ("backup_codes", "backup_codes")];

const FIELDS: [&str; 11] = [
    "address",
    "providers",
    "session",
    "mfa",
    "colour",
    "client_documents",
    "logo",
    "own_keys_max",
    "own_key_lifetime",
    "runs_disabled",
    "device_login_disabled",
];

pub(crate) fn read(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([address, providers, session, mfa, policy @ ..]) = take(reader, node, FIELDS) else {
        return;
    };
    match providers {
        Some(Node { value: Value::List(items), .. }) => {
            let address = address.or_else(|| address_of_entity(reader, &items));
            items.into_iter().for_each(|item| provider(reader, item, address.as_ref(), tenant));
        }
        Some(Node { value: Value::Null, at, .. }) => reader.note_blank(at),
        None => {}
        Some(other) => reader.report(other.at, format!("is {}, not a list", other.what())),
    }
    let mut fields = renamed(reader, session, SESSION);
    for (_, time) in fields.iter_mut().filter(|(name, _)| *name != "jwt_secret") {
        // A bare number counts seconds here.
        if let Some(seconds) = reader.plain_text(time).and_then(|text| only1mcp_text::whole_number(&text)) {
            *time = Node::text(time.at, format!("{seconds}s"));
        }
    }
    fields.extend(renamed(reader, mfa, MFA));
    let same = FIELDS.into_iter().skip(FIELDS.len() - policy.len()).zip(policy);
    fields.extend(same.filter_map(|(name, node)| Some((name, node?))));
    if let Some(policy) = kind("login_policy").filter(|_| !fields.is_empty()) {
        reader.record(policy, &map(node.at, fields), tenant, false);
    }
}

fn renamed<const N: usize>(
    reader: &mut Reader<'_>,
    section: Option<Node>,
    names: [(&'static str, &'static str); N],
) -> Vec<(&'static str, Node)> {
    let is_said = |node: &Node| !matches!(node.value, Value::Null);
    let values =
        section.filter(is_said).and_then(|section| take(reader, &section, names.map(|(theirs, _)| theirs)));
    let named = names.into_iter().zip(values.into_iter().flatten());
    named.filter_map(|((_, ours), value)| Some((ours, value?))).collect()
}

/// The specification's file names the gateway's address only as what a SAML provider calls it.
fn address_of_entity(reader: &mut Reader<'_>, providers: &[Node]) -> Option<Node> {
    let entity = providers.iter().find_map(|provider| provider.get("entity_id"))?;
    let text = reader.plain_text(entity)?;
    let (scheme, rest) = text.split_once("://")?;
    Some(Node::text(entity.at, format!("{scheme}://{}", rest.split('/').next()?)))
}

fn provider(reader: &mut Reader<'_>, mut item: Node, address: Option<&Node>, tenant: &str) {
    let Some(provider) = kind("provider") else { return };
    let address = address.filter(|_| item.get("address").is_none());
    if reader.has_given_up() || !reader.may_copy(item.at, address.map_or(0, Node::size_bytes)) {
        return;
    }
    if let Value::Map(entries) = &mut item.value {
        entries.extend(address.map(|node| (Key { at: node.at, text: "address".to_owned() }, node.clone())));
        if let Some((_, Node { value: Value::Text(issuer), .. })) =
            entries.iter_mut().find(|(key, _)| key.text == "issuer")
            && reader.sources.variable("AZURE_TENANT_ID").is_ok()
        {
            *issuer = issuer.replace("/{tenant}", "/${AZURE_TENANT_ID}");
        }
    }
    reader.record(provider, &item, tenant, false);
}
