name: Nightly
on:
  schedule:
    - cron: "17 0 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  nightly:
    uses: ./.github/workflows/groups.yml
    with: { suite: nightly }
  newest-node:
    # The command accepts every later major version, and the sandbox relies on private interfaces of Node. A failure here
    # is a warning, and does not hold a release up.
    continue-on-error: true
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: latest, cache: npm }
      - run: npm test
      - run: npm run test:system -- test/package/commands.system.test.ts test/api/uploads.system.test.ts
  benchmark:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 26, cache: npm }
      - run: .ci/nightly benchmark
