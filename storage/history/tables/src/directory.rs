//! The tables of current records: `principals`, `grants` and `upstreams`. None has a column with a secret.

use only1mcp_domain::model::{Grant, Permission, Principal, PrincipalKind, Transport, Upstream};

use crate::schema::{Row as _, Table, columns};
use crate::value::Value;

pub static PRINCIPALS: Table = Table {
    name: "principals",
    description: "One row per person or service account that exists now.",
    permissions: &[Permission::GlobalRead],
    columns: Principal::COLUMNS,
    restricted: &[],
    view: None,
};

columns! { row: Principal;
    user_id: Text, "The principal." => row.id.as_str();
    kind: Text, "person or service." => match row.kind {
        PrincipalKind::Person => "person",
        PrincipalKind::Service => "service",
    };
    display_name: Text, "The name." => row.display_name.as_str();
    email: Text, "The email address." => row.email.as_str();
    projects: Json, "The projects in which it may act, as an array." => Value::array(&row.projects);
    attributes: Json, "Its attributes, as an object of strings." => Value::object(&row.attributes);
    enabled: Boolean, "False if it is disabled." => row.enabled;
    created_at: Timestamp, "When it was created." => row.created_at;
    updated_at: Timestamp, "When it was last changed." => row.updated_at;
}

pub static GRANTS: Table = Table {
    name: "grants",
    description: "One row per grant of a role, including those that expired recently.",
    permissions: &[Permission::GlobalRead],
    columns: Grant::COLUMNS,
    restricted: &[],
    view: None,
};

columns! { row: Grant;
    id: Text, "The grant." => row.id.as_str();
    user_id: Text, "The principal that holds it." => row.principal.as_str();
    role: Text, "The role." => row.role.as_str();
    projects: Json, "The projects for which it holds, as an array; empty for all." => Value::array(&row.projects);
    starts_at: Timestamp, "When it begins. NULL if at once." => row.starts_at;
    expires_at: Timestamp, "When it expires. NULL if never." => row.expires_at;
    created_at: Timestamp, "When it was created." => row.created_at;
    created_by: Text, "Who created it." => row.created_by.as_str();
}

pub static UPSTREAMS: Table = Table {
    name: "upstreams",
    description: "One row per upstream that the tenant owns or shares.",
    permissions: &[Permission::ServerView],
    columns: Upstream::COLUMNS,
    restricted: &[],
    view: None,
};

columns! { row: Upstream;
    backend_server: Text, "The upstream." => row.id.as_str();
    owner: Text, "The tenant that owns it; system for a shared one." => row.tenant.as_str();
    description: Text, "Its description." => row.description.as_str();
    environment: Text, "development, staging or production." => row.environment.name();
    transport: Text, "http or stdio." => match row.transport {
        Transport::Http { .. } => "http",
        Transport::Stdio { .. } => "stdio",
    };
    enabled: Boolean, "False if it is disabled." => row.enabled;
    created_at: Timestamp, "When it was created." => row.created_at;
    updated_at: Timestamp, "When it was last changed." => row.updated_at;
}
