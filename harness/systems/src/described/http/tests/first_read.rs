//! Operations that read first, at a server of one register that takes versions in the ways of four real APIs.

use super::*;
use crate::outcome::MISMATCH;

#[derive(Clone, Copy, Debug)]
enum Shape {
    Consul,
    CouchDb,
    S3,
    Elasticsearch,
}

const SHAPES: [Shape; 4] = [Shape::Consul, Shape::CouchDb, Shape::S3, Shape::Elasticsearch];

impl Shape {
    fn table(self) -> &'static str {
        match self {
            Shape::Consul => {
                r#"read = { path = "/k/{key}", value = "", missing = 404, keep.index.header = "x-consul-index" }
                write = { path = "/k/{key}?cas={read:index}", body = "{value}", conflict = "false", if_missing.path = "/k/{key}?cas=0" }
                cas = { path = "/k/{key}?cas={read:index}", body = "{to}", conflict = "false" }"#
            }
            Shape::CouchDb => {
                r#"path = "/k/{key}"
                conflict = 409
                read = { value = "/v", missing = 404, keep.rev = "/_rev" }
                write = { body = '{"_rev": {read:rev}, "v": {value}}', if_missing.body = '{"v": {value}}' }
                cas.body = '{"_rev": "{read:rev}", "v": {to}}'"#
            }
            Shape::S3 => {
                r#"path = "/k/{key}"
                conflict = [409, 412]
                read.register = { value = "", missing = 404, keep.tag.header = "ETag" }
                write = { body = "{value}", headers.If-Match = "{read:tag}", if_missing.headers.If-None-Match = "*" }
                cas = { body = "{to}", headers.If-Match = "{read:tag}" }"#
            }
            Shape::Elasticsearch => {
                r#"path = "/k/{key}?if_seq_no={read:number}&if_primary_term={read:term}"
                conflict = 409
                read = { path = "/k/{key}", value = "/_source/v", missing = 404, keep = { number = "/_seq_no", term = "/_primary_term" } }
                write = { body = '{"v": {value}}', if_missing.path = "/k/{key}?op_type=create" }
                cas = { body = '{"v": {to}}', read_first.path = "/k/{key}?realtime=true" }"#
            }
        }
    }

    /// Returns the headers and the body of the answer to a read.
    fn shown(self, Stored { version, value }: Stored) -> (String, String) {
        match self {
            Shape::Consul => (format!("X-Consul-Index: {version}\n"), value.to_string()),
            Shape::CouchDb => (String::new(), json!({"_rev": format!("{version}-a"), "v": value}).to_string()),
            Shape::S3 => (format!("etag: \"{version}\"\n"), value.to_string()),
            Shape::Elasticsearch => {
                (String::new(), json!({"_seq_no": version, "_primary_term": 7, "_source": {"v": value}}).to_string())
            }
        }
    }

    /// Returns whether a write names this version, or asks for a new key if there is none.
    fn is_condition_met(self, request: &str, version: Option<u64>) -> bool {
        match (self, version) {
            (Shape::Consul, _) => request.contains(&format!("?cas={} ", version.unwrap_or(0))),
            (Shape::CouchDb, Some(version)) => request.contains(&format!("\"_rev\": \"{version}-a\"")),
            (Shape::CouchDb, None) => !request.contains("_rev"),
            (Shape::S3, Some(version)) => request.contains(&format!("\nIf-Match: \"{version}\"\r")),
            (Shape::S3, None) => request.contains("\nIf-None-Match: *\r") && !request.contains("If-Match"),
            (Shape::Elasticsearch, Some(it)) => request.contains(&format!("?if_seq_no={it}&if_primary_term=7 ")),
            (Shape::Elasticsearch, None) => request.contains("?op_type=create "),
        }
    }
}

#[derive(Clone, Copy)]
struct Stored {
    version: u64,
    value: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum Behaviour {
    Correct,
    /// After each read, another client writes this value.
    Races(u64),
    /// The same, at a server that ignores conditions.
    RacesUnchecked(u64),
    /// Reads show the version before the last.
    Stale,
    DropsReads,
    DropsAnswersToWrites,
    HidesVersions,
}

struct Server {
    shape: Shape,
    behaviour: Behaviour,
    versions: Vec<Stored>,
}

impl Server {
    fn new(shape: Shape, behaviour: Behaviour, values: &[u64]) -> Server {
        let mut server = Server { shape, behaviour, versions: Vec::new() };
        values.iter().for_each(|value| server.store(*value));
        server
    }

