name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  # The tests that need a special runner are skipped unless the variable SYSTEM_RUNNER names one. The notes then say so.
  test:
    uses: ./.github/workflows/test.yml
  nightly:
    uses: ./.github/workflows/nightly.yml
  laptop:
    uses: ./.github/workflows/laptop.yml
  release:
    needs: [test, nightly, laptop]
    # The jobs on macOS and Windows have never run, so a failure goes into the notes and does not stop the release.
    if: ${{ !cancelled() && needs.test.result == 'success' && needs.nightly.result == 'success' }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    services:
      # The images wait here until all have passed, so that the very bytes that were tested are published.
      registry:
        image: registry:2
        ports: ["5000:5000"]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - uses: azure/setup-helm@v5
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
        with: { driver-opts: network=host }
      - name: Name the images after this repository, in GitHub's own registry
        run: |
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
          echo "VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      - name: Build the package, the chart and the bill of materials
        run: .ci/release "$VERSION" "$RUNNER_TEMP/release" "$IMAGE"
        env:
          SYSTEM_RUNNER: ${{ vars.SYSTEM_RUNNER }}
          LAPTOP_RESULT: ${{ needs.laptop.result }}
      - name: Build and test the images
        run: |
          for target in loadswarm locust jmeter browser; do
            docker buildx build --platform linux/amd64,linux/arm64 --sbom=true --provenance=mode=max --target "$target" \
              --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
              --tag "localhost:5000/$target" --push .
            for platform in linux/amd64 linux/arm64; do
              .github/test-image.sh "localhost:5000/$target" "$platform" "$target"
            done
          done
      - name: Push the tested images
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for target in loadswarm locust jmeter browser; do
            suffix=""
            [ "$target" = loadswarm ] || suffix="-$target"
            docker buildx imagetools create --tag "$IMAGE$suffix:$VERSION" "localhost:5000/$target"
          done
      # Most plans of GitHub store no attestations for a private repository.
      - uses: actions/attest-build-provenance@v3
        if: ${{ !github.event.repository.private }}
        with:
          subject-path: ${{ runner.temp }}/release/*.tgz
      - name: Make a draft of the release, for a maintainer to publish
        run: |
          cd "$RUNNER_TEMP/release"
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --notes-file notes.md \
            ./*.tgz ./*.cdx.json SHA256SUMS
