//! The server as a separate program, without the test harness.

use clap::Parser;
use node::{
    allocator::Allocator,
    server::{Arguments, run},
};
use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

/// A replicated key-value server that speaks the Redis protocol.
#[derive(Parser)]
#[command(name = "whitewater-node", version)]
struct Command {
    #[command(flatten)]
    arguments: Arguments,
}

fn main() -> ExitCode {
    let command = match Command::try_parse() {
        Ok(command) => command,
        Err(error) => {
            let _ = error.print();
            return if error.use_stderr() { ExitCode::from(254) } else { ExitCode::SUCCESS };
        }
    };
    node::server::log_to_stderr(command.arguments.log_format);
    match run(command.arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(error.exit_code())
        }
    }
}
