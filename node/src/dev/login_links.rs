//! Links that log a browser in to the console in one step.
//!
//! Nodes have no such feature. `dev` serves the links itself, on a loopback port: it submits a key to a node's ordinary
//! login form, and passes the session cookie on to the browser, which sends it to every port of the same host.

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::Context as _;
use axum::Router;
use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, COOKIE, SET_COOKIE};
use axum::http::{HeaderValue, Method, Request, StatusCode, Uri};
use axum::response::{IntoResponse as _, Redirect, Response};
use only1mcp_console::ROOT;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::dev::summary::DevConsole;
use crate::dev::{Cluster, mcp_client};
use crate::host::HostEntropy;

/// Dropping it ends the links.
#[derive(Default)]
pub struct LoginLinks {
    pub console: DevConsole,
    server: JoinSet<()>,
}

struct Login {
    key: String,
    /// The tenant whose start page opens.
    tenant: String,
}

struct Logins {
    /// By the path of the link, which is random.
    by_path: HashMap<String, Login>,
    node_urls: Vec<String>,
}

impl LoginLinks {
    pub async fn start(cluster: &Cluster) -> anyhow::Result<Self> {
        let listener =
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.context("cannot serve login links")?;
        let (address, mut links) = (listener.local_addr()?, Self::default());
        links.console.url = format!("{}{ROOT}/", cluster.node(0)?.file.http_url);
        let mut by_path = HashMap::new();
        for (name, login) in logins(cluster) {
            let path = format!("/{:032x}", u128::from_be_bytes(HostEntropy.bytes()));
            links.console.login_links.insert(name, format!("http://{address}{path}"));
            by_path.insert(path, login);
        }
        let node_urls = cluster.nodes.iter().map(|node| node.file.http_url.clone()).collect();
        let router = Router::new().fallback(follow).with_state(Arc::new(Logins { by_path, node_urls }));
        links.server.spawn(async move {
            // It retries failed connections, and never ends.
            let _ = axum::serve(listener, router).await;
        });
        Ok(links)
    }
}

/// Returns the logins of the operator and of the first tenant's roles, with their names.
fn logins(cluster: &Cluster) -> Vec<(String, Login)> {
    let saved = &cluster.saved_keys;
    let tenant = if saved.has_sample_data { only1mcp_sample::TENANT } else { "system" };
    let mut logins =
        vec![("operator".to_owned(), Login { key: saved.root_key.clone(), tenant: tenant.to_owned() })];
    if let Some(tenant) = saved.tenants.first() {
        let keys = &tenant.keys;
        let roles = [
            ("admin", &keys.admin),
            ("developer", &keys.developer),
            ("viewer", &keys.viewer),
            ("auditor", &keys.auditor),
        ];
        logins.extend(roles.map(|(role, key)| {
            (format!("{}/{role}", tenant.id), Login { key: key.clone(), tenant: tenant.id.clone() })
        }));
    }
    logins
}

async fn follow(State(logins): State<Arc<Logins>>, uri: Uri) -> Response {
    let Some(login) = logins.by_path.get(uri.path()) else {
        return (
            StatusCode::NOT_FOUND,
            "This link is not valid. `only1mcp dev` prints new ones at each start.\n",
        )
            .into_response();
    };
    let mut problems = String::from("No node accepted the login.\n");
    for node_url in &logins.node_urls {
        match session_cookie(node_url, &login.key).await {
            Ok(cookie) => {
                let headers = [(SET_COOKIE, cookie), (CACHE_CONTROL, HeaderValue::from_static("no-store"))];
                return (headers, Redirect::to(&format!("{node_url}{ROOT}/{}/", login.tenant)))
                    .into_response();
            }
            Err(error) => problems += &format!("{node_url}: {error:#}\n"),
        }
    }
    (StatusCode::BAD_GATEWAY, problems).into_response()
}

/// Fills in the login form. Neither its token nor a key needs encoding.
async fn session_cookie(node_url: &str, key: &str) -> anyhow::Result<HeaderValue> {
    let url = format!("{node_url}{ROOT}/-/login");
    let page = mcp_client::send(&url, Request::builder(), String::new()).await?;
    let cookie = page.headers().get(SET_COOKIE).context("the console is not on its HTTP port")?.to_str()?;
    let cookie = cookie.split(';').next().unwrap_or_default();
    let (_, token) = cookie.split_once('=').context("its login cookie has no value")?;
    let request = Request::builder()
        .method(Method::POST)
        .header(COOKIE, cookie)
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    let response = mcp_client::send(&url, request, format!("_csrf={token}&key={key}")).await?;
    let session = response.headers().get(SET_COOKIE).filter(|_| response.status().is_redirection());
    session.cloned().with_context(|| format!("the key was not accepted ({})", response.status()))
}
