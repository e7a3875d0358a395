use super::*;
use std::{os::unix::fs::PermissionsExt, sync::mpsc, thread};

#[test]
fn a_compressed_archive_is_read_again_only_after_a_change() {
    let fixture = Fixture::new();
    for text in ["a", "b"] {
        fixture.write("app.tgz", gzip(&docker_archive("app", text)));
        let image = fixture.load("app.tgz").unwrap();
        assert_eq!(mark(fixture.load_cached("app.tgz")), text);
        assert_eq!(fixture.load_cached(&image.digest.to_string()).unwrap(), image);
        assert!(matches!(problem(fixture.load_cached("app.tgz:other")), Problem::UnknownTag(_)));
        fs::remove_dir_all(image.root).unwrap();
        assert_eq!(mark(fixture.load("app.tgz")), text);
    }
}

#[test]
fn a_second_load_waits_for_the_first_and_leaves_its_work() {
    let fixture = &Fixture::new();
    fixture.add("only", &[&marked("a")]);
    let load = |listener: &mut dyn FnMut(_)| fixture.cache.load("./layout", fixture.folder.path(), listener);
    thread::scope(|scope| {
        let mut second = None;
        let first = load(&mut |_| {
            if second.is_none() {
                let (sender, lines) = mpsc::channel();
                second = Some(scope.spawn(move || load(&mut |progress| _ = sender.send(progress.to_string()))));
                assert!(lines.recv().unwrap().starts_with("waiting"));
            }
        });
        assert_eq!(first.unwrap(), second.unwrap().join().unwrap().unwrap());
    });
}

#[test]
fn the_work_of_a_killed_process_is_removed() {
    let fixture = Fixture::new();
    let work = fixture.cache.work_folder().unwrap().join(Digest::of(b"").hex());
    fixture.write(work.join("partial/file").to_str().unwrap(), "");
    assert!(work.exists());
    fixture.unpack(&[]).unwrap();
    assert!(!work.exists());
}

#[test]
fn a_cache_among_temporary_files_has_to_be_private() {
    let mut fixture = Fixture::new();
    fixture.cache = Cache::shared(fixture.folder.path());
    let image = fixture.unpack(&[]).unwrap();
    fs::set_permissions(fixture.cache.folder(), fs::Permissions::from_mode(0o777)).unwrap();
    assert_eq!(fixture.cache.get(&image.digest), None);
    assert!(matches!(problem(fixture.load("layout")), Problem::ForeignCache(_)));
}
