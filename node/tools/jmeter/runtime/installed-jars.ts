// Lists the jars that are installed in a JMeter: its own, its plug-ins and the libraries that a user has added.

import { createHash } from "node:crypto";
import { createReadStream, existsSync, readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { pipeline } from "node:stream/promises";
import type { Installed } from "../../../engine/programs/program.ts";

/** JMeter loads the jars directly in these folders, in this order. */
export const JAR_FOLDERS = ["lib", "lib/ext", "lib/junit"];
const OF_VERSION = /^(\d.*|SNAPSHOT|(alpha|beta|rc|m)[\d.]*|jre|android)$/i;

/** Returns paths that are relative to `home`. */
export function jarsIn(home: string): string[] {
  const isFile = (name: string): boolean => statSync(join(home, name), { throwIfNoEntry: false })?.isFile() ?? false;
  return JAR_FOLDERS.filter((folder) => existsSync(join(home, folder))).flatMap((folder) =>
    readdirSync(join(home, folder))
      .filter((name) => name.endsWith(".jar"))
      .sort()
      .map((name) => `${folder}/${name}`)
      .filter(isFile),
  );
}

/** Returns the SHA-256 of each jar by its path. The files are streamed, so that an agent keeps sending heartbeats. */
export async function hashedJarsIn(home: string): Promise<Installed> {
  const hashes: Record<string, string> = {};
  for (const name of jarsIn(home)) {
    const hash = createHash("sha256");
    await pipeline(createReadStream(join(home, name)), hash);
    hashes[name] = hash.digest("hex");
  }
  return hashes;
}

/** Returns the name of a jar without its version. A word after the version, such as `linux-x86_64`, stays. */
export function artifactOf(path: string): string {
  const [first, ...words] = basename(path, ".jar").split("-");
  return [first, ...words.filter((word) => !OF_VERSION.test(word))].join("-");
}

/** A plug-in is a jar in lib/ext that is no part of JMeter. */
export function isPlugIn(path: string): boolean {
  return /(^|\/)lib\/ext\/(?!ApacheJMeter_)[^/]+$/.test(path);
}
