//! Requests to a tenant's authorization server, at the address that MCP clients use.

use anyhow::{Context as _, bail, ensure};
use http::header::CONTENT_TYPE;
use http::{Method, Request, Response, StatusCode};
use http_body_util::Full;
use only1mcp_outbound::{Connector, Outbound};
use serde_json::Value;
use tokio::time::Duration;
use url::Url;

use super::session::Connection;

pub(crate) const ANSWER: Duration = Duration::from_secs(20);
pub(crate) const ANSWER_BYTES_MAX: usize = 256 << 10;

/// Sends requests to the gateway, which is known by the system's authorities or by `--ca`.
pub(crate) struct Gateway(Connector);

impl Gateway {
    pub(crate) fn new(connection: &Connection) -> anyhow::Result<Self> {
        Ok(Self(connection.http_client()?.connector().clone()))
    }

    /// Returns the answer, which must be JSON.
    /// Errors: the gateway's own words, if it refuses.
    pub(crate) async fn ask(&self, url: &str, kind: &str, body: Option<String>) -> anyhow::Result<Value> {
        let method = if body.is_some() { Method::POST } else { Method::GET };
        let request = Request::builder().method(method).uri(url).header(CONTENT_TYPE, kind);
        let request = request.body(body.unwrap_or_default().into_bytes())?;
        let answer = self.send(request).await.map_err(anyhow::Error::msg)?;
        let (status, body) = (answer.status(), answer.into_body());
        let response: Value = serde_json::from_slice(&body).unwrap_or_default();
        if status == StatusCode::OK || status == StatusCode::CREATED {
            return Ok(response);
        }
        match text_of(&response, "error_description").or(text_of(&response, "error")) {
            Some(why) => bail!("{why}"),
            None => bail!("{url} answers {status}: is it the address that MCP clients use?"),
        }
    }

    /// Like [`Gateway::ask`], for a form.
    pub(crate) async fn post(&self, url: &str, form: &[(&str, &str)]) -> anyhow::Result<Value> {
        let form = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        self.ask(url, "application/x-www-form-urlencoded", Some(form)).await
    }

    async fn send(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>, String> {
        // The gateway may close an idle connection just as the browser returns, and a code can be redeemed only once.
        // So each request has its own client.
        let (client, url): (Outbound, _) = (Outbound::with(self.0.clone()), request.uri().clone());
        let answer = Box::pin(client.fetch(request.map(Full::from), ANSWER, ANSWER_BYTES_MAX)).await;
        Ok(answer.map_err(|error| format!("cannot reach {url}: {error}"))?.map(Vec::from))
    }
}

pub(crate) fn text_of<'t>(response: &'t Value, name: &str) -> Option<&'t str> {
    response.get(name).and_then(Value::as_str)
}

/// Returns the tenant's authorization server for the address of its MCP endpoint.
pub(crate) fn issuer_of(url: &str) -> anyhow::Result<String> {
    let issuer = url.trim_end_matches('/');
    let issuer = issuer.strip_suffix("/mcp").unwrap_or(issuer);
    // That of a virtual server ends with `/s/NAME`.
    let issuer = issuer
        .rsplit_once("/s/")
        .map(|(start, _)| start)
        .filter(|start| start.contains("/t/"))
        .unwrap_or(issuer);
    let parsed = Url::parse(issuer).with_context(|| format!("{url} is not a valid URL"))?;
    let names_tenant = parsed.path_segments().is_some_and(|mut parts| parts.next() == Some("t"));
    ensure!(names_tenant, "{url} names no tenant: give it as https://HOST/t/TENANT/mcp");
    Ok(issuer.to_owned())
}

#[cfg(test)]
mod tests {
    use super::issuer_of;

    #[test]
    fn address_of_clients_leads_to_the_tenant() {
        for given in [
            "https://mcp.example.com/t/acme/mcp",
            "https://mcp.example.com/t/acme/mcp/",
            "https://mcp.example.com/t/acme",
            "https://mcp.example.com/t/acme/s/support/mcp",
        ] {
            assert_eq!(issuer_of(given).unwrap(), "https://mcp.example.com/t/acme");
        }
        assert!(
            issuer_of("https://mcp.example.com/mcp").unwrap_err().to_string().contains("names no tenant")
        );
        assert!(issuer_of("mcp.example.com").is_err());
    }
}
