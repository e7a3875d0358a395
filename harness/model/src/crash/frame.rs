//! Reads the frames of stacks as each runtime prints them. A frame is named without its folder and its line.

use super::marks::without_number;

/// Whose code a frame is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    /// The runtime's or the standard library's.
    Runtime,
    /// That of an installed package, which may also be the system itself.
    Package,
    System,
}

#[derive(Clone, Debug)]
pub(super) struct Frame {
    pub name: String,
    pub owner: Owner,
}

const PACKAGES: [&str; 8] =
    ["-packages/", "/node_modules/", "/pkg/mod/", "/vendor/", "/.cargo/", "/cargo/registry/", "/gems/", "/gocode/"];
const GO: &str = "bufio bytes compress container context crypto database encoding errors fmt hash internal io iter log maps math \
    net os panic path reflect regexp runtime slices sort strconv strings sync syscall testing text time unicode";
/// These panic on behalf of their callers.
const GO_LOGGERS: [&str; 6] = ["go.uber.org/zap", "/logrus.", "/capnslog.", "/zerolog.", "k8s.io/klog", "/glog."];
const JAVA: [&str; 8] = ["java.", "javax.", "jdk.", "sun.", "com.sun.", "kotlin.", "scala.", "clojure."];
const NATIVE: [&str; 9] = [
    "libsanitizer",
    "compiler-rt",
    "san.so",
    "/libc.so",
    "/libc-",
    "libpthread",
    "libstdc++",
    "sysdeps/",
    "/include/c++/",
];
const ERLANG: &str =
    "erlang lists maps ets gen gen_server gen_statem gen_event proc_lib supervisor application_master erl_eval";

fn frame(name: impl Into<String>, file: &str, is_runtime: bool) -> Frame {
    let owner = match PACKAGES.iter().any(|folder| file.contains(folder)) {
        _ if is_runtime => Owner::Runtime,
        true => Owner::Package,
        false => Owner::System,
    };
    Frame { name: name.into().replace('*', ""), owner }
}

/// Returns the name of the file in a place such as `/src/log.c:12:3`.
pub(super) fn file_name(mut place: &str) -> &str {
    while let Some(rest) = without_number(place) {
        place = rest;
    }
    place.rsplit('/').next().unwrap_or(place)
}

/// Returns the frame of a place whose function is not known.
pub(super) fn file(place: &str) -> Frame {
    frame(file_name(place), place, place.starts_with("/rustc/") || place.starts_with("library/"))
}

fn in_file(function: &str, place: &str, is_runtime: bool) -> Frame {
    frame(format!("{function} ({})", file_name(place)), place, is_runtime)
}

/// `File "/app/log.py", line 3, in append`
pub(super) fn python(line: &str) -> Option<Frame> {
    let (file, rest) = line.split_once("File \"")?.1.split_once("\", line ")?;
    let function = rest.split_once(" in ").map_or("<module>", |(_, function)| function.trim());
    let is_library = ["/lib/python", "/lib64/python", "/lib/pypy"].iter().any(|folder| file.contains(folder));
    Some(in_file(function, file, file.starts_with("<frozen") || is_library && !file.contains("-packages/")))
}

/// `example.org/store.(*Log).append(0x1)`, with its place on the next line.
pub(super) fn go(line: &str, next: &str) -> Option<Frame> {
    let (function, _) = line.trim().strip_suffix(')')?.rsplit_once('(').filter(|_| next.contains(".go:"))?;
    let root = function.split(['/', '.']).next()?;
    let name = function.rsplit('/').next()?.replace(['(', ')'], "").replace("[...]", "");
    // Closures are numbered in the order of the source.
    let is_named = |part: &&str| part.trim_start_matches("func").trim_start_matches("gowrap").parse::<u32>().is_err();
    let name = name.split('.').filter(is_named).collect::<Vec<_>>().join(".");
    // A module may have the name of a standard package, but not its folder. Some functions of other packages, such as
    // `sync.fatal`, are written in the runtime.
    let is_standard = GO.split(' ').any(|it| it == root)
        && (root == "panic" || is_in(next, "runtime") || root == "runtime" || is_in(next, root));
    Some(frame(name, next, is_standard || GO_LOGGERS.iter().any(|logger| function.contains(logger))))
}

fn is_in(place: &str, package: &str) -> bool {
    place.contains(&format!("/src/{package}/")) || place.trim_start().starts_with(&format!("{package}/"))
}

/// `12: store::Log::append`, perhaps with its place on the next line.
pub(super) fn rust(line: &str, next: &str) -> Option<Frame> {
    let (number, function) = line.trim_start().split_once(": ").filter(|_| line.starts_with(' '))?;
    number.parse::<u32>().ok()?;
    let function = function.split_once(" - ").map_or(function, |(_, function)| function).trim();
    let function = function
        .rsplit_once("::h")
        .filter(|(_, hash)| u64::from_str_radix(hash, 16).is_ok() && hash.len() == 16)
        .map_or(function, |it| it.0);
    // The full format adds a hash to the name of each crate.
    let name: String = function.split(['[', ']']).step_by(2).collect();
    let name = name.split("::{").next()?.split("::<").next()?;
    let place = next.trim_start().strip_prefix("at ").unwrap_or_default();
    let root = name.trim_start_matches(['<', '&']).split("::").next()?;
    let is_standard = ["std", "core", "alloc", "__rustc"].contains(&root) || !name.contains("::");
    let mut frame = frame(name, place, is_standard || place.starts_with("/rustc/"));
    if root == "tokio" {
        frame.owner = Owner::Runtime;
    }
    Some(frame)
}

