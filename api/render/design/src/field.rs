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
    is_marked: bool,
    is_masked: bool,
    is_sensitive: bool,
    kept: Markup,
    is_label_hidden: bool,
    has_seconds: bool,
    companion: Markup,
}

impl Field {
    pub fn text(name: &str, label: &str) -> Self {
        Self::input("text", name, label)
    }

    /// An `input` of another type, such as `search`, `password`, `number`, `date` or `datetime-local`.
    pub fn input(kind: &'static str, name: &str, label: &str) -> Self {
        Self::new(Control::Input(kind), name, label)
    }

    /// A masked text area, because a password field would replace the line breaks of a pasted key.
    pub fn new_secret(name: &str, label: &str) -> Self {
        Self { is_masked: true, ..Self::text_area(name, label, 1).sensitive() }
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
            is_marked: false,
            is_masked: false,
            is_sensitive: false,
            kept: Markup::default(),
            is_label_hidden: false,
            has_seconds: false,
            companion: Markup::default(),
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
        Self { is_required: true, is_marked: true, ..self }
    }

    /// Like [`Field::required`], but the browser submits the form without a value.
    pub fn mark_required(self, is_marked: bool) -> Self {
        Self { is_marked, ..self }
    }

    /// For text that may contain secrets. It is in no draft, and no spell checker gets it.
    pub fn sensitive(self) -> Self {
        Self { is_sensitive: true, ..self }
    }

    /// Adds the controls that hold a secret from an earlier submission, unless `kept` is empty.
    pub fn kept(self, kept: Markup) -> Self {
        Self { kept, ..self }
    }

    /// For YAML, SQL or ids: monospaced, and without a spell check.
    pub fn code(self) -> Self {
        Self { is_code: true, ..self }
    }

    /// Adds a hidden field that is sent with this one.
    pub fn with_hidden(self, name: &str, value: &str) -> Self {
        Self { companion: html! { input type="hidden" name=(name) value=(value); }, ..self }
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
        let Self { name, value, .. } = self;
        let is_kept = !self.kept.0.is_empty();
        let placeholder = if is_kept { Some("Entered") } else { self.placeholder.as_deref() };
        let marked = (self.is_marked && !self.is_required).then_some("true");
        let invalid = (!self.error.is_empty()).then_some("true");
        let spellcheck = (self.is_code || self.is_sensitive).then_some("false");
        let list = (!self.suggestions.is_empty()).then(|| format!("{name}-suggestions"));
        html! {
            @match &self.control {
                Control::Input(kind) => {
                    input.mono[self.is_code] type=(kind) name=(name) value=(value) placeholder=[placeholder]
                        autocomplete="off" aria-required=[marked] data-sensitive[self.is_sensitive]
                        spellcheck=[spellcheck] list=[&list] aria-invalid=[invalid]
                        step=[self.has_seconds.then_some("1")] required[self.is_required] readonly[self.is_read_only]
                        autofocus[self.has_focus];
                    @if let Some(id) = &list { datalist id=(id) { @for value in &self.suggestions { option value=(value) {} } } }
                },
                // HTML drops a line break that follows the start tag, so the value's own first one survives.
                Control::TextArea(rows) => textarea.mono[self.is_code].masked[self.is_masked] name=(name) rows=(rows)
                    placeholder=[placeholder] autocomplete="off" autocapitalize=[spellcheck.map(|_| "off")]
                    autocorrect=[spellcheck.map(|_| "off")] aria-required=[marked] data-sensitive[self.is_sensitive]
                    spellcheck=[spellcheck] aria-invalid=[invalid] required[self.is_required && !is_kept]
                    readonly[self.is_read_only] autofocus[self.has_focus] { "\n" (value) },
                Control::Select(options) => select name=(name) aria-required=[marked] aria-invalid=[invalid] required[self.is_required]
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
                label {
                    span.field-label.visually-hidden[self.is_label_hidden] {
                        (self.label) @if self.is_marked && !self.is_read_only { span.required-mark aria-hidden="true" {} }
                    }
                    (self.control())
                }
                (self.kept)
                @if !self.hint.0.is_empty() { p.field-hint { (self.hint) } }
                @if !self.error.is_empty() { p.field-error role="alert" { (self.error) } }
                (self.companion)
            }
        }
    }
}
