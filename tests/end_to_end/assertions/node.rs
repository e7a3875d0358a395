//! The same as `node.py`, with the SDK for Rust.

use antithesis_sdk::prelude::*;

fn main() {
    antithesis_init();
    let is_second = std::fs::File::create_new(std::env::args().nth(1).unwrap()).is_err();
    let details = &serde_json::json!({"answer": 42});
    assert_always!(is_second, "always", details);
    assert_always_or_unreachable!(is_second, "optional", details);
    assert_sometimes!(is_second, "sometimes", details);
    if std::env::args().count() > 2 {
        assert_sometimes!(true, "never true", details);
    }
    if is_second {
        assert_reachable!("reachable", details);
    } else {
        assert_unreachable!("unreachable", details);
    }
    println!("is up");
    std::thread::sleep(std::time::Duration::from_secs(999));
}
