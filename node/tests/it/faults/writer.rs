//! An operator who keeps writing during faults, on each node in turn, and remembers the acknowledged writes. A write
//! without an acknowledgement may have happened or not.

use std::cell::Cell;
use std::rc::Rc;

use tokio::task::JoinHandle;
use tokio::time::{Duration, sleep, timeout};

use crate::faults::world::{TENANT, World};

/// A pause after each write, which leaves CPU time to the nodes.
const PAUSE: Duration = Duration::from_millis(250);
/// The timeout of a command.
const TIMEOUT: Duration = Duration::from_secs(8);

pub struct Writer {
    stop: Rc<Cell<bool>>,
    task: JoinHandle<()>,
}

impl Writer {
    pub fn start(world: &World) -> Self {
        let stop = Rc::new(Cell::new(false));
        let (operator, written, stopped) = (world.operator(), world.written.clone(), stop.clone());
        let (first, nodes) = (written.borrow().len(), world.size());
        let task = tokio::task::spawn_local(async move {
            let mut number = 0;
            while !stopped.get() {
                number += 1;
                let name = format!("writer-{first}-{number}");
                let create = ["principal", "create", &name, "--tenant", TENANT, "--kind", "service"];
                let done = timeout(TIMEOUT, operator.try_ctl(number % nodes + 1, &create)).await;
                if let Ok(Ok(_)) = done {
                    written.borrow_mut().push(name);
                }
                sleep(PAUSE).await;
            }
        });
        Self { stop, task }
    }

    pub async fn end(self) {
        self.stop.set(true);
        self.task.await.unwrap();
    }
}
