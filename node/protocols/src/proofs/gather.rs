//! Asks several parties at once, so that one that hangs does not delay the others.

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::{Duration, Instant, sleep_until, timeout};

/// How long to wait for answers.
#[derive(Clone, Copy, Debug)]
pub struct GatherTimeouts {
    /// The timeout for each party. All are asked at the same time.
    pub each: Duration,
    /// How long to wait for the rest once there are enough answers.
    pub rest: Duration,
}

/// Returns the answers in the order of their arrival. A future that yields `None` gave no answer.
pub async fn gather<T, F: Future<Output = Option<T>>>(
    asked: impl IntoIterator<Item = F>,
    patience: GatherTimeouts,
    enough: impl Fn(&[T]) -> bool,
) -> Vec<T> {
    let asked = asked.into_iter().map(|one| timeout(patience.each, one));
    let mut asked: FuturesUnordered<_> = asked.collect();
    let mut answers = Vec::new();
    let mut until: Option<Instant> = None;
    loop {
        let over = async {
            match until {
                Some(until) => sleep_until(until).await,
                None => std::future::pending().await,
            }
        };
        let answer = tokio::select! {
            answer = asked.next() => answer,
            () = over => return answers,
        };
        let Some(answer) = answer else { return answers };
        answers.extend(answer.ok().flatten());
        if until.is_none() && enough(&answers) {
            until = Some(Instant::now() + patience.rest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATIENCE: GatherTimeouts =
        GatherTimeouts { each: Duration::from_secs(3), rest: Duration::from_secs(1) };

    async fn one(answers: bool) -> Option<()> {
        if answers { Some(()) } else { std::future::pending().await }
    }

    /// The paused clock makes the times exact.
    #[tokio::test(start_paused = true)]
    async fn hanging_party_is_waited_for_only_briefly_once_enough_answered() {
        for (asked, enough, seconds, come) in [
            ([true, true, true], 1, 0, 3),
            ([false, true, true], 2, 1, 2),
            ([false, false, true], 2, 3, 1),
            ([false, false, false], 1, 3, 0),
        ] {
            let begun = Instant::now();
            let answers = gather(asked.map(one), PATIENCE, |answers| answers.len() >= enough).await;
            assert_eq!((answers.len(), begun.elapsed()), (come, Duration::from_secs(seconds)), "{asked:?}");
        }
    }
}
