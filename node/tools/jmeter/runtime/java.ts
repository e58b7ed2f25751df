// Starts a JVM with the user's JMeter and the adapter in java/, which is compiled when it is first needed.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import type { Variables } from "../../../engine/base/program.ts";
import type { Command } from "../../../engine/child/process.ts";
import { findJava } from "./find-jmeter.ts";

export const SOURCES = join(import.meta.dirname, "java", "loadswarm");

/** The packages for `--add-opens`: those of JMeter's start script, plus java.io, which the adapter needs for its pipes. */
const OPENED = [
  ...["io", "lang", "lang.invoke", "util", "text"].map((name) => `java.base/java.${name}`),
  ...["sun.awt", "sun.swing", "javax.swing.text.html", "java.awt", "java.awt.font"].map((one) => `java.desktop/${one}`),
];

/**
 * This shell script compiles the Java adapter if needed, and then starts Java. It uses a temporary folder if the cache
 * is read-only. Classes are moved into place last, because several agents may compile at once. `$allow` enables the
 * security manager that enforces --allow-target. Java 18 to 23 need that flag, but Java 24 rejects it.
 */
const START = `java=$1 classes=$2 path=$3 sources=$4; shift 4
if [ ! -d "$classes" ]; then
  "$java" --list-modules | grep -q '^jdk.compiler' ||
    { echo "$java has no compiler, so install a JDK of version 17" >&2; exit 1; }
  mkdir -p "\${classes%/*}" 2>/dev/null && [ -w "\${classes%/*}" ] || classes=$(mktemp -d)/classes
  new=$(mktemp -d "$classes.XXXXXX") || exit
  "$java" -XX:TieredStopAtLevel=1 -cp "$path" com.sun.tools.javac.Main -proc:none -nowarn -g -d "$new" \\
    "$sources"/*.java >&2 ||
    { rm -r "$new"; echo "the adapter does not compile here, and needs JMeter 5.6 and Java 17 or later" >&2; exit 1; }
  [ -d "$classes" ] && rm -r "$new" || mv "$new" "$classes"
fi
allow=-Djava.security.manager=allow
"$java" $allow --version >/dev/null 2>&1 || allow=
exec "$java" $allow -cp "$classes:$path" "$@"`;

export interface JavaOptions {
  readonly home: string;
  readonly cwd: string;
  /** JAVA_HOME, HEAP and JVM_ARGS have the same meaning as in JMeter's start script. */
  readonly env: Variables;
  readonly jars: readonly string[];
}

export function classPathOf(home: string): string[] {
  return ["bin/ApacheJMeter.jar", "lib/*", "lib/ext/*", "lib/junit/*"].map((entry) => join(home, entry));
}

/** @throws LoadswarmError CONFIG_INVALID */
export function javaCommand({ home, cwd, env, jars }: JavaOptions): Command {
  const java = findJava(env);
  const hash = createHash("sha256").update(`${java}\0${home}`);
  for (const name of readdirSync(SOURCES).sort()) hash.update(readFileSync(join(SOURCES, name)));
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const classes = join(cache, "loadswarm", `jmeter-${hash.digest("hex").slice(0, 16)}`);
  const path = [...classPathOf(home), ...jars.map((jar) => resolve(cwd, jar))].join(delimiter);
  const flags = [
    ...OPENED.map((name) => `--add-opens=${name}=ALL-UNNAMED`),
    "-XX:+ExitOnOutOfMemoryError",
    "-Djava.awt.headless=true",
    `-Djmeter.home=${home}`,
    `-Dlog4j.configurationFile=${join(SOURCES, "..", "log4j2.xml")}`,
    ...`${env["HEAP"] ?? "-Xmx1g"} ${env["JVM_ARGS"] ?? ""}`.split(/\s+/).filter(Boolean),
  ];
  const own = [java, classes, path, SOURCES, ...flags, "loadswarm.Main"];
  return { program: "/bin/sh", args: ["-c", START, "jmeter", ...own], cwd, env };
}

/** Returns the flag that sets `search_paths`, where JMeter looks for functions and other plug-ins. */
export function searchPathOf(cwd: string, jars: readonly string[]): string[] {
  return jars.length === 0 ? [] : [`-Jsearch_paths=${jars.map((jar) => resolve(cwd, jar)).join(";")}`];
}
