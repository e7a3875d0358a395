use super::*;
use crate::{Account, config::Document};

fn config(settings: Value) -> Config {
    Document::parse(json!({ "rootfs": {}, "config": settings }).to_string().as_bytes()).unwrap().into_config()
}

#[test]
fn settings_mean_what_they_mean_to_docker_and_survive_toml_and_a_build() {
    let parsed = config(json!({
        "Entrypoint": ["start"], "Cmd": ["serve"], "Env": ["A=1", "A=b=c", "UNSET"], "User": "app", "WorkingDir": "app/",
        "Volumes": { "data/": {}, "/x/../data": {} }, "ExposedPorts": { "443/tcp": {}, "53/udp": {}, "80": {} },
        "Healthcheck": { "Test": ["CMD-SHELL", "a | b"], "Interval": 1_000_000_000, "StartPeriod": 5_000_000 },
        "Shell": ["bash", "-c"], "StopSignal": "3",
    }));
    let expected = r#"
        entrypoint = ["start"]
        command = ["serve"]
        environment = { A = "b=c" }
        user = "app"
        working_directory = "/app"
        volumes = ["/data"]
        ports = [80, 443]
        health_check = ["bash", "-c", "a | b"]
        health_limit_ms = 93005
        health_interval_ms = 1000
        health_start_period_ms = 5
        stop_signal = "SIGQUIT"
    "#;
    assert_eq!(parsed, toml::from_str(expected).unwrap());
    let fixture = Fixture::new();
    fixture.write("files/mark", "built");
    for config in [parsed, Config::default()] {
        assert_eq!(config, toml::from_str(&toml::to_string(&config).unwrap()).unwrap());
        let digest = build::write(&fixture.path("layout"), &fixture.path("files"), "app", &config).unwrap();
        assert_eq!(mark(fixture.load("layout")), "built");
        assert_eq!(fixture.cache.get(&digest).unwrap().config, config);
    }
}

#[test]
fn empty_settings_are_none() {
    let empty =
        json!({ "Entrypoint": [""], "Cmd": null, "User": "", "WorkingDir": "", "Healthcheck": { "Test": ["NONE"] } });
    assert_eq!(config(empty), Config::default());
    assert_eq!(config(Value::Null), Config::default());
}

#[test]
fn a_digest_is_a_checked_string() {
    let text = json!("sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    assert_eq!(json!(Digest::of(b"")), text);
    assert!(serde_json::from_value::<Digest>(json!(format!("sha256:../{}", "a".repeat(61)))).is_err());
}

#[test]
fn accounts_come_from_the_files_of_the_image() {
    let fixture = Fixture::new();
    let layer = tar(&[
        ("users", Bytes(b"root:x:0:0::/root:/bin/sh\n\nbroken\napp:x:70:71:\xe9:/srv\r\n")),
        ("etc/passwd", Symlink("/users")),
        ("etc/group", Text("#old:x:3:app\nmail:x:8:other,app\r\nstaff:x:50:application\n")),
    ]);
    let mut image = fixture.unpack(&[&layer]).unwrap();
    let account =
        |user, group, groups: &[u32], home: &str| Account { user, group, groups: groups.into(), home: home.into() };
    assert_eq!(image.account(None, &[]).unwrap(), account(0, 0, &[0], "/root"));
    image.config.user = Some("app".to_owned());
    assert_eq!(image.account(None, &["staff".into(), "9".into()]).unwrap(), account(70, 71, &[8, 9, 50, 71], "/srv"));
    assert_eq!(image.account(Some("70:staff"), &[]).unwrap(), account(70, 50, &[50], "/srv"));
    assert_eq!(image.account(Some("1234"), &[]).unwrap(), account(1234, 0, &[0], "/"));
    assert!(matches!(image.account(Some("absent"), &[]), Err(Error::UnknownUser(_))));
    assert!(matches!(image.account(Some("app:wheel"), &[]), Err(Error::UnknownGroup(_))));
}

#[test]
fn the_case_of_keys_matters_only_for_paths() {
    let usual = json!({
        "Env": ["A=b"], "WorkingDir": "/App", "Volumes": { "/Data": null }, "ExposedPorts": { "80": {} },
        "Healthcheck": { "Test": ["CMD", "a"], "StartPeriod": 5_000_000, "StartInterval": 2_000_000 }, "StopSignal": "3",
    });
    let odd = json!({
        "ENV": ["A=b"], "workingdir": "/App", "volumes": { "/Data": {} }, "exposedPorts": { "80": {} },
        "HealthCheck": { "test": ["CMD", "a"], "startPeriod": 5_000_000, "startinterval": 2_000_000, "Retries": null }, "stopSignal": "3",
    });
    assert_eq!(config(odd), config(usual.clone()));
    assert_eq!(config(usual.clone()).health_start_interval_ms, Some(2));
    assert_eq!(config(usual).volumes, [Path::new("/Data")]);

    let layer = marked("found");
    let ids = json!([Digest::of(&layer)]);
    let document = format!(r#"{{"RootFS": {{"Diff_IDs": {ids}}}, "Config": {{"user": "first", "User": "last"}}}}"#);
    let manifest = json!([{ "config": "config", "repoTags": ["app:1"], "LAYERS": ["layer"] }]).to_string();
    let fixture = Fixture::new();
    fixture.write(
        "a.tar",
        tar(&[("layer", Bytes(&layer)), ("config", Text(&document)), ("manifest.json", Text(&manifest))]),
    );
    assert_eq!(fixture.load("a.tar:app:1").unwrap().config.user.unwrap(), "last");
    assert_eq!(mark(fixture.load("a.tar")), "found");
}
