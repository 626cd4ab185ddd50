//! The optional parameters of an authorization request, most of which serve to get a refresh token.

use std::collections::BTreeMap;

use only1mcp_domain::model::OAuth;
use url::Url;

use super::discovery::Server;

const ENTRA_HOSTS: [&str; 3] = ["login.microsoftonline.com", "login.microsoftonline.us", "login.windows.net"];
const GOOGLE_HOST: &str = "accounts.google.com";

/// Returns the endpoint with those parameters. The upstream's settings win over the endpoint's own query, and that over
/// the defaults. `is_offline`: whether the scope `offline_access` is requested.
pub(super) fn with_optional(mut endpoint: Url, oauth: &OAuth, server: &Server, is_offline: bool) -> Url {
    let host = endpoint.host_str().unwrap_or_default();
    let is_entra = ENTRA_HOSTS.contains(&host)
        || ["cloud_instance_name", "tenant_region_scope", "msgraph_host"]
            .iter()
            .any(|name| !server.text(name).is_empty());
    let mut added = BTreeMap::new();
    if host == GOOGLE_HOST {
        added.extend([("access_type", "offline"), ("prompt", "consent")]);
    } else if is_offline && !is_entra {
        // OpenID Connect gives a refresh token only then. Entra ID gives one anyway, and would stop every user who may
        // not consent, even after an administrator has.
        added.insert("prompt", "consent");
    }
    let configured = &oauth.options.authorize_parameters;
    let own: Vec<_> =
        endpoint.query_pairs().into_owned().filter(|(name, _)| !configured.contains_key(name)).collect();
    added.retain(|name, _| own.iter().all(|(known, _)| known != name));
    added.extend(configured.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    added.retain(|_, value| !value.is_empty());
    endpoint.query_pairs_mut().clear().extend_pairs(own).extend_pairs(added);
    endpoint
}
