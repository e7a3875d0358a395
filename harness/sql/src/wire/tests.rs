use super::*;
use crate::error::Class;
use proptest::{prelude::*, sample::Index, test_runner::RngSeed};
use tokio::{io::AsyncWriteExt, net::TcpListener};

/// Sends a query to a server that answers with these bytes, and then with nothing more.
fn answered(dialect: Dialect, bytes: &[u8]) -> Result<Reply, Error> {
    tokio::runtime::Builder::new_current_thread().enable_io().build()?.block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let socket = Socket { stream: connect(listener.local_addr()?).await?, received: BytesMut::new() };
        let (mut server, _) = listener.accept().await?;
        server.write_all(bytes).await?;
        server.shutdown().await?;
        Connection { dialect, socket, warning: None }.query("SELECT").await
    })
}

fn framed(dialect: Dialect, messages: &[&[u8]]) -> Vec<u8> {
    let frame = |(number, message): (u8, &&[u8])| match dialect {
        Dialect::Postgres => [&[message[0], 0, 0, 0, message.len() as u8 + 3], &message[1..]].concat(),
        Dialect::Mysql => [&[message.len() as u8, 0, 0, number], *message].concat(),
    };
    (1..).zip(messages).flat_map(frame).collect()
}

fn results() -> [(Dialect, Vec<u8>); 2] {
    let postgres: &[&[u8]] = &[b"T\0\0", b"D\0\x02\0\0\0\x017\xff\xff\xff\xff", b"CSELECT 1\0", b"ZI"];
    let mysql: &[&[u8]] = &[b"\x02", b"\x03def", b"\x03def", b"\xfe\0\0\0\0", b"\x017\xfb", b"\xfe\0\0\0\0"];
    [(Dialect::Postgres, postgres), (Dialect::Mysql, mysql)].map(|(dialect, it)| (dialect, framed(dialect, it)))
}

#[test]
fn only_a_whole_result_is_a_reply() {
    for (dialect, bytes) in results() {
        assert_eq!(answered(dialect, &bytes).unwrap().to_string(), "(7, NULL)");
        assert!((0..bytes.len()).all(|end| answered(dialect, &bytes[..end]).is_err()));
    }
}

#[test]
fn an_error_before_the_end_of_a_connection_keeps_its_class() {
    for (dialect, error) in [(Dialect::Postgres, &b"ECXX001\0Mbad\0\0"[..]), (Dialect::Mysql, b"\xff\xb0\x06#HY000bad")]
    {
        let error = answered(dialect, &framed(dialect, &[error])).unwrap_err();
        assert_eq!(error.class(), Some(Class::Corruption));
        assert!(error.to_string().ends_with(": bad"));
    }
}

#[test]
fn a_rollback_that_was_not_asked_for_is_a_failure() {
    let answer = answered(Dialect::Postgres, &framed(Dialect::Postgres, &[b"CROLLBACK\0", b"ZI"]));
    assert!(answer.unwrap_err().at_commit().is_definite());
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
    #[test]
    fn a_damaged_answer_causes_no_panic(position: Index, byte: u8) {
        for (dialect, mut bytes) in results() {
            *position.get_mut(&mut bytes) = byte;
            prop_assert!(answered(dialect, &bytes).map_or_else(|error| !error.is_denial(), |reply| reply.rows().len() < 4));
        }
    }
}
