//! Creates a sink without leaving the editor of an alert.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, callout};
use only1mcp_files::editor::Draft;

use super::destination::{self, Destination};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::task::{Step, Task};

/// The editor's operation.
pub(crate) const ADD_SINK: &str = "add-sink";

pub(crate) enum SinkStep {
    /// The editor is shown again, below this.
    Notice(Markup),
    Confirm(Box<Page>),
}

/// After a submission, [`add_sink`] shows the fields or the result.
pub(super) fn offer(ctx: &Context, _: &Draft) -> Markup {
    html! {
        @if ctx.form.get("_op") != ADD_SINK {
            details open[destination::has_new_sink(ctx)] {
                summary { "Notify a new Slack channel, address or pager" }
                (Card::new("").body(fields(ctx, &Rejection::default())))
            }
        }
    }
}

fn fields(ctx: &Context, rejection: &Rejection) -> Markup {
    html! {
        div.stack.narrow {
            (rejection.callout)
            (destination::fields(ctx, &[], rejection))
            div.actions { button.button name="_op" value=(ADD_SINK) formnovalidate { "Send test message and create sink" } }
        }
    }
}

/// Tests and saves the sink, and adds it to the alert's draft.
pub(crate) async fn add_sink(ctx: &Context, draft: &mut Draft) -> Result<SinkStep, ConsoleError> {
    let destination = Box::pin(Destination::read(ctx)).await?;
    let mut task = Task::new(ctx, "Create the sink?");
    destination.add_to(&mut task);
    let step = match Box::pin(destination.test(ctx)).await? {
        Some(rejection) => Step::Rejected(rejection),
        None => task.save(&[]).await?,
    };
    Ok(SinkStep::Notice(match step {
        Step::Confirm(page) => return Ok(SinkStep::Confirm(page)),
        Step::Rejected(rejection) => html! { (Card::new("New sink").body(fields(ctx, &rejection))) },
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
