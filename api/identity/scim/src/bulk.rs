//! Bulk requests, for clients that load a whole organization. Each operation succeeds or fails independently.
//! Source: RFC 7644, 3.7.

use std::collections::{BTreeMap, BTreeSet};

use http::StatusCode;
use serde_json::{Value, json};

use crate::answer::Problem;
use crate::routes::split;
use crate::schema::Kind;
use crate::store::{Store, StoreError};
use crate::values::{get, number, operations, text, without_nulls};
use crate::view::location;
use crate::write::write;

pub(crate) const OPERATIONS_MAX: usize = 100;
const REFERENCE: &str = "bulkId:";

pub(crate) async fn bulk(store: &dyn Store, base: &str, body: &Value) -> Result<Value, Problem> {
    let errors_max = number(body, "failOnErrors")?.filter(|max| *max > 0).unwrap_or(usize::MAX);
    let mut waiting: Vec<_> = operations(body, OPERATIONS_MAX)?.iter().map(Operation::read).collect();
    let mut seen = BTreeSet::new();
    if !waiting.iter().filter_map(|operation| operation.bulk_id).all(|bulk_id| seen.insert(bulk_id)) {
        return Err(Problem::value("two operations have the same bulkId"));
    }
    let (mut ids, mut results, mut errors) = (BTreeMap::new(), Vec::new(), 0);
    while !waiting.is_empty() && errors < errors_max {
        let mut operation = waiting.remove(next(&waiting));
        let (status, problem) = match operation.run(store, &mut ids).await {
            Ok(status) => (status, None),
            Err(problem) => (problem.status, Some(problem.body())),
        };
        errors += usize::from(problem.is_some());
        let Operation { method, bulk_id, kind, id, .. } = operation;
        results.push(without_nulls(json!({
            "method": method, "bulkId": bulk_id, "status": status.as_str(), "response": problem,
            "location": kind.filter(|_| !id.is_empty()).map(|kind| location(base, kind, &id)),
        })));
        tokio::task::yield_now().await;
    }
    Ok(json!({"schemas": ["urn:ietf:params:scim:api:messages:2.0:BulkResponse"], "Operations": results}))
}

/// The first pending operation, or one that it depends on. In a cycle it returns one that will fail.
fn next(waiting: &[Operation<'_>]) -> usize {
    let needed = |at: &usize| {
        let needs = &waiting.get(*at)?.needs;
        waiting.iter().position(|other| other.bulk_id.is_some_and(|bulk_id| needs.contains(bulk_id)))
    };
    std::iter::successors(Some(0), needed).take(waiting.len()).last().unwrap_or(0)
}

struct Operation<'b> {
    method: String,
    bulk_id: Option<&'b str>,
    kind: Option<Kind>,
    id: String,
    data: Value,
    /// The `bulkId`s that it refers to.
    needs: BTreeSet<String>,
}

impl<'b> Operation<'b> {
    fn read(given: &'b Value) -> Self {
        let (endpoint, id) = split(text(given, "path").unwrap_or_default());
        // The decoder is for form encoding, where these characters are special.
        let id = id.replace('+', "%2B").replace('&', "%26").replace('=', "%3D");
        let mut id: String = url::form_urlencoded::parse(id.as_bytes()).map(|(id, _)| id).collect();
        let mut data = get(given, "data").cloned().unwrap_or_default();
        let mut needs = BTreeSet::new();
        let mut note = |text: &mut String| needs.extend(text.strip_prefix(REFERENCE).map(str::to_owned));
        note(&mut id);
        each_text(&mut data, &mut note);
        let method = text(given, "method").unwrap_or_default().to_ascii_uppercase();
        Self { method, bulk_id: text(given, "bulkId"), kind: Kind::at(endpoint), id, data, needs }
    }

    async fn run(
        &mut self,
        store: &dyn Store,
        ids: &mut BTreeMap<String, String>,
    ) -> Result<StatusCode, Problem> {
        let kind = self.kind.ok_or(StoreError::NotFound)?;
        if !self.needs.iter().all(|need| ids.contains_key(need)) {
            return Err(Problem::new(
                StatusCode::CONFLICT,
                "it refers to a bulkId for which nothing was created",
            ));
        }
        let mut fill_in = |text: &mut String| {
            if let Some(id) = text.strip_prefix(REFERENCE).and_then(|need| ids.get(need)) {
                text.clone_from(id);
            }
        };
        fill_in(&mut self.id);
        each_text(&mut self.data, &mut fill_in);
        let (status, id) = write(store, &self.method, kind, &self.id, &self.data).await?;
        ids.extend(self.bulk_id.map(|bulk_id| (bulk_id.to_owned(), id.clone())));
        self.id = id;
        Ok(status)
    }
}

/// The reader of JSON has bounded the depth.
fn each_text(value: &mut Value, visit: &mut dyn FnMut(&mut String)) {
    match value {
        Value::String(text) => visit(text),
        Value::Array(list) => list.iter_mut().for_each(|item| each_text(item, visit)),
        Value::Object(object) => object.values_mut().for_each(|inner| each_text(inner, visit)),
        _ => {}
    }
}
