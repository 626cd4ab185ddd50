//! The interface between the cluster and the crates above it: results and errors of proposals, reads and membership
//! changes, notifications of applied entries, and the inputs and results of enforcement.
//!
//! It contains data types, the ports for personal data, sinks and statements, the executor for slow work, the supervisor
//! of tasks, and the scheduler of derived data. It depends on neither consensus, enforcement nor the gateway, which implement them.

mod background;
mod caller;
mod calls;
pub mod derived;
mod files;
mod model_demand;
mod notes;
mod personal;
mod proposals;
mod reads;
mod recordings;
mod reports;
mod secrets;
mod sessions;
mod sinks;
mod statements;
mod supervisor;
mod tasks;
mod upstream_binding;
mod upstream_tokens;
mod watchdog;

pub use background::Background;
pub use caller::{CallFacts, CallerInfo, Identity};
pub use calls::{NodeRecall, Recalled, Receipt, Refused, ReportedUsage};
pub use files::{ChunkedFile, SegmentPayloads, TotalsPort};
pub use model_demand::{HeldLimits, ModelDemand, Remainder, ToolLoop};
pub use notes::{AppliedNote, BatchNote};
pub use personal::{Encrypting, NoEncryption, NotEncrypted, Opened, PersonalPort, WrappedGenerationKey};
pub use proposals::{Committed, MembershipError, OnSync, ProposeError};
pub use reads::{AuditReadError, ReadError, RetentionDue, Scrub, View};
pub use recordings::{RecordedText, RecordingSearch, RecordingsPort};
pub use reports::{FileReceiver, Period, ReportAnswer, ReportFailure, ReportFile, ReportPort};
pub use secrets::{SecretReport, SecretState, SecretStatus, SecretsPort};
pub use sessions::{DEFAULT_SESSIONS_MAX, DEFAULT_SESSIONS_PER_PRINCIPAL_MAX};
pub use sinks::{Firing, Lag, Reconciled, Replayed, Resend, SinkAnswer, SinksPort};
pub use statements::{
    ClosedStatements, StatementAnswer, StatementDocument, StatementFailure, StatementFormat, StatementsPort,
};
pub use supervisor::{Supervised, Supervisor, TaskHealth, TaskOutput};
pub use tasks::Tasks;
pub use upstream_binding::UpstreamBinding;
pub use upstream_tokens::{Challenge, NoToken, TokenRequest};
pub use watchdog::{Watchdog, idle, watched};
