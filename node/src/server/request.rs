//! The requests of clients, and their parser.

use super::{
    address::Address,
    command_table::{self, Access, Keys, Spec},
    membership::MembershipChange,
    resp::Version,
    topology::{Question, slot},
};
use crate::{
    kv::{Change, Condition, End, Query, Reply, Scan, parse_integer},
    raft::NodeId,
};
use bytes::Bytes;
use std::{net::SocketAddr, ops::RangeInclusive};

const SYNTAX: &str = "ERR syntax error";
const NOT_AN_INTEGER: &str = "ERR value is not an integer or out of range";
const NOT_POSITIVE: &str = "ERR value is out of range, must be positive";
const NO_CLOCK: &str = "ERR time-to-live is not supported: replicated state must not depend on a clock";
/// The number of bytes of a client's word that an error message repeats.
const QUOTED_BYTES_MAX: usize = 64;

/// A request that this server supports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// A change of the state, which goes through the log.
    Write(Change),
    /// A read of the state.
    Read(Query),
    /// `SETNX`: a change like `SET` with `NX`, which replies with 1 or 0 in place of `OK` and nil.
    SetNx(Change),
    /// A request whose reply depends on nothing else, such as `PING`.
    Constant(Reply),
    /// `INFO`: replies with these sections, or with all if none is named.
    Info(Vec<Bytes>),
    /// `ROLE`, `CLUSTER SLOTS` and others: replies with the leader and the addresses of the members.
    Topology(Question),
    /// `RAFT STATUS`: replies with the status of the consensus core.
    RaftStatus,
    /// `RAFT TRANSFER`: makes the named node the leader.
    RaftTransfer(NodeId),
    /// `RAFT ADD`, `PROMOTE`, `DEMOTE`, `REMOVE`: changes the membership.
    RaftChange(MembershipChange),
    /// `RAFT CONFIG`: replies with the members of the cluster.
    RaftConfig,
    /// `HELLO`: replies with information about the server.
    Hello {
        /// The version of the protocol from now on. `None` keeps the present one.
        version: Option<Version>,
        /// The new name of the connection. `None` keeps the present one.
        name: Option<Bytes>,
    },
    /// `CLIENT SETNAME`: sets the name of the connection.
    ClientSetName(Bytes),
    /// `CLIENT GETNAME`: replies with the name of the connection.
    ClientGetName,
    /// `CLIENT ID`: replies with the number of the connection.
    ClientId,
    /// `CLIENT INFO`: describes the connection.
    ClientInfo,
    /// `CLIENT LIST`: describes all connections.
    ClientList,
    /// `READONLY`: lets this node answer the reads of this connection, even if it is not the leader.
    ReadOnly {
        /// Whether the reads are linearizable, for which this node first asks the leader (`READONLY LINEARIZABLE`).
        /// Otherwise they may be stale.
        is_linearizable: bool,
    },
    /// `READWRITE`: ends the effect of `READONLY`.
    ReadWrite,
    /// `MULTI`: begins a transaction.
    Multi,
    /// `EXEC`: executes the transaction.
    Exec,
    /// `DISCARD`: discards the transaction.
    Discard,
    /// `WATCH`: lets the next transaction fail if one of these keys changes before it.
    Watch(Vec<Bytes>),
    /// `UNWATCH`: ends the effect of `WATCH`.
    Unwatch,
    /// `RAFT SESSION NEW`: opens a session, in which each command is executed only once, however often it is sent.
    OpenSession,
    /// `RAFT SESSION CLOSE`: closes the session with this number.
    CloseSession(u64),
    /// `RAFT SESSION` with the number of a session, a sequence number and a command: executes the command only once.
    InSession {
        session: u64,
        /// The command's number in the session.
        sequence: u64,
        /// The command, which is a change or `EXEC`.
        request: Box<Request>,
    },
    /// `FAULT`: injects a fault into this node.
    #[cfg(feature = "fault-injection")]
    Fault(super::fault::Fault),
    /// `RESET`: returns the connection to its first state.
    Reset,
    /// `QUIT`: closes the connection.
    Quit,
}

