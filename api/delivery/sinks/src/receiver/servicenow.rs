//! Incidents in ServiceNow. The alert instance key is the `correlation_id`.

use http::Method;
use only1mcp_domain::audit::Severity;
use serde_json::{Value, json};

use super::Connector;
use super::ticket::{TicketSystem, fields, id};
use crate::attempt::{AttemptResult, Outgoing};
use crate::form::{Json as _, Notice, cut};

pub(super) struct ServiceNow<'l>(pub(super) &'l Connector);

/// Notes render text after `[code]` as HTML.
fn plain(text: &str) -> String {
    text.replace('[', "[ ")
}

impl ServiceNow<'_> {
    async fn ask(&self, method: Method, path: &str, body: Value) -> AttemptResult<Value> {
        let url = self.0.url("", "/api/now/table/incident") + path;
        let request = if body.is_null() {
            Outgoing::new(method, &url)
        } else {
            Outgoing { method, ..Outgoing::post(&url, &body) }
        };
        self.0.ask(self.0.authorized(request, "Bearer")).await.map_err(|failure| match failure.status {
            401 if !self.0.sink.user.is_empty() => {
                failure.advise("a password needs an account that is web-service-only or has the role snc_basic_auth_api_access")
            }
            _ => failure,
        })
    }
}

impl TicketSystem for ServiceNow<'_> {
    async fn find(&self, key: &str) -> AttemptResult<Option<String>> {
        let answer = self
            .ask(Method::GET, &format!("?sysparm_query=correlation_id%3D{key}&sysparm_limit=1"), Value::Null)
            .await?;
        // ServiceNow ignores a condition on a field that the user cannot query, and returns arbitrary incidents.
        let found = answer
            .at("/result")
            .as_array()
            .ok_or("does not answer as ServiceNow")?
            .iter()
            .find(|found| found.text("/correlation_id") == key);
        found.map(|found| id(found.text("/sys_id"))).transpose()
    }

    async fn create(&self, notice: &Notice) -> AttemptResult<String> {
        let urgency = match notice.severity {
            Severity::Critical => "1",
            Severity::Warning => "2",
            Severity::Notice | Severity::Info => "3",
        };
        let own = json!({"short_description": cut(&notice.title, 160), "description": notice.text, "urgency": urgency});
        let incident = own.with(fields(&self.0.sink.fields)).with(json!({"correlation_id": notice.key}));
        id(self.ask(Method::POST, "", incident).await?.text("/result/sys_id"))
    }

    async fn comment(&self, id: &str, text: &str) -> AttemptResult {
        self.ask(Method::PATCH, &format!("/{id}"), json!({"work_notes": plain(text)})).await.map(drop)
    }

    async fn close(&self, id: &str, text: &str) -> AttemptResult {
        let path = format!("/{id}");
        // Resolved, closed, canceled.
        if ["6", "7", "8"].contains(&self.ask(Method::GET, &path, Value::Null).await?.text("/result/state")) {
            return Ok(());
        }
        let resolved = json!({"state": "6", "close_code": "Solution provided", "close_notes": plain(text)})
            .with(fields(&self.0.sink.closing_fields));
        let answer = self.ask(Method::PATCH, &path, resolved).await;
        answer.map(drop).map_err(|failure| {
            if failure.status == 403 {
                failure.advise("or name a close_code of this instance in closing_fields")
            } else {
                failure
            }
        })
    }
}
