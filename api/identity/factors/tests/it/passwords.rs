//! Which passwords are taken, and that a flood of them is turned away.

use std::task::{Context, Poll, Waker};

use only1mcp_factors::FactorError::{Busy, Invalid, Wrong};
use only1mcp_factors::Passwords;

#[tokio::test]
async fn only_the_password_fits_its_hash() {
    let (passwords, password) = (Passwords::default(), "zwölf Äpfel!");
    let hash = passwords.hash(password).await.unwrap();
    assert!(hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{hash}");
    assert_ne!(hash, passwords.hash(password).await.unwrap());
    passwords.verify(password, Some(&hash)).await.unwrap();
    assert_eq!(passwords.verify("zwölf äpfel!", Some(&hash)).await, Err(Wrong));
    for hash in [None, Some(""), Some(hash.replace("t=2", "t=4000000000").as_str())] {
        assert_eq!(passwords.verify(password, hash).await, Err(Wrong));
    }
}

#[tokio::test]
async fn short_long_and_repetitive_passwords_are_unfit() {
    let passwords = Passwords::default();
    let longest = format!("{:.<256}", "a long one");
    passwords.verify(&longest, Some(&passwords.hash(&longest).await.unwrap())).await.unwrap();
    for password in
        ["", "zwölf Äpfel", "aaaabbbbcccc", "Passwordpassword", "123451234512", &format!("{longest}.")]
    {
        assert!(matches!(passwords.hash(password).await, Err(Invalid(_))), "{password}");
    }
}

#[test]
fn the_queue_is_bounded_and_work_keeps_its_place_without_its_caller() {
    let runtime = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
    let _inside = runtime.enter();
    // While the only thread is taken no work ends.
    let (release, held) = std::sync::mpsc::channel::<()>();
    runtime.spawn_blocking(move || held.recv());
    let passwords = Passwords::default();
    let admitted = || {
        let mut callers: Vec<_> = (0..40).map(|_| Box::pin(passwords.verify("guess", None))).collect();
        let polled =
            callers.iter_mut().map(|caller| caller.as_mut().poll(&mut Context::from_waker(Waker::noop())));
        polled.filter(|polled| *polled != Poll::Ready(Err(Busy))).count()
    };
    assert_eq!(admitted(), 34);
    assert_eq!(admitted(), 32);
    drop(release);
    assert_eq!(runtime.block_on(passwords.verify("guess", None)), Err(Wrong));
}
