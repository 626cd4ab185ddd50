//! Issues in Jira Cloud or Data Center. The alert instance key is stored as a label.

use http::{HeaderMap, Method};
use serde_json::{Value, json};

use super::Connector;
use super::connect::word;
use super::ticket::{TicketSystem, fields, id};
use crate::attempt::{AttemptResult, Failure, Outgoing};
use crate::form::{Json as _, Notice, cut, parsed};

pub(super) struct Jira<'l>(pub(super) &'l Connector);

/// The text is partly caller-controlled and must not be interpreted as markup.
fn plain(text: &str) -> String {
    format!("{{noformat}}\n{}\n{{noformat}}", text.replace('{', "{ "))
}

/// Jira treats a request with a bad token as anonymous and returns no issues. Only this header reveals it.
fn is_login_refused(headers: &HeaderMap) -> bool {
    let mut reasons =
        headers.get_all("x-seraph-loginreason").iter().filter_map(|reason| reason.to_str().ok());
    reasons.any(|reason| reason.contains("AUTHENTICATED_FAILED") || reason.contains("AUTHENTICATION_DENIED"))
}

impl Jira<'_> {
    async fn ask(&self, path: &str, body: Option<Value>) -> AttemptResult<Value> {
        let url = self.0.url("", &format!("/rest/api/2/{path}"));
        let request =
            body.map_or_else(|| Outgoing::new(Method::GET, &url), |body| Outgoing::post(&url, &body));
        let request = self.0.authorized(request.header("accept", "application/json"), "Bearer");
        let response = self.0.fetch_with_headers(request).await;
        if is_login_refused(response.as_ref().map_or_else(|failure| &failure.headers, |(headers, _)| headers))
        {
            let why = "does not accept the login: check user and secret, and whether the token has expired";
            return Err(Failure { status: 401, ..why.into() });
        }
        response.map(|(_, body)| parsed(body)).map_err(|failure| {
            match parsed(&failure.body).at("/errors").as_object().and_then(|errors| errors.keys().next()) {
                Some(field) => failure.advise(&format!("check the field {}", word(field))),
                None => failure,
            }
        })
    }
}

impl TicketSystem for Jira<'_> {
    async fn find(&self, key: &str) -> AttemptResult<Option<String>> {
        let jql = format!("project = \"{}\" AND labels = \"{key}\"", self.0.sink.project);
        let search = Some(json!({"jql": jql, "fields": ["status"], "maxResults": 1}));
        let answer = match self.ask("search/jql", search.clone()).await {
            Err(failure) if [404, 405].contains(&failure.status) => self.ask("search", search).await?,
            answer => answer?,
        };
        answer
            .at("/issues")
            .as_array()
            .ok_or("does not answer as Jira")?
            .first()
            .map(|issue| id(issue.text("/id")))
            .transpose()
    }

    async fn create(&self, notice: &Notice) -> AttemptResult<String> {
        let given = fields(&self.0.sink.fields);
        let labels = [given.list("/labels"), &[json!(notice.key)]].concat();
        let own = json!({
            "project": {"key": self.0.sink.project},
            "issuetype": {"name": "Task"},
            "summary": cut(&notice.title, 255),
            "description": plain(&notice.text),
        });
        id(self
            .ask("issue", Some(json!({"fields": own.with(given).with(json!({"labels": labels}))})))
            .await?
            .text("/id"))
    }

    async fn comment(&self, id: &str, text: &str) -> AttemptResult {
        self.ask(&format!("issue/{id}/comment"), Some(json!({"body": plain(text)}))).await.map(drop)
    }

    async fn close(&self, id: &str, text: &str) -> AttemptResult {
        if self
            .ask(&format!("issue/{id}?fields=status"), None)
            .await?
            .text("/fields/status/statusCategory/key")
            == "done"
        {
            return Ok(());
        }
        self.comment(id, text).await?;
        let path = format!("issue/{id}/transitions");
        let offered = self.ask(&path, None).await?;
        let ends =
            offered.list("/transitions").iter().filter(|step| step.text("/to/statusCategory/key") == "done");
        // "Won't do" is such a status too.
        let step = ends.min_by_key(|step| !["Done", "Resolved", "Closed"].contains(&step.text("/to/name")));
        let step = step
            .ok_or_else(|| Failure { status: 400, .."its workflow has no step from here to done".into() })?;
        let body =
            json!({"transition": {"id": step.at("/id")}, "fields": fields(&self.0.sink.closing_fields)});
        self.ask(&path, Some(body.tidy())).await.map(drop)
    }
}
