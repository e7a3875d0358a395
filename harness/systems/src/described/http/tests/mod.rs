mod first_read;

use super::*;
use crate::{client::ReadConsistency, history::Outcome};
use proptest::{prelude::*, test_runner::RngSeed};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

fn api(text: &str) -> Result<Api, String> {
    let api: Api = toml::from_str(text).map_err(|error| error.message().to_owned())?;
    api.mistake().map(|(_, sentence)| sentence).map_or(Ok(api), Err)
}

/// Returns a client of one node, whose second name is `db`.
fn client(text: &str, node: Endpoint) -> HttpClient {
    let names = HostNames::new([(node.name.clone(), "db".to_owned())].into());
    let (data, reads) = (DataType::Register, ReadConsistency::Leader);
    let spec = ClientSpec { nodes: [node].into(), homes: 1, process: 0, concurrency: 1, data, reads };
    HttpClient::new(api(text).expect("an API").into(), Values::default(), &spec).with_others(Vec::new(), names)
}

/// Performs an operation at a server with these responses. Returns its completion, and the number of requests.
async fn call(table: &str, f: &str, responses: &[&str]) -> (Completion, usize) {
    call_with_key("k", table, f, responses).await
}

async fn call_with_key(key: &str, table: &str, f: &str, responses: &[&str]) -> (Completion, usize) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let node = Endpoint { name: "n1".to_owned(), address: listener.local_addr().expect("an address") };
    let port = node.address.port();
    let text = format!("port = {port}\npath = '/'\nbody = '{{request}}'\n{f} = {{ {table} }}");
    let mut client = client(&text, node);
    let (operation, mut requests) = (Invocation::new(f, json!([key, [1, 2]])), 0);
    let serve = async {
        for response in responses.iter().cycle() {
            let (mut stream, _) = listener.accept().await.expect("a client");
            requests += stream.read(&mut [0; 999]).await.expect("a request").min(1);
            let response = response.replace("PORT", &port.to_string());
            stream.write_all(format!("HTTP/1.0 {response}").as_bytes()).await.expect("a connection");
        }
    };
    tokio::select! {
        () = serve => unreachable!("the responses repeat"),
        answer = client.call(&operation, Duration::from_secs(60)) => (answer.completion, requests),
    }
}

#[tokio::test]
async fn an_answer_is_unknown_unless_the_file_describes_it() {
    use Outcome::{Fail, Info, Ok};
    for (table, f, response, outcome) in [
        ("", "write", "200\n\n", Ok),
        ("", "write", "202\n\n", Info),
        ("", "write", "503\n\n", Info),
        ("missing = 404", "write", "404\n\n", Info),
        ("not_executed = 503", "write", "503\n\n", Fail),
        ("not_executed = [503, 'not*leader']", "write", "500\n\nnot the leader", Fail),
        ("done = { lacks = 'error' }", "write", "200\n\nan error", Info),
        ("done = 'ok'", "write", "500\n\nbroken", Info),
        ("mismatch = { lacks = 'true' }", "cas", "200\n\n{}", Fail),
        ("mismatch = { lacks = 'true' }", "cas", "500\n\n{}", Info),
        ("mismatch = 'false'", "cas", "200\n\n", Info),
        ("mismatch = 'false'", "cas", "200\n\n{\"ok\": fa", Info),
        ("value = ''", "read", "200\nContent-Length: 2\n\n1", Info),
        ("value = '/a'", "read", "200\n\n{}", Info),
        ("", "write", "307\nLocation: /a\n\n", Info),
        ("follow_redirects = true", "write", "303\nLocation: /a\n\n", Info),
        ("follow_redirects = true", "write", "307\nLocation: http://no-node/a\n\n", Fail),
    ] {
        let (completion, requests) = call(table, f, &[response]).await;
        assert_eq!((completion.outcome, requests), (outcome, 1), "{table} {response}");
    }
    for location in ["/a", "http://n1:PORT/a", "http://db:PORT/a"] {
        let responses = [&format!("307\nLocation: {location}\n\n"), "204\n\n"];
        let (completion, requests) = call("follow_redirects = true", "write", &responses).await;
        assert_eq!((completion.outcome, requests), (Ok, 2), "{location}");
    }
}

#[tokio::test]
async fn only_a_probe_whose_key_is_refused_is_sent_again() {
    use crate::runner::PROBE_KEY;
    let (refused, failed) = (["400\n\n", "200\n\n7"], ["503\n\n", "200\n\n7"]);
    let read = |key, responses| call_with_key(key, "value = ''", "read", responses);
    assert_eq!(read(PROBE_KEY, &refused).await, (Completion::ok(json!([PROBE_KEY, 7])), 2));
    assert_eq!([read(PROBE_KEY, &failed).await.1, read("k", &refused).await.1], [1, 1]);
}

