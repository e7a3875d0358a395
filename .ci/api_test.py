"""Tests api.py with the installed rustdoc. `.ci/api` runs it, and sets RUSTDOC and RUSTDOCFLAGS."""

import os
import re
import subprocess
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from api import Comparison, run
from api_rustdoc import Workspace

INNER_CRATE = """
    mod private { pub struct S(pub u8); }
    pub use private::S;
    pub struct Renamed(pub u8);
    pub struct Extended;
    pub struct Reduced;
    pub trait Bound {}
    pub trait Other {}
    pub struct Wrapped { pub a: u8 }
    impl Wrapped { pub fn f(&self) {} }
    pub mod m { pub fn f() {} }
    pub mod globs { pub use crate::m::*; }
    pub mod hidden { #[doc(hidden)] pub fn f() {} }
"""
FUNCTION = "pub fn f() {}"
STRUCT = "pub struct S { pub a: u8, #[doc(hidden)] pub b: u8, }"
BLANKET = "pub struct S; pub trait T {} impl<B: inner::Bound> T for B {} impl inner::Bound for S {}"
WRAPPER = """
    pub struct S(inner::Wrapped);
    impl std::ops::Deref for S { type Target = inner::Wrapped; fn deref(&self) -> &inner::Wrapped { &self.0 } }
"""

# Each case has the old code, a text in it, and the replacement of that text.
BREAKING = {
    "public_field": (STRUCT, "}", "pub c: u8 }"),
    "hidden_field": (STRUCT, "}", "#[doc(hidden)] pub c: u8 }"),
    "private_field": (STRUCT, "}", "c: u8 }"),
    "removed_hidden_field": (STRUCT, "#[doc(hidden)] pub b: u8,", ""),
    "field_type": (STRUCT, "a: u8", "a: u16"),
    "non_exhaustive": (STRUCT, "pub struct", "#[non_exhaustive] pub struct"),
    "variant": ("pub enum E { A }", "A", "A, B"),
    "field_of_variant": ("pub enum E { A { a: u8 } }", "u8", "u8, b: u8"),
    "export": ("pub use inner::S;", "pub ", ""),
    "glob_export": ("pub use inner::m::*;", "pub ", ""),
    "parameter_type": ("pub fn f(a: Vec<u8>) {}", "u8", "u16"),
    "return_type": ("pub fn f() -> u8 { 0 }", "u8", "u16"),
    "bound": ("pub fn f<T>(a: T) {}", "<T>", "<T: Send>"),
    "no_longer_const": ("pub const fn f() {}", "const ", ""),
    "private_method": ("pub struct S; impl S { pub fn f() {} }", "pub fn", "fn"),
    "derive": ("#[derive(Clone, Debug)] pub struct S;", "Clone, ", ""),
    "send": ("pub struct S(u8);", "u8", "*const u8"),
    "required_method": ("pub trait T {}", "{}", "{ fn f(&self); }"),
    "no_longer_dyn": ("pub trait T {}", "{}", "{ fn f() {} }"),
    "hidden_and_changed": (FUNCTION, "pub fn f()", "#[doc(hidden)] pub fn f(a: u8)"),
    "shadowed_glob": ("pub use inner::m::*;", ";", "; fn f() {}"),
    "inner_type_of_same_name": ("pub struct S(pub u8); pub fn f(s: S) {}", "s: S", "s: inner::S"),
    "impl_for_inner_type": ("pub use inner::Reduced; pub trait T {} impl T for Reduced {}", "for Reduced", "for u8"),
    "impl_for_foreign_type": ("pub trait T {} impl T for u8 {}", "u8", "u16"),
    "bound_of_impl": ("pub struct S<T>(T); impl<T> S<T> { pub fn f() {} }", "impl<T>", "impl<T: Send>"),
    "bound_of_blanket_impl": (BLANKET.replace("Bound", "Other"), "impl inner::Other for S {}", ""),
    "shadowed_method": (WRAPPER, "impl", "impl S { pub fn f(self) {} } impl"),
    "receiver": ("pub struct S; impl S { pub fn f(&self) {} }", "&", "&mut "),
    "now_async": (FUNCTION, "fn", "async fn"),
    "closure": ("pub fn f(a: &dyn Fn(u8) -> u8) {}", "-> u8", "-> u16"),
    "iterator": ("pub fn f() -> impl Iterator<Item = u8> { 0..1 }", "u8", "u16"),
    "condition": ("pub fn f<T>(a: T) where T: Send {}", "Send", "Sync"),
    "other_error": ("pub fn f(a: std::io::Error) {}", "io", "fmt"),
}
# These break only the promises of the latest release.
HIDING = {
    "hidden_struct": (STRUCT, "pub struct", "#[doc(hidden)] pub struct"),
    "hidden_method": ("pub struct S; impl S { pub fn f() {} }", "pub fn", "#[doc(hidden)] pub fn"),
    "hidden_export": (FUNCTION, FUNCTION, "#[doc(hidden)] pub use inner::m::f;"),
    "hidden_glob": (FUNCTION, FUNCTION, "#[doc(hidden)] pub use inner::globs::*;"),
    "glob_of_hidden_item": (FUNCTION, FUNCTION, "pub use inner::hidden::*;"),
}
ADDING = {
    "new_item": (STRUCT, "}", "} pub fn f() {}"),
    "open_struct": (f"#[non_exhaustive] {STRUCT}", "}", "pub c: u8 }"),
    "opaque_struct": ("pub struct S { a: u8 }", "u8", "u16, pub b: u8"),
    "open_enum": ("#[non_exhaustive] pub enum E { A }", "A", "A, B"),
    "provided_method": ("pub trait T { fn f(&self); }", ";", "; fn g(&self) {}"),
    "new_default": ("pub trait T { fn f(&self); }", ";", "{}"),
    "new_derive": ("#[derive(Debug)] pub struct S;", "Debug", "Clone, Debug"),
    "no_longer_hidden": ("#[doc(hidden)] pub use inner::m::*;", "#[doc(hidden)]", ""),
}
NEUTRAL = {
    "new_hidden_item": (STRUCT, "}", "} #[doc(hidden)] pub fn f() {}"),
    "local_type": ("pub trait T {} pub fn f() { () }", "{ () }", "{ struct L; impl T for L {} }"),
    "hidden_module": ("#[doc(hidden)] pub mod m { pub fn f() {} }", "f()", "g()"),
    "private_trait": ("pub struct S; trait T {} impl T for S {}", "impl T for S {}", ""),
    "hidden_argument": (
        "pub struct S; #[doc(hidden)] pub struct H; impl From<H> for S { fn from(_: H) -> S { S } }",
        "H",
        "G",
    ),
    "now_blanket_impl": (BLANKET.replace("impl inner::Bound", "impl T"), "impl T", "impl inner::Bound"),
    "now_through_deref": (WRAPPER + "impl S { pub fn f(&self) {} }", "pub fn f(&self) {}", ""),
    "parameter_name": ("pub fn f(a: u8) {}", "a:", "b:"),
    "moved": ("pub struct S(pub u8); pub fn f(s: S) {}", "pub struct S(pub u8);", "pub use inner::S;"),
    "renamed": ("pub struct S(pub u8); pub fn f(s: S) {}", "pub struct S(pub u8);", "pub use inner::Renamed as S;"),
    "moved_to_glob": (FUNCTION, FUNCTION, "pub use inner::globs::*;"),
    "moved_without_impl": ("pub struct Extended; pub trait T {} impl T for Extended {}", "struct ", "use inner::"),
    "replaced_in_glob": ("pub fn f(a: u8) {}", "}", "} pub use inner::m::*;"),
}
CASES = BREAKING | HIDING | ADDING | NEUTRAL


