//! Divides a page of ListObjectsV2 in two.
//!
//! Only the server can make a token that it accepts, and a signature covers the query. So the first half gets a token of ours.
//! When a request has that token, the server gets the first request again, and the client gets the keys after that half.

use super::{DECLARATION, xml::Element};
use crate::Request;
use percent_encoding::percent_decode_str;

const ENTRIES: [&str; 2] = ["Contents", "CommonPrefixes"];

/// What is needed to answer the request that follows a short page.
#[derive(Clone, Debug)]
pub struct RestOfPage {
    token: String,
    /// The request whose page was shortened.
    pub(crate) request: Request,
    /// The last key or prefix that the client has got.
    last: Option<Vec<u8>>,
}

impl RestOfPage {
    pub fn is_asked_by(&self, request: &Request) -> bool {
        request.query("continuation-token") == Some(&self.token)
    }
}

struct Page<'a> {
    root: Element<'a>,
    /// With their decoded keys, in the order of these.
    entries: Vec<(Vec<u8>, Element<'a>)>,
    others: Vec<Element<'a>>,
}

impl Page<'_> {
    fn parse(body: &[u8]) -> Option<Page<'_>> {
        let root = Element::root(str::from_utf8(body).ok()?).filter(|root| root.name == "ListBucketResult")?;
        let (listed, others): (Vec<_>, Vec<_>) =
            root.children()?.into_iter().partition(|it| ENTRIES.contains(&it.name));
        let is_encoded = others.iter().any(|other| other.name == "EncodingType" && other.inner == "url");
        let mut entries = Vec::new();
        for entry in listed {
            let key = entry.children()?.iter().find(|part| ["Key", "Prefix"].contains(&part.name))?.text()?;
            let key = if is_encoded { percent_decode_str(&key.replace('+', " ")).collect() } else { key.into_bytes() };
            entries.push((key, entry));
        }
        entries.sort_by(|(one, _), (other, _)| one.cmp(other));
        Some(Page { root, entries, others })
    }

    /// With a token, the page says that another one follows.
    fn write(&self, token: Option<&str>) -> String {
        let mut text = format!("{DECLARATION}{}<KeyCount>{}</KeyCount>", self.root.opening, self.entries.len());
        let mut replaced = vec!["KeyCount"];
        if let Some(token) = token {
            text += &format!("<IsTruncated>true</IsTruncated><NextContinuationToken>{token}</NextContinuationToken>");
            replaced.extend(["IsTruncated", "NextContinuationToken"]);
        }
        text.extend(self.others.iter().filter(|other| !replaced.contains(&other.name)).map(|other| other.whole));
        // Some parsers demand that the elements of one name are next to each other.
        for name in ENTRIES {
            text.extend(self.entries.iter().filter(|(_, entry)| entry.name == name).map(|(_, entry)| entry.whole));
        }
        text + "</ListBucketResult>"
    }
}

/// Returns the first half of a page, unless it has no entry. `number` tells its token from all others.
pub(crate) fn short_page(body: &[u8], request: &Request, number: u64) -> Option<(String, RestOfPage)> {
    let mut page = Page::parse(body).filter(|page| !page.entries.is_empty())?;
    page.entries.truncate(page.entries.len() / 2);
    let (token, last) = (format!("whitewater{number}"), page.entries.last().map(|(key, _)| key.clone()));
    Some((page.write(Some(&token)), RestOfPage { token, request: request.clone(), last }))
}

pub(crate) fn rest_of_page(body: &[u8], rest: &RestOfPage) -> Option<String> {
    let mut page = Page::parse(body)?;
    page.entries.retain(|(key, _)| Some(key) > rest.last.as_ref());
    Some(page.write(None))
}

#[cfg(test)]
mod tests {
    use super::*;
    use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
    use proptest::{collection::btree_map, prelude::*, test_runner::RngSeed};
    use quick_xml::escape::escape;

    fn request() -> Request {
        Request::at_start(b"GET /lake?list-type=2 HTTP/1.1\r\n\r\n").expect("a request")
    }

    fn keys(body: &str) -> Vec<String> {
        let entries = Page::parse(body.as_bytes()).expect("a page").entries;
        entries.into_iter().map(|(key, _)| String::from_utf8(key).expect("a key")).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn both_halves_together_have_each_key_once(all in btree_map("[a <&+%/é]{1,4}", any::<bool>(), 1..9), is_encoded: bool) {
            let mut body = "<ListBucketResult xmlns=\"s3\"><Prefix/><KeyCount>9</KeyCount>".to_owned();
            body += if is_encoded { "<EncodingType>url</EncodingType>" } else { "" };
            for (key, is_prefix) in &all {
                let key = if is_encoded { utf8_percent_encode(key, NON_ALPHANUMERIC).into() } else { escape(key) };
                let [outer, inner] = if *is_prefix { ["CommonPrefixes", "Prefix"] } else { ["Contents", "Key"] };
                body += &format!("<{outer}><{inner}>{key}</{inner}></{outer}>");
            }
            body += "<IsTruncated>false</IsTruncated></ListBucketResult>";
            let (first, rest) = short_page(body.as_bytes(), &request(), 1).expect("a page");
            let second = rest_of_page(body.as_bytes(), &rest).expect("a page");
            prop_assert_eq!([keys(&first), keys(&second)].concat(), Vec::from_iter(all.keys().cloned()));
            let count = format!("<KeyCount>{}<", all.len() / 2);
            prop_assert!(first.contains(&count) && !first.contains(">false<") && second.contains(">false<"));
        }

        #[test]
        fn any_text_is_a_page_or_none(text in "(<ListBucketResult>|</ListBucketResult>|</?Contents>|</?Key>|<a/>|&|.){0,12}") {
            if let Some((page, _)) = short_page(text.as_bytes(), &request(), 1) {
                prop_assert!(Page::parse(page.as_bytes()).is_some());
            }
        }
    }
}
