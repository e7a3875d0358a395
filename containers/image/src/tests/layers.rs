use super::*;
use proptest::{collection::vec, sample::select};

fn listing(folder: &Path) -> String {
    let describe = |path: PathBuf| {
        let name = path.file_name().unwrap().display();
        match fs::read_link(&path) {
            Ok(target) => format!("{name}>{}", target.display()),
            Err(_) if path.is_dir() => format!("{name}({})", listing(&path)),
            Err(_) => format!("{name}={}", fs::read_to_string(&path).unwrap()),
        }
    };
    paths::sorted_children(folder).unwrap().into_iter().map(describe).collect::<Vec<_>>().join(" ")
}

fn merged(lower: &[(&str, Item)], upper: &[(&str, Item)]) -> String {
    listing(&Fixture::new().unpack(&[&tar(lower), &tar(upper)]).unwrap().root)
}

#[test]
fn whiteouts_hide_only_lower_layers_wherever_they_stand() {
    let lower = [("a/b/old", Text("1")), ("a/c", Text("1")), ("z", Symlink("a"))];
    let new = ("a/b/new", Text("2"));
    for (whiteout, expected) in [
        (".wh.a", "a(b(new=2)) z>a"),
        ("a/.wh..wh..opq", "a(b(new=2)) z>a"),
        ("./.wh..wh..opq", "a(b(new=2))"),
        (".wh.z", "a(b(new=2 old=1) c=1)"),
        ("a/b/.wh.new", "a(b(new=2 old=1) c=1) z>a"),
    ] {
        assert_eq!(merged(&lower, &[(whiteout, Text("")), new]), expected, "{whiteout} first");
        assert_eq!(merged(&lower, &[new, (whiteout, Text(""))]), expected, "{whiteout} last");
    }
}

#[test]
fn an_entry_replaces_one_of_another_type_and_leaves_its_other_names() {
    let lower = [("a/x", Text("1")), ("b", HardLink("/a/x")), ("c", HardLink("b")), ("d", Symlink("c"))];
    assert_eq!(merged(&lower, &[("a", Symlink("b")), ("b", Text("2")), ("d", Folder)]), "a>b b=2 c=1 d()");
}

#[test]
fn links_are_followed_inside_of_the_root() {
    let fixture = Fixture::new();
    let lower = tar(&[("bin", Symlink("/usr/bin")), ("up", Symlink("../..")), ("loop", Symlink("loop"))]);
    let upper = tar(&[("up/bin/tool", Text("1")), ("other", HardLink("bin/tool"))]);
    let image = fixture.unpack(&[&lower, &upper]).unwrap();
    let tool = image.locate(Path::new("/bin/../bin/tool")).unwrap();
    assert_eq!(tool, image.root.join("usr/bin/tool"));
    assert_eq!(tool.metadata().unwrap().nlink(), 2);
    assert_eq!(image.locate(Path::new("/bin/env")), None);
    assert_eq!(image.locate(Path::new("/loop")), None);
}

#[test]
fn modes_times_and_owners_follow_the_rules() {
    let fixture = Fixture::new();
    let lower = tar(&[
        ("closed", WithMode(EntryType::Directory, 0o050)),
        ("tmp", WithMode(EntryType::Directory, 0o1777)),
        ("implicit/su", WithMode(EntryType::Regular, 0o6755)),
        ("pipe", WithMode(EntryType::Fifo, 0o622)),
        ("link", Symlink("implicit")),
        ("device", WithMode(EntryType::Char, 0o666)),
        ("same-device", HardLink("device")),
    ]);
    let root = fixture.unpack(&[&lower, &tar(&[("closed/secret", WithMode(EntryType::Regular, 0))])]).unwrap().root;
    for (name, mode, time) in [
        ("", 0o755, 0),
        ("implicit", 0o755, 0),
        ("implicit/su", 0o755, TIME),
        ("closed", 0o750, TIME),
        ("closed/secret", 0o400, TIME),
        ("tmp", 0o1777, TIME),
        ("pipe", 0o622, TIME),
        ("link", 0o777, TIME),
    ] {
        let found = root.join(name).symlink_metadata().unwrap();
        assert_eq!((found.mode() & 0o7777, found.mtime()), (mode, time), "{name}");
        assert_eq!(found.uid(), nix::unistd::geteuid().as_raw());
    }
    assert!(!root.join("device").exists());
}

