//! Reads the section `rbac` of a file: roles, assignments of roles to persons by email address, and permissions for
//! single
//! tools. Source: specification, `rbac-config.yaml`.

use std::collections::{BTreeMap, BTreeSet};

use crate::nearest::did_you_mean;
use crate::read::Reader;
use crate::section::{kind, map, take};
use crate::tree::{Node, Value};

const SECTIONS: [&str; 4] = ["version", "roles", "assignments", "tool_permissions"];

pub(crate) fn read(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Value::Map(entries) = &node.value else {
        return reader.report(node.at, format!("is {}, not a mapping", node.what()));
    };
    for (key, section) in entries {
        let items = match (&section.value, key.text.as_str()) {
            (_, "version") => continue,
            (Value::Null, _) => {
                reader.note_blank(key.at);
                continue;
            }
            (Value::List(items), _) => items,
            _ => {
                reader.report(section.at, format!("is {}, not a list", section.what()));
                continue;
            }
        };
        match key.text.as_str() {
            "roles" => {
                let Some(kind) = kind("role") else { continue };
                items.iter().for_each(|item| reader.record(kind, item, tenant, false));
            }
            "assignments" => {
                persons(reader, items, tenant);
                items.iter().for_each(|item| assignment(reader, item, tenant));
            }
            "tool_permissions" => items.iter().for_each(|item| tool(reader, item, tenant)),
            other => {
                let near = did_you_mean(other, SECTIONS);
                reader.report(
                    key.at,
                    format!(
                        "{other:?} is not a known section{near}; expected one of {}",
                        SECTIONS.join(", ")
                    ),
                );
            }
        }
    }
}

/// Creates each person once, with all projects that the file gives them, if there is nobody with that email address.
fn persons(reader: &mut Reader<'_>, items: &[Node], tenant: &str) {
    let Some(person) = kind("principal") else { return };
    let mut projects: BTreeMap<String, (Node, Vec<Node>, BTreeSet<&String>)> = BTreeMap::new();
    for item in items {
        let Some(user) = item.get("user") else { continue };
        let Some(mail) = reader.plain_text(user) else { continue };
        let (_, all, seen) =
            projects.entry(mail).or_insert_with(|| (user.clone(), Vec::new(), BTreeSet::new()));
        if let Some(Node { value: Value::List(more), .. }) = item.get("projects") {
            for project in more {
                if !matches!(&project.value, Value::Text(name) if !seen.insert(name)) {
                    all.push(project.clone());
                }
            }
        }
    }
    for (mail, (user, projects, _)) in projects {
        let projects = Node::new(user.at, Value::List(projects));
        let mut fields = vec![("id", user.clone()), ("projects", projects)];
        if mail.contains('@') {
            fields.push(("email", user.clone()));
        }
        reader.record(person, &map(user.at, fields), tenant, true);
    }
}

/// A grant of each role.
fn assignment(reader: &mut Reader<'_>, item: &Node, tenant: &str) {
    let Some([user, roles, conditions, projects, expires]) =
        take(reader, item, ["user", "roles", "conditions", "projects", "expires_at"])
    else {
        return;
    };
    let (Some(user), Some(Node { value: Value::List(roles), .. })) = (user, roles) else {
        return reader.report(item.at, "needs `user` and a list of `roles`");
    };
    let Some(grant) = kind("grant") else { return };
    let conditions = conditions.map(with_plain_names);
    let shared = [&conditions, &projects, &expires].into_iter().flatten().chain([&user]);
    let shared_bytes = shared.map(Node::size_bytes).sum();
    for role in roles {
        if !reader.may_copy(role.at, shared_bytes) {
            return;
        }
        let mut fields = vec![("principal", user.clone()), ("role", role)];
        fields.extend(conditions.clone().map(|conditions| ("conditions", conditions)));
        fields.extend(projects.clone().map(|projects| ("projects", projects)));
        fields.extend(expires.clone().map(|expires| ("expires_at", expires)));
        reader.record(grant, &map(item.at, fields), tenant, false);
    }
}

/// The specification calls one condition by two names.
fn with_plain_names(mut conditions: Node) -> Node {
    if let Value::Map(entries) = &mut conditions.value {
        for (key, _) in entries.iter_mut().filter(|(key, _)| key.text == "require_mfa") {
            "mfa_required".clone_into(&mut key.text);
        }
    }
    conditions
}

/// A restriction. A tool that is named without its upstream means that tool at every upstream.
fn tool(reader: &mut Reader<'_>, item: &Node, tenant: &str) {
    let Some([tool, roles, approval, rate, description]) =
        take(reader, item, ["tool", "allowed_roles", "require_approval", "rate_limit", "description"])
    else {
        return;
    };
    let Some(tool) = tool else { return reader.report(item.at, "needs `tool`") };
    let Some(name) = reader.plain_text(&tool) else { return };
    let Some(restriction) = kind("restriction") else { return };
    let pattern = if name.contains("__") || name.contains('*') { name.clone() } else { format!("*__{name}") };
    let id: String =
        name.chars().map(|c| if c.is_ascii_alphanumeric() || "-_.".contains(c) { c } else { '-' }).collect();
    let id = id.trim_start_matches(['-', '_', '.']);
    let mut fields = vec![("id", Node::text(tool.at, id)), ("tools", Node::text(tool.at, pattern))];
    let optional = [
        ("allowed_roles", roles),
        ("require_approval", approval),
        ("rate_limit", rate),
        ("description", description),
    ];
    fields.extend(optional.into_iter().filter_map(|(name, node)| Some((name, node?))));
    reader.record(restriction, &map(item.at, fields), tenant, false);
}