const ANY: usize = usize::MAX;
const COMMANDS: &[Spec] = &[
    writes("append", Keys::First, 2..=2, |a| {
        Ok(Request::Write(Change::Append { key: a[0].clone(), value: a[1].clone() }))
    }),
    spec("client", 1..=ANY, client),
    spec("cluster", 1..=ANY, cluster),
    spec("command", 0..=ANY, command),
    reads("dbsize", Keys::None, 0..=0, |_| Ok(Request::Read(Query::Dbsize))),
    writes("decr", Keys::First, 1..=1, |a| Ok(increment(&a[0], -1))),
    writes("decrby", Keys::First, 2..=2, decrby),
    writes("del", Keys::All, 1..=ANY, |a| Ok(Request::Write(Change::Del { keys: a.to_vec() }))),
    spec("discard", 0..=0, |_| Ok(Request::Discard)),
    spec("echo", 1..=1, |a| Ok(Request::Constant(Reply::Bulk(a[0].clone())))),
    spec("exec", 0..=0, |_| Ok(Request::Exec)),
    reads("exists", Keys::All, 1..=ANY, |a| Ok(Request::Read(Query::Exists { keys: a.to_vec() }))),
    #[cfg(feature = "fault-injection")]
    spec("fault", 1..=ANY, |a| super::fault::parse(a).map(Request::Fault).map_err(|error| format!("ERR {error}"))),
    writes("flushall", Keys::None, 0..=1, flush),
    writes("flushdb", Keys::None, 0..=1, flush),
    reads("get", Keys::First, 1..=1, |a| Ok(Request::Read(Query::Get { key: a[0].clone() }))),
    spec("hello", 0..=ANY, hello),
    writes("incr", Keys::First, 1..=1, |a| Ok(increment(&a[0], 1))),
    writes("incrby", Keys::First, 2..=2, |a| Ok(increment(&a[0], integer(&a[1])?))),
    spec("info", 0..=ANY, |a| Ok(Request::Info(a.to_vec()))),
    reads("keys", Keys::None, 1..=1, |a| Ok(Request::Read(Query::Keys { pattern: a[0].clone() }))),
    reads("llen", Keys::First, 1..=1, |a| Ok(Request::Read(Query::Llen { key: a[0].clone() }))),
    writes("lpop", Keys::First, 1..=2, |a| pop(a, End::Left)),
    writes("lpush", Keys::First, 2..=ANY, |a| Ok(push(a, End::Left))),
    reads("lrange", Keys::First, 3..=3, lrange),
    reads("mget", Keys::All, 1..=ANY, |a| Ok(Request::Read(Query::Mget { keys: a.to_vec() }))),
    writes("mset", Keys::Pairs, 2..=ANY, mset),
    spec("multi", 0..=0, |_| Ok(Request::Multi)),
    spec("ping", 0..=1, |a| {
        Ok(Request::Constant(a.first().cloned().map_or(Reply::Simple("PONG".into()), Reply::Bulk)))
    }),
    spec("quit", 0..=ANY, |_| Ok(Request::Quit)),
    spec("raft", 1..=ANY, raft),
    spec("readonly", 0..=1, read_only),
    spec("readwrite", 0..=0, |_| Ok(Request::ReadWrite)),
    spec("reset", 0..=0, |_| Ok(Request::Reset)),
    spec("role", 0..=0, |_| Ok(Request::Topology(Question::Role))),
    writes("rpop", Keys::First, 1..=2, |a| pop(a, End::Right)),
    writes("rpush", Keys::First, 2..=ANY, |a| Ok(push(a, End::Right))),
    writes("sadd", Keys::First, 2..=ANY, |a| {
        Ok(Request::Write(Change::Sadd { key: a[0].clone(), members: a[1..].to_vec() }))
    }),
    reads("scan", Keys::None, 1..=ANY, scan),
    reads("scard", Keys::First, 1..=1, |a| Ok(Request::Read(Query::Scard { key: a[0].clone() }))),
    spec("select", 1..=1, select),
    writes("set", Keys::First, 2..=ANY, set),
    writes("setnx", Keys::First, 2..=2, set_nx),
    reads("sismember", Keys::First, 2..=2, |a| {
        Ok(Request::Read(Query::Sismember { key: a[0].clone(), member: a[1].clone() }))
    }),
    reads("smembers", Keys::First, 1..=1, |a| Ok(Request::Read(Query::Smembers { key: a[0].clone() }))),
    writes("srem", Keys::First, 2..=ANY, |a| {
        Ok(Request::Write(Change::Srem { key: a[0].clone(), members: a[1..].to_vec() }))
    }),
    reads("strlen", Keys::First, 1..=1, |a| Ok(Request::Read(Query::Strlen { key: a[0].clone() }))),
    reads("type", Keys::First, 1..=1, |a| Ok(Request::Read(Query::Type { key: a[0].clone() }))),
    writes("unlink", Keys::All, 1..=ANY, |a| Ok(Request::Write(Change::Del { keys: a.to_vec() }))),
    spec("unwatch", 0..=0, |_| Ok(Request::Unwatch)),
    reads("watch", Keys::All, 1..=ANY, |a| Ok(Request::Watch(a.to_vec()))),
];

/// The commands of Redis that set or return the time at which a key expires.
const CLOCK_COMMANDS: &[&str] = &[
    "expire",
    "expireat",
    "expiretime",
    "getex",
    "persist",
    "pexpire",
    "pexpireat",
    "pexpiretime",
    "psetex",
    "pttl",
    "setex",
    "ttl",
];

type Parse = fn(&[Bytes]) -> Result<Request, String>;

/// Returns a command that does not access keys.
const fn spec(name: &'static str, arguments: RangeInclusive<usize>, parse: Parse) -> Spec {
    Spec { name, arguments, parse, access: Access::None, keys: Keys::None }
}

const fn reads(name: &'static str, keys: Keys, arguments: RangeInclusive<usize>, parse: Parse) -> Spec {
    Spec { name, arguments, parse, access: Access::Read, keys }
}

const fn writes(name: &'static str, keys: Keys, arguments: RangeInclusive<usize>, parse: Parse) -> Spec {
    Spec { name, arguments, parse, access: Access::Write, keys }
}

