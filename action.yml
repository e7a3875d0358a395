name: Whitewater
description: Tests a replicated system under faults, and keeps the reports.

inputs:
  arguments:
    description: >-
      What follows `whitewater` on the command line, such as `test --system mykv.toml`. Quotes group words; variables and
      patterns are not expanded. Without arguments, the action only installs Whitewater for later steps.
    default: ""
  reports:
    description: The folder to upload. Change it if you give Whitewater `--out`.
    default: runs
  artifact:
    description: The name of the upload. Each use of the action in a workflow run needs another name.
    default: whitewater

outputs:
  exit-code:
    description: Whitewater's exit code.
    value: ${{ steps.run.outputs.exit-code }}

runs:
  using: composite
  steps:
    - id: locate
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/action" locate'

    - id: cache
      uses: actions/cache/restore@v5
      with:
        key: ${{ steps.locate.outputs.key }}
        path: ${{ steps.locate.outputs.folder }}

    - if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      env:
        FOLDER: ${{ steps.locate.outputs.folder }}
      run: '"$GITHUB_ACTION_PATH/.ci/action" build'

    # actions/cache alone would save nothing in a job that finds a violation.
    - if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        key: ${{ steps.locate.outputs.key }}
        path: ${{ steps.locate.outputs.folder }}

    # The settings of a self-hosted machine would outlast the job. A failure is no error here: Whitewater's own store
    # needs no sandbox, and a test that needs one says what is missing.
    - if: runner.environment == 'github-hosted'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/allow-sandbox" || echo "::warning::This machine may refuse a sandbox."'

    # With exec, the script gets the signal that cancels the job.
    - id: run
      if: inputs.arguments != ''
      shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
      run: exec "$GITHUB_ACTION_PATH/.ci/action" run

    - id: collect
      if: always() && inputs.arguments != ''
      shell: bash
      env:
        REPORTS: ${{ inputs.reports }}
      run: '"$GITHUB_ACTION_PATH/.ci/action" collect'

    - if: always() && steps.collect.outputs.folder != ''
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}
        path: ${{ steps.collect.outputs.folder }}
