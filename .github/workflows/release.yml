# Publishes a release for each tag such as v0.1.0. Started by hand, it builds and tries the archives, and publishes nothing.
name: release
on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: rustup update --no-self-update stable
      - run: .ci/allow-sandbox
      - run: .ci/run --all

  archive:
    strategy:
      fail-fast: false
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: rustup update --no-self-update stable
      # The program needs the glibc that it was built with, or a newer one. This image has 2.35 and a C compiler. The other
      # steps stay outside of it, because a container refuses a sandbox.
      - name: Build for an old glibc
        run: >-
          docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:/source" --workdir /source
          --volume "$(rustc --print sysroot):/rust:ro" --env PATH=/rust/bin:/usr/bin:/bin --env CARGO_HOME=/tmp/cargo
          buildpack-deps:jammy cargo build --release --locked --package whitewater
      - run: .ci/archive dist target/release/whitewater
      - name: Unpack the archive
        working-directory: dist
        run: |
          sha256sum --check ./*.sha256
          mkdir "$RUNNER_TEMP/unpacked" "$RUNNER_TEMP/empty"
          tar -xzf ./*.tar.gz --strip-components=1 -C "$RUNNER_TEMP/unpacked"
          echo "$RUNNER_TEMP/unpacked/bin" >> "$GITHUB_PATH"
      - name: Compare the version with the tag
        if: github.event_name == 'push'
        run: diff <(whitewater --version) <(echo "whitewater ${GITHUB_REF_NAME#v}")
      - run: .ci/allow-sandbox
      - name: Try the program without a sandbox, and with one
        working-directory: ${{ runner.temp }}/empty
        run: |
          whitewater test --nemesis partition
          whitewater doctor
          whitewater init
          whitewater test --system mykv.toml --nodes 3 --nemesis none --time-limit 5s
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.machine }}
          path: dist/
          if-no-files-found: error

  publish:
    needs: [tests, archive]
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: dist
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --generate-notes
