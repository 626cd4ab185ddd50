//! How a task page saves: several records in one write, after a dry run, and after a confirmation if that warns.

use futures_util::future::BoxFuture;
use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::error_code;
use only1mcp_design::{Tone, callout, icon, icons};
use only1mcp_domain::hex;
use only1mcp_files::omissions::whole_record;
use only1mcp_proto::{admin as pb, model as m};
use rust_decimal::Decimal;
use sha2::{Digest as _, Sha256};
use tonic::{Code, Status};

use crate::context::Context;
pub(crate) use crate::derived_id::{free_id, slug};
use crate::error::{ConsoleError, metadata};
use crate::free_prices;
use crate::page::Page;
pub(crate) use crate::records::warnings;
use crate::records::{colleague, kind_noun};
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::session::CSRF_FIELD;
use crate::widgets::NONCE_FIELD;

/// The name of the confirmation's buttons. The other two constants are their values.
const STEP_FIELD: &str = "_task";
const SAVE: &str = "save";
const BACK: &str = "back";
/// The digest of the warnings that the person has seen.
const SEEN_FIELD: &str = "_seen";

const SUFFIX_FIELD: &str = "_suffix";

/// Pairs the API's names of fields, as `FIELD` or `KIND:FIELD`, with the form's.
type Fields<'f> = &'f [(&'f str, &'static str)];

pub(crate) struct Task<'v> {
    ctx: &'v Context,
    question: String,
    records: Vec<(pb::Record, u64)>,
    deletions: Vec<(pb::RecordName, u64)>,
    warnings: Vec<String>,
}

pub(crate) enum Step {
    Saved(Box<Saved>),
    /// The page that asks. It posts the same form to the same URL.
    Confirm(Box<Page>),
    /// The form is to be shown again, with an error or because the person went back to it.
    Rejected(Rejection),
}

impl Step {
    /// Finishes a task that a button on the page `back` has started, and that has no form to show again.
    pub(crate) fn or_page(self, ctx: &Context, back: &str, notice: &str) -> Outcome {
        let url = ctx.return_url(back).unwrap_or_else(|| ctx.url(""));
        match self {
            Self::Saved(saved) => saved.redirect(url, notice),
            Self::Confirm(page) => page.reply(),
            Self::Rejected(rejection) if rejection.callout.0.is_empty() => Reply::redirect(url, ""),
            Self::Rejected(rejection) => {
                let content = html! { (rejection.callout) div.actions { a.button href=(url) { "Back" } } };
                Page::new("Nothing was saved").status(rejection.status).add(content).reply()
            }
        }
    }
}

pub(crate) struct Saved {
    pub(crate) response: pb::ApplyResponse,
    /// An earlier submission of this form made the change. Ids that were derived now may name nothing.
    pub(crate) is_repeat: bool,
    form_url: String,
}

impl Saved {
    pub(crate) fn redirect(&self, url: String, notice: impl Into<String>) -> Outcome {
        if self.is_repeat {
            return Reply::redirect(self.form_url.clone(), "This form was already saved.");
        }
        let mut notice: String = notice.into();
        if self
            .response
            .result
            .as_ref()
            .is_some_and(|result| result.wait() == pb::write_result::Wait::Incomplete)
        {
            notice += " Not every node has confirmed it yet.";
        }
        Reply::redirect(url, notice)
    }
}

impl<'v> Task<'v> {
    /// `question` is the title of the confirmation.
    pub(crate) fn new(ctx: &'v Context, question: &str) -> Self {
        let (records, deletions, warnings) = Default::default();
        Self { ctx, question: question.to_owned(), records, deletions, warnings }
    }

    /// Adds a record that must not exist yet.
    pub(crate) fn create(&mut self, record: pb::record::Kind) {
        self.put(record, 0);
    }

    /// `revision` is the one on which the change is based; 0 for a new record.
    pub(crate) fn put(&mut self, record: pb::record::Kind, revision: u64) {
        self.records.push((pb::Record { kind: Some(record) }, revision));
    }

    pub(crate) fn delete(&mut self, kind: &str, name: &str, revision: u64) {
        self.deletions.push((record_name(self.ctx, kind, name), revision));
    }

