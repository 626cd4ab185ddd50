//! The port through which a schedule has its report produced.

use std::pin::Pin;

use only1mcp_domain::model::Schedule;

pub type ReportAnswer<'a, T> = Pin<Box<dyn Future<Output = Result<T, ReportFailure>> + Send + 'a>>;

/// The time that a report covers. The end is exclusive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Period {
    pub from_ms: u64,
    pub to_ms: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReportFile {
    pub name: String,
    pub media_type: &'static str,
    pub content: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReportFailure {
    /// For administrators, without secrets.
    pub message: String,
    /// Whether no change of configuration can make the run succeed. It is then skipped, so that later runs go on.
    pub is_permanent: bool,
}

impl ReportFailure {
    pub fn retryable(message: impl ToString) -> Self {
        Self { message: message.to_string(), is_permanent: false }
    }

    pub fn permanent(message: impl ToString) -> Self {
        Self { message: message.to_string(), is_permanent: true }
    }
}

/// Takes the files of a report one by one, so that a large report is never in memory as a whole.
pub trait FileReceiver: Send {
    /// Errors: nobody wants the rest of the report.
    fn receive(&mut self, file: ReportFile) -> ReportAnswer<'_, ()>;
}

pub trait ReportPort: Send + Sync + 'static {
    /// Produces the report with the permissions that the schedule's principal has now. Returns a plain-text summary for
    /// mail and chat.
    fn run<'a>(
        &'a self,
        schedule: &'a Schedule,
        period: Period,
        files: &'a mut dyn FileReceiver,
    ) -> ReportAnswer<'a, String>;
}
