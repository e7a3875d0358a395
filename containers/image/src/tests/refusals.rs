use super::*;
use proptest::sample::Index;

#[test]
fn a_change_of_any_blob_is_refused_and_leaves_nothing() {
    let fixture = Fixture::new();
    let layer = marked("a");
    fixture.tag("only", fixture.manifest(&document(&[&layer, &layer]), &[&layer, &gzip(&layer)]));
    for blob in paths::sorted_children(&fixture.path("layout/blobs/sha256")).unwrap() {
        let original = fs::read(&blob).unwrap();
        let mut changed = original.clone();
        // No other checksum covers the content in a tar file, or the time in the header of gzip.
        changed[if original == layer { 512 } else { 5 }] ^= 1;
        fs::write(&blob, changed).unwrap();
        assert!(matches!(problem(fixture.load("layout")), Problem::WrongDigest { .. }));
        let work = paths::sorted_children(&fixture.cache.work_folder().unwrap()).unwrap();
        assert!(!work.iter().any(|path| path.is_dir()));
        fs::write(&blob, original).unwrap();
    }
    assert_eq!(mark(fixture.load("layout")), "a");
}

#[test]
fn the_configuration_has_to_fit_the_layers_and_this_machine() {
    let fixture = Fixture::new();
    let refusal = |document: Value| {
        fixture.tag("only", fixture.manifest(&document, &[&marked("a")]));
        problem(fixture.load("layout"))
    };
    assert!(matches!(refusal(document(&[&marked("b")])), Problem::WrongDigest { .. }));
    assert!(matches!(refusal(document(&[])), Problem::Damaged(_)));
    let mut foreign = document(&[&marked("a")]);
    foreign["architecture"] = json!("s390x");
    assert!(matches!(refusal(foreign), Problem::OtherPlatform(names) if names == ["linux/s390x"]));
}

#[test]
fn limits_hold_before_the_content_is_read() {
    let fixture = Fixture::new();
    let exceeded = |result| match problem(result) {
        Problem::TooLarge(limit) => limit,
        other => panic!("{other}"),
    };
    let huge = header("huge", EntryType::Regular, 1 << 40);
    assert_eq!(exceeded(fixture.unpack(&[huge.as_bytes()])), Limit::Bytes);
    fixture.write("huge.tgz", gzip(huge.as_bytes()));
    assert_eq!(exceeded(fixture.load("huge.tgz")), Limit::Bytes);
    let long_name = [header("name", EntryType::GNULongName, 1 << 40).as_bytes(), &vec![b'a'; 2 << 20][..]].concat();
    assert_eq!(exceeded(fixture.unpack(&[&long_name])), Limit::Header);
    assert_eq!(exceeded(fixture.unpack(&[&[][..]; 257])), Limit::Layers);
    let nest = |child, _| fixture.blob("index.v1+json", json!({ "manifests": [child] }).to_string().as_bytes());
    fixture.tag("only", (0..300).fold(fixture.manifest(&document(&[]), &[]), nest));
    assert_eq!(exceeded(fixture.load("layout")), Limit::Manifests);
    fixture.write("layout/index.json", vec![b' '; 5 << 20]);
    assert_eq!(exceeded(fixture.load("layout")), Limit::Document);
}

#[test]
fn entries_without_a_meaning_are_refused() {
    for entry in [(".wh.", Text("")), (".wh...", Text("")), ("a", HardLink("../config.json")), ("a", Symlink(""))] {
        assert!(matches!(problem(Fixture::new().unpack(&[&tar(&[entry])])), Problem::Damaged(_)), "{entry:?}");
    }
}

#[test]
fn the_last_layer_is_checked_before_the_first_is_written() {
    let fixture = Fixture::new();
    let unwritable = tar(&[("a", Symlink(""))]);
    let huge = header("huge", EntryType::Regular, 1 << 40);
    assert!(matches!(problem(fixture.unpack(&[&unwritable, huge.as_bytes()])), Problem::TooLarge(Limit::Bytes)));
    let last = marked("a");
    fixture.tag("only", fixture.manifest(&document(&[&unwritable, &last]), &[&unwritable, &last]));
    fixture.write(&format!("layout/blobs/sha256/{}", Digest::of(&last).hex()), marked("b"));
    assert!(matches!(problem(fixture.load("layout")), Problem::WrongDigest { .. }));
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn a_damaged_archive_never_gives_other_files(at: Index, byte: Option<u8>, compressed: bool) {
        let fixture = Fixture::new();
        let content = "content".repeat(300);
        let mut archive = docker_archive("app", &content);
        if compressed {
            archive = gzip(&archive);
        }
        let at = at.index(archive.len());
        match byte {
            Some(byte) => archive[at] = byte,
            None => archive.truncate(at),
        }
        fixture.write("app.tar", archive);
        if let image @ Ok(_) = fixture.load("app.tar") {
            prop_assert_eq!(mark(image), content);
        }
    }
}