    fn store(&mut self, value: u64) {
        self.versions.push(Stored { version: self.versions.len() as u64 + 1, value });
    }

    fn values(&self) -> Vec<u64> {
        self.versions.iter().map(|it| it.value).collect()
    }

    fn read(&mut self) -> Option<String> {
        let shown = self.versions.iter().rev().nth(usize::from(self.behaviour == Behaviour::Stale)).copied();
        let Some((headers, body)) = shown.map(|stored| self.shape.shown(stored)) else { return Some("404\n\n".into()) };
        match self.behaviour {
            Behaviour::Races(value) | Behaviour::RacesUnchecked(value) => self.store(value),
            Behaviour::DropsReads => return None,
            Behaviour::HidesVersions => {
                return Some(format!("200\n\n{}", body.replace("_rev", "a").replace("_no", "")));
            }
            _ => {}
        }
        Some(format!("200\n{headers}\n{body}"))
    }

    fn write(&mut self, request: &str) -> Option<String> {
        let is_met = self.shape.is_condition_met(request, self.versions.last().map(|it| it.version));
        if !is_met && !matches!(self.behaviour, Behaviour::RacesUnchecked(_)) {
            return Some(if matches!(self.shape, Shape::Consul) { "200\n\nfalse" } else { "409\n\n" }.to_owned());
        }
        let body: Value = request.split_once("\r\n\r\n")?.1.parse().ok()?;
        self.store(body.get("v").unwrap_or(&body).as_u64()?);
        (self.behaviour != Behaviour::DropsAnswersToWrites).then(|| "200\n\ntrue".to_owned())
    }