    /// Adds a warning of the page's own.
    pub(crate) fn warn(&mut self, sentence: impl Into<String>) {
        self.warnings.push(sentence.into());
    }

    pub(crate) fn request(&self) -> pb::ApplyRequest {
        let mut request = pb::ApplyRequest::default();
        for (record, revision) in &self.records {
            request.records.push(whole_record(record.clone()));
            request.if_revisions.push(*revision);
        }
        for (name, revision) in &self.deletions {
            request.delete.push(name.clone());
            request.if_revisions.push(*revision);
        }
        request
    }

    /// Errors: the outcome is unknown, so the same form must be sent again. INVARIANT: P8
    pub(crate) fn save<'a>(&'a self, fields: Fields<'a>) -> BoxFuture<'a, Result<Step, ConsoleError>> {
        Box::pin(async move {
            if self.ctx.form.get(STEP_FIELD) == BACK {
                return Ok(Step::Rejected(Rejection::default()));
            }
            match Box::pin(self.attempt()).await {
                Err(ConsoleError::Api(status)) if error_code(&status) == "COMMAND_ID_CONFLICT" => {
                    Ok(self.saved(pb::ApplyResponse::default(), true))
                }
                Err(ConsoleError::Api(status)) => self.rejection(status, fields).await.map(Step::Rejected),
                step => step,
            }
        })
    }

    async fn attempt(&self) -> Result<Step, ConsoleError> {
        // The dry run has the write's command id, so it fails if this form has been saved. INVARIANT: P4, P8
        let options = Some(pb::WriteOptions { wait: true, ..self.ctx.write_options() });
        let mut request = pb::ApplyRequest { options, ..self.request() };
        let dry_run = self.apply(pb::ApplyRequest { dry_run: true, ..request.clone() }).await?;
        if let Some(rejection) = forbidden(&dry_run) {
            return Ok(Step::Rejected(rejection));
        }
        let of_sources = Box::pin(self.source_warnings(&dry_run)).await?;
        let all = [self.warnings.clone(), of_sources, dry_run.warnings.clone()].concat();
        if !all.is_empty() && self.ctx.form.get(SEEN_FIELD) != digest(&all) {
            return Ok(Step::Confirm(Box::new(self.confirmation(&all, &dry_run))));
        }
        // The person has seen its warning.
        request.allow_unusual_price = dry_run.has_unusual_price;
        free_prices::add(self.ctx, &dry_run, &mut request);
        Ok(self.saved(self.apply(request).await?, false))
    }

    async fn apply(&self, request: pb::ApplyRequest) -> Result<pb::ApplyResponse, Status> {
        let admin = &self.ctx.admin;
        admin.call(request).await
    }

    fn saved(&self, response: pb::ApplyResponse, is_repeat: bool) -> Step {
        let form_url = self.ctx.link(&self.ctx.path, &[]).unwrap_or_else(|| self.ctx.url(""));
        Step::Saved(Box::new(Saved { response, is_repeat, form_url }))
    }

    async fn source_warnings(&self, dry_run: &pb::ApplyResponse) -> Result<Vec<String>, ConsoleError> {
        let mut all = Vec::new();
        for difference in &dry_run.differences {
            let (Some(name), Some(_)) = (&difference.name, &difference.before) else { continue };
            // No file undoes a revocation.
            if name.kind == "grant" && difference.after.is_none() {
                continue;
            }
            let source = get(self.ctx, &name.kind, &name.name).await?.map(|known| known.source);
            if let Some(source) = source.filter(|source| is_of_files(source)) {
                let (noun, id) = (kind_noun(&name.kind), &name.name);
                all.push(format!(
                    "The {noun} {id} is managed by the files of {source}. The next time they are applied, your change is undone."
                ));
            }
        }
        Ok(all)
    }

