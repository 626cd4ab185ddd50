//! The pipes to the node. Reads and writes block, because the engine has one thread and nothing else to do meanwhile.

use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};

use only1mcp_tables::protocol::{Event, FromEngine, frame};

pub(crate) struct Channel {
    input: Mutex<Box<dyn Read + Send>>,
    output: Mutex<Box<dyn Write + Send>>,
    scans: AtomicU32,
}

impl Channel {
    pub(crate) fn new(input: Box<dyn Read + Send>, output: Box<dyn Write + Send>) -> Self {
        Self { input: Mutex::new(input), output: Mutex::new(output), scans: AtomicU32::new(0) }
    }

    pub(crate) fn new_scan_id(&self) -> u32 {
        self.scans.fetch_add(1, Ordering::Relaxed)
    }

    pub(crate) fn send(&self, event: Event) -> io::Result<()> {
        let mut output = self.output.lock().unwrap_or_else(PoisonError::into_inner);
        output.write_all(&frame(&FromEngine { event: Some(event) }))?;
        output.flush()
    }

    pub(crate) fn receive<M: prost::Message + Default>(&self) -> io::Result<M> {
        let mut input = self.input.lock().unwrap_or_else(PoisonError::into_inner);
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
