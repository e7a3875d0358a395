"""Tests api.py with the installed rustdoc. `.ci/api` runs it, and sets RUSTDOC and RUSTDOCFLAGS."""

import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from api import Workspace, breaks

OTHER_CRATE = "mod private { pub struct S(pub u8); } pub use private::S; pub mod m { pub fn f() {} }"
STRUCT = "pub struct S { pub a: u8, #[doc(hidden)] pub b: u8, }"

# Each case has the old code, a text in it, and the replacement of that text.
BREAKING = {
    "public_field": (STRUCT, "}", "pub c: u8 }"),
    "hidden_field": (STRUCT, "}", "#[doc(hidden)] pub c: u8 }"),
    "private_field": (STRUCT, "}", "c: u8 }"),
    "removed_hidden_field": (STRUCT, "#[doc(hidden)] pub b: u8,", ""),
    "field_type": (STRUCT, "a: u8", "a: u16"),
    "non_exhaustive": (STRUCT, "pub struct", "#[non_exhaustive] pub struct"),
    "now_hidden": (STRUCT, "pub struct", "#[doc(hidden)] pub struct"),
    "variant": ("pub enum E { A }", "A", "A, B"),
    "field_of_variant": ("pub enum E { A { a: u8 } }", "u8", "u8, b: u8"),
    "export": ("pub use other::S;", "pub ", ""),
    "glob_export": ("pub use other::m::*;", "pub ", ""),
    "parameter_type": ("pub fn f(a: Vec<u8>) {}", "u8", "u16"),
    "return_type": ("pub fn f() -> u8 { 0 }", "u8", "u16"),
    "bound": ("pub fn f<T>(a: T) {}", "<T>", "<T: Send>"),
    "no_longer_const": ("pub const fn f() {}", "const ", ""),
    "private_method": ("pub struct S; impl S { pub fn f() {} }", "pub fn", "fn"),
    "derive": ("#[derive(Clone, Debug)] pub struct S;", "Clone, ", ""),
    "send": ("pub struct S(u8);", "u8", "*const u8"),
    "required_method": ("pub trait T {}", "{}", "{ fn f(&self); }"),
    "no_longer_dyn": ("pub trait T {}", "{}", "{ fn f() {} }"),
}
COMPATIBLE = {
    "new_item": (STRUCT, "}", "} pub fn f() {}"),
    "open_struct": (f"#[non_exhaustive] {STRUCT}", "}", "pub c: u8 }"),
    "opaque_struct": ("pub struct S { a: u8 }", "u8", "u16, pub b: u8"),
    "open_enum": ("#[non_exhaustive] pub enum E { A }", "A", "A, B"),
    "hidden_module": ("#[doc(hidden)] pub mod m { pub fn f() {} }", "f()", "g()"),
    "private_trait": ("pub struct S; trait T {} impl T for S {}", "impl T for S {}", ""),
    "hidden_argument": (
        "pub struct S; #[doc(hidden)] pub struct H; impl From<H> for S { fn from(_: H) -> S { S } }",
        "H",
        "G",
    ),
    "parameter_name": ("pub fn f(a: u8) {}", "a:", "b:"),
    "provided_methods": ("pub trait T { fn f(&self); }", ";", "{} fn g(&self) {}"),
    "moved": ("pub struct S(pub u8); pub fn f(s: S) {}", "pub struct S(pub u8);", "pub use other::S;"),
}


def promises(modules: dict[str, str]) -> dict[str, Any]:
    rustdoc = [os.environ["RUSTDOC"], *os.environ["RUSTDOCFLAGS"].split(), "--out-dir=."]
    with TemporaryDirectory() as temporary:
        folder = Path(temporary)
        (folder / "other.rs").write_text(OTHER_CRATE)
        (folder / "cases.rs").write_text("\n".join(f"pub mod {name} {{ {code} }}" for name, code in modules.items()))
        for command in (
            ["rustc", "--emit=metadata", "other.rs"],
            [*rustdoc, "other.rs"],
            [*rustdoc, "--extern=other=libother.rmeta", "cases.rs"],
        ):
            subprocess.run([*command, "--edition=2024", "--crate-type=lib"], cwd=folder, check=True)
        return dict(Workspace(folder).promises())


def main() -> None:
    cases = BREAKING | COMPATIBLE
    old = promises({name: code for name, (code, _, _) in cases.items()})
    new = promises({name: code.replace(text, replacement) for name, (code, text, replacement) in cases.items()})
    messages = "\n".join(breaks(old, new))
    refused = {name for name in cases if f"cases::{name}::" in messages}
    if wrong := refused ^ set(BREAKING):
        sys.exit(f"{messages}\napi.py is wrong about: {', '.join(sorted(wrong))}")
    print(f"api.py refuses {len(BREAKING)} breaking changes, and allows {len(COMPATIBLE)} compatible ones")


main()
