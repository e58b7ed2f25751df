name: Nightly
on:
  schedule:
    - cron: "17 0 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  simulated:
    # These groups need only Node and judge no real time, so a hosted runner can run them.
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        group: [soak, phases, queue, simulator, timeline]
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 22, cache: npm }
      - run: npm run test:nightly -- ${{ matrix.group }}
  system:
    # These tests need the same runner as the system tests of test.yml.
    if: vars.SYSTEM_RUNNER != ''
    runs-on: ${{ vars.SYSTEM_RUNNER }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        group:
          - cluster-one-test
          - cluster-installers
          - cluster
          - chaos-long
          - chaos
          - hostile
          - timing
          - timeline-real
          - k6-load
          - k6-generated
          - jmeter
          - tools
          - guarantees
          - failing-target-memory-plans
          - failing-target-memory-scripts
          - failing-target-sizes
          - failing-target-descriptors-plans
          - failing-target-descriptors-scripts
          - console-and-scripts
          - integration
          - others
          - benchmark
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 22 }
      - run: .ci/nightly ${{ matrix.group }}
