//! Lets a read of history finish on a node that is catching up, and shows its progress on standard error.

use std::io::IsTerminal as _;
use std::sync::{Arc, LazyLock};

use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderValue, Request, Response};
use http_body_util::BodyExt as _;
use only1mcp_client::progress::{POLL_INTERVAL, describe};
use only1mcp_client::{AdminClient, Api};
use only1mcp_domain::hex;
use only1mcp_proto::grpc::progress::{ID_HEADER, WAIT_HEADER, is_reported_at};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Duration, Instant, sleep, sleep_until};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::StdError;
use tonic::transport::Channel;
use tower::ServiceExt as _;

use super::session::TIMEOUT_DEFAULT;

const TIMEOUT_HEADER: &str = "grpc-timeout";
/// Between two lines that stay, as in a log.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// When the first read began. A search takes many short requests, which share this clock.
static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);
static SCREEN: Mutex<Screen> = Mutex::new(Screen { shown: None, has_open_line: false });

struct Screen {
    shown: Option<Instant>,
    has_open_line: bool,
}

/// Returns whether a node's progress was shown a moment ago.
pub(super) fn is_showing() -> bool {
    SCREEN.lock().shown.is_some_and(|at| at.elapsed() < LINE_INTERVAL + POLL_INTERVAL)
}

/// Sends a request. Without `--timeout`, the time of a read of history begins again whenever the node reports progress.
pub(super) async fn send(channel: Channel, mut request: Request<Body>) -> Result<Response<Body>, StdError> {
    if !is_reported_at(request.uri().path()) {
        return Ok(channel.oneshot(request).await?);
    }
    let mut random = [0; 16];
    aws_lc_rs::rand::fill(&mut random).map_err(|_| "no random numbers are available")?;
    let (id, headers) = (hex::encode(&random), request.headers_mut());
    headers.insert(ID_HEADER, HeaderValue::from_str(&id)?);
    let silence_max = take_default_timeout(headers);
    let watch = Watch::start(channel.clone(), headers.get(AUTHORIZATION).cloned(), id);
    let mut pending = Box::pin(channel.oneshot(request));
    let response = loop {
        tokio::select! {
            response = &mut pending => break response?,
            () = watch.shared.progressed.notified() => {}
            // The node's own error comes first, if it has one.
            () = sleep(silence_max.unwrap_or_default() + POLL_INTERVAL), if silence_max.is_some() => {
                return Err(Status::deadline_exceeded("the node neither responds nor reports progress").into());
            }
        }
    };
    Ok(response.map(|body| {
        Body::new(body.map_frame(move |frame| {
            watch.on_data();
            frame
        }))
    }))
}

/// Takes the timeout from the channel, which would enforce it despite progress. One that the user gave stays.
fn take_default_timeout(headers: &mut HeaderMap) -> Option<Duration> {
    if headers.contains_key(WAIT_HEADER) {
        return None;
    }
    let timeout = timeout_of(headers)?;
    // The node then applies its default or its maximum to everything but catching up.
    if timeout > TIMEOUT_DEFAULT {
        headers.insert(TIMEOUT_HEADER, HeaderValue::from_static("24H"));
    } else {
        headers.remove(TIMEOUT_HEADER);
    }
    Some(timeout)
}

/// tonic writes up to 100 seconds in microseconds, and up to a day in milliseconds.
pub(super) fn timeout_of(headers: &HeaderMap) -> Option<Duration> {
    let text = headers.get(TIMEOUT_HEADER)?.to_str().ok()?;
    Some(match text.strip_suffix('u') {
        Some(micros) => Duration::from_micros(micros.parse().ok()?),
        None => Duration::from_millis(text.strip_suffix('m')?.parse().ok()?),
    })
}

/// Asks for the progress of one request until it is dropped.
struct Watch {
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

#[derive(Default)]
struct Shared {
    progressed: Notify,
    /// When the last part of the response arrived.
    received: Mutex<Option<Instant>>,
}

impl Watch {
    fn start(channel: Channel, authorization: Option<HeaderValue>, id: String) -> Self {
        let api = Api::new(channel).with(move |request| {
            request.headers_mut().extend(authorization.clone().map(|value| (AUTHORIZATION, value)));
        });
        let shared = Arc::<Shared>::default();
        Self { task: tokio::spawn(poll(AdminClient::new(api, TIMEOUT_DEFAULT), id, shared.clone())), shared }
    }

    /// Makes room for the command's own output.
    fn on_data(&self) {
        *self.shared.received.lock() = Some(Instant::now());
        if std::mem::take(&mut SCREEN.lock().has_open_line) {
            eprint!("\u{1b}[K");
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.task.abort();
        self.on_data();
    }
}

async fn poll(client: AdminClient, id: String, shared: Arc<Shared>) {
    let sent = Instant::now();
    // A stream that delivers shows progress by itself.
    let is_quiet = || shared.received.lock().is_none_or(|at| at.elapsed() > 2 * POLL_INTERVAL);
    loop {
        sleep_until(*BEGAN + Duration::from_secs(BEGAN.elapsed().as_secs()) + POLL_INTERVAL).await;
        if is_quiet()
            && let Some(progress) = client.progress(&id).await
            && is_quiet()
        {
            shared.progressed.notify_one();
            show(&describe(&progress), sent.elapsed() >= POLL_INTERVAL);
        }
    }
}

/// A line that its request will soon clear could not be read, so short requests write lines that stay.
fn show(text: &str, is_long_request: bool) {
    let (mut screen, seconds) = (SCREEN.lock(), BEGAN.elapsed().as_secs());
    if is_long_request && std::io::stderr().is_terminal() {
        eprint!("{text} … {seconds} s\u{1b}[K\r");
        *screen = Screen { shown: Some(Instant::now()), has_open_line: true };
    } else if screen.shown.map_or(seconds > 1, |at| at.elapsed() >= LINE_INTERVAL) {
        eprintln!("{text} … {seconds} s");
        screen.shown = Some(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_default_timeout_leaves_the_request() {
        for (seconds, is_given, left) in
            [(10, false, None), (110, false, Some("24H")), (10, true, Some("10000000u"))]
        {
            let (mut request, timeout) = (tonic::Request::new(()), Duration::from_secs(seconds));
            request.set_timeout(timeout);
            let mut headers = request.metadata().clone().into_headers();
            if is_given {
                headers.insert(WAIT_HEADER, HeaderValue::from(10_000));
            }
            assert_eq!(take_default_timeout(&mut headers), (!is_given).then_some(timeout));
            assert_eq!(headers.get(TIMEOUT_HEADER).map(|value| value.to_str().unwrap()), left);
        }
    }
}