/// Parses a request. The error is the reply to the client, in the words of Redis if Redis has the same error.
pub fn parse(words: &[Bytes]) -> Result<Request, String> {
    let Some((name, arguments)) = words.split_first() else { return Err(SYNTAX.into()) };
    match COMMANDS.iter().find(|spec| spec.is(name)) {
        Some(spec) if spec.arguments.contains(&arguments.len()) => (spec.parse)(arguments),
        Some(spec) => Err(wrong_arity(spec.name)),
        None if CLOCK_COMMANDS.iter().any(|clock| is(name, clock)) => Err(NO_CLOCK.into()),
        None => Err(unknown_command(name)),
    }
}

fn is(word: &[u8], name: &str) -> bool {
    word.eq_ignore_ascii_case(name.as_bytes())
}

fn set(arguments: &[Bytes]) -> Result<Request, String> {
    let (mut condition, mut get) = (Condition::Always, false);
    let mut options = arguments[2..].iter();
    while let Some(option) = options.next() {
        let new_condition = match option.to_ascii_uppercase().as_slice() {
            b"NX" => Condition::IfAbsent,
            b"XX" => Condition::IfPresent,
            b"IFEQ" => Condition::IfEqual(options.next().ok_or(SYNTAX)?.clone()),
            b"GET" => {
                get = true;
                continue;
            }
            b"EX" | b"PX" | b"EXAT" | b"PXAT" | b"KEEPTTL" => return Err(NO_CLOCK.into()),
            _ => return Err(SYNTAX.into()),
        };
        // Like Redis, accept an option that is repeated.
        if condition != Condition::Always && condition != new_condition {
            return Err(SYNTAX.into());
        }
        condition = new_condition;
    }
    Ok(Request::Write(Change::Set { key: arguments[0].clone(), value: arguments[1].clone(), condition, get }))
}

fn set_nx(arguments: &[Bytes]) -> Result<Request, String> {
    let (key, value) = (arguments[0].clone(), arguments[1].clone());
    Ok(Request::SetNx(Change::Set { key, value, condition: Condition::IfAbsent, get: false }))
}

fn flush(arguments: &[Bytes]) -> Result<Request, String> {
    match arguments {
        [] => Ok(Request::Write(Change::Flush)),
        // Redis frees the memory at once or later. This server always does so in another thread.
        [option] if is(option, "async") || is(option, "sync") => Ok(Request::Write(Change::Flush)),
        _ => Err(SYNTAX.into()),
    }
}

fn scan(arguments: &[Bytes]) -> Result<Request, String> {
    let cursor =
        str::from_utf8(&arguments[0]).ok().and_then(|cursor| cursor.parse().ok()).ok_or("ERR invalid cursor")?;
    let mut scan = Scan { cursor, count: 10, pattern: None, type_name: None };
    let (options, rest) = arguments[1..].as_chunks::<2>();
    if !rest.is_empty() {
        return Err(SYNTAX.into());
    }
    for [option, value] in options {
        match option.to_ascii_lowercase().as_slice() {
            b"match" => scan.pattern = Some(value.clone()),
            b"type" => scan.type_name = Some(value.clone()),
            b"count" => match integer(value)? {
                count @ 1.. => scan.count = count.unsigned_abs(),
                _ => return Err(SYNTAX.into()),
            },
            _ => return Err(SYNTAX.into()),
        }
    }
    Ok(Request::Read(Query::Scan(scan)))
}

fn increment(key: &Bytes, by: i64) -> Request {
    Request::Write(Change::IncrBy { key: key.clone(), by })
}

fn decrby(arguments: &[Bytes]) -> Result<Request, String> {
    // The smallest integer cannot be negated.
    let by = integer(&arguments[1])?.checked_neg().ok_or("ERR decrement would overflow")?;
    Ok(increment(&arguments[0], by))
}

fn mset(arguments: &[Bytes]) -> Result<Request, String> {
    let (pairs, rest) = arguments.as_chunks::<2>();
    match rest {
        [] => Ok(Request::Write(Change::Mset { pairs: pairs.iter().cloned().map(Into::into).collect() })),
        _ => Err(wrong_arity("mset")),
    }
}

fn push(arguments: &[Bytes], end: End) -> Request {
    Request::Write(Change::Push { key: arguments[0].clone(), end, elements: arguments[1..].to_vec() })
}

fn pop(arguments: &[Bytes], end: End) -> Result<Request, String> {
    let count = match arguments.get(1).map(|count| parse_integer(count)) {
        None => None,
        Some(Some(count @ 0..)) => Some(count.unsigned_abs()),
        Some(_) => return Err(NOT_POSITIVE.into()),
    };
    Ok(Request::Write(Change::Pop { key: arguments[0].clone(), end, count }))
}

fn lrange(arguments: &[Bytes]) -> Result<Request, String> {
    let (start, stop) = (integer(&arguments[1])?, integer(&arguments[2])?);
    Ok(Request::Read(Query::Lrange { key: arguments[0].clone(), start, stop }))
}

fn integer(word: &[u8]) -> Result<i64, String> {
    parse_integer(word).ok_or_else(|| NOT_AN_INTEGER.into())
}

