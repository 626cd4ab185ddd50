//! Has the server plan a change of tools, and saves its records as a task.

use http::StatusCode;
use maud::html;
use only1mcp_design::{Tone, callout, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::plan_tool_change_request::Change;

use super::list::patient;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::rejection::Rejection;
use crate::task::{Step, Task};
use crate::text::as_sentence;

const FIELDS: [(&str, &str); 12] = [
    ("group", "group"),
    ("provider", "provider"),
    ("role", "role"),
    ("principal", "person"),
    ("require_approval", "approvers"),
    ("set_price", "amount"),
    ("input", "input"),
    ("output", "output"),
    ("cached_input", "cached_input"),
    ("name", "name"),
    ("role:name", "name"),
    ("role:description", "description"),
];

#[derive(Default)]
pub(crate) struct Plan {
    pub(crate) planned: pb::PlanToolChangeResponse,
    rejection: Option<Rejection>,
}

impl Plan {
    pub(crate) async fn add(
        &mut self,
        ctx: &Context,
        tools: Vec<String>,
        change: Change,
    ) -> Result<(), ConsoleError> {
        let request = pb::PlanToolChangeRequest { tenant: ctx.tenant.clone(), tools, change: Some(change) };
        match ctx.admin.call(patient(request)).await {
            Ok(pb::PlanToolChangeResponse { writes, obstacles, warnings, notes, role }) => {
                self.planned.writes.extend(writes);
                self.planned.obstacles.extend(obstacles);
                self.planned.warnings.extend(warnings);
                (self.planned.notes, self.planned.role) = (notes, role);
            }
            Err(status) => self.rejection = Some(place(ctx, status)?),
        }
        Ok(())
    }

    /// A plan without writes is rejected with its reasons, so that it is never reported as a success.
    pub(crate) async fn save(&mut self, ctx: &Context, question: &str) -> Result<Step, ConsoleError> {
        if let Some(rejection) = self.rejection.take() {
            return Ok(Step::Rejected(rejection));
        }
        if self.planned.writes.is_empty() {
            return Ok(Step::Rejected(self.nothing_changed()));
        }
        let mut task = Task::new(ctx, question);
        for write in std::mem::take(&mut self.planned.writes) {
            let name = write.name.unwrap_or_default();
            match write.record.and_then(|record| record.kind) {
                Some(record) => task.put(record, write.if_revision),
                None => task.delete(&name.kind, &name.name, write.if_revision),
            }
        }
        for (tool, why) in &self.planned.obstacles {
            task.warn(format!("{} will be skipped. {why}", visible(tool)));
        }
        for warning in &self.planned.warnings {
            task.warn(warning);
        }
        let fields = submitted_fields(ctx);
        task.save(&fields).await
    }

    fn nothing_changed(&self) -> Rejection {
        let pb::PlanToolChangeResponse { obstacles, notes, .. } = &self.planned;
        if obstacles.is_empty() {
            let text = html! { strong { "There was nothing to change." } @for note in notes { " " (visible(note)) } };
            return Rejection::above(StatusCode::OK, callout(Tone::Info, text));
        }
        let reasons = html! {
            strong { "Nothing changed." }
            ul { @for (tool, why) in obstacles { li { code { (visible(tool)) } ": " (visible(why)) } } }
        };
        Rejection::above(StatusCode::CONFLICT, callout(Tone::Danger, reasons))
    }

    /// Names those of `tools` that the change took effect for.
    pub(super) fn affected(&self, tools: &[impl AsRef<str>]) -> String {
        let changed =
            tools.iter().map(AsRef::as_ref).filter(|name| !self.planned.obstacles.contains_key(*name));
        match Vec::from_iter(changed).as_slice() {
            [] => "nothing".to_owned(),
            [only] => visible(only),
            [first, rest @ ..] => format!("{} and {} more", visible(first), format::count(rest.len())),
        }
    }

    /// Adds what was skipped, and the server's notes, to the sentence that reports the result.
    pub(crate) fn notice(&self, result: &str) -> String {
        let mut sentences = vec![result.to_owned()];
        if let skipped @ 1.. = self.planned.obstacles.len() as u64 {
            sentences.push(format::quantity(skipped, "was skipped.", "were skipped."));
        }
        sentences.extend(self.planned.notes.iter().map(|note| visible(note)));
        sentences.join(" ")
    }
}

/// An error at a field that the form lacks would not be shown.
fn submitted_fields(ctx: &Context) -> Vec<(&'static str, &'static str)> {
    FIELDS.into_iter().filter(|(_, field)| ctx.form.all(field).next().is_some()).collect()
}

fn place(ctx: &Context, status: tonic::Status) -> Result<Rejection, ConsoleError> {
    let (field, fields) = (crate::error::metadata(&status, "field"), submitted_fields(ctx));
    match status
        .message()
        .strip_prefix(&format!("{field}: "))
        .filter(|_| fields.iter().all(|(name, _)| *name != field))
    {
        Some(problem) => {
            Ok(Rejection::above(StatusCode::BAD_REQUEST, callout(Tone::Danger, as_sentence(problem))))
        }
        None => Rejection::of(status, &fields),
    }
}
