// Reads the JMeter properties that are set by flags and files. The loader needs them only to locate a plan's files.

import { join, resolve } from "node:path";
import { readBlob } from "../../../loader/files/blobs.ts";
import { isFile } from "../../../loader/files/project-files.ts";

/** One of JMeter's flags with its value, such as `["-J", "threads=5"]`. */
export type Flag = readonly [flag: string, value: string];

export const FILE_FLAGS = ["-p", "-q", "-S"];

export interface Properties {
  readonly values: ReadonlyMap<string, string>;
  /** The properties files. Maps the path where JMeter will look for a file to the local path that has its content. */
  readonly files: ReadonlyMap<string, string>;
  /** The system properties, which name keystores. */
  readonly system: ReadonlyMap<string, string>;
}

function entriesOf(file: string): [string, string][] {
  const text = Buffer.from(readBlob(file, "It holds properties for JMeter.")).toString("latin1");
  return Array.from(text.matchAll(/^[ \t]*([^\s#!=:]+)(?:[ \t]*[=:]|[ \t])[ \t]*(.*)/gm), ([, name, value]) => [
    name!,
    value!,
  ]);
}

/** `jvm` holds the flags of Java. @throws LoadswarmError PLAN_UNREADABLE */
export function propertiesOf(flags: readonly Flag[], jvm: readonly string[], home: string, cwd: string): Properties {
  const files = new Map<string, string>();
  // Send the user's versions of these files to the agents' working directory, where they override JMeter's own.
  for (const name of ["user.properties", "system.properties"]) {
    const source = [join(cwd, name), join(home, "bin", name)].find(isFile);
    if (source !== undefined && entriesOf(source).length > 0) files.set(join(cwd, name), source);
  }
  for (const [flag, value] of flags) if (FILE_FLAGS.includes(flag)) files.set(resolve(cwd, value), resolve(cwd, value));
  const valuesOf = (wanted: string): string[] => flags.filter(([flag]) => flag === wanted).map(([, value]) => value);
  const inFiles = (...names: string[]) =>
    names.flatMap((name) => files.get(resolve(cwd, name)) ?? []).flatMap(entriesOf);
  const split = (entry: string) => entry.split(/=(.*)/s, 2) as [string, string];
  const base = entriesOf(resolve(cwd, valuesOf("-p").at(-1) ?? join(home, "bin", "jmeter.properties")));
  const ofJava = jvm.filter((flag) => /^-D.*=/.test(flag)).map((flag) => split(flag.slice(2)));
  return {
    values: new Map([...base, ...inFiles("user.properties", ...valuesOf("-q")), ...valuesOf("-J").map(split)]),
    system: new Map([...ofJava, ...inFiles("system.properties", ...valuesOf("-S")), ...valuesOf("-D").map(split)]),
    files,
  };
}
