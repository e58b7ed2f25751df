// Starts a JVM with the user's JMeter and the adapter in java/, which is compiled when it is first needed.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import type { Command } from "../../../engine/child/process.ts";
import type { Variables } from "../../../engine/programs/program.ts";
import { INSTALLED } from "../../../plan/own-files.ts";
import { findJava, startVariables } from "./find-jmeter.ts";
import { isPlugIn, JAR_FOLDERS, jarsIn } from "./installed-jars.ts";

export const SOURCES = join(import.meta.dirname, "java", "loadswarm");

/** The packages for `--add-opens`: those of JMeter's start script, plus java.io, which the adapter needs for its pipes. */
const OPENED = [
  ...["io", "lang", "lang.invoke", "lang.reflect", "util", "text"].map((name) => `java.base/java.${name}`),
  ...["sun.awt", "sun.awt.shell", "sun.swing", "javax.swing.text.html", "java.awt", "java.awt.font"].map(
    (one) => `java.desktop/${one}`,
  ),
];

/**
 * This shell script compiles the Java adapter if needed, and then starts Java. It uses a temporary folder if the cache
 * is read-only. Classes are moved into place last, because several agents may compile at once. `$allow` enables the
 * security manager that enforces --allow-target. Java 18 to 23 need that flag. Later versions reject it, and get one that
 * keeps them from warning about JMeter's use of `Unsafe` in each agent's log. The adapter must come first on the class
 * path, because it also enforces the allow-list by replacing code of JMeter's jars.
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
for allow in -Djava.security.manager=allow --sun-misc-unsafe-memory-access=allow ""; do
  "$java" $allow --version >/dev/null 2>&1 && break
done`;
const RUN = '"$java" $allow -cp "$classes:$path" "$@"';

export interface JavaOptions {
  readonly home: string;
  readonly cwd: string;
  readonly env: Variables;
  /** These jars and folders follow JMeter on the class path. */
  readonly jars: readonly string[];
  /** These flags override the defaults, and those in `env` override all of them but the properties of `-D`. */
  readonly jvm?: readonly string[];
}

/** JMeter's start script takes the JVM's flags from these variables, in this order. */
export const JVM_VARIABLES = ["HEAP", "VERBOSE_GC", "GC_ALGO", "JMETER_LANGUAGE", "JVM_ARGS", "JMETER_OPTS"];

export function flagsIn(env: Variables): string[] {
  const names = env["JMETER_COMPLETE_ARGS"] ? JVM_VARIABLES.slice(-2) : JVM_VARIABLES;
  return names.flatMap((name) => env[name]?.split(/\s+/) ?? []).filter(Boolean);
}

/** Returns the flags of JMeter's start script. The heap is not allocated at once, and is not dumped if it runs out. */
export function jvmFlags(env: Variables, more: readonly string[] = []): string[] {
  // Java takes the last of two flags. The heap must suit the machine, but a property may say where the load goes.
  const isProperty = (flag: string): boolean => flag.startsWith("-D");
  const given = [...more.filter((flag) => !isProperty(flag)), ...flagsIn(env), ...more.filter(isProperty)];
  const hasCollector = /-XX:\+Use\w+GC\b/.test([...given, env["JAVA_TOOL_OPTIONS"], env["JDK_JAVA_OPTIONS"]].join());
  const defaults = {
    HEAP: ["-Xmx1g"],
    GC_ALGO: hasCollector ? [] : ["-XX:+UseG1GC", "-XX:MaxGCPauseMillis=100", "-XX:G1ReservePercent=20"],
    JMETER_LANGUAGE: ["-Duser.language=en", "-Duser.region=EN"],
  };
  return [
    "-XX:+DisplayVMOutputToStderr",
    "-Djava.awt.headless=true",
    "-Djava.security.egd=file:/dev/urandom",
    ...OPENED.map((name) => `--add-opens=${name}=ALL-UNNAMED`),
    ...Object.entries(defaults).flatMap(([name, flags]) => (env[name] || env["JMETER_COMPLETE_ARGS"] ? [] : flags)),
    ...given,
  ];
}

/** The jars that have come from the user's JMeter precede the plug-ins of this one, but never JMeter itself. */
export function classPathOf(home: string, installed: readonly string[] = []): string[] {
  const inHome = (entries: readonly string[]): string[] => entries.map((entry) => join(home, entry));
  const all = inHome(["bin/ApacheJMeter.jar", ...JAR_FOLDERS.map((folder) => `${folder}/*`)]);
  if (installed.length === 0) return all;
  const own = inHome(["bin/ApacheJMeter.jar", ...jarsIn(home).filter((jar) => !isPlugIn(jar))]);
  return [...new Set([...own, ...installed, ...all])];
}

/** Puts the folders among `entries` between the `jars`. As in JMeter, a folder comes just before the jars that lie in it. */
export function withFolders(jars: readonly string[], entries: readonly string[]): string[] {
  return [
    ...new Set([...entries.flatMap((entry) => [entry, ...jars.filter((jar) => dirname(jar) === entry)]), ...jars]),
  ];
}

/** @throws LoadswarmError CONFIG_INVALID */
export function javaCommand({ home, cwd, env: given, jars, jvm }: JavaOptions): Command {
  const env = startVariables(home, given);
  const java = findJava(env);
  const hash = createHash("sha256").update(`${java}\0${home}`);
  for (const name of readdirSync(SOURCES).sort()) hash.update(readFileSync(join(SOURCES, name)));
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const classes = join(cache, "loadswarm", `jmeter-${hash.digest("hex").slice(0, 16)}`);
  const paths = jars.map((jar) => resolve(cwd, jar));
  const installed = paths.filter((jar) => jar.includes(`/${INSTALLED}`));
  const path = [...new Set([...classPathOf(home, installed), ...paths])].join(delimiter);
  const flags = [
    "-XX:+ExitOnOutOfMemoryError",
    `-Djmeter.home=${home}`,
    `-Dlog4j.configurationFile=${join(SOURCES, "..", "log4j2.xml")}`,
    ...jvmFlags(env, jvm),
  ];
  const own = [java, classes, path, SOURCES, ...flags, "loadswarm.Main"];
  // Debian's shell drops a variable with a name such as my-var, so those pass it under other names.
  const odd = Object.entries(env).filter(
    ([name, value]) => !/^\w+$/.test(name) && /^\w[\w.-]+$/.test(name) && value !== undefined,
  );
  const carried = Object.fromEntries(odd.map(([name, value], i) => [`LOADSWARM_CARRIED_${i}`, `${name}=${value}`]));
  const restoring = odd.length === 0 ? [] : ["/usr/bin/env", ...Object.keys(carried).map((name) => `"$${name}"`)];
  const script = `${START}\nexec ${[...restoring, RUN].join(" ")}`;
  // Java follows the cause of a failed start with two lines of its own.
  return {
    program: "/bin/sh",
    args: ["-c", script, "jmeter", ...own],
    cwd,
    env: { ...env, ...carried },
    errorLines: 3,
  };
}
