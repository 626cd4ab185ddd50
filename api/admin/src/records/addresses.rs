//! Hides the secrets in URLs and in the arguments of commands from all readers, and keeps them when a record is written back.

use only1mcp_domain::redact::REDACTED;
use only1mcp_inspection::Redactor;
use only1mcp_proto::{admin as pb, model as m};

use crate::error::AdminError;

/// A message with URLs or arguments.
pub(crate) trait Addresses {
    fn addresses(&mut self) -> Vec<&mut String>;

    /// Replaces each secret by what `shown` makes of it.
    fn hide_secrets_as(&mut self, shown: impl Fn(&str) -> String) {
        let all = self.addresses();
        let secrets = Redactor::of_addresses(&all.iter().map(|text| (*text).clone()).collect::<Vec<_>>());
        for text in all {
            for (range, _) in secrets.find(text.as_bytes()).into_iter().rev() {
                let replacement = shown(text.get(range.clone()).unwrap_or_default());
                text.replace_range(range, &replacement);
            }
        }
    }

    fn hide_secrets(&mut self) {
        self.hide_secrets_as(|_| REDACTED.to_owned());
    }

    /// Takes what is redacted from `stored`. Errors: it was edited, so its secrets could be sent somewhere else.
    fn restore_secrets(&mut self, field: &str, stored: Option<Self>) -> Result<(), AdminError>
    where
        Self: Clone,
    {
        let mut own = self.addresses();
        own.retain(|text| text.contains(REDACTED));
        if own.is_empty() {
            return Ok(());
        }
        let problem = "has a URL or an argument with [redacted], but it or its destination has changed. Give all of them whole";
        let mut stored = stored.ok_or_else(|| AdminError::invalid(field, problem))?;
        let mut shown = stored.clone();
        shown.hide_secrets();
        let mut pairs: Vec<_> = shown.addresses().into_iter().zip(stored.addresses()).collect();
        pairs.retain(|(shown, _)| shown.contains(REDACTED));
        if !own.iter().eq(pairs.iter().map(|(shown, _)| shown)) {
            return Err(AdminError::invalid(field, problem));
        }
        own.into_iter().zip(pairs).for_each(|(text, (_, whole))| std::mem::swap(text, whole));
        Ok(())
    }
}

impl Addresses for m::Upstream {
    fn addresses(&mut self) -> Vec<&mut String> {
        let mut all = match self.transport.as_mut().and_then(|transport| transport.kind.as_mut()) {
            Some(m::transport::Kind::Http(http)) => vec![&mut http.url],
            Some(m::transport::Kind::Stdio(stdio)) => stdio.args.iter_mut().collect(),
            None => Vec::new(),
        };
        all.extend(&mut self.replicas);
        all.extend(Some(&mut self.openapi).filter(|document| document.starts_with("http")));
        all
    }
}

impl Addresses for pb::Webhook {
    fn addresses(&mut self) -> Vec<&mut String> {
        vec![&mut self.url]
    }
}

impl Addresses for m::PlainRecord {
    fn addresses(&mut self) -> Vec<&mut String> {
        match &mut self.kind {
            Some(m::plain_record::Kind::Sink(sink)) => vec![&mut sink.url],
            Some(m::plain_record::Kind::Checker(checker)) => vec![&mut checker.url],
            _ => Vec::new(),
        }
    }
}
