//! Runs the checks of leases, with the node's mail client for their warnings.

use std::sync::Arc;

use only1mcp_admin::ports::{Email, Ports};
use only1mcp_login::{LeaseWarning, Leases, SendWarning};

pub(crate) async fn run((leases, ports): (Leases, Ports)) {
    let send: SendWarning = Arc::new(move |LeaseWarning { sender, to, subject, text }| {
        let host = ports.host.clone();
        Box::pin(async move { host.send_mail(sender, Email { to, subject, text }).await })
    });
    leases.run(send).await;
}
