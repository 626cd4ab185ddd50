//! Builds the HTML pages, in the design of `api/render/design` with the tenant's color and logo. They are readable without
//! styles, and load nothing from another host. `maud` escapes all text. Only passkeys and copy buttons need a script.

use std::fmt::Write as _;

use axum::response::IntoResponse as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::StatusCode;
use http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
    X_FRAME_OPTIONS,
};
use maud::{DOCTYPE, Markup, PreEscaped, Render as _, html};
use only1mcp_design::{Standalone, Tone, callout, divider};
use only1mcp_domain::ids::TenantId;
use only1mcp_factors::PASSKEY_SCRIPT;
use sha2::{Digest as _, Sha256};

use crate::answer::Answer;
use crate::branding::Branding;
use crate::form::Form;
use crate::site::Site;

/// There is no `form-action`, because it also applies to the redirects that lead on to providers and clients.
const POLICY: &str =
    "default-src 'none'; style-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'";

pub(crate) struct Page<'s> {
    tenant: &'s TenantId,
    branding: Branding,
    theme: Option<&'static str>,
    status: StatusCode,
    title: String,
    outcome: Option<Tone>,
    body: Vec<Markup>,
    script: &'static str,
}

impl Site {
    pub(crate) fn page(&self, title: &str) -> Page<'_> {
        let tenant = &self.tenant.id;
        Page::new(tenant, Branding::of(&self.state, tenant).unwrap_or_default(), self.theme, title)
    }

    /// An error page that says why the login failed and what to do.
    pub(crate) fn problem(&self, status: StatusCode, what: &str) -> Answer {
        self.page("Login failed").status(status).outcome(Tone::Danger).text(what).done()
    }

    pub(crate) fn refused(&self, what: &str) -> Answer {
        self.problem(StatusCode::FORBIDDEN, what)
    }

    pub(crate) fn unavailable(&self) -> Answer {
        self.problem(
            StatusCode::SERVICE_UNAVAILABLE,
            "Login is temporarily unavailable. Try again in a minute.",
        )
    }
}

impl<'s> Page<'s> {
    pub(crate) fn new(
        tenant: &'s TenantId,
        branding: Branding,
        theme: Option<&'static str>,
        title: &str,
    ) -> Self {
        let (status, title) = (StatusCode::OK, title.to_owned());
        Self { tenant, branding, theme, status, title, outcome: None, body: Vec::new(), script: "" }
    }

    pub(crate) fn markup(mut self, markup: Markup) -> Self {
        self.body.push(markup);
        self
    }

    /// Puts a symbol above the title of a page that reports how something ended.
    pub(crate) fn outcome(self, tone: Tone) -> Self {
        Self { outcome: Some(tone), ..self }
    }

    pub(crate) fn heading(self, text: &str) -> Self {
        self.markup(html! { h2 { (text) } })
    }

    pub(crate) fn text(self, text: &str) -> Self {
        self.markup(html! { p { (text) } })
    }

    /// A text of less importance.
    pub(crate) fn note(self, text: &str) -> Self {
        self.markup(html! { p.muted { (text) } })
    }

    pub(crate) fn callout(self, tone: Tone, text: &str) -> Self {
        self.markup(callout(tone, text))
    }

    /// Separates what follows as an alternative, if `is_needed`.
    pub(crate) fn alternative(self, is_needed: bool) -> Self {
        if is_needed { self.markup(divider("or")) } else { self }
    }

    /// Texts to copy.
    pub(crate) fn codes(self, texts: &[String]) -> Self {
        self.markup(html! { div.codes { @for text in texts { code { (text) } } } })
    }

    /// Names and values. Those without a value are left out.
    pub(crate) fn facts(self, facts: &[(&'static str, String)]) -> Self {
        self.markup(only1mcp_design::facts(facts.iter().map(|(name, value)| (*name, value.render()))))
    }

    /// An entry of a list, with a line of detail and an optional action.
    pub(crate) fn row(self, name: &str, detail: impl maud::Render, form: impl Into<Option<Form>>) -> Self {
        self.markup(html! {
            div.row {
                div { strong { bdi { (name) } } span.subtext { (detail) } }
                @if let Some(form) = form.into() { (form) }
            }
        })
    }

    pub(crate) fn status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// What was wrong with the last attempt; nothing if it is empty.
    pub(crate) fn alert(self, text: &str) -> Self {
        if text.is_empty() { self } else { self.status(StatusCode::FORBIDDEN).callout(Tone::Danger, text) }
    }

    pub(crate) fn form(self, form: impl Into<Option<Form>>) -> Self {
        let Some(form) = form.into() else { return self };
        let script = if form.needs_script() { PASSKEY_SCRIPT } else { self.script };
        Self { script, ..self }.markup(form.render())
    }

    /// Submits the form automatically.
    pub(crate) fn at_once(self) -> Self {
        self.script("document.forms[0].submit()")
    }

    pub(crate) fn script(self, script: &'static str) -> Self {
        Self { script, ..self }
    }

    pub(crate) fn done(self) -> Answer {
        let Self { tenant, branding, theme, status, title, outcome, body, script } = self;
        let has_times = body.iter().any(|part| part.0.contains("<time "));
        let script = [if has_times { include_str!("local_times.js") } else { "" }, script].concat();
        let mut policy = POLICY.to_owned();
        if !script.is_empty() {
            let _ = write!(policy, "; script-src 'sha256-{}'", STANDARD.encode(Sha256::digest(&script)));
        }
        let asset = |name: &str, version: &str| format!("/t/{tenant}/assets/{name}?v={version}");
        let logo_url = branding.logo_version.as_ref().map(|version| asset("logo", version));
        let content = html! { @for part in body { (part) } };
        let text = html! {
            (DOCTYPE)
            html lang="en" data-theme=[theme] {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (title) }
                    link rel="stylesheet" href=(asset("page.css", &branding.styles_version()));
                    @if let Some(url) = &logo_url { link rel="icon" href=(url); }
                }
                body {
                    (Standalone { name: &branding.name, logo_url: logo_url.as_deref(), title: &title, outcome, content })
                    @if !script.is_empty() { script { (PreEscaped(&script)) } }
                }
            }
        };
        let headers = [
            (CONTENT_TYPE, "text/html; charset=utf-8"),
            (CACHE_CONTROL, "no-store"),
            (CONTENT_SECURITY_POLICY, &policy),
            (REFERRER_POLICY, "no-referrer"),
            (X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (X_FRAME_OPTIONS, "DENY"),
        ];
        (status, headers, text.into_string()).into_response()
    }
}
