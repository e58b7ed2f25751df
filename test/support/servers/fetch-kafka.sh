#!/usr/bin/env bash
# Copies the jars of a Kafka broker from Maven Central into a cache folder, unless they are already there.
set -euo pipefail

pom="$(dirname "$0")/kafka-pom.xml"
cache="${XDG_CACHE_HOME:-$HOME/.cache}/loadswarm-kafka"
if cmp -s "$pom" "$cache/pom.xml"; then exit 0; fi
rm -rf "$cache"
mvn --quiet --batch-mode --file "$pom" dependency:copy-dependencies -DoutputDirectory="$cache/jars"
cp "$pom" "$cache/pom.xml"
