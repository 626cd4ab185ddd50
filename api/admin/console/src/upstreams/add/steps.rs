//! Reads the text, tests its servers, and saves the selected ones.

use futures_util::future::join_all;
use http::StatusCode;
use maud::html;
use only1mcp_client::import::Pasted;
use only1mcp_design::{Tone, callout};
use only1mcp_proto::admin as pb;
use tokio::sync::Semaphore;
use tokio::time::{Duration, Instant};

use super::candidate::{Candidate, Test};
use super::pages;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::task::{self, Step, Task};
use crate::upstreams::path;

pub(super) const SOURCE_FIELD: &str = "source";
/// The name of the buttons that save, and their values.
pub(super) const ACTION_FIELD: &str = "action";
pub(super) const ADD: &str = "add";
pub(super) const ADD_ANYWAY: &str = "add-anyway";

const SOURCE_BYTES_MAX: usize = 1 << 20;
const SERVERS_MAX: usize = 100;
const PARALLEL_TESTS: usize = 6;
/// For all tests together. Load balancers usually wait a minute.
const TEST_TIMEOUT: Duration = Duration::from_secs(40);

pub(crate) async fn open(ctx: &Context) -> Outcome {
    pages::source(ctx, "").reply()
}

/// Errors: sentences that quote no value.
fn read(text: &str) -> Result<Pasted, String> {
    if text.len() > SOURCE_BYTES_MAX {
        return Err("The text is larger than 1 MiB. Paste only its MCP servers.".to_owned());
    }
    let pasted = Pasted::read(text).map_err(|problem| format!("The text cannot be read: {problem}."))?;
    match (pasted.servers.len(), pasted.skipped.first()) {
        (0, Some((_, why))) => Err(format!("The upstream cannot be added: {why}.")),
        (0, None) => Err("The text has no MCP server. Each one needs a “url” or a “command”.".to_owned()),
        (..=SERVERS_MAX, _) => Ok(pasted),
        _ => Err(format!("The text has more than {SERVERS_MAX} MCP servers. Paste them in parts.")),
    }
}

pub(crate) async fn submit(ctx: &Context) -> Outcome {
    let pasted = match read(ctx.form.raw(SOURCE_FIELD)) {
        // The script asks first, so that a text with an error stays in its field.
        read if ctx.is_fragment() => {
            return Ok(Reply::Fragment(html! { (read.err().unwrap_or_default()) }));
        }
        Err(problem) => return pages::source(ctx, &problem).status(StatusCode::BAD_REQUEST).reply(),
        Ok(pasted) => pasted,
    };
    let gateway_url = Box::pin(gateway_url(ctx)).await;
    let mut all = Box::pin(candidates(ctx, &pasted, &gateway_url)).await?;
    let action = ctx.form.get(ACTION_FIELD);
    let is_ready = |all: &[Candidate<'_>]| {
        let mut selected = all.iter().filter(|one| one.is_selected());
        let needs_no_test = action == ADD_ANYWAY || task::is_continued(ctx);
        !action.is_empty() && selected.all(|one| one.is_complete() && (needs_no_test || one.has_passed()))
    };
    if !is_ready(&all) {
        Box::pin(test(&mut all)).await;
    }
    if !is_ready(&all) {
        return pages::servers(ctx, &pasted, &all, &Rejection::default()).reply();
    }
    Box::pin(save(ctx, &pasted, &all)).await
}

/// It only fills a field that the person sees.
async fn gateway_url(ctx: &Context) -> String {
    let known = ctx.admin.call_once(pb::GetOwnEndpointsRequest::default()).await;
    let configured = known.ok().map(|known| known.address).filter(|url| !url.is_empty());
    configured.or_else(|| ctx.gateway_origin.clone()).unwrap_or_default()
}

async fn candidates<'a>(
    ctx: &'a Context,
    pasted: &'a Pasted,
    gateway_url: &'a str,
) -> Result<Vec<Candidate<'a>>, ConsoleError> {
    let mut all: Vec<Candidate<'a>> = Vec::new();
    for (position, server) in pasted.servers.iter().enumerate() {
        let first = if pasted.servers.len() == 1 { ctx.form.get("name") } else { "" };
        let names = [ctx.form.get(&format!("name.{position}")), first, server.name()];
        let name = names.into_iter().find(|name| !name.is_empty()).unwrap_or("server").to_owned();
        let mut id = Box::pin(task::free_id(ctx, "upstream", &name)).await?;
        if all.iter().any(|other| other.id == id) {
            let numbered = format!("{id:.24}-{}", position + 1);
            id = Box::pin(task::free_id(ctx, "upstream", &numbered)).await?;
        }
        all.push(Candidate { ctx, position, server, name, id, gateway_url, test: Test::NotRun });
    }
    Ok(all)
}

async fn test(all: &mut [Candidate<'_>]) {
    let (deadline, turns) = (Instant::now() + TEST_TIMEOUT, &Semaphore::new(PARALLEL_TESTS));
    let mut tests = Vec::new();
    for one in all {
        if one.is_selected() {
            tests.push(async move {
                let _turn = turns.acquire().await;
                one.run_test(deadline).await;
            });
        }
    }
    join_all(tests).await;
}

async fn save(ctx: &Context, pasted: &Pasted, all: &[Candidate<'_>]) -> Outcome {
    let selected: Vec<&Candidate<'_>> = all.iter().filter(|one| one.is_selected()).collect();
    let (question, target, notice) = match selected.as_slice() {
        [] => {
            let rejection = Rejection::above(
                StatusCode::BAD_REQUEST,
                callout(Tone::Danger, "Select an upstream to add."),
            );
            return pages::servers(ctx, pasted, all, &rejection).reply();
        }
        [one] => ("Add the upstream?", path(&one.id), "The upstream was added.".to_owned()),
        several => {
            ("Add the upstreams?", "tools".to_owned(), format!("{} upstreams were added.", several.len()))
        }
    };
    let mut task = Task::new(ctx, question);
    for one in selected {
        task.create(pb::record::Kind::Upstream(one.upstream()));
    }
    match task.save(&[]).await? {
        Step::Saved(saved) => saved.redirect(ctx.link(&target, &[]).unwrap_or_else(|| ctx.url("")), notice),
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => pages::servers(ctx, pasted, all, &rejection).reply(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_servers_are_bounded() {
        let file = |count| {
            (0..count).map(|number| format!(r#""s{number}": {{"command": "a"}},"#)).collect::<String>()
        };
        assert!(read(&file(SERVERS_MAX)).is_ok() && read(&file(SERVERS_MAX + 1)).is_err());
        let full = file(1) + &" ".repeat(SOURCE_BYTES_MAX - file(1).len());
        assert!(read(&full).is_ok() && read(&(full + " ")).is_err());
    }
}
