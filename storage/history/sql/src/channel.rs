//! The pipes to the node. Reads and writes block the calling thread.

use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use only1mcp_tables::protocol::{Event, FromEngine, NextBatch, Start, frame};
use parking_lot::Mutex;

pub(crate) struct Channel {
    input: Mutex<Box<dyn Read + Send>>,
    output: Mutex<Box<dyn Write + Send>>,
    scans: AtomicU32,
    /// Whether the plan allows prefetching, and no scan is doing it.
    pub(crate) may_prefetch: AtomicBool,
}

impl Channel {
    pub(crate) fn new(input: Box<dyn Read + Send>, output: Box<dyn Write + Send>) -> Self {
        Self {
            input: Mutex::new(input),
            output: Mutex::new(output),
            scans: AtomicU32::new(0),
            may_prefetch: AtomicBool::new(false),
        }
    }

    pub(crate) fn new_scan_id(&self) -> u32 {
        self.scans.fetch_add(1, Ordering::Relaxed)
    }

    pub(crate) fn send(&self, event: Event) -> io::Result<()> {
        let mut output = self.output.lock();
        output.write_all(&frame(&FromEngine { event: Some(event) }))?;
        output.flush()
    }

    pub(crate) fn start(&self) -> io::Result<Start> {
        self.receive(None)
    }

    pub(crate) fn next_batch(&self, scan: u32) -> io::Result<NextBatch> {
        self.receive(Some(Event::Next(scan)))
    }

    /// The input is locked before the request is sent, so that no other thread takes the response.
    fn receive<M: prost::Message + Default>(&self, request: Option<Event>) -> io::Result<M> {
        let mut input = self.input.lock();
        request.map_or(Ok(()), |request| self.send(request))?;
        let mut length = [0; 4];
        input.read_exact(&mut length)?;
        let mut bytes = vec![0; u32::from_le_bytes(length) as usize];
        input.read_exact(&mut bytes)?;
        M::decode(prost::bytes::Bytes::from(bytes)).map_err(io::Error::other)
    }
}

impl std::fmt::Debug for Channel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Channel")
    }
}
