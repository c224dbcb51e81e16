//! Reads bytes ahead in a thread, so that a trace is decompressed while its requests are processed.

use std::io::{self, BufRead, Read};
use std::sync::mpsc::{self, Receiver, SendError, SyncSender};
use std::thread;

use cachebench_model::plan::RecordedTrace;
use cachebench_traces::Traces;
use cachebench_traces::trace::{Trace, decompressed, is_compressed};
use cachebench_traces::traces;

const BLOCK_BYTES: u64 = 128 << 10;
/// Maximum number of blocks that wait to be processed.
const BLOCKS_MAX: usize = 4;

type Unwanted = SendError<io::Result<Vec<u8>>>;

/// Opens the trace that a phase replays. If the file is compressed, a thread decompresses it.
pub(super) fn open(recorded: &RecordedTrace, traces: &Traces) -> Result<Trace, String> {
    if !traces.is_one_file(recorded) {
        return traces.open(recorded);
    }
    let mut file = traces::file(recorded)?;
    let name = recorded.name();
    let unreadable = |error| format!("cannot read the trace {name}: {error}");
    let trace = if is_compressed(&mut file).map_err(unreadable)? {
        let ahead = decompressed(file).and_then(|(_, bytes)| ReadAhead::new(bytes));
        Trace::new(&name, ahead.map_err(unreadable)?, &recorded.format)
    } else {
        Trace::new(&name, file, &recorded.format)
    };
    trace
        .map(|trace| trace.spelled_if(recorded.learns))
        .map_err(|error| error.to_string())
}

/// A reader that returns the bytes of another one, which a thread reads.
struct ReadAhead {
    /// The next blocks, of which the last one is empty. `None` after that block.
    blocks: Option<Receiver<io::Result<Vec<u8>>>>,
    block: Vec<u8>,
    /// Number of bytes of `block` that were returned.
    returned: usize,
}

impl ReadAhead {
    /// Starts the thread, which ends when all bytes were read, or when this reader is dropped.
    fn new(bytes: impl Read + Send + 'static) -> io::Result<Self> {
        let (sender, blocks) = mpsc::sync_channel(BLOCKS_MAX);
        thread::Builder::new()
            .name("decompression".to_owned())
            // Sending fails when nobody reads the trace any more.
            .spawn(move || send_all(bytes, &sender).unwrap_or_default())?;
        Ok(Self {
            blocks: Some(blocks),
            block: Vec::new(),
            returned: 0,
        })
    }
}

fn send_all(
    mut bytes: impl Read,
    blocks: &SyncSender<io::Result<Vec<u8>>>,
) -> Result<(), Unwanted> {
    loop {
        let mut block = Vec::with_capacity(BLOCK_BYTES as usize);
        let read = bytes.by_ref().take(BLOCK_BYTES).read_to_end(&mut block);
        let is_end = block.is_empty();
        match read {
            Ok(_) => blocks.send(Ok(block))?,
            // The bytes before the error are valid.
            Err(error) if !is_end => {
                blocks.send(Ok(block))?;
                return blocks.send(Err(error));
            }
            Err(error) => return blocks.send(Err(error)),
        }
        if is_end {
            return Ok(());
        }
    }
}

impl BufRead for ReadAhead {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.returned == self.block.len()
            && let Some(blocks) = &self.blocks
        {
            let stopped = |_| io::Error::other("the thread that decompresses the file has stopped");
            self.block = blocks.recv().map_err(stopped)??;
            self.returned = 0;
            self.blocks.take_if(|_| self.block.is_empty());
        }
        Ok(self.block.get(self.returned..).unwrap_or_default())
    }

    fn consume(&mut self, bytes: usize) {
        self.returned += bytes;
    }
}

impl Read for ReadAhead {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(buffer)?;
        self.consume(read);
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, ErrorKind};

    use super::*;

    /// Returns bytes and then an error.
    struct Torn(Cursor<Vec<u8>>);

    impl Read for Torn {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            match self.0.read(buffer)? {
                0 => Err(ErrorKind::InvalidData.into()),
                read => Ok(read),
            }
        }
    }

    #[test]
    fn all_bytes_arrive_before_the_end_or_an_error() {
        let bytes: Vec<u8> = (0..300_000_u32).flat_map(u32::to_le_bytes).collect();
        let mut all = Vec::new();
        let mut whole = ReadAhead::new(Cursor::new(bytes.clone())).expect("a thread");
        assert_eq!(whole.read_to_end(&mut all).expect("all bytes"), bytes.len());
        assert_eq!(whole.read(&mut [0]).expect("the end again"), 0);
        assert_eq!(all, bytes);
        all.clear();
        let mut torn = ReadAhead::new(Torn(Cursor::new(bytes.clone()))).expect("a thread");
        let error = torn.read_to_end(&mut all).expect_err("invalid data");
        assert_eq!((error.kind(), all), (ErrorKind::InvalidData, bytes));
    }
}
