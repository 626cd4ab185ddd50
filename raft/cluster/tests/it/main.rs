//! Supervision of tasks, on a paused clock.

#![allow(clippy::panic, reason = "the tasks under test have to die")]

mod derived;

use std::future::pending;
use std::sync::Arc;
use std::task::{Context, Waker};

use only1mcp_cluster::{Background, Supervisor, Tasks, Watchdog, idle, watched};
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::{Duration, Instant, sleep, timeout};

const HOUR: Duration = Duration::from_secs(3_600);

fn bug() {
    panic!("a bug");
}

#[tokio::test(start_paused = true)]
async fn task_that_keeps_dying_is_restarted_with_backoff_and_one_alarm() {
    let (supervisor, began) = (Supervisor::default(), Instant::now());
    let ((alarm, mut alarms), (started, mut starts)) = (unbounded_channel(), unbounded_channel());
    supervisor.on_restart(move |text| alarm.send(text).unwrap());
    let mut tasks = Tasks::new(&supervisor);
    tasks.restarting("signing", started, move |started| async move {
        started.send(began.elapsed().as_secs()).unwrap();
        bug();
    });
    for second in [0, 1, 3, 7, 15, 31, 63, 123, 183] {
        assert_eq!(starts.recv().await, Some(second));
    }
    assert_eq!(alarms.try_recv().unwrap(), "the background task signing died and is restarted");
    assert!(alarms.is_empty() && supervisor.health()["signing"].is_failing());
    drop(tasks);
    assert!(timeout(HOUR, supervisor.failed()).await.is_err());
    let health = supervisor.health()["signing"];
    assert_eq!((health.restarts, health.is_failing()), (9, false));
}

#[tokio::test(start_paused = true)]
async fn only_an_endless_task_is_restarted_when_it_returns() {
    let supervisor = Supervisor::default();
    let mut tasks = Tasks::new(&supervisor);
    supervisor.inject_panic("finite");
    tasks.restarting("endless", (), |()| async {});
    tasks.until_done("finite", (), |()| async {});
    sleep(HOUR).await;
    assert!(supervisor.health()["endless"].restarts > 1);
    assert_eq!(supervisor.health()["finite"].restarts, 1);
}

#[tokio::test]
async fn essential_work_fails_the_node_by_name() {
    let [panics, returns, errs, blocking]: [Supervisor; 4] = Default::default();
    panics.essential("a", async { bug() }).await.unwrap_err();
    assert_eq!(panics.failed().await, "the task a ended: it panicked: a bug");
    returns.essential("b", async {}).await.unwrap();
    assert_eq!(returns.failed().await, "the task b ended: it returned");
    errs.essential("c", async { Err::<(), _>("no disk".to_owned()) }).await.unwrap_err();
    assert_eq!(errs.failed().await, "the task c ended: no disk");
    Background::on(tokio::runtime::Handle::current()).with_supervisor(blocking.clone()).start(bug);
    assert_eq!(blocking.failed().await, "the task cleanup ended: it panicked: a bug");
}

#[tokio::test(start_paused = true)]
async fn shutdown_is_no_failure_and_frees_the_input() {
    let (supervisor, input) = (Supervisor::default(), Arc::new(()));
    let mut tasks = Tasks::new(&supervisor);
    tasks.essential("port", pending::<()>());
    tasks.restarting("ends_with_its_node", input.clone(), |_| async {});
    sleep(Duration::from_millis(100)).await;
    tasks.shutdown().await;
    assert!(timeout(HOUR, supervisor.failed()).await.is_err());
    assert_eq!((supervisor.health()["ends_with_its_node"].restarts, Arc::strong_count(&input)), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn only_tasks_without_progress_hang() {
    async fn long_work() {
        loop {
            sleep(Duration::from_mins(14)).await;
        }
    }
    let supervisor = Supervisor::default();
    let (mut tasks, watchdog) = (Tasks::new(&supervisor), supervisor.watchdog());
    tasks.essential("watchdog", watchdog.clone().run(Watchdog::SAMPLE_PERIOD));
    tasks.essential("port", pending::<()>());
    tasks.restarting("waits", (), |()| idle(pending()));
    tasks.restarting("works", (), |()| long_work());
    tasks.restarting("recovers", (), |()| async {
        idle(sleep(Duration::from_secs(1))).await;
        sleep(HOUR).await;
        long_work().await;
    });
    let branch = tasks.until_done("branch", (), |()| async {
        tokio::join!(watched(long_work()), watched(pending::<()>()));
    });
    sleep(Duration::from_secs(14 * 60 - 1)).await;
    assert!(watchdog.hung().is_empty());
    sleep(Duration::from_mins(2)).await;
    assert_eq!(Vec::from_iter(watchdog.hung()), ["branch", "recovers"]);
    branch.abort();
    sleep(HOUR).await;
    assert!(watchdog.hung().is_empty());
}

#[tokio::test(start_paused = true)]
async fn task_that_blocks_a_thread_hangs_but_not_those_that_wait_for_one() {
    let supervisor = Supervisor::default();
    let context = || Context::from_waker(Waker::noop());
    let mut starved = supervisor.restarting("starved", (), |()| sleep(Duration::from_secs(1)));
    assert!(starved.as_mut().poll(&mut context()).is_pending());
    let (sender, receiver) = std::sync::mpsc::sync_channel(0);
    let mut blocks = supervisor.essential("blocks", async move { while receiver.recv().is_ok() {} });
    let thread = std::thread::spawn(move || blocks.as_mut().poll(&mut context()).is_ready());
    sender.send(()).unwrap();
    timeout(HOUR, supervisor.watchdog().clone().run(Watchdog::SAMPLE_PERIOD)).await.unwrap_err();
    assert_eq!(Vec::from_iter(supervisor.watchdog().hung()), ["blocks"]);
    drop(sender);
    assert!(thread.join().unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn background_maps_on_other_threads_and_keeps_the_order() {
    let (background, own) = (Background::on(tokio::runtime::Handle::current()), std::thread::current().id());
    for count in [0, 1, 7, 8, 9, 1_000] {
        let mapped =
            background.map(Vec::from_iter(0..count), 4, |number| (number, std::thread::current().id())).await;
        assert!(mapped.iter().map(|(number, _)| *number).eq(0..count));
        assert!(mapped.iter().all(|(_, thread)| *thread != own));
    }
}
