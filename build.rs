//! Stops the build for another operating system than Linux. The packages that use this script have no dependencies there,
//! so it runs before any of them can fail with a message of its own.

fn main() {
    println!("cargo::rerun-if-env-changed=CARGO_CFG_TARGET_OS");
    if std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system != "linux") {
        println!(
            "cargo::error=Whitewater runs only on Linux: build it in a virtual machine, such as WSL 2 on Windows or \
             Lima on macOS. Only the library whitewater-checker needs no Linux."
        );
    }
}
