//! A form control with its label, hint and error.

use maud::{Markup, Render, html};

enum Control {
    /// With its `type`.
    Input(&'static str),
    /// With its number of rows.
    TextArea(usize),
    /// With values and their texts.
    Select(Vec<(String, String)>),
    Checkbox,
}

/// A form field. The label wraps the control, so the same name can occur in several forms of a page.
pub struct Field {
    control: Control,
    name: String,
    label: String,
    value: String,
    placeholder: Option<String>,
    hint: Markup,
    error: String,
    suggestions: Vec<String>,
    is_required: bool,
    is_code: bool,
    is_read_only: bool,
    has_focus: bool,
    is_new_secret: bool,
    is_label_hidden: bool,
    has_seconds: bool,
}

impl Field {
    pub fn text(name: &str, label: &str) -> Self {
        Self::input("text", name, label)
    }

    /// An `input` of another type, such as `search`, `password`, `number`, `date` or `datetime-local`.
    pub fn input(kind: &'static str, name: &str, label: &str) -> Self {
        Self::new(Control::Input(kind), name, label)
    }

    /// A password field that browsers do not fill with a saved login.
    pub fn new_secret(name: &str, label: &str) -> Self {
        Self { is_new_secret: true, ..Self::input("password", name, label) }
    }

    pub fn text_area(name: &str, label: &str, rows: usize) -> Self {
        Self::new(Control::TextArea(rows), name, label)
    }

    /// A choice among (value, text).
    pub fn select<V: Into<String>, T: Into<String>>(
        name: &str,
        label: &str,
        options: impl IntoIterator<Item = (V, T)>,
    ) -> Self {
        let options = options.into_iter().map(|(value, text)| (value.into(), text.into()));
        Self::new(Control::Select(options.collect()), name, label)
    }

    /// A checkbox, which submits `true` if it is checked.
    pub fn checkbox(name: &str, label: &str, is_checked: bool) -> Self {
        Self::new(Control::Checkbox, name, label).value(if is_checked { "true" } else { "" })
    }

    fn new(control: Control, name: &str, label: &str) -> Self {
        Self {
            control,
            name: name.to_owned(),
            label: label.to_owned(),
            value: String::new(),
            placeholder: None,
            hint: Markup::default(),
            error: String::new(),
            suggestions: Vec::new(),
            is_required: false,
            is_code: false,
            is_read_only: false,
            has_focus: false,
            is_new_secret: false,
            is_label_hidden: false,
            has_seconds: false,
        }
    }

    pub fn value(self, value: &str) -> Self {
        Self { value: value.to_owned(), ..self }
    }

    pub fn placeholder(self, text: &str) -> Self {
        Self { placeholder: Some(text.to_owned()), ..self }
    }

    pub fn hint(self, text: &str) -> Self {
        self.rich_hint(text.render())
    }

    /// A hint with links or code.
    pub fn rich_hint(self, hint: Markup) -> Self {
        Self { hint, ..self }
    }

    /// What is wrong with the value; empty if nothing is.
    pub fn error(self, text: &str) -> Self {
        Self { error: text.to_owned(), ..self }
    }

    /// Values that the browser offers while the user types.
    pub fn suggestions(self, values: impl IntoIterator<Item = String>) -> Self {
        Self { suggestions: values.into_iter().collect(), ..self }
    }

    pub fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// For YAML, SQL or ids: monospaced, and without a spell check.
    pub fn code(self) -> Self {
        Self { is_code: true, ..self }
    }

    /// Lets the user enter the seconds of a time.
    pub fn with_seconds(self) -> Self {
        Self { has_seconds: true, ..self }
    }

    pub fn read_only(self, is_read_only: bool) -> Self {
        Self { is_read_only, ..self }
    }

    /// Whether the control has the focus when the page opens.
    pub fn focus(self, has_focus: bool) -> Self {
        Self { has_focus, ..self }
    }

    /// For a row of a list, whose label only screen readers need.
    pub fn hide_label(self) -> Self {
        Self { is_label_hidden: true, ..self }
    }

    fn control(&self) -> Markup {
        let Self { name, value, placeholder, .. } = self;
        let invalid = (!self.error.is_empty()).then_some("true");
        let spellcheck = self.is_code.then_some("false");
        let list = (!self.suggestions.is_empty()).then(|| format!("{name}-suggestions"));
        html! {
            @match &self.control {
                Control::Input(kind) => {
                    input.mono[self.is_code] type=(kind) name=(name) value=(value) placeholder=[placeholder]
                        autocomplete=(if self.is_new_secret { "new-password" } else { "off" })
                        spellcheck=[spellcheck] list=[&list] aria-invalid=[invalid]
                        step=[self.has_seconds.then_some("1")] required[self.is_required] readonly[self.is_read_only]
                        autofocus[self.has_focus];
                    @if let Some(id) = &list { datalist id=(id) { @for value in &self.suggestions { option value=(value) {} } } }
                },
                // HTML drops a line break that follows the start tag, so the value's own first one survives.
                Control::TextArea(rows) => textarea.mono[self.is_code] name=(name) rows=(rows) placeholder=[placeholder]
                    spellcheck=[spellcheck] aria-invalid=[invalid] required[self.is_required]
                    readonly[self.is_read_only] autofocus[self.has_focus] { "\n" (value) },
                Control::Select(options) => select name=(name) aria-invalid=[invalid] required[self.is_required]
                    autofocus[self.has_focus] {
                    @for (option, text) in options { option value=(option) selected[option == value] { (text) } }
                },
                Control::Checkbox => {
                    input type="checkbox" name=(name) value="true" checked[!value.is_empty()]
                        required[self.is_required];
                },
            }
        }
    }
}

impl Render for Field {
    fn render(&self) -> Markup {
        html! {
            div.field.checkbox[matches!(self.control, Control::Checkbox)] {
                label { span.field-label.visually-hidden[self.is_label_hidden] { (self.label) } (self.control()) }
                @if !self.hint.0.is_empty() { p.field-hint { (self.hint) } }
                @if !self.error.is_empty() { p.field-error role="alert" { (self.error) } }
            }
        }
    }
}