#[tokio::test]
async fn the_value_is_where_the_file_says() {
    for (table, response, value) in [
        ("value = ''", "200\n\n17\n", json!(17)),
        ("value = '', missing = 404", "404\n\nno", json!(null)),
        ("value = '/a/0'", "200\n\n{\"a\": [\"5\"]}", json!(5)),
        ("value = '/*/v', decode = 'base64'", "200\n\n[{\"v\": \"MQ==\"}, {\"v\": \"Mg==\"}]", json!([1, 2])),
    ] {
        assert_eq!(call(table, "read", &[response]).await.0, Completion::ok(json!(["k", value])));
    }
}

#[test]
fn mistakes_are_named() {
    for (table, sentence) in [
        ("", "has no request"),
        ("raed = {}", "did you mean `read`"),
        ("read = {}", "lacks `value`"),
        ("read.value = 'a.b'", "write \"/a/b\""),
        ("write = {}", "does not send its `{value}`"),
        ("write.body = '{element}'", "has no `{element}`"),
        ("cas.body = '{request}'", "lacks `mismatch`"),
        ("missing = '404'", "without quotes"),
        ("missing = ''", "every answer"),
        ("leader = { path = '/', headers.a = \"1\\r\\nb: 2\" }", "HTTP forbids"),
    ] {
        let error = api(&format!("port = 1\npath = '/{{key}}'\n{table}")).expect_err(table);
        assert!(error.contains(sentence), "{table}: {error}");
    }
}

#[test]
fn a_variant_may_be_syntax_unless_it_is_the_value_of_a_parameter() {
    for (path, value, sent) in [
        ("/{key}?{variant:v}", "stale=true&a=b c", "/k?stale=true&a=b%20c"),
        ("/{key}?raw&{variant:v}", "a=b%26", "/k?raw&a=b%26"),
        ("/{key}?a=1{variant:v}", "&b=2", "/k?a=1&b=2"),
        ("/{key}{variant:v}", "?stale=true", "/k?stale=true"),
        ("/{variant:v}/{key}", "v2/stale", "/v2/stale/k"),
        ("/{key}?a={variant:v}", "&b=c/d%", "/k?a=%26b%3Dc%2Fd%25"),
        ("/{key}?{variant:v:base64}", "a", "/k?YQ%3D%3D"),
    ] {
        let api = api(&format!("port = 1\nread = {{ path = '{path}', value = '' }}")).expect("an API");
        let request = api.request(DataType::Register, "read").expect("a request");
        let values = Values::default().with([("variant:v", value.to_owned())]);
        assert_eq!(request.path(&Fields::new(request, json!({"key": "k"})), &values), sent);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(7), ..ProptestConfig::default() })]

    #[test]
    fn a_value_never_changes_the_form_of_a_request(key in "[a\"\\\\\r\n /?&{}é%]{0,9}") {
        let table = r#"port = 1
            write = { path = "/{key}", headers.key = "{key}", body = '{"a\"": {key}, "b": "-{key}", "c": {"d": {value}}}' }"#;
        let (api, values) = (api(table).expect("an API"), Values::default());
        let request = api.request(DataType::Register, "write").expect("a request");
        let fields = Fields::new(request, json!({"key": key, "value": 7}));
        let text = request.text("n1", &request.path(&fields, &values), &fields, &values);
        let mut headers = [httparse::EMPTY_HEADER; 4];
        let mut head = httparse::Request::new(&mut headers);
        let body = &text[head.parse(text.as_bytes())?.unwrap()..];
        let path = &head.path.unwrap_or_default()[1..];
        prop_assert!(!path.contains(['/', '?', '&']) && percent_encoding::percent_decode_str(path).decode_utf8()? == key);
        prop_assert_eq!(body.parse::<Value>()?, json!({"a\"": key, "b": format!("-{key}"), "c": {"d": 7}}));
    }
}

#[test]
fn a_relative_location_counts_from_the_request() {
    for (location, whole) in
        [("../kv/7", "/kv/7"), ("./c?u=http://x", "/a/c?u=http://x"), ("?y", "/a/b?y"), ("//n2/c", "http://n2/c")]
    {
        assert_eq!(url::resolved(location, "/a/b?x=/"), whole);
    }
}