def document(changed: set[str], inner_crate: str = INNER_CRATE) -> Workspace:
    """Returns a workspace with a module for each case. Those in `changed` have their new code."""
    modules = []
    for name, (code, text, replacement) in CASES.items():
        assert text in code, name
        modules.append(f"pub mod {name} {{ {code.replace(text, replacement) if name in changed else code} }}")
    rustdoc = [os.environ["RUSTDOC"], *os.environ["RUSTDOCFLAGS"].split(), "--out-dir=."]
    inner = "harness/inner/src/lib.rs"
    with TemporaryDirectory() as temporary:
        folder = Path(temporary)
        (folder / inner).parent.mkdir(parents=True)
        (folder / inner).write_text(inner_crate)
        (folder / "cases.rs").write_text("\n".join(modules))
        for command in (
            ["rustc", "--emit=metadata", "--crate-name=inner", inner],
            [*rustdoc, "--crate-name=inner", inner],
            [*rustdoc, "--extern=inner=libinner.rmeta", "cases.rs"],
        ):
            subprocess.run([*command, "--edition=2024", "--crate-type=lib"], cwd=folder, check=True)
        return Workspace(folder)


OLD = document(set(), INNER_CRATE + "pub fn removed() {}")
COMPATIBLE = document({*ADDING, *NEUTRAL}, INNER_CRATE + "pub fn added() {}")
CHANGED = document(set(CASES))


class Tests(unittest.TestCase):
    def setUp(self) -> None:
        self.listings = Path(self.enterContext(TemporaryDirectory()))
        (self.listings / "exceptions.txt").touch()
        Comparison(OLD, self.listings).release("first")

    def refused(self, workspace: Workspace, *, update: bool = False, release: str | None = None) -> set[str]:
        errors = run(Comparison(workspace, self.listings), update=update, release=release)
        return {re.findall(r"::(\w+)", error)[0] for error in errors[:-1]}

    def test_a_release_agrees_with_its_listing(self) -> None:
        self.assertEqual(self.refused(OLD), set())

    def test_no_option_accepts_a_break(self) -> None:
        self.assertEqual(self.refused(CHANGED, update=True, release="second"), {*BREAKING, *HIDING})
        self.assertEqual(self.refused(CHANGED), {*BREAKING, *HIDING})

    def test_an_addition_fails_until_it_is_listed(self) -> None:
        self.assertEqual(self.refused(COMPATIBLE), set(ADDING))
        self.refused(COMPATIBLE, update=True)
        self.assertEqual(self.refused(COMPATIBLE), set())
        self.assertEqual(self.refused(OLD), set(ADDING))
        self.assertEqual(self.refused(OLD, update=True), set())

    def test_a_released_addition_stays(self) -> None:
        self.refused(COMPATIBLE, update=True, release="second")
        self.assertEqual(self.refused(COMPATIBLE), set())
        self.assertEqual(self.refused(OLD, update=True), set(ADDING))

    def test_an_item_of_an_earlier_release_may_be_hidden_but_not_changed(self) -> None:
        Comparison(CHANGED, self.listings).release("second")
        self.assertEqual(self.refused(CHANGED), set(BREAKING))

    def test_an_exception_excuses_only_its_promise(self) -> None:
        (self.listings / "exceptions.txt").write_text("# The reason.\ncases::return_type::f\n  fn() -> u8\n")
        self.assertEqual(self.refused(OLD), {"return_type"})
        self.assertIn("return_type", self.refused(CHANGED))
        Comparison(CHANGED, self.listings).release("second")
        self.assertEqual(self.refused(CHANGED), set(BREAKING) - {"return_type"})


if __name__ == "__main__":
    unittest.main()
