//! The console over plain HTTP: who can open what, that text stays text, sessions, and the port that serves it.

pub mod browser;
mod markup;
pub mod matrix;
mod ports;
mod revocation;
mod sessions;

use crate::cluster::Cluster;
use crate::steps::{Steps, step};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_every_route_as_every_role() {
    let cluster = Cluster::start_at(17_100, &["--nodes", "1"], &[]).await;
    let mut steps = Steps::default();
    step!(steps, matrix::routes_answer_each_role_as_the_matrix_says(&cluster));
    step!(steps, matrix::every_form_needs_its_token_and_origin(&cluster));
    step!(steps, markup::names_stay_text_on_every_page(&cluster));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_and_ports() {
    let mut cluster = Cluster::start_at(17_200, &[], &[]).await;
    let mut steps = Steps::default();
    step!(steps, sessions::key_logs_in_and_leads_back_to_the_page(&cluster));
    step!(steps, sessions::cookies_are_secure_behind_a_tls_balancer(&cluster));
    step!(steps, sessions::revoked_key_ends_its_session(&cluster));
    step!(steps, sessions::logout_of_a_principal_ends_the_session_of_its_key(&cluster));
    step!(steps, sessions::person_gets_a_login_that_can_be_ended(&cluster));
    step!(steps, sessions::idle_session_ends_despite_streams_and_fragments(&cluster));
    step!(steps, sessions::dev_links_log_in(&cluster));
    step!(steps, ports::domains_and_dedicated_clusters_choose_the_login(&cluster));
    step!(steps, ports::console_is_on_the_admin_port_by_default_or_off(&mut cluster));
}
