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
        with: { node-version: 26, cache: npm }
      - run: npm run check
      - run: npm test
      - run: npm run demo
      - run: npm run docs:build
  system:
    uses: ./.github/workflows/groups.yml
    with: { suite: system }