    /// `more` is added to the table `[http]`.
    async fn call(&mut self, more: &str, f: &str, argument: Value) -> Completion {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let node = Endpoint { name: "n1".to_owned(), address: listener.local_addr().expect("an address") };
        let mut client = client(&format!("port = {}\n{more}\n{}", node.address.port(), self.shape.table()), node);
        let serve = async {
            loop {
                let (mut stream, _) = listener.accept().await.expect("a client");
                let mut bytes = Vec::with_capacity(999);
                stream.read_buf(&mut bytes).await.expect("a request");
                let request = String::from_utf8_lossy(&bytes);
                let response = if request.starts_with("GET") { self.read() } else { self.write(&request) };
                let response = response.map(|it| format!("HTTP/1.0 {it}")).unwrap_or_default();
                stream.write_all(response.as_bytes()).await.expect("a connection");
            }
        };
        let operation = Invocation::new(f, json!(["k", argument]));
        tokio::select! {
            () = serve => unreachable!("the server has no end"),
            answer = client.call(&operation, Duration::from_secs(60)) => answer.completion,
        }
    }
}

#[tokio::test]
async fn a_write_creates_the_key_or_names_its_version() {
    for shape in SHAPES {
        let mut server = Server::new(shape, Behaviour::Correct, &[]);
        let mismatch = |found| Completion::mismatch(json!(["k", [1, 3]]), found);
        assert_eq!(server.call("", "cas", json!([1, 3])).await, mismatch(Value::Null), "{shape:?}");
        assert_eq!(server.call("", "write", json!(1)).await.error, None, "{shape:?}");
        assert_eq!(server.call("", "write", json!(2)).await.error, None, "{shape:?}");
        assert_eq!(server.call("", "cas", json!([1, 3])).await, mismatch(json!(2)), "{shape:?}");
        assert_eq!(server.call("", "cas", json!([2, 3])).await.error, None, "{shape:?}");
        assert_eq!(server.values(), [1, 2, 3], "{shape:?}");
    }
}

#[tokio::test]
async fn only_a_value_that_was_read_is_a_mismatch() {
    use Outcome::{Fail, Info, Ok};
    for shape in SHAPES {
        for (behaviour, more, from, outcome, values) in [
            (Behaviour::Races(2), "", 2, Fail, &[1, 2, 2][..]),
            (Behaviour::Races(5), "", 2, Fail, &[1, 2, 5]),
            (Behaviour::RacesUnchecked(5), "", 2, Ok, &[1, 2, 5, 3]),
            (Behaviour::Stale, "", 1, Fail, &[1, 2]),
            (Behaviour::Stale, "may_be_stale = true", 2, Fail, &[1, 2]),
            (Behaviour::DropsReads, "", 2, Fail, &[1, 2]),
            (Behaviour::HidesVersions, "", 2, Fail, &[1, 2]),
            (Behaviour::DropsAnswersToWrites, "", 2, Info, &[1, 2, 3]),
        ] {
            let mut server = Server::new(shape, behaviour, &[1, 2]);
            let completion = server.call(more, "cas", json!([from, 3])).await;
            assert_eq!((completion.outcome, &server.values()[..]), (outcome, values), "{shape:?} {completion:?}");
            assert!(completion.found.is_none() && completion.error.as_deref() != Some(MISMATCH), "{completion:?}");
        }
        let stale = Server::new(shape, Behaviour::Stale, &[1, 2]).call("", "cas", json!([2, 3])).await;
        assert_eq!(stale.found, Some(json!(1)), "{shape:?}: a read that promises to be current is held to that");
    }
}

#[test]
fn mistakes_of_operations_that_read_first_are_named() {
    let cas = "cas = { body = '{to} {read:v}', conflict = 409";
    let write = "write = { body = '{value} {read:v}', conflict = 409";
    for (table, sentence) in [
        ("cas = { body = '{to} {read:w}' }".to_owned(), "does not keep `w`"),
        ("cas = { body = '{to} {read:v}' }".to_owned(), "lacks `conflict`"),
        ("cas = { body = '{request}', read_first = {} }".to_owned(), "sends no `{read:NAME}`"),
        ("cas = { body = '{request}', mismatch = 409, may_be_stale = true }".to_owned(), "reads nothing"),
        ("enqueue.body = '{value} {read:v}'".to_owned(), "cannot read first"),
        (format!("{cas}, mismatch = 412 }}"), "list it in `conflict`"),
        (format!("{cas}, read_first.keep.v = 'ETag' }}"), "header = "),
        (format!("{cas}, read_first.body = '{{to}}' }}"), "in the read before `cas`"),
        (format!("{write} }}"), "lacks the table `if_missing`"),
        (format!("{write}, if_missing = {{}} }}"), "a missing key has no"),
    ] {
        let text = format!("port = 1\npath = '/{{key}}'\nread = {{ value = '', keep.v = '/v' }}\n{table}");
        let error = api(&text).expect_err(&table);
        assert!(error.contains(sentence), "{table}: {error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(7), ..ProptestConfig::default() })]

    #[test]
    fn a_part_of_an_answer_never_becomes_syntax(part in "[a\"'<\\\\\r\n /?&={}é%]{1,9}") {
        for (kind, body, marks) in [("json", "[{read:v}, \"{read:v}\", {to}]", ""), ("xml", "{read:v} {to}", "<\"'"), ("plain", "{read:v} {to}", "<\"'&\n"), ("urlencoded", "{read:v}{to}", "&=")] {
            let table = format!("port = 1\nread = {{ path = '/', value = '', keep.v = '/v' }}\n\
                cas = {{ path = '/{{key}}?v={{read:v}}', body = '{body}', conflict = 409, headers = {{ v = '{{read:v}}', content-type = '{kind}' }} }}");
            let (api, values) = (api(&table).expect("an API"), Values::default());
            let request = api.request(DataType::Register, "cas").expect("a request");
            let kept = Map::from_iter([("read:v".to_owned(), json!(part))]);
            let fields = Fields { kept, ..Fields::new(request, json!({"key": "k", "to": 7})) };
            let text = request.text("n1", &request.path(&fields, &values), &fields, &values);
            let mut headers = [httparse::EMPTY_HEADER; 4];
            let mut head = httparse::Request::new(&mut headers);
            let body = &text[head.parse(text.as_bytes())?.unwrap()..];
            let sent = &head.path.unwrap_or_default()["/k?v=".len()..];
            prop_assert!(!sent.contains(['&', '=', '?']) && percent_encoding::percent_decode_str(sent).decode_utf8()? == part);
            prop_assert!(!body.contains(|it| marks.contains(it)), "{}", body);
            prop_assert!(kind != "json" || body.parse::<Value>()? == json!([part, part, 7]));
        }
    }
}
