//! The primitive types. In the *flexible* versions of a message, a length is a varint that is one too large, and each structure
//! ends with tagged fields.

/// Each method returns `None` if the bytes end too early, or cannot be of its type.
#[derive(Clone)]
pub struct Reader<'a> {
    pub bytes: &'a [u8],
    pub is_flexible: bool,
}

impl<'a> Reader<'a> {
    pub fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.bytes.split_off(..count)
    }

    pub fn byte(&mut self) -> Option<u8> {
        self.bytes.split_off_first().copied()
    }

    pub fn short(&mut self) -> Option<i16> {
        Some(i16::from_be_bytes(*self.take(2)?.first_chunk()?))
    }

    pub fn int(&mut self) -> Option<i32> {
        Some(i32::from_be_bytes(*self.take(4)?.first_chunk()?))
    }

    pub fn long(&mut self) -> Option<i64> {
        Some(i64::from_be_bytes(*self.take(8)?.first_chunk()?))
    }

    /// Reads a number of a record, whose lowest bit is its sign.
    pub fn zigzag(&mut self) -> Option<i64> {
        let number = self.varint_of(u64::BITS)? as u64;
        Some((number >> 1).cast_signed() ^ -(number & 1).cast_signed())
    }

    fn varint(&mut self) -> Option<usize> {
        self.varint_of(u32::BITS)
    }

    fn varint_of(&mut self, bits: u32) -> Option<usize> {
        let mut number = 0;
        for shift in (0..bits).step_by(7) {
            let byte = self.byte()?;
            number |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    /// The inner `None` stands for null.
    fn length(&mut self, fixed: impl FnOnce(&mut Self) -> Option<i32>) -> Option<Option<usize>> {
        if self.is_flexible {
            return Some(self.varint()?.checked_sub(1));
        }
        match fixed(self)? {
            -1 => Some(None),
            length => usize::try_from(length).ok().map(Some),
        }
    }

    /// The inner `None` stands for null.
    pub fn string(&mut self) -> Option<Option<&'a [u8]>> {
        match self.length(|reader| reader.short().map(i32::from))? {
            Some(length) => self.take(length).map(Some),
            None => Some(None),
        }
    }

    /// Returns the length of an array or of a field of bytes, which is 0 for null.
    pub fn count(&mut self) -> Option<usize> {
        self.length(Reader::int).map(Option::unwrap_or_default)
    }

    /// Passes the end of a structure.
    pub fn end(&mut self) -> Option<()> {
        let tags = if self.is_flexible { self.varint()? } else { 0 };
        for _ in 0..tags {
            self.varint()?;
            let size = self.varint()?;
            self.take(size)?;
        }
        Some(())
    }
}

pub struct Writer {
    pub bytes: Vec<u8>,
    pub is_flexible: bool,
}

impl Writer {
    pub fn raw(&mut self, bytes: &[u8]) -> &mut Writer {
        self.bytes.extend_from_slice(bytes);
        self
    }

    pub fn short(&mut self, number: i16) -> &mut Writer {
        self.raw(&number.to_be_bytes())
    }

    pub fn int(&mut self, number: i32) -> &mut Writer {
        self.raw(&number.to_be_bytes())
    }

    pub fn long(&mut self, number: i64) -> &mut Writer {
        self.raw(&number.to_be_bytes())
    }

    fn varint(&mut self, mut number: usize) -> &mut Writer {
        while number >= 0x80 {
            self.bytes.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.raw(&[number as u8])
    }

    pub fn zigzag(&mut self, number: i64) -> &mut Writer {
        self.varint(((number << 1) ^ (number >> 63)) as usize)
    }

    pub fn string(&mut self, text: &[u8]) -> &mut Writer {
        if self.is_flexible { self.varint(text.len() + 1) } else { self.short(text.len() as i16) }.raw(text)
    }

    pub fn null_string(&mut self) -> &mut Writer {
        if self.is_flexible { self.varint(0) } else { self.short(-1) }
    }

    pub fn count(&mut self, count: usize) -> &mut Writer {
        if self.is_flexible { self.varint(count + 1) } else { self.int(count as i32) }
    }

    /// Ends a structure.
    pub fn end(&mut self) -> &mut Writer {
        if self.is_flexible { self.varint(0) } else { self }
    }

    /// Returns all bytes, behind their size.
    pub fn frame(&self) -> Vec<u8> {
        [&(self.bytes.len() as u32).to_be_bytes()[..], &self.bytes].concat()
    }
}
