//! The forms of the login pages.

use maud::{Markup, Render, html};

/// What is typed into a field, so that browsers and password managers can help.
#[derive(Clone, Copy)]
pub(crate) enum Input {
    Name,
    Password,
    NewPassword,
    Digits,
    BackupCode,
    UserCode,
    Phone,
    Key,
    UpstreamKey,
}

impl Input {
    fn hint(self) -> Option<&'static str> {
        match self {
            Self::NewPassword => Some("At least 12 characters."),
            Self::Phone => Some("With the country code, as in +1 202 555 0100."),
            Self::Key => Some("Use your own key, never one that someone sent you."),
            Self::UpstreamKey => Some("It is used only for your own requests, and is not shown again."),
            Self::Name | Self::Password | Self::Digits | Self::BackupCode | Self::UserCode => None,
        }
    }
}

impl Render for Input {
    fn render(&self) -> Markup {
        match self {
            Self::Name => {
                html! { input name="name" autocomplete="username" autocapitalize="none" autofocus required; }
            }
            Self::Password => {
                html! { input name="password" type="password" autocomplete="current-password" required; }
            }
            Self::NewPassword => {
                html! { input name="password" type="password" autocomplete="new-password" required; }
            }
            Self::Digits => {
                html! { input name="code" inputmode="numeric" autocomplete="one-time-code" autofocus required; }
            }
            Self::BackupCode => {
                html! { input name="code" autocomplete="off" autocapitalize="none" required; }
            }
            Self::UserCode => {
                html! { input name="user_code" autocomplete="off" autocapitalize="characters" autofocus required; }
            }
            Self::Key => html! { input name="key" type="password" autocomplete="off" required; },
            Self::UpstreamKey => {
                html! { input name="upstream_key" type="password" autocomplete="off" autofocus required; }
            }
            Self::Phone => html! { input name="phone" type="tel" autocomplete="tel" required; },
        }
    }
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

    pub(crate) fn add(mut self, markup: Markup) -> Self {
        self.inside.push(markup);
        self
    }

    fn labeled(self, label: &str, control: impl Render, hint: Option<&str>) -> Self {
        self.add(html! {
            div.field {
                label { span.field-label { (label) } (control) }
                @if let Some(hint) = hint { p.field-hint { (hint) } }
            }
        })
    }

    pub(crate) fn hidden(self, name: &str, value: &str) -> Self {
        self.add(html! { input type="hidden" name=(name) value=(value); })
    }

    pub(crate) fn field(self, label: &str, input: Input) -> Self {
        self.labeled(label, input, input.hint())
    }

    /// The primary button.
    pub(crate) fn button(self, text: &str) -> Self {
        self.add(html! { button.button.primary { (text) } })
    }

    /// A secondary button.
    pub(crate) fn plain_button(self, text: &str) -> Self {
        self.add(html! { button.button { (text) } })
    }

    /// A primary or a secondary button.
    pub(crate) fn button_of_rank(self, text: &str, is_primary: bool) -> Self {
        self.add(html! { button.button.primary[is_primary] { (text) } })
    }

    /// The button of a row. Screen readers name it by `action` and `object`.
    pub(crate) fn row_button(self, action: &str, object: &str) -> Self {
        self.add(html! { button.button.small aria-label={ (action) " " (object) } { (action) } })
    }

    /// Makes the browser `create` or `get` a passkey first, and submit the result as `answer`.
    pub(crate) fn passkey(self, ceremony: &'static str, options: &str) -> Self {
        let form = Self { passkey: Some((ceremony, options.to_owned())), ..self };
        form.hidden("answer", "").add(html! { p.field-error role="alert" {} })
    }

    pub(crate) fn needs_script(&self) -> bool {
        self.passkey.is_some()
    }
}

impl Render for Form {
    fn render(&self) -> Markup {
        let (ceremony, options) =
            self.passkey.as_ref().map(|(ceremony, options)| (ceremony, options)).unzip();
        html! {
            form method="post" action=(self.action) data-passkey=[ceremony] data-options=[options] {
                @for part in &self.inside { (part) }
            }
        }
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
}
