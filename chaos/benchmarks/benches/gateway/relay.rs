//! The lower bound of a lone call: a relay that syncs each request to disk before it forwards it, and does nothing else.
//! Its latency is that of the kernel, the disk, the client and the upstream.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::common::Guard;

/// The first argument with which the benchmark starts itself as the relay.
pub const FLAG: &str = "--relay";
/// The file is allocated in advance, like the log, and overwritten from its start when it is full.
const FILE_BYTES: u64 = 16 << 20;

pub struct Relay {
    pub address: SocketAddr,
    process: Guard,
}

impl Relay {
    /// Starts the relay in a process of its own.
    pub fn start(directory: &Path, upstream: SocketAddr) -> Self {
        let mut process = Guard::start(
            Command::new(std::env::current_exe().unwrap())
                .args(["gateway", FLAG, &upstream.to_string()])
                .arg(directory.join("relay"))
                .stdin(Stdio::null())
                .stdout(Stdio::piped()),
        );
        let mut line = String::new();
        BufReader::new(process.child().stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        Self { address: line.trim().parse().unwrap(), process }
    }

    pub fn pid(&self) -> u32 {
        self.process.pid()
    }
}

/// Prints the relay's address, and serves one connection at a time until the process is ended.
pub fn serve(upstream: &str, path: &Path) -> io::Result<()> {
    let mut file = File::create(path)?;
    // Small writes keep the page cache in small pieces, so that each sync writes only what changed.
    (0..FILE_BYTES / 4_096).try_for_each(|_| file.write_all(&[0; 4_096]))?;
    file.sync_all()?;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    println!("{}", listener.local_addr()?);
    listener.incoming().try_for_each(|client| forward(&client?, &TcpStream::connect(upstream)?, &file))
}

/// Forwards a client's calls until it disconnects.
fn forward(mut client: &TcpStream, mut upstream: &TcpStream, file: &File) -> io::Result<()> {
    client.set_nodelay(true)?;
    upstream.set_nodelay(true)?;
    let (mut requests, mut responses) = (BufReader::new(client), BufReader::new(upstream));
    let mut offset = 0;
    while let Some(request) = read_message(&mut requests)? {
        file.write_all_at(&request, offset)?;
        file.sync_data()?;
        offset = (offset + request.len() as u64) % FILE_BYTES;
        upstream.write_all(&request)?;
        client.write_all(&read_message(&mut responses)?.ok_or(io::ErrorKind::UnexpectedEof)?)?;
    }
    Ok(())
}

/// Reads one HTTP message as hyper writes it. Returns `None` if the connection was closed.
fn read_message(reader: &mut BufReader<&TcpStream>) -> io::Result<Option<Vec<u8>>> {
    let (mut head, mut length) = (String::new(), 0);
    while !head.ends_with("\r\n\r\n") {
        let start = head.len();
        if reader.read_line(&mut head)? == 0 {
            return Ok(None);
        }
        if let Some(value) = head[start..].strip_prefix("content-length:") {
            length = value.trim().parse().map_err(io::Error::other)?;
        }
    }
    let mut message = head.into_bytes();
    reader.take(length).read_to_end(&mut message)?;
    Ok(Some(message))
}
