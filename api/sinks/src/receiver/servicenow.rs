//! Incidents in ServiceNow. The matter's key is their `correlation_id`.

use http::Method;
use only1mcp_domain::audit::Severity;
use serde_json::{Value, json};

use super::Link;
use super::ticket::{Desk, fields, id};
use crate::attempt::{Outgoing, Tried};
use crate::form::{Json as _, Notice, cut};

pub(super) struct ServiceNow<'l>(pub(super) &'l Link);

/// Notes show what stands after `[code]` as HTML.
fn plain(text: &str) -> String {
    text.replace('[', "[ ")
}

impl ServiceNow<'_> {
    async fn ask(&self, method: Method, path: &str, body: Value) -> Tried<Value> {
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

impl Desk for ServiceNow<'_> {
    async fn find(&self, key: &str) -> Tried<Option<String>> {
        let answer = self
            .ask(Method::GET, &format!("?sysparm_query=correlation_id%3D{key}&sysparm_limit=1"), Value::Null)
            .await?;
        // A condition that the user may not ask is ignored, and any incident comes back.
        let found = answer
            .at("/result")
            .as_array()
            .ok_or("does not answer as ServiceNow")?
            .iter()
            .find(|found| found.text("/correlation_id") == key);
        found.map(|found| id(found.text("/sys_id"))).transpose()
    }

    async fn create(&self, notice: &Notice) -> Tried<String> {
        let urgency = match notice.severity {
            Severity::Critical => "1",
            Severity::Warning => "2",
            Severity::Notice | Severity::Info => "3",
        };
        let own = json!({"short_description": cut(&notice.title, 160), "description": notice.text, "urgency": urgency});
        let incident = own.with(fields(&self.0.sink.fields)).with(json!({"correlation_id": notice.key}));
        id(self.ask(Method::POST, "", incident).await?.text("/result/sys_id"))
    }

    async fn comment(&self, id: &str, text: &str) -> Tried {
        self.ask(Method::PATCH, &format!("/{id}"), json!({"work_notes": plain(text)})).await.map(drop)
    }

    async fn close(&self, id: &str, text: &str) -> Tried {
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
