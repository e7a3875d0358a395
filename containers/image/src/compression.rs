//! The first bytes tell the format, because the old archives of Docker have no media types.

use crate::Problem;
use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::{
    BlockDecodingStrategy, FrameDecoder,
    errors::{FrameDecoderError, ReadFrameHeaderError},
};
use std::io::{self, BufRead, BufReader, Read};

pub const BUFFER_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, PartialEq)]
pub enum Format {
    Tar,
    Gzip,
    Zstd,
    Unsupported(&'static str),
    /// An empty tar file has no magic number either.
    Unknown,
}

impl Format {
    pub fn of(input: impl Read) -> io::Result<Format> {
        let mut start = Vec::new();
        input.take(512).read_to_end(&mut start)?;
        Ok(match start[..] {
            [0x1f, 0x8b, ..] => Format::Gzip,
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Format::Zstd,
            _ if start.get(257..262) == Some(b"ustar") => Format::Tar,
            [0xfd, b'7', b'z', b'X', b'Z', ..] => Format::Unsupported("the compression xz"),
            [b'B', b'Z', b'h', ..] => Format::Unsupported("the compression bzip2"),
            _ => Format::Unknown,
        })
    }

    pub fn is_compressed(self) -> bool {
        !matches!(self, Format::Tar | Format::Unknown)
    }

    pub fn decoder<'a>(self, input: &'a mut dyn Read) -> Result<Box<dyn Read + 'a>, Problem> {
        let input = BufReader::with_capacity(BUFFER_BYTES, input);
        match self {
            Format::Tar | Format::Unknown => Ok(Box::new(input)),
            Format::Gzip => Ok(Box::new(MultiGzDecoder::new(input))),
            Format::Zstd => Ok(Box::new(ZstdFrames { input, frame: FrameDecoder::new() })),
            Format::Unsupported(name) => Err(Problem::Unsupported(name)),
        }
    }
}

/// Podman's `zstd:chunked` has many frames, some of them skippable, and the reader of `ruzstd` ends after one.
struct ZstdFrames<R> {
    input: R,
    frame: FrameDecoder,
}

impl<R: BufRead> ZstdFrames<R> {
    fn begin_frame(&mut self) -> io::Result<()> {
        match self.frame.reset(&mut self.input) {
            Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame { length, .. })) => {
                io::copy(&mut self.input.by_ref().take(length.into()), &mut io::sink()).map(drop)
            }
            Err(FrameDecoderError::WindowSizeTooBig { .. }) => {
                Err(io::Error::other(Problem::Unsupported("zstd with a window of over 128 MiB")))
            }
            result => result.map_err(io::Error::other),
        }
    }
}

impl<R: BufRead> Read for ZstdFrames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if !self.frame.is_finished() {
                let one_block = BlockDecodingStrategy::UptoBlocks(1);
                self.frame.decode_blocks(&mut self.input, one_block).map_err(io::Error::other)?;
            } else if self.input.fill_buf()?.is_empty() {
                return Ok(0);
            } else {
                self.begin_frame()?;
            }
        }
        self.frame.read(buffer)
    }
}