/// `at org.example.Log.append(Log.java:7)` of Java, and `at Log.append (/app/log.js:7:3)` of Node.js.
pub(super) fn java_or_node(line: &str) -> Option<Frame> {
    let call = line.trim().strip_prefix("at ").filter(|_| line.starts_with(char::is_whitespace))?;
    let call = call.trim_start_matches("async ").trim_end_matches(" {");
    let is_node = |place: &str| ["node:", "internal/", "<anonymous>", "index "].iter().any(|it| place.starts_with(it));
    Some(match call.split_once('(') {
        Some((method, _)) if !method.ends_with(' ') => {
            let method = method.rsplit('/').next()?;
            let is_named = |part: &&str| part.parse::<u32>().is_err();
            let name = method.split('$').filter(is_named).collect::<Vec<_>>().join("$");
            frame(name, "", JAVA.iter().any(|package| method.starts_with(package)))
        }
        Some((function, place)) => {
            let place = place.trim_end_matches(')');
            in_file(function.split(" [as ").next()?.trim(), place, is_node(place))
        }
        None => frame(file_name(call), call, is_node(call)),
    })
}

/// `from /app/log.rb:3:in 'append'`
pub(super) fn ruby(line: &str) -> Option<Frame> {
    let (place, method) = line.split_once(":in ")?;
    let (place, method) = (place.rsplit(' ').next()?, method.trim_start_matches(['`', '\'']).split('\'').next()?);
    without_number(place)?;
    let is_standard = place.starts_with("<internal:") || place.contains("/lib/ruby/") && !place.contains("/gems/");
    Some(in_file(method.rsplit(" in ").next()?, place, is_standard))
}

/// `#1 0x55d2 in db::append(int) /src/log.cc:5` of sanitizers, and `@ 0x55d2 db::append()` of glog.
/// Also `server(append+0x1d)[0x55d2]` of glibc.
pub(super) fn native(line: &str) -> Option<Frame> {
    if let Some((call, _)) = line.strip_suffix(']').and_then(|line| line.rsplit_once(")[0x")) {
        let (file, name) = call.rsplit_once('+')?.0.rsplit_once('(')?;
        let is_standard = name.is_empty() || name.starts_with('_') && !name.starts_with("_Z");
        return Some(frame(name, file, is_standard || NATIVE.iter().any(|part| file.contains(part))));
    }
    let (number, rest) = line.trim_start().split_once(' ')?;
    if number != "@" {
        number.strip_prefix('#')?.parse::<u32>().ok()?;
    }
    let rest = rest.trim_start();
    let rest = if rest.starts_with("0x") { rest.split_once(' ')?.1.trim_start() } else { rest };
    let rest = rest.strip_prefix("in ").unwrap_or(rest).replace("(anonymous namespace)::", "");
    let name = rest.split(['(', '<']).next()?.split(' ').take_while(|word| !word.contains(['/', '.'])).last();
    let name =
        name.filter(|name| !name.is_empty()).or(rest.split(' ').next().filter(|it| !it.contains('('))).unwrap_or("_");
    let is_standard = ["_", "std::", "google::", "absl::"].iter().any(|start| name.starts_with(start))
        || ["abort", "raise", "start_thread", "clone"].contains(&name);
    Some(frame(name, &rest, is_standard || NATIVE.iter().any(|part| rest.contains(part))))
}

/// `mysqld(Log::append(int) const+0x1d) [0x55d2]` of MySQL and MariaDB. Their stacks begin in the signal handler.
pub(super) fn mysql(line: &str) -> Option<Frame> {
    let (file, call) = line.strip_suffix(']')?.rsplit_once("[0x")?.0.split_once('(')?;
    let name = call.split(['(', ')', '+']).next()?;
    let is_handler = ["print_stacktrace", "fatal_signal"].iter().any(|part| name.contains(part));
    let is_standard = name.is_empty() || name.starts_with("__") || NATIVE.iter().any(|part| file.contains(part));
    Some(frame(name, file, is_handler || is_standard))
}

/// `in function  log:append/2 (src/log.erl, line 3)` of Erlang, and `lib/log.ex:3: Log.append/2` of Elixir.
pub(super) fn erlang(line: &str) -> Option<Frame> {
    let call = ["in function ", "in call from ", ".ex:", ".erl:"].iter().find_map(|start| line.split_once(start))?.1;
    let name = call.split(' ').find(|word| word.rsplit_once('/').is_some_and(|it| it.1.parse::<u8>().is_ok()))?;
    let module = name.trim_start_matches(':').split([':', '.']).next()?;
    let is_standard =
        ERLANG.split(' ').any(|it| it == module) || line.contains("(elixir ") || line.contains("(stdlib ");
    Some(frame(name, "", is_standard))
}
