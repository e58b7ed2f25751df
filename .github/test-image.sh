#!/usr/bin/env bash
# Usage: test-image.sh IMAGE PLATFORM TARGET
# Runs a test with the tool of the Dockerfile's TARGET in an image, against the demo target in a network of its own.
set -euo pipefail
cd "$(dirname "$0")/.."
image=$1
docker pull --quiet --platform "$2" "$image"
run=(docker run --rm --platform "$2" --volume "$PWD/examples/shop:/shop:ro")
shop=$("${run[@]}" --detach --network none "$image" target --listen 127.0.0.1:8080)
trap 'docker rm --force "$shop" >/dev/null' EXIT
run+=(--network "container:$shop")
url=http://127.0.0.1:8080
timeout 120 bash -c "until docker exec $shop node -e 'fetch(\"$url\")' 2>/dev/null; do sleep 1; done"

target=$3
# Chromium is not reliable on an emulated processor, so there it only has to print its version.
if [ "$target" = browser ] && [ "$2" != "linux/$(dpkg --print-architecture)" ]; then
  "${run[@]}" --entrypoint chromium "$image" --version
  target=loadswarm
fi

case $target in
  loadswarm) test=(run /shop/shop.js --vus 1 --duration 10s) ;;
  locust) test=(run /shop/locustfile.py --target "$url" --vus 1 --duration 10s) ;;
  jmeter) test=(jmeter -n -t /shop/shop.jmx -Jport=8080 -Jthreads=2 -Jloops=2) ;;
  browser) test=(run /shop/browser.js) ;;
esac
# An emulated processor may miss a threshold on time, so the requests decide and not the exit code.
summary=$("${run[@]}" "$image" "${test[@]}" --json -) || true
[ "$(jq '.state == "finished" and .requests.total > 0 and .requests.failed == 0' <<<"$summary")" = true ]
[ "$target" != browser ] || [ "$(jq '.browser.pages[0].views' <<<"$summary")" = 3 ]
