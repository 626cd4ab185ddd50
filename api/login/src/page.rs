//! Builds the HTML pages: small, in the tenant's color, without external resources, and readable without styles.
//! `maud` escapes all text. Only passkeys need a script.

use std::fmt::Write as _;

use axum::response::IntoResponse as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::StatusCode;
use http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use only1mcp_domain::time::TimestampMs;
use only1mcp_factors::PASSKEY_SCRIPT;
use sha2::{Digest as _, Sha256};

use crate::answer::Answer;
use crate::site::Site;

const STYLE: &str = include_str!("page.css");
const COLOUR: &str = "#1f5fbf";

/// Black or white, whichever is easier to read on the color. Source: WCAG 2, "relative luminance".
fn contrast_color(colour: &str) -> &'static str {
    let [_, red, green, blue] =
        u32::from_str_radix(colour.trim_start_matches('#'), 16).unwrap_or(0).to_be_bytes();
    let light = |part: u8| ((f64::from(part) / 255.0 + 0.055) / 1.055).powf(2.4);
    if 0.2126 * light(red) + 0.7152 * light(green) + 0.0722 * light(blue) > 0.179 { "#000" } else { "#fff" }
}

pub(crate) fn time_text(at: TimestampMs) -> String {
    let time = i64::try_from(at.0).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    time.map(|time| time.strftime("%Y-%m-%d %H:%M UTC").to_string()).unwrap_or_default()
}

/// What is typed into a field, so that browsers and password managers can help.
#[derive(Clone, Copy)]
pub(crate) enum Input {
    Name,
    Password,
    NewPassword,
    Digits,
    BackupCode,
    Phone,
    Key,
}

#[derive(Clone)]
pub(crate) struct Form {
    action: String,
    /// The ceremony and its options.
    passkey: Option<(&'static str, String)>,
    inside: Vec<Markup>,
}

impl Form {
    pub(crate) fn to(action: &str) -> Self {
        Self { action: action.to_owned(), passkey: None, inside: Vec::new() }
    }

    fn add(mut self, markup: Markup) -> Self {
        self.inside.push(markup);
        self
    }

    pub(crate) fn hidden(self, name: &str, value: &str) -> Self {
        self.add(html! { input type="hidden" name=(name) value=(value); })
    }

    pub(crate) fn field(self, label: &str, input: Input) -> Self {
        let input = match input {
            Input::Name => {
                html! { input name="name" autocomplete="username" autocapitalize="none" autofocus required; }
            }
            Input::Password => {
                html! { input name="password" type="password" autocomplete="current-password" required; }
            }
            Input::NewPassword => {
                html! { input name="password" type="password" autocomplete="new-password" required; }
            }
            Input::Digits => {
                html! { input name="code" inputmode="numeric" autocomplete="one-time-code" autofocus required; }
            }
            Input::BackupCode => {
                html! { input name="code" autocomplete="off" autocapitalize="none" required; }
            }
            Input::Key => html! { input name="key" type="password" autocomplete="off" required; },
            Input::Phone => html! { input name="phone" type="tel" autocomplete="tel" required; },
        };
        self.add(html! { label { (label) (input) } })
    }

    pub(crate) fn button(self, text: &str) -> Self {
        self.add(html! { button { (text) } })
    }

    /// A button of a form that has several. It sends `name` with its value.
    pub(crate) fn button_for(self, (name, value): (&str, &str), text: &str, class: &str) -> Self {
        self.add(html! { button name=(name) value=(value) class=(class) { (text) } })
    }

    /// A field in which the return key presses no button.
    pub(crate) fn lines(self, name: &str, label: &str) -> Self {
        self.add(html! { label { (label) textarea name=(name) required {} } })
    }

    /// Values and their texts. The first is chosen.
    pub(crate) fn choice(self, name: &str, label: &str, options: &[(String, String)]) -> Self {
        self.add(html! {
            label { (label) select name=(name) { @for (value, text) in options { option value=(value) { (text) } } } }
        })
    }

    /// A secondary button.
    pub(crate) fn plain_button(self, text: &str) -> Self {
        self.add(html! { button.plain { (text) } })
    }

