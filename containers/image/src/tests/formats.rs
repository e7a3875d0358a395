use super::*;
use crate::platform::Platform;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};

fn zstd_in_frames(bytes: &[u8]) -> Vec<u8> {
    let skippable = b"\x50\x2a\x4d\x18\x02\0\0\0xy".to_vec();
    bytes
        .chunks(700)
        .flat_map(|part| [compress_to_vec(part, CompressionLevel::Fastest), skippable.clone()])
        .flatten()
        .collect()
}

fn pack_layout(fixture: &Fixture, name: &str) {
    let mut archive = tar::Builder::new(Vec::new());
    archive.append_dir_all(".", fixture.path("layout")).unwrap();
    fixture.write(name, archive.into_inner().unwrap());
}

#[test]
fn layers_and_whole_archives_may_be_compressed() {
    let gzip_in_members = |bytes: &[u8]| bytes.chunks(700).flat_map(gzip).collect();
    for compress in [<[u8]>::to_vec, gzip, gzip_in_members, zstd_in_frames] {
        let fixture = Fixture::new();
        let layer = marked("oci");
        fixture.tag("app:1", fixture.manifest(&document(&[&layer]), &[&compress(&layer)]));
        pack_layout(&fixture, "packed");
        assert_eq!(mark(fixture.load("oci-archive:packed:app:1")), "oci");
        fixture.write("saved:old", compress(&docker_archive("app:1", "docker")));
        assert_eq!(mark(fixture.load("docker-archive:saved:old:1")), "docker");
    }
}

#[test]
fn a_layer_may_be_empty_or_lack_its_padding() {
    assert_eq!(mark(Fixture::new().unpack(&[&[], &tar(&[]), &marked("abc")[..515]])), "abc");
}

#[test]
fn the_new_archive_of_docker_may_lack_its_image_in_either_index() {
    let layer = marked("new");
    let path = |content: &[u8]| format!("blobs/sha256/{}", Digest::of(content).hex());
    let config = path(document(&[&layer]).to_string().as_bytes());
    let manifest = json!([{ "Config": config, "RepoTags": null, "Layers": [path(&layer)] }]).to_string();
    for (name, content) in [("repositories", "{}"), ("manifest.json", "null"), ("index.json", r#"{"manifests":null}"#)]
    {
        let fixture = Fixture::new();
        fixture.add("latest", &[&layer]);
        fixture.write("layout/manifest.json", &manifest);
        fixture.write(&format!("layout/{name}"), content);
        pack_layout(&fixture, "saved.tar");
        assert_eq!(mark(fixture.load("saved.tar")), "new");
    }
}

#[test]
fn a_nested_index_gives_the_image_for_this_cpu() {
    let fixture = Fixture::new();
    let image = |os: &str, architecture: &str| {
        let layer = marked(&format!("{os}/{architecture}"));
        let mut descriptor = fixture.manifest(&document(&[&layer]), &[&layer]);
        descriptor["platform"] = json!({ "os": os, "architecture": architecture });
        descriptor
    };
    let index =
        |children: &[Value]| fixture.blob("index.v1+json", json!({ "manifests": children }).to_string().as_bytes());
    let host = Platform::of_host();
    let others = index(&[image("unknown", "unknown"), image("linux", "s390x"), image("windows", "amd64")]);
    let not_saved = json!({ "digest": Digest::of(b""), "size": 0 });
    fixture.tag("others", others.clone());
    fixture.tag("all", index(&[others, index(&[not_saved, image("linux", &host.architecture)])]));
    assert_eq!(mark(fixture.load("oci:layout:all")), host.to_string());
    let refusal = problem(fixture.load("layout:others")).to_string();
    assert_eq!(refusal, format!("it is for linux/s390x and windows/amd64, but this machine needs {host}"));
}

#[test]
fn several_images_need_a_tag_that_tells_them_apart() {
    let fixture = Fixture::new();
    fixture.add("a:1", &[&marked("a")]);
    fixture.add("a:2", &[&marked("a")]);
    assert_eq!(mark(fixture.load("layout")), "a");
    fixture.add("b:1", &[&marked("b")]);
    assert!(matches!(problem(fixture.load("layout")), Problem::Ambiguous(_)));
    assert!(matches!(problem(fixture.load("layout:1")), Problem::Ambiguous(_)));
    assert!(problem(fixture.load("layout:3")).to_string().ends_with("a:1, a:2, b:1"));
    assert_eq!(mark(fixture.load("./layout:b:1")), "b");
}
