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
  grafana:
    # The group of this name skips without a Grafana. Both containers share the host's loopback, where Prometheus listens.
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - run: >-
          docker run --detach --network host -e GF_SERVER_HTTP_ADDR=127.0.0.1
          -e GF_AUTH_ANONYMOUS_ENABLED=true -e GF_AUTH_ANONYMOUS_ORG_ROLE=Admin
          -e GF_ANALYTICS_REPORTING_ENABLED=false -e GF_ANALYTICS_CHECK_FOR_UPDATES=false
          -e GF_PLUGINS_PREINSTALL_DISABLED=true grafana/grafana:12.2.1
      - run: >-
          docker run --init --network host --volume "$PWD:/repository" --workdir /repository -e GRAFANA=http://127.0.0.1:3000
          node:26-bookworm sh -c "git config --system --add safe.directory '*' && .ci/nightly grafana"
  benchmark:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v6
        with: { node-version: 26, cache: npm }
      - run: .ci/nightly benchmark
