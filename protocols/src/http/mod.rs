//! The framing of HTTP/1.1. Bytes may arrive in pieces of any size, and only heads are kept.

mod body;
mod exchange;
mod head;

pub(crate) use body::Body;
pub(crate) use exchange::HttpExchange;
pub(crate) use head::{HeadBuffer, Response};
pub use head::{Request, is_interim};

use crate::Unreadable;

/// Finds the requests in the bytes of a client.
#[derive(Default)]
pub struct Requests {
    head: HeadBuffer,
    /// The rest of the last request.
    body: Option<Body>,
}

impl Requests {
    /// Returns whether these bytes begin as a request does.
    pub fn may_begin_with(bytes: &[u8]) -> bool {
        let method = bytes.iter().take_while(|byte| byte.is_ascii_uppercase()).count();
        let target = &bytes[method..];
        method >= "GET".len() && (target.starts_with(b" /") || target.starts_with(b" http://"))
    }

    /// Consumes bytes up to the end of the next head, and returns its request. After an error, the framing is unknown.
    pub fn next(&mut self, input: &mut &[u8]) -> Result<Option<Request>, Unreadable> {
        if let Some(body) = &mut self.body {
            if !body.take(input, |_| ())? {
                return Ok(None);
            }
            self.body = None;
        }
        let Some(head) = self.head.take(input)? else { return Ok(None) };
        let request = Request::parse(head)?;
        self.body = Some(request.body());
        Ok(Some(request))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*, test_runner::RngSeed};

    fn targets(stream: &[u8], piece: usize) -> Result<Vec<String>, Unreadable> {
        let (mut requests, mut found) = (Requests::default(), Vec::new());
        for mut input in stream.chunks(piece) {
            while !input.is_empty() {
                found.extend(requests.next(&mut input)?.map(|request| request.path().to_owned()));
            }
        }
        Ok(found)
    }

    #[test]
    fn ambiguous_or_large_heads_are_unreadable() {
        let with = |fields: &str| targets(format!("PUT /a HTTP/1.1\r\n{fields}\r\n\r\nx\r\n").as_bytes(), 1000);
        for fields in [
            "Content-Length: 1\r\nContent-Length: 2",
            "Content-Length: +1",
            "Content-Length: 99999999999999999999",
            "Transfer-Encoding: gzip",
            "Transfer-Encoding: chunked\r\nContent-Length: 3",
            "Transfer-Encoding: chunked",
            "no colon",
        ] {
            assert_eq!(with(fields), Err(Unreadable::Malformed), "{fields}");
        }
        assert_eq!(with(&format!("a: {}", "b".repeat(70_000))), Err(Unreadable::Oversized));
        assert_eq!(with(&["a: b"; 300].join("\r\n")), Err(Unreadable::Oversized));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn each_request_is_found_and_none_inside_of_a_body(
            bodies in vec((vec("(GET /inner HTTP/1.1|\r\n|\n|0|é){1,6}", 0..4), any::<bool>()), 1..5),
            line_end in "\r\n|\n",
            piece in 1..200_usize,
        ) {
            let mut stream = String::new();
            for (number, (chunks, is_chunked)) in bodies.iter().enumerate() {
                stream += &format!("PUT /{number} HTTP/1.1{line_end}");
                if *is_chunked {
                    stream += &format!("transfer-ENCODING: gzip, Chunked{line_end}{line_end}");
                    for chunk in chunks {
                        stream += &format!("{:X};name=value\r\n{chunk}\r\n", chunk.len());
                    }
                    stream += "0\r\nchecksum: 1\r\n\r\n";
                } else {
                    let body = chunks.concat();
                    stream += &format!("Content-Length:  {} {line_end}{line_end}{body}\r\n", body.len());
                }
            }
            let expected = Vec::from_iter((0..bodies.len()).map(|number| format!("/{number}")));
            prop_assert_eq!(targets(stream.as_bytes(), piece), Ok(expected));
        }

        #[test]
        fn any_bytes_give_the_same_result_in_any_pieces(
            text in "(PUT /a HTTP/1.1\r\n|Transfer-Encoding: chunked\r\n|Content-Length: |\r\n|\n|[0-9f]|.){0,30}",
            piece in 1..20_usize,
        ) {
            prop_assert_eq!(targets(text.as_bytes(), piece), targets(text.as_bytes(), usize::MAX));
        }
    }
}
