// Tests how the time zone of the user is named, and what another program gets of it.

import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { timeZoneFile, timeZoneOf, timeZoneVariables } from "../../../node/engine/programs/time-zone.ts";
import { TIME_ZONE } from "../../../node/plan/own-files.ts";
import { temporaryFolder } from "../../support/cli.ts";

it("each spelling of TZ gives a value that another machine understands", () => {
  for (const [TZ, name] of Object.entries({
    "Asia/Tokyo": "Asia/Tokyo",
    ":Asia/Tokyo": "Asia/Tokyo",
    "/var/db/timezone/zoneinfo/Asia/Tokyo": "Asia/Tokyo",
    "CET-1CEST,M3.5.0,M10.5.0/3": "CET-1CEST,M3.5.0,M10.5.0/3",
    "Etc/UTC": "UTC",
    "": "UTC",
  }))
    assert.equal(timeZoneOf({ TZ }), name);
});

it("a program gets the rules of a zone that the machine lacks, and no file outside its folder is written", (t) => {
  const folder = temporaryFolder();
  t.after(() => rmSync(folder, { recursive: true }));
  const variablesOf = (bytes) => timeZoneVariables({ [TIME_ZONE]: Uint8Array.from(bytes).buffer }, folder);
  assert.deepEqual(timeZoneVariables({}, folder), {});
  assert.deepEqual(variablesOf(timeZoneFile("Asia/Tokyo")), { TZ: "Asia/Tokyo" });
  assert.deepEqual(variablesOf(Buffer.from("Ocean/New\nTZif\n2")), { TZ: "Ocean/New", TZDIR: folder });
  assert.equal(readFileSync(join(folder, "Ocean/New"), "utf8"), "TZif\n2");
  for (const name of ["a/../../b", "/tmp/b", ""]) assert.deepEqual(variablesOf(Buffer.from(`${name}\nTZif`)), {});
});