    fn confirmation(&self, all: &[String], dry_run: &pb::ApplyResponse) -> Page {
        let ctx = self.ctx;
        let own = [CSRF_FIELD, NONCE_FIELD, STEP_FIELD, SEEN_FIELD];
        let content = html! {
            (ctx.carry_all(ctx.form.iter().filter(|(name, _)| !own.contains(name))))
            input type="hidden" name=(SEEN_FIELD) value=(digest(all));
            (warnings(all))
            (free_prices::affected(ctx, dry_run))
            div.actions {
                @let remedy = free_prices::offer(ctx, dry_run, (STEP_FIELD, SAVE));
                (remedy)
                button.button.primary[remedy.0.is_empty()] name=(STEP_FIELD) value=(SAVE) { "Save anyway" }
                button.button name=(STEP_FIELD) value=(BACK) formnovalidate { (icon(icons::LuArrowLeft)) "Back to editing" }
            }
        };
        Page::new(&self.question)
            .description("Nothing has changed yet.")
            .add(html! { div.narrow data-no-draft { (ctx.post_form(&ctx.path, content)) } })
    }

    async fn rejection(&self, status: Status, fields: Fields<'_>) -> Result<Rejection, ConsoleError> {
        if error_code(&status) != "REVISION_MISMATCH" {
            return Rejection::of(status, fields);
        }
        let (kind, name) = (metadata(&status, "kind"), metadata(&status, "name"));
        let noun = kind_noun(&kind);
        let content = if metadata(&status, "expected_revision") == "0" {
            html! { "Nothing was saved, because the " (noun) " " code { (name) } " already exists." }
        } else {
            let who = Box::pin(colleague(self.ctx, &kind, &name)).await;
            html! { (who) " changed the " (noun) " " code { (name) } " in the meantime. Nothing was saved. Check it, then save again." }
        };
        Ok(Rejection::above(StatusCode::CONFLICT, callout(Tone::Danger, content)))
    }
}

/// Whether a record's source is applied again. The run that provisioned a tenant is not.
pub(crate) fn is_of_files(source: &str) -> bool {
    let run = format!("system/{}", only1mcp_client::provisioning::run_source(""));
    !source.is_empty() && !source.starts_with(&run)
}

fn forbidden(dry_run: &pb::ApplyResponse) -> Option<Rejection> {
    let name = dry_run.differences.iter().find(|difference| difference.forbidden)?.name.as_ref()?;
    let text = format!(
        "Nothing was saved. Your roles do not allow this change to the {} {}.",
        kind_noun(&name.kind),
        name.name
    );
    Some(Rejection::above(StatusCode::FORBIDDEN, callout(Tone::Danger, text)))
}

/// Numbers are left out, because the usage that a warning quotes changes with every call.
fn digest(warnings: &[String]) -> String {
    let words: String = warnings.concat().chars().filter(|letter| letter.is_alphabetic()).collect();
    hex::prefix(&Sha256::digest(words), 8)
}

/// Returns whether this submission comes from the confirmation.
pub(crate) fn is_continued(ctx: &Context) -> bool {
    !ctx.form.get(SEEN_FIELD).is_empty()
}

/// A hidden field with the random end of a new record's id, which a confirmation must not change.
pub(crate) fn suffix_field() -> Markup {
    html! { input type="hidden" name=(SUFFIX_FIELD) value=(format!("{:.6}", crate::widgets::random_id())); }
}

/// Returns the submitted value of [`suffix_field`].
pub(crate) fn suffix(ctx: &Context) -> &str {
    ctx.form.get(SUFFIX_FIELD)
}

pub(crate) fn plain(record: m::plain_record::Kind) -> pb::record::Kind {
    pb::record::Kind::Plain(m::PlainRecord { kind: Some(record) })
}

fn record_name(ctx: &Context, kind: &str, name: &str) -> pb::RecordName {
    pb::RecordName { kind: kind.to_owned(), tenant: ctx.tenant.clone(), name: name.to_owned() }
}

/// Returns a record of the visited tenant, or `None` if it does not exist.
pub(crate) async fn get(
    ctx: &Context,
    kind: &str,
    name: &str,
) -> Result<Option<pb::KnownRecord>, ConsoleError> {
    let admin = &ctx.admin;
    let request =
        pb::GetRecordRequest { consistency: admin.consistency(), name: Some(record_name(ctx, kind, name)) };
    match admin.call(request).await {
        Err(status) if status.code() == Code::NotFound => Ok(None),
        found => Ok(found?.record),
    }
}

/// Parses an amount as people type it, such as `$1,000.50`. Errors: a sentence for the field.
pub(crate) fn amount(text: &str) -> Result<Decimal, String> {
    only1mcp_files::editor::typed_amount(text).map_err(str::to_owned)
}
