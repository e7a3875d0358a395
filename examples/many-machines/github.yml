# Tests with several machines of GitHub Actions. Copy this file to .github/workflows. Replace OWNER/whitewater@VERSION with
# the repository of Whitewater and a tag or a commit. For another number of machines, change the matrix and the last
# argument. For a system of your own, add --system to the arguments, and a step that installs the system to the job `test`.
# For a search, replace `test-all` and its options by `search --budget 30m`, keep --slice, and merge slice-*/search.
name: whitewater
on: [push]
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        slice: [1, 2, 3, 4, 5]
    steps:
      - uses: actions/checkout@v6
      - uses: OWNER/whitewater@VERSION
        with:
          arguments: test-all --workload register --times 4 --time-limit 16s --slice ${{ matrix.slice }}/5
          artifact: slice-${{ matrix.slice }}

  merge:
    needs: test
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    steps:
      - uses: OWNER/whitewater@VERSION
      - uses: actions/download-artifact@v8
        with:
          pattern: slice-*
      - run: whitewater merge slice-*/test-all
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: junit
          path: junit.xml
