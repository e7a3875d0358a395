//! The client of mykv for Whitewater, which starts one for each of its clients.
//!
//! Each line of standard input is a request in JSON, and each line of standard output the answer. To test another
//! server, change `ask` and `perform`. Make one attempt for each request, and never repeat it: Whitewater must know what
//! happened.
//!
//! usage: client HOST PORT

use serde_json::{json, Value};
use std::{
    env,
    error::Error,
    io::{self, BufRead, BufReader, Write},
    net::TcpStream,
};

// These errors say that a request was not executed.
const NOT_SUPPORTED: u32 = 10;
const UNAVAILABLE: u32 = 11;
const MISMATCH: u32 = 22;
// This error says that the outcome is unknown.
const UNKNOWN: u32 = 13;

/// The code and the text of an error.
struct Failure(u32, String);

struct Client {
    address: String,
    connection: Option<BufReader<TcpStream>>,
}

impl Client {
    /// Sends a request to the server and returns the answer.
    fn ask(&mut self, request: &str) -> Result<String, Failure> {
        let connect = || TcpStream::connect(&self.address).map(BufReader::new);
        let connection = self.connection.take().map_or_else(connect, Ok);
        let mut connection = connection.map_err(|error| Failure(UNAVAILABLE, error.to_string()))?;
        let unknown = |error: io::Error| Failure(UNKNOWN, error.to_string());
        connection.get_mut().write_all(format!("{request}\n").as_bytes()).map_err(unknown)?;
        let mut answer = String::new();
        connection.read_line(&mut answer).map_err(unknown)?;
        if !answer.ends_with('\n') {
            return Err(Failure(UNKNOWN, "the server has closed the connection".to_owned()));
        }
        self.connection = Some(connection);
        Ok(answer.trim().to_owned())
    }

    /// Performs a request and returns the body of the answer.
    fn perform(&mut self, request: &Value) -> Result<Value, Failure> {
        let [kind, key] = ["type", "key"].map(|field| request[field].as_str().unwrap_or_default());
        let mut body = json!({"type": format!("{kind}_ok")});
        match kind {
            "init" => {}
            "read" => {
                let value = self.ask(&format!("get {key}"))?;
                // Whitewater accepts a number as a string, too.
                body["value"] = if value == "nil" { Value::Null } else { value.trim_matches('"').into() };
            }
            "write" => {
                self.ask(&format!("set {key} {}", request["value"]))?;
            }
            "cas" => {
                if self.ask(&format!("cas {key} {} {}", request["from"], request["to"]))? == "mismatch" {
                    return Err(Failure(MISMATCH, "the key has another value".to_owned()));
                }
            }
            _ => return Err(Failure(NOT_SUPPORTED, kind.to_owned())),
        }
        Ok(body)
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let [_, host, port] = &env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: client HOST PORT".into());
    };
    let mut client = Client { address: format!("{host}:{port}"), connection: None };
    for line in io::stdin().lines() {
        let message: Value = serde_json::from_str(&line?)?;
        let request = &message["body"];
        let error = |Failure(code, text)| json!({"type": "error", "code": code, "text": text});
        let mut body = client.perform(request).unwrap_or_else(error);
        body["in_reply_to"] = request["msg_id"].clone();
        // The node that answered. This client always asks the same one.
        body["node"] = message["dest"].clone();
        println!("{}", json!({"src": message["dest"], "dest": message["src"], "body": body}));
    }
    Ok(())
}
