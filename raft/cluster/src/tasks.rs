//! A group of supervised tasks that end together.

use tokio::task::{AbortHandle, JoinSet};

use crate::supervisor::{Supervisor, TaskOutput};

/// Spawns supervised tasks on the current runtime, and aborts them when it is dropped.
#[derive(Debug, Default)]
pub struct Tasks {
    supervisor: Supervisor,
    set: JoinSet<Result<(), String>>,
}

impl Tasks {
    pub fn new(supervisor: &Supervisor) -> Self {
        Self { supervisor: supervisor.clone(), set: JoinSet::new() }
    }

    /// Spawns an endless task; see [`Supervisor::restarting`].
    pub fn restarting<I: Clone + Send + 'static, F: Future<Output = ()> + Send + 'static>(
        &mut self,
        name: &'static str,
        input: I,
        run: impl Fn(I) -> F + Send + 'static,
    ) {
        self.set.spawn(self.supervisor.restarting(name, input, run));
    }

    /// Spawns a task that may finish; see [`Supervisor::until_done`].
    pub fn until_done<I: Clone + Send + 'static, F: Future<Output = ()> + Send + 'static>(
        &mut self,
        name: &'static str,
        input: I,
        run: impl Fn(I) -> F + Send + 'static,
    ) -> AbortHandle {
        self.set.spawn(self.supervisor.until_done(name, input, run))
    }

    /// Spawns a task without which the node fails; see [`Supervisor::essential`].
    pub fn essential<T: TaskOutput + 'static>(
        &mut self,
        name: &'static str,
        task: impl Future<Output = T> + Send + 'static,
    ) {
        self.set.spawn(self.supervisor.essential(name, task));
    }

    /// Returns the result of the next task that ends; `None` if none is left.
    pub async fn next_ended(&mut self) -> Option<Result<(), String>> {
        Some(self.set.join_next().await?.unwrap_or_else(|aborted| Err(aborted.to_string())))
    }

    /// Frees the tasks that have finished or were aborted.
    pub fn reap(&mut self) {
        while self.set.try_join_next().is_some() {}
    }

    /// Aborts all tasks, and waits until they have ended.
    pub async fn shutdown(&mut self) {
        self.set.shutdown().await;
    }
}
