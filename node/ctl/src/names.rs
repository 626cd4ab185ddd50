//! Shows people by name in tables, and reports a filter for a person who does not exist.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_proto::admin as pb;
use serde_json::Value;

use crate::client::session::Session;
use crate::output::Column;

/// The headings of the columns that hold a principal or an agent.
const HEADINGS: [&str; 5] = ["PRINCIPAL", "ACTOR", "IMPERSONATOR", "OF", "AGENT"];
const NAMES_PER_REQUEST: usize = 1_000;

pub(super) fn unknown(name: &str) -> anyhow::Error {
    anyhow::anyhow!(
        "there is no principal {name:?} (NOT_FOUND)\n  hint: `ctl principal list` shows ids and addresses; to look in \
         another tenant, pass `--tenant`"
    )
}

impl Session {
    /// `None` if the caller may not see names.
    async fn names(
        &self,
        tenant: &str,
        principals: Vec<String>,
    ) -> Option<Vec<pb::get_names_response::Name>> {
        let request = pb::GetNamesRequest { tenant: tenant.to_owned(), principals };
        let response = self.call_once(request).await.ok()?;
        response.permitted.then_some(response.names)
    }

    pub(super) async fn is_unknown(&self, tenant: &str, name: &str) -> Option<bool> {
        Some(self.names(tenant, vec![name.to_owned()]).await?.is_empty())
    }

    /// Returns the id for a email address, and any other name as it is.
    pub(super) async fn id_of(&self, tenant: &str, name: &str) -> anyhow::Result<String> {
        if !name.contains('@') {
            return Ok(name.to_owned());
        }
        let request = pb::GetSubjectRequest {
            consistency: self.consistency(),
            tenant: tenant.to_owned(),
            principal: name.to_owned(),
        };
        match self.call_once(request).await {
            Err(status) if status.code() == tonic::Code::InvalidArgument => Err(status.into()),
            Ok(subject) => Ok(subject.principal),
            Err(_) => {
                let found = self.names(tenant, vec![name.to_owned()]).await.and_then(|mut names| names.pop());
                Ok(found.map_or_else(|| name.to_owned(), |found| found.id))
            }
        }
    }

    /// Fails if a list is empty because the principal that it was filtered by does not exist.
    pub(super) async fn require_match<T>(
        &self,
        found: &[T],
        tenant: &str,
        principal: &str,
    ) -> anyhow::Result<()> {
        if found.is_empty() && !principal.is_empty() && self.is_unknown(tenant, principal).await == Some(true)
        {
            return Err(unknown(principal));
        }
        Ok(())
    }

    /// Prints a list. In a table, a person's name follows the id, which comes first because people choose their names.
    pub(super) async fn list_with_names(
        &self,
        tenant: &str,
        columns: &[Column<'_>],
        mut records: Vec<Value>,
    ) -> anyhow::Result<()> {
        let named =
            columns.iter().filter(|(heading, _)| self.printer.is_table() && HEADINGS.contains(heading));
        for (heading, field) in named {
            // The audit trail writes `TENANT/ID`.
            let place = |cell: &str| {
                let split = cell.split_once('/').filter(|_| matches!(*heading, "ACTOR" | "IMPERSONATOR"));
                let (tenant, id) = split.unwrap_or((tenant, cell));
                (tenant.to_owned(), id.to_owned())
            };
            let labels = self
                .labels(
                    records.iter().filter_map(|record| Some(place(record.get(field)?.as_str()?))).collect(),
                )
                .await;
            for cell in records.iter_mut().filter_map(|record| record.get_mut(field)) {
                if let Value::String(text) = cell
                    && let Some(label) = labels.get(&place(text))
                {
                    *text = format!("{text} ({label})");
                }
            }
        }
        self.printer.list(columns, records)
    }

    /// Returns the name, or else the address, of each principal that has one apart from its id.
    async fn labels(&self, principals: BTreeSet<(String, String)>) -> BTreeMap<(String, String), String> {
        let (principals, mut labels) = (Vec::from_iter(principals), BTreeMap::new());
        for batch in
            principals.chunk_by(|one, other| one.0 == other.0).flat_map(|all| all.chunks(NAMES_PER_REQUEST))
        {
            let Some((tenant, _)) = batch.first() else { continue };
            for name in
                self.names(tenant, batch.iter().map(|(_, id)| id.clone()).collect()).await.unwrap_or_default()
            {
                let label = [name.display_name, name.email]
                    .into_iter()
                    .find(|text| !text.is_empty() && !text.eq_ignore_ascii_case(&name.asked));
                labels.extend(label.map(|label| ((tenant.clone(), name.asked), label)));
            }
        }
        labels
    }
}
