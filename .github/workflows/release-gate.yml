# Tests every change to Whitewater itself. docs/guides/ci.md has a workflow for other repositories.
name: release gate
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: rustup update --no-self-update stable
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry
            target
          key: cargo-${{ hashFiles('Cargo.lock') }}
      # Some tests need a sandbox, and .ci/run changes no setting of the machine.
      - run: .ci/allow-sandbox
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failed-tests
          path: /tmp/whitewater-test-*

  # Each nemesis alone and all together, for a minute each, with new seeds. Any exit code but 0 fails the job.
  faults:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5]
    steps:
      - uses: actions/checkout@v6
      - run: rustup update --no-self-update stable
      - uses: ./
        with:
          arguments: >-
            test-all --workload register --times 4 --time-limit 16s --jobs 2
            --seed ${{ github.run_number }}000 --slice ${{ matrix.part }}/5
          artifact: runs-${{ matrix.part }}
