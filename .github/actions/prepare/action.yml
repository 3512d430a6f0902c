name: Prepare
description: Installs Node and the tools of the tests, and restores Go's caches in the golang image.

inputs:
  part:
    description: The job's name. Each job compiles with other flags, so each has its own cache.
    required: true

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 22
    # The checkout belongs to another user. This setting is for the whole system, because a test
    # fetches from the checkout with an empty home directory.
    - shell: bash
      run: git config --system --add safe.directory '*'
    - id: go
      shell: bash
      run: |
        echo "build=$(go env GOCACHE)" >> "$GITHUB_OUTPUT"
        echo "modules=$(go env GOMODCACHE)" >> "$GITHUB_OUTPUT"
        echo "week=$(go env GOVERSION)-$(date +%G-%V)" >> "$GITHUB_OUTPUT"
    # A saved cache never changes. A new one each week stays current, without growing forever.
    - uses: actions/cache@v5
      with:
        path: |
          ${{ steps.go.outputs.build }}
          ${{ steps.go.outputs.modules }}
        key: go-${{ inputs.part }}-${{ steps.go.outputs.week }}-${{ hashFiles('**/*.sum') }}
        restore-keys: go-${{ inputs.part }}-${{ steps.go.outputs.week }}-
    # The cache also holds the results of tests, which must run again.
    - shell: bash
      run: go clean -testcache && .ci/setup