fn select(arguments: &[Bytes]) -> Result<Request, String> {
    match integer(&arguments[0])? {
        0 => Ok(Request::Constant(Reply::Ok)),
        _ => Err("ERR DB index is out of range".into()),
    }
}

fn hello(arguments: &[Bytes]) -> Result<Request, String> {
    let Some((version, mut options)) = arguments.split_first() else {
        return Ok(Request::Hello { version: None, name: None });
    };
    let version = match parse_integer(version) {
        Some(2) => Version::Two,
        Some(3) => Version::Three,
        Some(_) => return Err("NOPROTO unsupported protocol version".into()),
        None => return Err("ERR Protocol version is not an integer or out of range".into()),
    };
    let mut connection = None;
    while let Some((option, rest)) = options.split_first() {
        options = match rest {
            [name, rest @ ..] if is(option, "setname") => {
                connection = Some(connection_name(name)?);
                rest
            }
            [_, _, ..] if is(option, "auth") => {
                return Err("ERR AUTH is not supported: this server has no users".into());
            }
            _ => return Err(format!("ERR Syntax error in HELLO option '{}'", quoted(option))),
        };
    }
    Ok(Request::Hello { version: Some(version), name: connection })
}

fn cluster(arguments: &[Bytes]) -> Result<Request, String> {
    let (subcommand, rest) = (&arguments[0], &arguments[1..]);
    let question = match (subcommand.to_ascii_lowercase().as_slice(), rest) {
        (b"keyslot", [key]) => return Ok(Request::Constant(Reply::Integer(slot(key)))),
        (b"slots", []) => Question::Slots,
        (b"shards", []) => Question::Shards,
        (b"nodes", []) => Question::Nodes,
        (b"info", []) => Question::Info,
        (b"myid", []) => Question::MyId,
        (b"keyslot" | b"slots" | b"shards" | b"nodes" | b"info" | b"myid", _) => {
            return Err(wrong_arity(&subcommand_name("cluster", subcommand)));
        }
        _ => return Err(unknown_subcommand("cluster", subcommand)),
    };
    Ok(Request::Topology(question))
}

fn client(arguments: &[Bytes]) -> Result<Request, String> {
    let (subcommand, rest) = (&arguments[0], &arguments[1..]);
    match (subcommand.to_ascii_lowercase().as_slice(), rest) {
        (b"setname", [name]) => Ok(Request::ClientSetName(connection_name(name)?)),
        // The name and the version of the client's library are ignored.
        (b"setinfo", [_, _]) => Ok(Request::Constant(Reply::Ok)),
        (b"getname", []) => Ok(Request::ClientGetName),
        (b"id", []) => Ok(Request::ClientId),
        (b"info", []) => Ok(Request::ClientInfo),
        (b"list", []) => Ok(Request::ClientList),
        (b"setname" | b"setinfo" | b"getname" | b"id" | b"info" | b"list", _) => {
            Err(wrong_arity(&subcommand_name("client", subcommand)))
        }
        _ => Err(unknown_subcommand("client", subcommand)),
    }
}

/// Checks the name of a connection. It must be a single word, so that a list of connections stays readable.
fn connection_name(name: &Bytes) -> Result<Bytes, String> {
    match name.iter().all(u8::is_ascii_graphic) {
        true => Ok(name.clone()),
        false => Err("ERR Client names cannot contain spaces, newlines or special characters.".into()),
    }
}

fn command(arguments: &[Bytes]) -> Result<Request, String> {
    let reply = command_table::answer(COMMANDS, arguments);
    reply.map(Request::Constant).ok_or_else(|| unknown_subcommand("command", &arguments[0]))
}

fn read_only(arguments: &[Bytes]) -> Result<Request, String> {
    match arguments {
        [] => Ok(Request::ReadOnly { is_linearizable: false }),
        [word] if is(word, "linearizable") => Ok(Request::ReadOnly { is_linearizable: true }),
        _ => Err(SYNTAX.into()),
    }
}

fn raft(arguments: &[Bytes]) -> Result<Request, String> {
    let Some((subcommand, rest)) = arguments.split_first() else { return Err(wrong_arity("raft")) };
    match (subcommand.to_ascii_lowercase().as_slice(), rest) {
        (b"session", rest) => session(rest),
        (b"status", []) => Ok(Request::RaftStatus),
        (b"config", []) => Ok(Request::RaftConfig),
        (b"transfer", [name]) => Ok(Request::RaftTransfer(node(name)?)),
        (b"add", [name, peer, client]) => {
            let address = Address { peer: socket_address(peer)?, client: socket_address(client)? };
            Ok(Request::RaftChange(MembershipChange::Add(node(name)?, address)))
        }
        (b"promote", [name]) => Ok(Request::RaftChange(MembershipChange::Promote(node(name)?))),
        (b"demote", [name]) => Ok(Request::RaftChange(MembershipChange::Demote(node(name)?))),
        (b"remove", [name]) => Ok(Request::RaftChange(MembershipChange::Remove(node(name)?))),
        (b"status" | b"config" | b"transfer" | b"add" | b"promote" | b"demote" | b"remove", _) => {
            Err(wrong_arity(&subcommand_name("raft", subcommand)))
        }
        _ => Err(unknown_subcommand("raft", subcommand)),
    }
}

