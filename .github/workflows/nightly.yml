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
  benchmark:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 26, cache: npm }
      - run: .ci/nightly benchmark
