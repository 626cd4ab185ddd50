//! Creates a sink without leaving the editor of an alert.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, callout};
use only1mcp_files::editor::Draft;

use super::destination::{self, Destination};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::task::{Step, Task};
use crate::visit::Visit;

/// The editor's operation.
pub(crate) const ADD_SINK: &str = "add-sink";

pub(crate) enum SinkStep {
    /// The editor is shown again, below this.
    Notice(Markup),
    Confirm(Box<Page>),
}

/// After a submission, [`add_sink`] shows the fields or the result.
pub(super) fn offer(visit: &Visit, _: &Draft) -> Markup {
    html! {
        @if visit.form.get("_op") != ADD_SINK {
            details open[destination::has_new_sink(visit)] {
                summary { "Notify a new Slack channel, address or pager" }
                (Card::new("").body(fields(visit, &Rejection::default())))
            }
        }
    }
}

fn fields(visit: &Visit, rejection: &Rejection) -> Markup {
    html! {
        div.stack.narrow {
            (rejection.callout)
            (destination::fields(visit, &[], rejection))
            div.actions { button.button name="_op" value=(ADD_SINK) formnovalidate { "Send test message and create sink" } }
        }
    }
}

/// Tests and saves the sink, and adds it to the alert's draft.
pub(crate) async fn add_sink(visit: &Visit, draft: &mut Draft) -> Result<SinkStep, ConsoleError> {
    let destination = Box::pin(Destination::read(visit)).await?;
    let mut task = Task::new(visit, "Create the sink?");
    destination.add_to(&mut task);
    let step = match Box::pin(destination.test(visit)).await? {
        Some(rejection) => Step::Rejected(rejection),
        None => task.save(&[]).await?,
    };
    Ok(SinkStep::Notice(match step {
        Step::Confirm(page) => return Ok(SinkStep::Confirm(page)),
        Step::Rejected(rejection) => html! { (Card::new("New sink").body(fields(visit, &rejection))) },
        Step::Saved(saved) if saved.is_repeat => {
            callout(Tone::Info, "The sink was already created. Add it under Sinks.")
        }
        Step::Saved(_) => {
            let row = draft.add_row("sinks");
            draft.set(&row, &destination.id);
            callout(
                Tone::Success,
                format!(
                    "The sink {} was created and got the test message. Save the alert to notify it.",
                    destination.id
                ),
            )
        }
    }))
}
