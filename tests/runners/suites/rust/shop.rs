use std::{io, net::TcpStream};

fn connect() -> io::Result<()> {
    TcpStream::connect("127.0.0.1:7000").map(drop)
}

fn main() -> anyhow::Result<()> {
    match std::env::args().nth(1).as_deref() {
        Some("down-unwrap") => connect().unwrap(),
        Some("down-anyhow") => anyhow::Context::context(connect(), "no order")?,
        _ => assert_eq!("paid", "refused"),
    }
    Ok(())
}

#[test]
fn down_unwrap() {
    println!("connecting");
    connect().unwrap();
}

#[test]
fn down_result() -> io::Result<()> {
    connect()
}

#[test]
fn down_cause() -> anyhow::Result<()> {
    anyhow::Context::context(connect(), "no order")
}

#[test]
fn down_thread() {
    std::thread::spawn(|| connect().unwrap()).join().unwrap();
}

#[test]
fn wrong_refused() {
    println!("{:?}", connect());
    assert_eq!("paid", "refused");
}

#[test]
fn wrong_source() {
    let refused = 3;
    assert!(refused == 4);
}

#[test]
fn wrong_then_error() {
    let _ = std::thread::spawn(|| panic!("got 3, want 4")).join();
    connect().unwrap();
}
