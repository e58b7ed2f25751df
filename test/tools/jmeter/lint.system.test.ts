// Compiles the adapter with all of javac's warnings.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, rmSync } from "node:fs";
import { delimiter } from "node:path";
import { it } from "node:test";
import { findJava } from "../../../node/tools/jmeter/runtime/find-jmeter.ts";
import { classPathOf, SOURCES } from "../../../node/tools/jmeter/runtime/java.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { JAVA_HOMES, JMETER } from "../../support/jmeter.ts";

it("the adapter compiles without a warning", { skip: JMETER.skip }, (t) => {
  const folder = temporaryFolder();
  t.after(() => rmSync(folder, { recursive: true }));
  const java = ["-XX:TieredStopAtLevel=1", "-cp", classPathOf(JMETER.home).join(delimiter), "com.sun.tools.javac.Main"];
  // The manifest of one of JMeter's own jars names files that do not exist, which is all that `path` warns of.
  const flags = ["-proc:none", "-Xlint:all,-path", "-Werror", "-d", folder, ...readdirSync(SOURCES)];
  for (const JAVA_HOME of JAVA_HOMES) {
    const program = findJava({ ...process.env, JAVA_HOME });
    const { status, stderr } = spawnSync(program, [...java, ...flags], { cwd: SOURCES, encoding: "utf8" });
    assert.deepEqual([status, stderr], [0, ""], `${program}\n${stderr}`);
  }
});
