//! SMTP commands, replies and message data on one connection, each with its timeout.
//! Source: RFC 5321, 4.2 (replies), 4.5.2 (transparency) and 4.5.3.2 (timeouts).

use only1mcp_outbound::OutboundError;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::time::{Duration, timeout};

const BLOCK_TIMEOUT: Duration = Duration::from_mins(3);
const BLOCK_BYTES: usize = 64 * 1024;
const REPLY_BYTES_MAX: u64 = 64 * 1024;

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub(crate) enum WireError {
    /// The server replied with another code than the expected one.
    Code(u16),
    TimedOut,
    Malformed,
    Broken(OutboundError),
}

impl From<std::io::Error> for WireError {
    fn from(error: std::io::Error) -> Self {
        Self::Broken(OutboundError::of(&error))
    }
}

pub(crate) struct Reply {
    pub(crate) code: u16,
    /// In upper case, without the codes.
    lines: Vec<String>,
}

impl Reply {
    /// Checks the first digit of the code.
    pub(crate) fn of_class(self, class: u16) -> Result<Self, WireError> {
        if self.code / 100 == class { Ok(self) } else { Err(WireError::Code(self.code)) }
    }

    /// Whether a reply to EHLO lists an extension, with `parameter` if one is given.
    pub(crate) fn offers(&self, extension: &str, parameter: Option<&str>) -> bool {
        self.lines.iter().skip(1).any(|line| {
            let mut words = line.split([' ', '=']);
            words.next() == Some(extension) && parameter.is_none_or(|wanted| words.any(|word| word == wanted))
        })
    }
}

pub(crate) struct Wire {
    stream: BufReader<Box<dyn Stream>>,
    pub(crate) reply_timeout: Duration,
}

impl Wire {
    pub(crate) fn new(stream: impl Stream + 'static, reply_timeout: Duration) -> Self {
        Self { stream: BufReader::new(Box::new(stream)), reply_timeout }
    }

    /// Discards what is buffered, so that nothing sent before a TLS handshake is read after it.
    pub(crate) fn into_stream(self) -> Box<dyn Stream> {
        self.stream.into_inner()
    }

    pub(crate) async fn exchange(&mut self, line: &str) -> Result<Reply, WireError> {
        self.write(format!("{line}\r\n").as_bytes()).await?;
        self.reply().await
    }

    pub(crate) async fn command(&mut self, line: &str, class: u16) -> Result<Reply, WireError> {
        self.exchange(line).await?.of_class(class)
    }

    /// Writes a message, except for the line that ends it.
    pub(crate) async fn data(&mut self, message: &[u8]) -> Result<(), WireError> {
        let mut block = Vec::new();
        for line in message.split_inclusive(|byte| *byte == b'\n') {
            block.extend(line.starts_with(b".").then_some(b'.'));
            block.extend_from_slice(line);
            if block.len() >= BLOCK_BYTES {
                self.write(&block).await?;
                block.clear();
            }
        }
        if !message.ends_with(b"\r\n") {
            block.extend_from_slice(b"\r\n");
        }
        self.write(&block).await
    }

    pub(crate) async fn reply(&mut self) -> Result<Reply, WireError> {
        timeout(self.reply_timeout, self.read()).await.map_err(|_| WireError::TimedOut)?
    }

    /// Waits until the server has closed the connection, because it counts the connection until then.
    pub(crate) async fn quit(mut self) -> Result<(), WireError> {
        self.exchange("QUIT").await?;
        self.stream.shutdown().await?;
        self.stream.fill_buf().await?;
        Ok(())
    }

    async fn write(&mut self, bytes: &[u8]) -> Result<(), WireError> {
        let written = timeout(BLOCK_TIMEOUT, async {
            self.stream.write_all(bytes).await?;
            self.stream.flush().await
        });
        Ok(written.await.map_err(|_| WireError::TimedOut)??)
    }

    async fn read(&mut self) -> Result<Reply, WireError> {
        let (mut input, mut lines) = ((&mut self.stream).take(REPLY_BYTES_MAX), Vec::new());
        loop {
            let mut line = Vec::new();
            input.read_until(b'\n', &mut line).await?;
            if !line.ends_with(b"\n") {
                let closed = std::io::Error::from(std::io::ErrorKind::UnexpectedEof);
                return Err(if input.limit() == 0 { WireError::Malformed } else { closed.into() });
            }
            let line = String::from_utf8_lossy(&line);
            let code = line.get(..3).and_then(|code| code.parse().ok()).ok_or(WireError::Malformed)?;
            lines.push(line.get(4..).unwrap_or_default().trim().to_ascii_uppercase());
            if line.get(3..4) != Some("-") {
                return Ok(Reply { code, lines });
            }
        }
    }
}
