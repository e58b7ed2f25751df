# Copy this to .github/workflows/load.yml. The job fails if the test does, because the command's exit code is not 0.
name: load test
on: [pull_request]
jobs:
  load:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # LOADSWARM_PACKAGE is a variable of the repository. It holds the git URL of loadswarm or the URL of its tarball.
      - run: npm install -g "$PACKAGE"
        env:
          PACKAGE: ${{ vars.LOADSWARM_PACKAGE }}
      # Start your own service here instead of the demo target.
      - run: |
          loadswarm target &
          timeout 30 sh -c 'until curl -sf -o /dev/null http://127.0.0.1:8080/stats; do sleep 1; done'
      - run: loadswarm run plan.yaml --markdown "$GITHUB_STEP_SUMMARY" --html report.html --json summary.json
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: load-test
          path: |
            report.html
            summary.json
