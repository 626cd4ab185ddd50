//! Tests with pysaml2 and xmlsec1 as the provider.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod conditions;
mod encryption;
mod fuzz;
mod metadata;
mod peer;
mod requests;
mod responses;
mod signatures;

/// One provider serves all, because starting it takes longer than they do.
#[test]
fn pysaml2_is_understood_and_nobody_can_speak_for_it() {
    let peer = &mut peer::Peer::start();
    responses::either_signature_is_enough(peer);
    responses::what_is_said_of_a_person_is_read(peer);
    responses::what_the_provider_does_wrong_is_named(peer);
    responses::the_signed_part_names_request_and_recipient(peer);
    responses::changed_and_wrapped_assertions_are_refused(peer);
    responses::what_signatures_leave_out_changes_nothing(peer);
    responses::clocks_may_be_off_by_two_minutes(peer);
    responses::input_is_bounded(peer);
    metadata::only_signing_keys_of_the_provider_count(peer);
    metadata::faults_are_named(peer);
    metadata::requests_keep_the_query_and_check_their_parts(peer);
}