fn node(name: &[u8]) -> Result<NodeId, String> {
    String::from_utf8_lossy(name).parse().map_err(|error| format!("ERR {error}"))
}

fn socket_address(word: &[u8]) -> Result<SocketAddr, String> {
    let wrong = || format!("ERR '{}' is no address; write it as 127.0.0.1:7004", quoted(word));
    str::from_utf8(word).ok().and_then(|word| word.parse().ok()).ok_or_else(wrong)
}

fn session(arguments: &[Bytes]) -> Result<Request, String> {
    match arguments {
        [word] if is(word, "new") => Ok(Request::OpenSession),
        [word, session] if is(word, "close") => Ok(Request::CloseSession(positive(session)?)),
        [session, sequence, words @ ..] if !words.is_empty() => {
            let (session, sequence) = (positive(session)?, positive(sequence)?);
            match parse(words)? {
                request @ (Request::Write(_) | Request::Exec) => {
                    Ok(Request::InSession { session, sequence, request: Box::new(request) })
                }
                // A read changes nothing, so it may be executed several times.
                Request::Read(query) => Ok(Request::Read(query)),
                Request::SetNx(_) => Err("ERR 'setnx' takes no number of a session; use SET with NX".into()),
                _ => Err(format!("ERR '{}' is no change, and takes no number of a session", quoted(&words[0]))),
            }
        }
        _ => Err(wrong_arity("raft|session")),
    }
}

fn positive(word: &[u8]) -> Result<u64, String> {
    match parse_integer(word) {
        Some(number @ 1..) => Ok(number.unsigned_abs()),
        _ => Err(NOT_POSITIVE.into()),
    }
}

fn wrong_arity(name: &str) -> String {
    format!("ERR wrong number of arguments for '{name}' command")
}

fn subcommand_name(command: &str, subcommand: &[u8]) -> String {
    format!("{command}|{}", quoted(&subcommand.to_ascii_lowercase()))
}

fn unknown_subcommand(command: &str, subcommand: &[u8]) -> String {
    format!("ERR unknown subcommand '{}' of '{command}'", quoted(subcommand))
}

fn unknown_command(name: &[u8]) -> String {
    let quoted = quoted(name);
    let lower = name.to_ascii_lowercase();
    let nearest = COMMANDS.iter().map(|spec| (edits(&lower, spec.name.as_bytes()), spec.name)).min();
    match nearest {
        // Suggest a name only if at most two letters are wrong, and at most half of the letters in a short word.
        Some((edits, nearest)) if edits <= 2.min(name.len() / 2) => {
            format!("ERR unknown command '{quoted}', did you mean '{nearest}'?")
        }
        _ => format!("ERR unknown command '{quoted}'"),
    }
}

/// Returns a client's word for an error message, escaped and shortened.
fn quoted(word: &[u8]) -> String {
    word[..word.len().min(QUOTED_BYTES_MAX)].escape_ascii().to_string()
}

