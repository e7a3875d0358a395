//! The commands of the program, and the help texts that depend on other crates.

use super::help;
use crate::{cli, commands, exit::Exit};
use clap::{CommandFactory, Parser, Subcommand};
use whitewater_plan::{config, registry};

/// Finds the bugs that faults cause in clusters, stores and applications.
///
/// Runs your unchanged programs on this machine, lets their network, processes, disks and clocks fail, and checks the results.
/// A deterministic simulation repeats a failure exactly, so that `explain` can tell it step by step.
///
/// Begin with `init`, then `search`. Without --system, the commands test a built-in Raft store.
#[derive(Debug, Parser)]
#[command(name = "whitewater", version, after_long_help = Exit::table(), max_term_width = 120)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

/// Returns the command line with help texts that depend on other modules: the default of each setting, and the names
/// that options accept.
pub fn command() -> clap::Command {
    let names = registry::kinds()
        .into_iter()
        .filter(|(kind, _)| !["shapes", "targets", "checkers", "models"].contains(kind))
        .map(|(kind, names)| {
            let names: Vec<_> = names.iter().map(|(name, _)| name).collect();
            format!("  {kind}: {}\n", names.join(", "))
        });
    let names = format!("Names (`whitewater list` describes them):\n{}\n{}", names.collect::<String>(), Exit::table());
    let models: String = registry::models().iter().map(|(name, summary)| format!("  {name:14}  {summary}\n")).collect();
    let models = format!("Models:\n{models}\n{}", Exit::table());
    let command = Cli::command().mut_subcommand("check", |check| check.after_help(models));
    let command =
        command.mut_subcommand("test", |test| help::with_option_groups(with_defaults(test)).after_help(names.clone()));
    let several = |test| {
        let test = with_defaults(test)
            .mut_arg("workload", |option| option.help("The workloads to test, separated by commas [default: all]"))
            .mut_arg("nemesis", |option| {
                option.help(
                    "The faults to test: `kill,partition+pause` is one test with kill, and one with partition and pause together [default: one test with each nemesis, and one each with `none`, `all` and `swarm`]",
                )
            })
            .mut_arg("out", |option| option.help("Where to make the folder `test-all` for the results. Of each valid run, it keeps only the settings, the faults and the results [default: runs]"))
            .mut_arg("seed", |option| option.help("The seed of the first run; the next ones have the next numbers [default: random]"))
            .after_help(names.clone());
        help::with_option_groups(test)
    };
    let searching = |search: clap::Command| {
        let search = search
            .mut_arg("workload", |option| {
                option.help("The workloads to draw from, separated by commas [default: all that the system offers]")
            })
            .mut_arg("nemesis", |option| {
                option.help("The nemeses to draw from, separated by commas [default: all that the system can have]")
            })
            .mut_arg("time_limit", |option| {
                option.help("How long each trial lasts at least [default: follows from the system]")
            })
            .mut_arg("fail_fast", |option| option.help("End the search at the first finding that is not accepted"))
            .mut_arg("out", |option| option.help("Where to make the folder `search` for the results [default: runs]"))
            .mut_arg("schedule", |option| option.hide(true))
            .after_help("The search varies each setting that you do not give.");
        help::with_option_groups(search)
    };
    let command = command.mut_subcommand("test-all", several).mut_subcommand("search", searching);
    help::with_groups(command.mut_subcommand("plan", |plan| several(plan).mut_arg("slice", |slice| slice.hide(true))))
}

/// Adds the default of each setting to the help text of its option.
fn with_defaults(test: clap::Command) -> clap::Command {
    let defaults = config::DEFAULTS.iter().filter(|(_, default)| *default != "false");
    defaults.fold(test, |test, (setting, default)| {
        test.mut_arg(setting, |option| {
            let help = option.get_help().map(ToString::to_string).unwrap_or_default();
            option.help(format!("{help} [default: {default}]"))
        })
    })
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Test a system under faults, and write a report
    Test(cli::TestCommandOptions),
    /// Search for unknown bugs with many different short tests, and list the distinct findings
    Search(Box<commands::search::SearchOptions>),
    /// Write an example to start from: a small system of your own, PostgreSQL, MongoDB and others
    Init(commands::init::InitOptions),
    /// Test a program that was written for Maelstrom or for Fly.io's Gossip Glomers, with Maelstrom's own options
    Maelstrom(whitewater_plan::maelstrom::MaelstromOptions),
    /// Test each workload with each nemesis (kind of fault)
    TestAll(cli::TestAllOptions),
    /// Start a cluster, keep it running, and inject faults into it by hand
    Up(cli::UpOptions),
    /// Inject a fault into the cluster that `up` has started
    Inject(cli::InjectOptions),
    /// Divide the tests of `test-all`, or a search, between several machines, and print the command for each
    Plan(cli::PlanOptions),
    /// Combine the results of `test-all` or `search` from several machines
    Merge(cli::MergeOptions),
    /// Measure the speed of Whitewater's own store, alone or compared with etcd
    Bench(commands::bench::BenchCommandOptions),
    /// Check recorded histories for linearizability and other guarantees, without a cluster
    Check(cli::CheckOptions),
    /// Convert a history to the format of Knossos and Elle
    Export(cli::ExportOptions),
    /// Generate a history, correct or with one error, to compare checkers
    GenerateHistory(cli::GenerateOptions),
    /// Repeat a run with the same faults, to see how often the result is the same
    Replay(cli::ReplayOptions),
    /// Find the smallest test that still causes a run's violation
    Shrink(cli::ShrinkOptions),
    /// Switch on each built-in bug in turn, to see which ones are found
    Bugs(cli::BugsOptions),
    /// Test systems that others wrote, such as Redis, for the weaknesses that they are known for
    Findings(cli::FindingsOptions),
    /// Explain a run: what failed, and the requests and faults that led to it
    Explain(cli::ExplainOptions),
    /// Compare the speed of runs, and tell real differences from noise
    Compare(cli::CompareOptions),
    /// Write the report of a run again
    Report(cli::ReportOptions),
    /// Show all runs on a web page, with their trends, and follow running tests
    Serve(cli::ServeOptions),
    /// List the names for options and schedules: workloads, promises, nemeses, shapes, targets, systems, checkers, models, bugs, crash-points
    List(cli::ListOptions),
    /// Print all settings with their defaults, to be saved as a file for --config
    Config,
    /// Print whether this machine supports all kinds of tests, and how to enable what is missing. With --system, try the description
    /// of a system
    Doctor(commands::doctor::DoctorOptions),
    /// Print a script with which a shell completes commands and options
    Completions(cli::CompletionsOptions),
    /// Write a manual page for each command
    Man(cli::ManOptions),
    /// Run a part of a deterministic test
    #[command(name = whitewater_engine::simulation::COMMAND, hide = true)]
    Simulate(commands::simulate::SimulateOptions),
    /// Run one node of the Raft key-value store
    Node(node::server::Arguments),
}
