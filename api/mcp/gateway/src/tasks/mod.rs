//! Tasks of both eras. The upstream keeps a task. Its id for the client is sealed and says whose it is and where, so any node
//! can ask for it. The call that creates it is admitted and charged; each later request needs the same right, and costs nothing.

mod ids;
mod requests;

pub(crate) use ids::{SessionTasks, Task};
pub(crate) use requests::{TaskRequest, unknown_task};
