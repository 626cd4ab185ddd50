//! The queue between the threads that log and the one that writes. Logging never waits for the output, and never fails.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// Beyond this the oldest lines are dropped, because the newest say why a node exits.
const QUEUE_BYTES_MAX: usize = 4 << 20;
/// The pause while a non-blocking output is full.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

#[derive(Default)]
pub struct LogQueue {
    state: Mutex<State>,
    filled: Condvar,
    drained: Condvar,
}

#[derive(Default)]
struct State {
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    /// Whether a line is queued or being written.
    is_busy: bool,
    dropped: u64,
}

impl State {
    fn pop(&mut self) -> Option<Vec<u8>> {
        let line = self.lines.pop_front()?;
        self.bytes -= line.len();
        Some(line)
    }
}

impl LogQueue {
    pub fn push(&self, line: Vec<u8>) {
        let mut state = self.state.lock();
        while state.bytes + line.len() > QUEUE_BYTES_MAX && state.pop().is_some() {
            state.dropped += 1;
        }
        state.bytes += line.len();
        state.lines.push_back(line);
        state.is_busy = true;
        self.filled.notify_one();
    }

    /// Returns the number of lines that did not fit into the queue, or that the output refused.
    pub fn dropped(&self) -> u64 {
        self.state.lock().dropped
    }

    /// Waits until every line is written or dropped, for at most `timeout`.
    pub fn drain(&self, timeout: Duration) {
        self.drained.wait_while_for(&mut self.state.lock(), |state| state.is_busy, timeout);
    }

    /// Writes lines forever. Passes the number of lost lines to `report` once the output has caught up again.
    pub fn write_to(&self, output: impl Write, report: impl Fn(u64)) {
        let (mut output, mut reported) = (Output { inner: output, is_mid_line: false }, 0);
        loop {
            let written = output.write_line(&self.next());
            let mut state = self.state.lock();
            if written.is_err() {
                state.dropped += 1;
            } else if state.lines.is_empty() && state.dropped > reported {
                let lost = state.dropped - reported;
                reported = state.dropped;
                drop(state);
                report(lost);
            }
        }
    }

    fn next(&self) -> Vec<u8> {
        let mut state = self.state.lock();
        loop {
            if let Some(line) = state.pop() {
                return line;
            }
            state.is_busy = false;
            self.drained.notify_all();
            self.filled.wait(&mut state);
        }
    }
}

/// The subscriber writes each event in one call.
impl Write for &LogQueue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.push(line.to_vec());
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Output<W> {
    inner: W,
    /// Whether an error has truncated the last line.
    is_mid_line: bool,
}

impl<W: Write> Output<W> {
    fn write_line(&mut self, line: &[u8]) -> io::Result<()> {
        if self.is_mid_line {
            self.write_all(b"\n")?;
        }
        self.write_all(line)
    }

    fn write_all(&mut self, mut rest: &[u8]) -> io::Result<()> {
        while !rest.is_empty() {
            match self.inner.write(rest) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => {
                    rest = rest.get(written..).unwrap_or_default();
                    self.is_mid_line = !rest.is_empty();
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => std::thread::sleep(RETRY_PAUSE),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};
    use std::sync::Arc;

    use super::*;

    fn start(queue: &Arc<LogQueue>, output: io::PipeWriter) {
        let queue = queue.clone();
        std::thread::spawn(move || {
            queue.write_to(output, |lost| queue.push(format!("lost {lost}\n").into()))
        });
    }

    #[test]
    fn full_queue_drops_the_oldest_lines_and_reports_them() {
        let (queue, fitting) = (Arc::new(LogQueue::default()), QUEUE_BYTES_MAX / 1_024);
        (0..fitting).for_each(|number| queue.push(format!("{number:1023}\n").into()));
        assert_eq!(queue.dropped(), 0);
        queue.push("last\n".into());
        assert_eq!(queue.dropped(), 1);
        let (reader, writer) = io::pipe().unwrap();
        start(&queue, writer);
        // Returns although nobody reads yet.
        queue.drain(Duration::from_millis(1));
        let lines: Vec<_> = BufReader::new(reader).lines().take(fitting + 1).map(Result::unwrap).collect();
        assert_eq!(lines[0].trim(), "1");
        assert_eq!(lines[fitting - 1..], ["last", "lost 1"]);
    }

    #[test]
    fn lines_for_a_closed_pipe_are_counted() {
        let (queue, (reader, writer)) = (Arc::new(LogQueue::default()), io::pipe().unwrap());
        drop(reader);
        start(&queue, writer);
        (0..3).for_each(|_| queue.push("line\n".into()));
        queue.drain(Duration::from_secs(60));
        assert_eq!(queue.dropped(), 3);
    }

    #[test]
    fn truncated_line_does_not_corrupt_the_next() {
        let (mut small, mut large) = ([0; 2], [0; 5]);
        let mut output = Output { inner: &mut small[..], is_mid_line: false };
        output.write_line(b"one\n").unwrap_err();
        output.inner = &mut large[..];
        output.write_line(b"two\n").unwrap();
        assert_eq!(&large, b"\ntwo\n");
    }
}
