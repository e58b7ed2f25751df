// Finds the time zone of this machine, and gives the processes of a run the time zone of the user who published it.
//
// Node and Java bring the rules of all zones. Python reads them from the system, and takes a zone that it does not find
// for UTC without a word. So the rules of the user's zone travel with its name.

import { mkdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { exists } from "../../common/exists.ts";
import { orElse } from "../../common/or-else.ts";
import { TIME_ZONE } from "../../plan/own-files.ts";
import type { RunInputs } from "../resources.ts";
import type { Variables } from "./program.ts";

const ZONES = "/usr/share/zoneinfo";
const LOCAL_ZONE = "/etc/localtime";
/** Matches a name such as Asia/Tokyo or a POSIX rule such as JST-9, but no path that leaves the folder of the zones. */
const NAME = /^(?!.*\.\.)[\w<][\w+\-/,.:<>]{0,99}$/;
const OF_UTC = /^(Etc\/)?((UTC|GMT)0?|UCT|Universal|Zulu|Greenwich|Unknown)$/;

export const UTC = "UTC";

/** Returns a value for the variable TZ that means the same on other machines. */
export function timeZoneOf({ TZ: given }: Variables): string {
  const named = given?.replace(/^:/, "") ?? LOCAL_ZONE;
  const name = orElse(() => readlinkSync(named === LOCAL_ZONE ? named : ""), named).replace(/^.*\/zoneinfo\//, "");
  // Windows has no link, and some systems have a copy in its place.
  const known = name === "" || NAME.test(name) ? name : (Intl.DateTimeFormat().resolvedOptions().timeZone ?? "");
  return known === "" || OF_UTC.test(known) ? UTC : known;
}

/** Returns the content of a plan's file `TIME_ZONE`. */
export function timeZoneFile(name: string): Uint8Array {
  const rules = orElse(() => readFileSync(join(ZONES, name)), Buffer.of());
  return Buffer.concat([Buffer.from(`${name}\n`), rules]);
}

/** Returns null if the run has no time zone, so that the agent's own applies. */
export function timeZoneIn(files: RunInputs["files"]): { name: string; rules: Uint8Array } | null {
  const file = files[TIME_ZONE];
  if (file === undefined) return null;
  const bytes = Buffer.from(file);
  const end = bytes.indexOf("\n");
  const name = bytes.toString("latin1", 0, end);
  return NAME.test(name) ? { name, rules: bytes.subarray(end + 1) } : null;
}

/** Returns the variables that give another program the run's time zone. Rules that this machine lacks go into `folder`. */
export function timeZoneVariables(files: RunInputs["files"], folder: string): Variables {
  const zone = timeZoneIn(files);
  if (zone === null) return {};
  const { name, rules } = zone;
  if (rules.length === 0 || exists(join(ZONES, name))) return { TZ: name };
  mkdirSync(dirname(join(folder, name)), { recursive: true });
  writeFileSync(join(folder, name), rules);
  return { TZ: name, TZDIR: folder };
}
