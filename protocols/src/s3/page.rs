//! Divides a page of ListObjectsV2 in two.
//!
//! Only the server can make a token that it accepts, and a signature covers the query. So the first half gets a token of ours.
//! When a request has that token, the server gets the first request again, and the client gets the keys after that half.
//! If the new answer cannot continue the listing, the rest of the first answer does: without the fault, the client would have got that.

use super::{DECLARATION, xml::Element};
use crate::http::Request;
use percent_encoding::percent_decode_str;
use quick_xml::escape::escape;
use std::sync::Arc;

const TOKEN: &str = "continuation-token";
const ENTRIES: [&str; 2] = ["Contents", "CommonPrefixes"];

/// The switch keeps this after a short page, and answers the requests for the rest of that page from it.
#[derive(Clone, Debug)]
pub struct RestOfPage {
    /// Each of its tokens begins with this. The last key that the client has got follows, in hexadecimal digits.
    prefix: String,
    /// The request whose page was shortened, and that page.
    pub(crate) request: Request,
    whole: Arc<[u8]>,
}

impl RestOfPage {
    pub fn is_asked_by(&self, request: &crate::Request) -> bool {
        let crate::Request::Http(request) = request else { return false };
        request.query(TOKEN).is_some_and(|token| token.starts_with(&self.prefix))
    }

    fn token_after(&self, page: &Page<'_>) -> String {
        self.prefix.clone() + &page.last().map(hexadecimal).unwrap_or_default()
    }

    /// Returns the page for a request with one of its tokens. `fresh` is the server's new page, if it has given one.
    pub(crate) fn answer(&self, request: &Request, fresh: Option<&[u8]>) -> String {
        let token = request.query(TOKEN).expect("only a request with a token asks for it");
        let last = &token[self.prefix.len()..];
        // New keys can have moved the end of the page, and with it the server's token, back before the client's position.
        let goes_on = |page: &Page| !page.is_truncated() || page.last().is_some_and(|key| *hexadecimal(key) >= *last);
        let page = fresh.and_then(Page::parse).filter(goes_on);
        let mut page = page.or_else(|| Page::parse(&self.whole)).expect("it was divided before");
        page.entries.retain(|(key, _)| *hexadecimal(key) > *last);
        let most = request.query("max-keys").and_then(|number| number.parse().ok()).unwrap_or(usize::MAX).max(1);
        let has_more = page.entries.len() > most;
        page.entries.truncate(most);
        page.write(Some(token), has_more.then(|| self.token_after(&page)).as_deref())
    }
}

/// Keeps the order of keys.
fn hexadecimal(key: &[u8]) -> String {
    key.iter().map(|byte| format!("{byte:02x}")).collect()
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

    fn last(&self) -> Option<&[u8]> {
        self.entries.last().map(|(key, _)| key.as_slice())
    }

    fn is_truncated(&self) -> bool {
        self.others.iter().any(|other| other.name == "IsTruncated" && other.inner == "true")
    }

    /// Replaces the token that the page repeats, and that of the next page, where they are given.
    fn write(&self, asked: Option<&str>, next: Option<&str>) -> String {
        let mut text = format!("{DECLARATION}{}<KeyCount>{}</KeyCount>", self.root.opening, self.entries.len());
        let mut replaced = vec!["KeyCount"];
        if let Some(token) = asked {
            text += &format!("<ContinuationToken>{}</ContinuationToken>", escape(token));
            replaced.push("ContinuationToken");
        }
        if let Some(token) = next {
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
    let rest = RestOfPage { prefix: format!("whitewater{number}x"), request: request.clone(), whole: body.into() };
    Some((page.write(None, Some(&rest.token_after(&page))), rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
    use proptest::{collection::btree_map, prelude::*, test_runner::RngSeed};

    fn request() -> Request {
        Request::at_start(b"GET /lake?list-type=2 HTTP/1.1\r\n\r\n").expect("a request")
    }

    /// Returns the request for the page that follows this one.
    fn following(page: &str, query: &str) -> Request {
        let page = Page::parse(page.as_bytes()).expect("a page");
        let token = page.others.iter().find(|it| it.name == "NextContinuationToken").expect("a token").inner;
        Request::at_start(format!("GET /lake?{TOKEN}={token}{query} HTTP/1.1\r\n\r\n").as_bytes()).expect("a request")
    }

    /// Each letter is a key. The server's token is the last one.
    fn truncated(letters: &str) -> Vec<u8> {
        let entries = String::from_iter(letters.chars().map(|key| format!("<Contents><Key>{key}</Key></Contents>")));
        let token = format!("<NextContinuationToken>{}</NextContinuationToken>", &letters[letters.len() - 1..]);
        format!("<ListBucketResult><IsTruncated>true</IsTruncated>{token}{entries}</ListBucketResult>").into_bytes()
    }

    #[test]
    fn a_listing_never_goes_back_whatever_the_server_answers_later() {
        let (first, rest) = short_page(&truncated("mnpq"), &request(), 1).expect("a page");
        let next = |fresh: Option<&str>| {
            let page = rest.answer(&following(&first, ""), fresh.map(truncated).as_deref());
            (keys(&page).concat(), following(&page, "").query(TOKEN).expect("a token").to_owned())
        };
        assert_eq!(next(Some("mnop")), ("op".into(), "p".into()));
        assert_eq!(next(Some("abmn")), (String::new(), "n".into()));
        assert_eq!(next(Some("abcm")), ("pq".into(), "q".into()));
        assert_eq!(next(None), ("pq".into(), "q".into()));
    }

    #[test]
    fn a_later_page_has_at_most_the_keys_that_its_own_request_asks_for() {
        let (mut page, rest) = short_page(&truncated("abcdef"), &request(), 1).expect("a page");
        for key in ["d", "e", "f"] {
            let request = following(&page, "&max-keys=1");
            page = rest.answer(&request, None);
            assert_eq!(keys(&page), [key]);
            assert!(page.contains(&format!("<ContinuationToken>{}<", request.query(TOKEN).expect("a token"))));
        }
        assert_eq!(following(&page, "").query(TOKEN), Some("f"));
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
            let second = rest.answer(&following(&first, ""), Some(body.as_bytes()));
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
