#!/usr/bin/env bash
# Makes a JMeter home in a cache folder from its makers' jars on Maven Central, unless it is already there.
set -euo pipefail

pom="$(realpath "$(dirname "$0")/jmeter-pom.xml")"
home="${XDG_CACHE_HOME:-$HOME/.cache}/loadswarm-jmeter"
if cmp -s "$pom" "$home/pom.xml"; then exit 0; fi
rm -rf "$home"
mvn --quiet --batch-mode --file "$pom" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$home/lib"
cd "$home"
python3 -m zipfile -e lib/ApacheJMeter_config-*.jar .
rm -r lib/ApacheJMeter_config-*.jar META-INF
mkdir lib/ext lib/junit
mv lib/ApacheJMeter_*.jar lib/jmeter-plugins-casutg-*.jar lib/ext/
mv lib/ApacheJMeter-*.jar bin/ApacheJMeter.jar
cp "$pom" pom.xml
