# Runs each group of a suite as a job of its own. test/runner/files.ts defines the groups.
name: Groups
on:
  workflow_call:
    inputs:
      suite: { type: string, required: true }
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      hosted: ${{ steps.list.outputs.hosted }}
      special: ${{ steps.list.outputs.special }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - id: list
        run: |
          for runner in hosted special; do
            groups=$(node test/runner/list.ts ${{ inputs.suite }} "$runner")
            echo "$runner=$groups" >>"$GITHUB_OUTPUT"
          done
  hosted:
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 45
    # The tests use Debian's packages. As root they make network namespaces, containers and memory cgroups.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.list.outputs.hosted) }}
    steps:
      - uses: actions/checkout@v6
        # Some tests run the previous release, which they take from the history.
        with: { fetch-depth: 0 }
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: git config --system --add safe.directory '*'
      # With cgroup v2, only a process in the root cgroup can make a cgroup with a memory limit below its own.
      - run: echo $$ >/sys/fs/cgroup/cgroup.procs && .ci/${{ inputs.suite }} ${{ matrix.group }}
  special:
    # The cluster needs root and cgroup v1. It runs once the repository's variable SYSTEM_RUNNER names the label of such a runner.
    if: vars.SYSTEM_RUNNER != '' && inputs.suite == 'nightly'
    needs: list
    runs-on: ${{ vars.SYSTEM_RUNNER }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.list.outputs.special) }}
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: .ci/${{ inputs.suite }} ${{ matrix.group }}
