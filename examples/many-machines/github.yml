# Tests with several machines of GitHub Actions. Copy this file to .github/workflows, and replace URL with the address from
# which you cloned Whitewater. For another number of machines, change --slices and the matrix. For a system of your own,
# add --system to the plan, and a step that installs the system to the job `test`.
name: whitewater
on: [push]
jobs:
  plan:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: cargo install --locked --root . --git URL whitewater
      - run: bin/whitewater plan --slices 5 --workload register --times 4 --time-limit 16s > plan.txt
      - uses: actions/upload-artifact@v4
        with:
          name: plan
          path: |
            bin/whitewater
            plan.txt

  test:
    needs: plan
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        slice: [1, 2, 3, 4, 5]
    steps:
      - uses: actions/checkout@v4
      # Other systems than Whitewater's own need user namespaces, which Ubuntu restricts.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/download-artifact@v4
        with:
          name: plan
      - run: chmod +x bin/whitewater && echo "$PWD/bin" >> "$GITHUB_PATH"
      - run: sed -n "${{ matrix.slice }}p" plan.txt | sh
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: slice-${{ matrix.slice }}
          path: runs/

  merge:
    needs: test
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/download-artifact@v4
      - run: chmod +x plan/bin/whitewater && plan/bin/whitewater merge slice-*/test-all
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: junit
          path: junit.xml
