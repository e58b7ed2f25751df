// Finds the user's JMeter and the Java that runs it.

import { existsSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { findProgram, type Variables } from "../../../engine/base/program.ts";

/** Only 5.6 is supported, because our Java adapter extends JMeter classes that change between minor versions. */
const SUPPORTED_VERSION = /^5\.6(\.|$)/;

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
  if (platform === "win32")
    throw new LoadswarmError("CONFIG_INVALID", "JMeter plans cannot run on Windows", "Run loadswarm in WSL.");
  const named = explicit || env["LOADSWARM_JMETER"] || env["JMETER_HOME"];
  if (named && !isHome(named))
    throw new LoadswarmError(
      "CONFIG_INVALID",
      `there is no JMeter in ${named}: it lacks bin/ApacheJMeter.jar`,
      INSTALL,
    );
  const command = named ? undefined : findProgram("jmeter", env);
  const home = named ? resolve(named) : command && homeOfCommand(command);
  if (!home) throw new LoadswarmError("CONFIG_INVALID", "a .jmx file needs JMeter, and none was found", INSTALL);
  const version = versionOf(home);
  if (version !== undefined && !SUPPORTED_VERSION.test(version))
    throw new LoadswarmError("CONFIG_INVALID", `${home} has JMeter ${version}, and loadswarm needs 5.6`, INSTALL);
  findJava(env);
  return home;
}

/** Reads the version from the core jar's name. Only Maven builds have it there, so the Java adapter checks it too. */
function versionOf(home: string): string | undefined {
  const folder = join(home, "lib", "ext");
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.flatMap((name) => /^ApacheJMeter_core-(\d[\d.]*)\.jar$/.exec(name)?.[1] ?? [])[0];
}

/** Returns the absolute path of `java`. @throws LoadswarmError CONFIG_INVALID */
export function findJava(env: Variables): string {
  const home = env["JAVA_HOME"];
  const found = findProgram(home ? join(home, "bin", "java") : "java", env);
  if (found !== undefined) return found;
  const message = home
    ? `there is no Java in ${home}, which JAVA_HOME names`
    : "JMeter needs Java, and there is none on the PATH";
  throw new LoadswarmError("CONFIG_INVALID", message, "Install Java 17, or name its folder with JAVA_HOME.");
}