/// From the root during the unpacking.
const UP_AND_OUT: &str = "../../../../../outside";

fn any_layer() -> impl Strategy<Value = Vec<(String, u8, &'static str)>> {
    let folder = select(&["", "", "a/", "b/", "a/b/", "OUT/", "UP/"][..]);
    let name = select(&["a", "b", "a", "b", "file", ".wh.file", ".wh.a", ".wh..wh..opq", "..", "."][..]);
    let target = select(&["OUT", "UP", "OUT/file", "UP/file", "a", "a/file", "b"][..]);
    vec(((folder, name).prop_map(|(folder, name)| format!("{folder}{name}")), 0..7_u8, target), 1..6)
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn no_layer_changes_anything_outside(lower in any_layer(), upper in any_layer()) {
        let fixture = Fixture::new();
        fixture.write("outside/file", "kept");
        let outside = fixture.path("outside");
        let state = || {
            let metadata = [outside.clone(), outside.join("file")].map(|path| path.metadata().unwrap());
            (listing(&outside), metadata.map(|found| (found.mode(), found.mtime(), found.nlink())))
        };
        let expand = |text: &str| text.replace("UP", UP_AND_OUT).replace("OUT", outside.to_str().unwrap());
        let [lower, upper] = [lower, upper].map(|entries| {
            let mut layer = Vec::new();
            for (name, kind, target) in entries {
                let target = expand(target);
                let item = match kind {
                    0 | 1 => Text("changed"),
                    2 => WithMode(EntryType::Directory, 0o711),
                    3 => HardLink(&target),
                    _ => Symlink(&target),
                };
                let single = tar(&[(&expand(&name), item)]);
                layer.extend(single.strip_suffix(&[0; 1024]).unwrap());
            }
            layer
        });
        let before = state();
        if let Ok(image) = fixture.unpack(&[&lower, &upper]) {
            prop_assert_eq!(fs::read_dir(image.root.join("..")).unwrap().count(), 2);
        }
        prop_assert_eq!(state(), before);
    }
}

type PaxRecord<'a> = (&'a str, &'a [u8]);

/// Returns the entries, each after a header with its records.
fn with_records(entries: &[(&[PaxRecord<'_>], Item)]) -> Vec<u8> {
    let mut layer = Vec::new();
    for (records, item) in entries {
        let mut extension = tar::Builder::new(Vec::new());
        extension.append_pax_extensions(records.iter().copied()).unwrap();
        layer.extend(extension.get_ref());
        layer.extend(tar(&[("short", *item)]).strip_suffix(&[0; 1024]).unwrap());
    }
    layer
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, ..seeded() })]

    #[test]
    fn no_attribute_changes_a_name(value in "(\n|=|\0|14 path=other\n| |9){0,6}") {
        let attribute = ("SCHILY.xattr.user.mark", value.as_bytes());
        let layer = with_records(&[
            (&[attribute, ("path", b"two\nlines"), ("mtime", b"7")], Text("content")),
            (&[attribute, ("linkpath", b"two\nlines"), ("path", b"mark")], Symlink("cut")),
        ]);
        let fixture = Fixture::new();
        let image = fixture.unpack(&[&layer]).unwrap();
        prop_assert_eq!(fs::read_to_string(image.root.join("mark")).unwrap(), "content");
        prop_assert_eq!(image.root.join("mark").metadata().unwrap().mtime(), 7);

        // The archive around the layers is read by seeking.
        let config = document(&[&layer]).to_string();
        let manifest = json!([{ "Config": "config", "Layers": ["layer"] }]).to_string();
        fixture.write("a.tar", [with_records(&[
            (&[attribute, ("path", b"config")], Text(&config)),
            (&[attribute, ("path", b"layer")], Bytes(&layer)),
        ]), tar(&[("manifest.json", Text(&manifest))])].concat());
        prop_assert_eq!(mark(fixture.load("a.tar")), "content");
    }

    #[test]
    fn any_extension_is_read_or_refused(content in "([0-9]{1,2}| |=|\n|a){0,12}") {
        let mut blocks = header("pax", EntryType::XHeader, content.len() as u64).as_bytes().to_vec();
        blocks.extend(content.bytes());
        blocks.resize(1024, 0);
        prop_assert!(crate::pax::records(&blocks).is_err() || content.is_empty() || content.ends_with('\n'));
    }
}
