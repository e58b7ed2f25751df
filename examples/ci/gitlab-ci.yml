# Copy this job into .gitlab-ci.yml. It fails if the test does, because the command's exit code is not 0.
load-test:
  image: node:26
  script:
    # LOADSWARM_PACKAGE is a CI/CD variable. It holds the git URL of loadswarm or the URL of its tarball.
    - npm install -g "$LOADSWARM_PACKAGE"
    # The team's swarm generates the load. LOADSWARM_TO holds the URL of its API, and LOADSWARM_TOKEN a masked token.
    # With the key, a job that is retried follows the first run and does not send the load again.
    - loadswarm publish plan.yaml --key "pipeline-$CI_PIPELINE_ID" --junit junit.xml --markdown summary.md --html report.html
  artifacts:
    when: always
    expose_as: load test
    paths: [report.html, summary.md]
    reports:
      junit: junit.xml