/// Returns the Levenshtein distance of two words: how many letters must be added, removed or replaced to get from one
/// to the other. If their lengths differ by more than 2, the result is `usize::MAX`.
fn edits(from: &[u8], to: &[u8]) -> usize {
    // Words of very different lengths are not similar. Comparing them would let a client waste the server's time.
    if from.len().abs_diff(to.len()) > 2 {
        return usize::MAX;
    }
    strsim::generic_levenshtein(&from.to_vec(), &to.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const ADDRESS: &str = "127.0.0.1:7004/127.0.0.1:6384";

    /// Parses a line. In it, `""` stands for an empty argument.
    fn ask(line: &str) -> Result<Request, String> {
        let words = line.split_whitespace().map(|word| Bytes::copy_from_slice(word.replace("\"\"", "").as_bytes()));
        parse(&words.collect::<Vec<_>>())
    }

    fn keys(keys: &[&'static str]) -> Vec<Bytes> {
        keys.iter().map(|key| Bytes::from(*key)).collect()
    }

    fn bulk(text: &'static str) -> Reply {
        Reply::Bulk(text.into())
    }

    #[test]
    fn table_describes_each_command() {
        let (flags, none) = (|flag: &str| Reply::Array(vec![Reply::Simple(flag.into())]), Reply::Array(vec![]));
        let row = |name, [arity, first, last, step]: [i64; 4], flags| {
            let [arity, first, last, step] = [arity, first, last, step].map(Reply::Integer);
            Reply::Array(vec![bulk(name), arity, flags, first, last, step, none.clone()])
        };
        let expected = vec![
            row("get", [2, 1, 1, 1], flags("readonly")),
            row("mset", [-3, 1, -1, 2], flags("write")),
            row("ping", [-1, 0, 0, 0], none.clone()),
            Reply::Nil,
        ];
        assert_eq!(ask("command info GET mset ping nothing"), Ok(Request::Constant(Reply::Array(expected))));
        assert_eq!(ask("command count"), Ok(Request::Constant(Reply::count(COMMANDS.len()))));
        assert!(matches!(ask("command"), Ok(Request::Constant(Reply::Array(all))) if all.len() == COMMANDS.len()));
    }

    #[test]
    fn requests_are_understood() {
        use Request::*;
        let set_if_absent =
            Change::Set { key: "k".into(), value: "v".into(), condition: Condition::IfAbsent, get: false };
        let rows = [
            ("get k", Read(Query::Get { key: "k".into() })),
            ("GeT k", Read(Query::Get { key: "k".into() })),
            ("exists a b a", Read(Query::Exists { keys: keys(&["a", "b", "a"]) })),
            ("mget a b", Read(Query::Mget { keys: keys(&["a", "b"]) })),
            ("strlen k", Read(Query::Strlen { key: "k".into() })),
            ("dbsize", Read(Query::Dbsize)),
            ("del a b", Write(Change::Del { keys: keys(&["a", "b"]) })),
            ("append k v", Write(Change::Append { key: "k".into(), value: "v".into() })),
            ("incr k", Write(Change::IncrBy { key: "k".into(), by: 1 })),
            ("decr k", Write(Change::IncrBy { key: "k".into(), by: -1 })),
            ("incrby k -9223372036854775808", Write(Change::IncrBy { key: "k".into(), by: i64::MIN })),
            ("decrby k -9223372036854775807", Write(Change::IncrBy { key: "k".into(), by: i64::MAX })),
            ("mset a 1 b 2", Write(Change::Mset { pairs: vec![("a".into(), "1".into()), ("b".into(), "2".into())] })),
            ("lpush k a b", Write(Change::Push { key: "k".into(), end: End::Left, elements: keys(&["a", "b"]) })),
            ("rpush k a", Write(Change::Push { key: "k".into(), end: End::Right, elements: keys(&["a"]) })),
            ("lpop k", Write(Change::Pop { key: "k".into(), end: End::Left, count: None })),
            ("rpop k 0", Write(Change::Pop { key: "k".into(), end: End::Right, count: Some(0) })),
            ("lrange k 0 -1", Read(Query::Lrange { key: "k".into(), start: 0, stop: -1 })),
            ("llen k", Read(Query::Llen { key: "k".into() })),
            ("sadd k a b", Write(Change::Sadd { key: "k".into(), members: keys(&["a", "b"]) })),
            ("srem k a", Write(Change::Srem { key: "k".into(), members: keys(&["a"]) })),
            ("smembers k", Read(Query::Smembers { key: "k".into() })),
            ("sismember k a", Read(Query::Sismember { key: "k".into(), member: "a".into() })),
            ("scard k", Read(Query::Scard { key: "k".into() })),
            ("type k", Read(Query::Type { key: "k".into() })),
            ("ping", Constant(Reply::Simple("PONG".into()))),
            ("ping x", Constant(Reply::Bulk("x".into()))),
            ("echo \"\"", Constant(Reply::Bulk("".into()))),
            ("setnx k v", SetNx(set_if_absent)),
            ("unlink a b", Write(Change::Del { keys: keys(&["a", "b"]) })),
            ("flushall", Write(Change::Flush)),
            ("FLUSHDB async", Write(Change::Flush)),
            ("keys a*", Read(Query::Keys { pattern: "a*".into() })),
            ("scan 0", Read(Query::Scan(Scan { cursor: 0, count: 10, pattern: None, type_name: None }))),
            (
                "scan 7 MATCH a* count 100 type string",
                Read(Query::Scan(Scan {
                    cursor: 7,
                    count: 100,
                    pattern: Some("a*".into()),
                    type_name: Some("string".into()),
                })),
            ),
            ("info", Info(vec![])),
            ("info replication raft", Info(keys(&["replication", "raft"]))),
            ("role", Topology(Question::Role)),
            ("cluster slots", Topology(Question::Slots)),
            ("CLUSTER SHARDS", Topology(Question::Shards)),
            ("cluster nodes", Topology(Question::Nodes)),
            ("cluster info", Topology(Question::Info)),
            ("cluster myid", Topology(Question::MyId)),
            ("cluster keyslot foo", Constant(Reply::Integer(12182))),
            ("raft status", RaftStatus),
            ("RAFT STATUS", RaftStatus),
            ("raft transfer n2", RaftTransfer(NodeId(2))),
            ("raft config", RaftConfig),
            (
                "raft add n4 127.0.0.1:7004 127.0.0.1:6384",
                RaftChange(MembershipChange::Add(NodeId(4), ADDRESS.parse().unwrap())),
            ),
            ("RAFT PROMOTE n4", RaftChange(MembershipChange::Promote(NodeId(4)))),
            ("raft demote n4", RaftChange(MembershipChange::Demote(NodeId(4)))),
            ("raft remove n4", RaftChange(MembershipChange::Remove(NodeId(4)))),
            ("hello", Hello { version: None, name: None }),
            ("hello 2", Hello { version: Some(Version::Two), name: None }),
            ("hello 3 setname me", Hello { version: Some(Version::Three), name: Some("me".into()) }),
            ("client setname me", ClientSetName("me".into())),
            ("client getname", ClientGetName),
            ("client id", ClientId),
            ("client info", ClientInfo),
            ("client list", ClientList),
            ("client setinfo lib-name redis-py", Constant(Reply::Ok)),
            ("command docs get", Constant(Reply::Array(vec![]))),
            ("command getkeys mset a 1 b 2", Constant(Reply::Array(vec![bulk("a"), bulk("b")]))),
            ("command getkeys set k v nx", Constant(Reply::Array(vec![bulk("k")]))),
            ("command getkeys ping", Constant(Reply::Error("ERR The command has no key arguments".into()))),
            ("readonly", ReadOnly { is_linearizable: false }),
            ("readonly Linearizable", ReadOnly { is_linearizable: true }),
            ("readwrite", ReadWrite),
            ("select 0", Constant(Reply::Ok)),
            ("multi", Multi),
            ("exec", Exec),
            ("discard", Discard),
            ("watch a b", Watch(keys(&["a", "b"]))),
            ("unwatch", Unwatch),
            ("raft session new", OpenSession),
            ("RAFT SESSION close 7", CloseSession(7)),
            (
                "raft session 7 3 incr k",
                InSession {
                    session: 7,
                    sequence: 3,
                    request: Box::new(Write(Change::IncrBy { key: "k".into(), by: 1 })),
                },
            ),
            ("RAFT SESSION 7 3 EXEC", InSession { session: 7, sequence: 3, request: Box::new(Exec) }),
            ("raft session 7 3 get k", Read(Query::Get { key: "k".into() })),
            ("reset", Reset),
            ("quit", Quit),
        ];
        for (line, expected) in rows {
            assert_eq!(ask(line), Ok(expected), "{line}");
        }
    }

    /// The requests with which `redis` of PyPI, npm and crates.io and `ioredis` begin, alone and as cluster clients.
    #[test]
    fn first_requests_of_client_libraries_are_understood() {
        let lines = [
            "HELLO 3",
            "HELLO 3 SETNAME me",
            "CLIENT SETINFO LIB-NAME redis-py",
            "CLIENT SETINFO LIB-VER 8.0.0",
            "INFO",
            "COMMAND",
            "CLUSTER SLOTS",
            "CLUSTER INFO",
            "READONLY",
            "PING",
        ];
        for line in lines {
            assert!(ask(line).is_ok(), "{line}");
        }
        // Libraries try this one, and do without it if it is refused.
        assert!(ask("CLIENT MAINT_NOTIFICATIONS ON").is_err());
    }

    #[test]
    fn set_takes_its_options_in_any_order() {
        let rows = [
            ("set k v", Condition::Always, false),
            ("set k v nx", Condition::IfAbsent, false),
            ("set k v XX", Condition::IfPresent, false),
            ("set k v ifeq old", Condition::IfEqual("old".into()), false),
            ("set k v ifeq \"\"", Condition::IfEqual("".into()), false),
            ("set k v ifeq get", Condition::IfEqual("get".into()), false),
            ("set k v xx xx", Condition::IfPresent, false),
            ("set k v get", Condition::Always, true),
            ("set k v get nx", Condition::IfAbsent, true),
            ("set k v ifeq nx GET", Condition::IfEqual("nx".into()), true),
        ];
        for (line, condition, get) in rows {
            let expected = Change::Set { key: "k".into(), value: "v".into(), condition, get };
            assert_eq!(ask(line), Ok(Request::Write(expected)), "{line}");
        }
    }

    #[test]
    fn wrong_requests_are_explained() {
        let rows = [
            ("", SYNTAX),
            ("get", "ERR wrong number of arguments for 'get' command"),
            ("GET a b", "ERR wrong number of arguments for 'get' command"),
            ("set k", "ERR wrong number of arguments for 'set' command"),
            ("del", "ERR wrong number of arguments for 'del' command"),
            ("client", "ERR wrong number of arguments for 'client' command"),
            ("client SETNAME", "ERR wrong number of arguments for 'client|setname' command"),
            ("client setname \u{e9}", "ERR Client names cannot contain spaces, newlines or special characters."),
            ("client kill", "ERR unknown subcommand 'kill' of 'client'"),
            ("command help", "ERR unknown subcommand 'help' of 'command'"),
            ("scan x", "ERR invalid cursor"),
            ("scan -1", "ERR invalid cursor"),
            ("scan 0 match", SYNTAX),
            ("scan 0 count 0", SYNTAX),
            ("flushall now", SYNTAX),
            ("cluster keyslot", "ERR wrong number of arguments for 'cluster|keyslot' command"),
            ("raft", "ERR wrong number of arguments for 'raft' command"),
            ("raft transfer", "ERR wrong number of arguments for 'raft|transfer' command"),
            ("raft transfer 2", "ERR `2` is not a node's name; it is `n` and a number from 1, as in `n1`"),
            ("raft add n4 127.0.0.1:7004", "ERR wrong number of arguments for 'raft|add' command"),
            ("raft add n4 here 127.0.0.1:1", "ERR 'here' is no address; write it as 127.0.0.1:7004"),
            ("raft remove 4", "ERR `4` is not a node's name; it is `n` and a number from 1, as in `n1`"),
            ("readonly fresh", SYNTAX),
            ("raft status now", "ERR wrong number of arguments for 'raft|status' command"),
            ("raft session", "ERR wrong number of arguments for 'raft|session' command"),
            ("raft session close", "ERR wrong number of arguments for 'raft|session' command"),
            ("raft session close 0", NOT_POSITIVE),
            ("raft session 7 3", "ERR wrong number of arguments for 'raft|session' command"),
            ("raft session 0 3 incr k", NOT_POSITIVE),
            ("raft session 7 x incr k", NOT_POSITIVE),
            ("raft session 7 3 incr", "ERR wrong number of arguments for 'incr' command"),
            ("raft session 7 3 ping", "ERR 'ping' is no change, and takes no number of a session"),
            ("raft session 7 3 raft session 7 4 incr k", "ERR 'raft' is no change, and takes no number of a session"),
            ("raft sink", "ERR unknown subcommand 'sink' of 'raft'"),
            ("set k v nx xx", SYNTAX),
            ("set k v nx ifeq old", SYNTAX),
            ("set k v ifeq", SYNTAX),
            ("set k v now", SYNTAX),
            ("set k v ex 10", NO_CLOCK),
            ("set k v nx PX 10", NO_CLOCK),
            ("set k v keepttl", NO_CLOCK),
            ("expire k 10", NO_CLOCK),
            ("TTL k", NO_CLOCK),
            ("setex k 10 v", NO_CLOCK),
            ("incrby k x", NOT_AN_INTEGER),
            ("incrby k 9223372036854775808", NOT_AN_INTEGER),
            ("decrby k -9223372036854775808", "ERR decrement would overflow"),
            ("mset a 1 b", "ERR wrong number of arguments for 'mset' command"),
            ("lpop k -1", NOT_POSITIVE),
            ("rpop k x", NOT_POSITIVE),
            ("lpop k 1 2", "ERR wrong number of arguments for 'lpop' command"),
            ("lrange k 0 x", NOT_AN_INTEGER),
            ("sadd k", "ERR wrong number of arguments for 'sadd' command"),
            ("select 1", "ERR DB index is out of range"),
            ("select x", NOT_AN_INTEGER),
            ("cluster", "ERR wrong number of arguments for 'cluster' command"),
            ("cluster slots 1", "ERR wrong number of arguments for 'cluster|slots' command"),
            ("cluster meet", "ERR unknown subcommand 'meet' of 'cluster'"),
            ("hello 4", "NOPROTO unsupported protocol version"),
            ("hello x", "ERR Protocol version is not an integer or out of range"),
            ("hello 2 auth user secret", "ERR AUTH is not supported: this server has no users"),
            ("hello 2 setname", "ERR Syntax error in HELLO option 'setname'"),
            ("gett k", "ERR unknown command 'gett', did you mean 'get'?"),
            ("GT k", "ERR unknown command 'GT', did you mean 'get'?"),
            ("incrybi k 1", "ERR unknown command 'incrybi', did you mean 'incrby'?"),
            ("gx k", "ERR unknown command 'gx'"),
            ("x", "ERR unknown command 'x'"),
            ("subscribe k", "ERR unknown command 'subscribe'"),
            ("\u{e9}", "ERR unknown command '\\xc3\\xa9'"),
        ];
        for (line, expected) in rows {
            assert_eq!(ask(line), Err(expected.into()), "{line}");
        }
    }

    #[test]
    fn long_name_is_not_repeated_in_full() {
        let error = parse(&[Bytes::from(vec![b'x'; 1 << 20])]).unwrap_err();
        assert_eq!(error, format!("ERR unknown command '{}'", "x".repeat(QUOTED_BYTES_MAX)));
    }

    #[test]
    fn table_is_in_order_without_repetitions() {
        assert!(COMMANDS.is_sorted_by(|one, next| one.name < next.name));
    }

    #[test]
    fn edits_are_counted() {
        let rows =
            [("", "", 0), ("get", "get", 0), ("gt", "get", 1), ("gte", "get", 2), ("set", "get", 1), ("", "ab", 2)];
        for (from, to, expected) in rows {
            assert_eq!(edits(from.as_bytes(), to.as_bytes()), expected, "{from} {to}");
            assert_eq!(edits(to.as_bytes(), from.as_bytes()), expected, "{to} {from}");
        }
    }

    proptest! {
        #[test]
        fn any_words_are_understood_or_explained(
            name in prop::option::of(0..COMMANDS.len()),
            words in prop::collection::vec(
                prop_oneof![
                    prop::collection::vec(any::<u8>(), 0..10),
                    prop::sample::select(vec!["get", "nx", "ifeq", "2", "setname", "auth", "id", "status"]).prop_map(|word| word.as_bytes().to_vec()),
                ],
                0..7,
            ),
        ) {
            let name = name.map(|number| Bytes::from(COMMANDS[number].name));
            let words: Vec<Bytes> = name.into_iter().chain(words.into_iter().map(Bytes::from)).collect();
            if let Err(error) = parse(&words) {
                prop_assert!(error.starts_with("ERR ") || error.starts_with("NOPROTO "), "{}", error);
            }
        }
    }
}