    /// Makes the browser `create` or `get` a passkey first, and submit the result as `answer`.
    pub(crate) fn passkey(self, ceremony: &'static str, options: &str) -> Self {
        let form = Self { passkey: Some((ceremony, options.to_owned())), ..self };
        form.hidden("answer", "").add(html! { p role="alert" {} })
    }
}

pub(crate) struct Page<'s> {
    site: &'s Site,
    status: StatusCode,
    title: String,
    body: Vec<Markup>,
    script: &'static str,
}

impl Site {
    pub(crate) fn page(&self, title: &str) -> Page<'_> {
        Page { site: self, status: StatusCode::OK, title: title.to_owned(), body: Vec::new(), script: "" }
    }

    /// An error page that says why the login failed and what to do.
    pub(crate) fn problem(&self, status: StatusCode, what: &str) -> Answer {
        Page { status, ..self.page("You are not logged in") }.text(what).done()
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

impl Page<'_> {
    pub(crate) fn markup(mut self, markup: Markup) -> Self {
        self.body.push(markup);
        self
    }

    pub(crate) fn heading(self, text: &str) -> Self {
        self.markup(html! { h2 { (text) } })
    }

    pub(crate) fn text(self, text: &str) -> Self {
        self.markup(html! { p { (text) } })
    }

    /// A text to copy.
    pub(crate) fn code(self, text: &str) -> Self {
        self.markup(html! { p { code { (text) } } })
    }

    /// A text whose lines and spaces count.
    pub(crate) fn block(self, text: &str) -> Self {
        self.markup(html! { pre { (text) } })
    }

    /// Names and values. Those without a value are left out.
    pub(crate) fn facts(self, facts: &[(&'static str, String)]) -> Self {
        let known = facts.iter().filter(|(_, value)| !value.is_empty());
        self.markup(html! { dl { @for (name, value) in known { dt { (name) } dd { (value) } } } })
    }

    pub(crate) fn status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// What was wrong with the last attempt; nothing if it is empty.
    pub(crate) fn alert(self, text: &str) -> Self {
        if text.is_empty() {
            return self;
        }
        Self { status: StatusCode::FORBIDDEN, ..self }.markup(html! { p role="alert" { (text) } })
    }

    pub(crate) fn form(self, form: impl Into<Option<Form>>) -> Self {
        let Some(Form { action, passkey, inside }) = form.into() else { return self };
        let script = if passkey.is_some() { PASSKEY_SCRIPT } else { self.script };
        let (ceremony, options) = passkey.unzip();
        Self { script, ..self }.markup(html! {
            form method="post" action=(action) data-passkey=[ceremony] data-options=[options] {
                @for part in inside { (part) }
            }
        })
    }

    /// Submits the form automatically.
    pub(crate) fn at_once(self) -> Self {
        Self { script: "document.forms[0].submit()", ..self }
    }

    pub(crate) fn done(self) -> Answer {
        let Self { site, status, title, body, script } = self;
        let colour = site.state.login_policy(&site.tenant.id).map(|policy| &*policy.colour);
        let colour = colour.filter(|colour| !colour.is_empty()).unwrap_or(COLOUR);
        let mut allowed =
            "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'"
                .to_owned();
        if !script.is_empty() {
            let _ = write!(allowed, "; script-src 'sha256-{}'", STANDARD.encode(Sha256::digest(script)));
        }
        let text = html! {
            (DOCTYPE)
            html lang="en" {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                title { (title) }
                style { ":root{--colour:" (colour) ";--on-colour:" (contrast_color(colour)) "}" (PreEscaped(STYLE)) }
                header { (site.name()) }
                main { h1 { (title) } @for part in body { (part) } }
                @if !script.is_empty() { script { (PreEscaped(script)) } }
            }
        };
        let headers = [
            (CONTENT_TYPE, "text/html; charset=utf-8"),
            (CACHE_CONTROL, "no-store"),
            (CONTENT_SECURITY_POLICY, &allowed),
            (REFERRER_POLICY, "no-referrer"),
            (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ];
        (status, headers, text.into_string()).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_break_out_of_a_page() {
        let field = Form::to("").hidden("name", "<script>\"&é").inside.remove(0).into_string();
        assert_eq!(field, r#"<input type="hidden" name="name" value="&lt;script&gt;&quot;&amp;é">"#);
    }

    #[test]
    fn buttons_are_readable_in_any_colour() {
        assert_eq!(
            ["#ffcc00", "#00ff00", COLOUR, "#000000"].map(contrast_color),
            ["#000", "#000", "#fff", "#fff"]
        );
    }
}
