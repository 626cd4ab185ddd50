//! What the id of a task holds. It is encrypted, and says whose task it is and where, so any node can ask for it.

mod change_note;
mod ids;
mod parked;

pub use change_note::ChangeNote;
pub(crate) use ids::SessionTasks;
pub use ids::Task;
pub use parked::ParkedTask;
