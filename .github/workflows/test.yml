name: Test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        # Some tests run the previous release, which they take from the history.
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 22, cache: npm }
      - run: npm run check
      - run: npm test
      - run: npm run demo
      - run: npm run docs:build
  node-only:
    # These system tests need no other program and judge no time, so a hosted runner can run them for every pull request.
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 22, cache: npm }
      - run: npm run test:system -- node-only
  system:
    # The system tests need root, Debian's packages, micromamba, and cgroup v1 for the cluster. No hosted runner has all
    # of that, so they run once the repository's variable SYSTEM_RUNNER names the label of one that does.
    if: vars.SYSTEM_RUNNER != '' && github.event_name != 'pull_request'
    runs-on: ${{ vars.SYSTEM_RUNNER }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 22 }
      - run: .ci/run
