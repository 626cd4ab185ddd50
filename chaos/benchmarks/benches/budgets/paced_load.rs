//! Load at a fixed rate from many users. Like people, they call on time whether or not earlier calls have been answered.

use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::task::JoinSet;

use crate::common::Latencies;
use crate::common::load::{Client, Target};

pub struct Sample {
    /// Of the answered calls, from when each was due.
    pub latencies: Latencies,
    pub failed: usize,
    pub lasted: Duration,
}

/// Makes one call for each user.
pub async fn run(users: &[Target], per_second: u32) -> Sample {
    let (began, mut calls) = (Instant::now(), JoinSet::new());
    // Used in turn, so that the node closes none for being idle.
    let idle = Arc::new(Mutex::new(HashMap::<SocketAddr, VecDeque<Client>>::new()));
    for (number, user) in (0..).zip(users.iter().cloned()) {
        let (due, idle) = (began + Duration::from_secs(number) / per_second, idle.clone());
        tokio::time::sleep_until(due.into()).await;
        calls.spawn(async move {
            let open = idle.lock().get_mut(&user.address).and_then(VecDeque::pop_front);
            let mut client = match open {
                Some(client) => client,
                None => Client::connect(user.clone()).await,
            };
            client.act_as(&user);
            client.call().await?;
            idle.lock().entry(user.address).or_default().push_back(client);
            Ok::<_, String>(due.elapsed())
        });
    }
    let results = calls.join_all().await;
    let mut sample = Sample { latencies: Latencies::default(), failed: 0, lasted: began.elapsed() };
    for result in results {
        match result {
            Ok(took) => sample.latencies.add(took),
            Err(why) => {
                eprintln!("a call failed: {why}");
                sample.failed += 1;
            }
        }
    }
    sample
}
