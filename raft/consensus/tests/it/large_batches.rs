//! A large batch is decoded and hashed on other threads, with the results of applying it in one step. INVARIANT: P3

use only1mcp_apply::Apply as _;
use only1mcp_cluster::Background;
use only1mcp_domain::activity::Batch;
use only1mcp_domain::audit::Verifier;
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{Outcome, State};

use crate::spender::completion;
use crate::world::World;

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn large_batch_has_the_chain_and_receipts_of_one_step() {
    let (mut world, node) = (World::new(2).await, NodeId(1));
    world.background = Background::on(tokio::runtime::Handle::current());
    world.form().await;
    world.join(2).await;
    let opened = world.command(1, Command::OpenIncarnation { node }, Via::Node(node)).await;
    let Outcome::IncarnationOpened { incarnation, .. } = opened else { panic!("{opened:?}") };
    for (sequence, calls) in [(1, 0..1_000), (2, 1_000..1_003), (3, 1_003..1_500)] {
        let records = calls.map(|call| completion(call, TimestampMs(world.now_ms))).collect();
        let batch = Batch { node, incarnation, sequence, digest: Digest([7; 32]), records };
        let entry = world.entry(Command::Activity(batch), Via::Node(node));
        let mut state = State::clone(&*world.agree(&[1, 2]).await);
        let (head, committed) = (state.chain, world.propose_until_known(1, entry.clone()).await);
        let expected = state.apply(committed.log_index, &entry);
        assert_eq!(committed.outcome, expected.outcome);
        assert_eq!(world.agree(&[1, 2]).await.chain, state.chain);

        let events = world.handle(2).audit_events(expected.audit[0].index, 2_000).unwrap();
        let mut verifier = Verifier::after(head).expecting_head(state.chain);
        events.iter().for_each(|event| verifier.push(event).unwrap());
        assert_eq!(verifier.finish(), Ok(state.chain));
        let Ok(Outcome::BatchApplied { records }) = committed.outcome else { panic!("it was refused") };
        let receipts = records.iter().map(|record| record.audit.unwrap());
        assert!(receipts.eq(events.iter().map(|event| (event.index, event.hash))));
    }
}
