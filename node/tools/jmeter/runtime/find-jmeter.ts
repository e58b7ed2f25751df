// Finds the user's JMeter and the Java that runs it.

import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { invalidConfig } from "../../../common/errors.ts";
import { findProgram, type Variables } from "../../../engine/programs/program.ts";

/** Only 5.6 is supported, because our Java adapter extends JMeter classes that change between minor versions. */
const SUPPORTED_VERSION = /^5\.6(\.|$)/;

/** setenv.sh only sets variables. The limit keeps one that hangs from blocking an agent for good. */
const SETENV_MS = 10_000;

const INSTALL = "Unpack Apache JMeter 5.6.3, and name its folder with JMETER_HOME or --jmeter.";

const isHome = (folder: string): boolean => existsSync(join(folder, "bin", "ApacheJMeter.jar"));

/** Finds JMeter's home from the `jmeter` command. With Homebrew, the home is the folder `libexec` beside `bin`. */
function homeOfCommand(command: string): string | undefined {
  const parent = dirname(dirname(realpathSync(command)));
  return [parent, join(parent, "libexec")].find(isHome);
}

/** Returns the absolute path of JMeter's folder. @throws LoadswarmError CONFIG_INVALID */
export function findJmeter(explicit: string | null | undefined, env: Variables, platform = process.platform): string {
  // The JVM needs extra pipes, and is killed by process group. Windows supports neither.
  if (platform === "win32") throw invalidConfig("JMeter plans cannot run on Windows", "Run loadswarm in WSL.");
  const named = explicit || env["LOADSWARM_JMETER"] || env["JMETER_HOME"];
  if (named && !isHome(named))
    throw invalidConfig(`there is no JMeter in ${named}: it lacks bin/ApacheJMeter.jar`, INSTALL);
  const command = named ? undefined : findProgram("jmeter", env);
  const home = named ? resolve(named) : command && homeOfCommand(command);
  if (!home) throw invalidConfig("a .jmx file needs JMeter, and none was found", INSTALL);
  const version = versionOf(home);
  if (version !== undefined && !SUPPORTED_VERSION.test(version))
    throw invalidConfig(`${home} has JMeter ${version}, and loadswarm needs 5.6`, INSTALL);
  findJava(startVariables(home, env));
  return home;
}

/** Reads the version from the core jar's name. Only Maven builds have it there, so the Java adapter checks it too. */
function versionOf(home: string): string | undefined {
  const folder = join(home, "lib", "ext");
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.flatMap((name) => /^ApacheJMeter_core-(\d[\d.]*)\.jar$/.exec(name)?.[1] ?? [])[0];
}

/** Returns the variables with which JMeter's start script would run Java. @throws LoadswarmError CONFIG_INVALID */
export function startVariables(home: string, given: Variables): Variables {
  // Homebrew's wrapper names Homebrew's own JDK, which is not on the PATH.
  const wrapper = join(home, "..", "bin", "jmeter");
  const text = home.endsWith("/libexec") && existsSync(wrapper) ? readFileSync(wrapper, "utf8") : "";
  const JAVA_HOME = given["JAVA_HOME"] || /JAVA_HOME="(?:\$\{JAVA_HOME:-)?([^"}]+)/.exec(text)?.[1];
  const [env, file] = [{ ...given, JAVA_HOME, JMETER_HOME: home }, join(home, "bin", "setenv.sh")];
  if (!existsSync(file)) return env;
  const script = 'set -a; . "$0" >&2; /usr/bin/env -0';
  const { stdout, stderr } = spawnSync("/bin/sh", ["-c", script, file], { env, encoding: "utf8", timeout: SETENV_MS });
  if (!stdout) throw invalidConfig(`${file} has failed: ${stderr?.trim()}`, "Correct that file.");
  return Object.fromEntries(
    stdout
      .split("\0")
      .filter(Boolean)
      .map((entry) => entry.split(/=(.*)/s, 2)),
  );
}

/** Returns the absolute path of `java`. @throws LoadswarmError CONFIG_INVALID */
export function findJava(env: Variables): string {
  const home = env["JAVA_HOME"];
  const found = findProgram(home ? join(home, "bin", "java") : "java", env);
  if (found !== undefined) return found;
  const message = home
    ? `there is no Java in ${home}, which JAVA_HOME names`
    : "JMeter needs Java, and there is none on the PATH";
  throw invalidConfig(message, "Install Java 17, or name its folder with JAVA_HOME.");
}
