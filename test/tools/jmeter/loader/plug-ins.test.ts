// Tests which jars of the user's JMeter travel to the agents, and where they stand on the class path there.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, it } from "node:test";
import "../../../../node/tools/table.ts";
import { withInstalledFiles } from "../../../../node/cli/cluster/job-installed.ts";
import { withBlobs } from "../../../../node/loader/files/blobs.ts";
import { parseOrThrow } from "../../../../node/loader/files/plan-file.ts";
import { compareJars, withJars } from "../../../../node/tools/jmeter/loader/plug-ins.ts";
import { artifactOf, hashedJarsIn } from "../../../../node/tools/jmeter/runtime/installed-jars.ts";
import { classPathOf } from "../../../../node/tools/jmeter/runtime/java.ts";
import { temporaryFolder } from "../../../support/cli.ts";

const home = temporaryFolder();
after(() => rmSync(home, { recursive: true }));
const JARS = {
  "lib/jsoup-1.17.jar": 1,
  "lib/driver-2.jar": 3000,
  "lib/ext/ApacheJMeter_core.jar": 2,
  "lib/ext/a.jar": 9,
};
for (const [name, size] of Object.entries({ ...JARS, "lib/ext/readme.txt": 1, "lib/old/b.jar": 1 })) {
  mkdirSync(dirname(join(home, name)), { recursive: true });
  writeFileSync(join(home, name), Buffer.alloc(size));
}

const group = { name: "users", threads: 1, loops: 1, curve: [[0, 1]], endsEarly: false, sequences: 0 };
const jmeter = { file: "a.jmx", layout: { serial: false, setup: false, teardown: false, groups: [group] } };
const { document, blobs } = withBlobs(JSON.stringify({ name: "a", jmeter }), { "a.jmx": Buffer.from("<a/>") });
const loaded = { ...parseOrThrow(document, "a", null), blobs };

it("the name of a jar does not include its version", () => {
  for (const [file, name] of Object.entries({
    "lib/ext/ApacheJMeter_core-5.6.3.jar": "ApacheJMeter_core",
    "Saxon-HE-11.6.jar": "Saxon-HE",
    "guava-33.0.0-jre.jar": "guava",
    "helper-1.0-SNAPSHOT.jar": "helper",
    "netty-tcnative-2.0.61.Final-linux-x86_64.jar": "netty-tcnative-linux-x86_64",
    "ojdbc11.jar": "ojdbc11",
  }))
    assert.equal(artifactOf(file), name);
});

it("a plug-in replaces another version of itself, and nothing replaces JMeter or a library", () => {
  const ofAgents = {
    "lib/ext/ApacheJMeter_core-5.6.3.jar": "1",
    "lib/jsoup-1.17.jar": "2",
    "lib/ext/groups-2.10.jar": "3",
    "lib/ext/same.jar": "4",
    "lib/ext/edited.jar": "5",
  };
  const { sent, differing } = compareJars(
    {
      "lib/ext/ApacheJMeter_core.jar": "6",
      "lib/ext/jsoup-1.18.jar": "7",
      "lib/ext/groups-3.1.jar": "8",
      "lib/ext/same.jar": "4",
      "lib/ext/edited.jar": "9",
      "lib/driver.jar": "10",
    },
    ofAgents,
  );
  assert.deepEqual(sent, ["lib/ext/groups-3.1.jar", "lib/ext/edited.jar", "lib/driver.jar"]);
  assert.deepEqual(differing, ["lib/ext/ApacheJMeter_core.jar", "lib/ext/jsoup-1.18.jar"]);
  const path = classPathOf(home, ["/run/sent.jar"]).map((entry) => entry.replace(`${home}/`, ""));
  assert.deepEqual(path.slice(1, 6), [
    "lib/driver-2.jar",
    "lib/jsoup-1.17.jar",
    "lib/ext/ApacheJMeter_core.jar",
    "/run/sent.jar",
    "lib/*",
  ]);
});

it("only the jars that the agents lack become files of the run, and the plan names the others", async () => {
  const { "lib/ext/a.jar": _lacking, ...ofAgents } = await hashedJarsIn(home);
  const { plan } = await withJars(loaded, { home }, ofAgents, assert.fail);
  assert.deepEqual(plan.jmeter.jars, [".loadswarm/installed/lib/ext/a.jar"]);
  assert.equal(plan.files[plan.jmeter.jars[0]].sizeBytes, 9);
  assert.deepEqual(plan.jmeter.args, ["-Jloadswarm.neededJars=driver/jsoup/ApacheJMeter_core"]);
});

it("jars beyond the limit of a run are refused, with the largest first", async () => {
  const refusal = { code: "PLAN_TOO_LARGE", message: /the largest are lib\/driver-2\.jar .*, lib\/ext\/a\.jar/ };
  await assert.rejects(withJars(loaded, { home, maxBytes: 2000 }, { "lib/other.jar": "1" }, assert.fail), refusal);
});

it("a Job includes the jars that the agents lack, or the plug-ins if they cannot be asked", async () => {
  const withInstalled = (plan, ofAgents, warn, maxBytes) => withJars(plan, { home, maxBytes }, ofAgents, warn);
  const jobWith = (ofAgents, sizeBytes, warn = assert.fail) => {
    const files = { contents: new Map([["w/a.jmx", Buffer.alloc(sizeBytes)]]), cwd: "w", extras: [] };
    return withInstalledFiles(files, { ...loaded, withInstalled }, ofAgents, warn);
  };
  const { "lib/driver-2.jar": _lacking, ...ofAgents } = await hashedJarsIn(home);
  const { args, files } = await jobWith(ofAgents, 1);
  assert.deepEqual(args, ["--include=.loadswarm/installed/lib/driver-2.jar"]);
  assert.equal(files.contents.get("w/.loadswarm/installed/lib/driver-2.jar").length, 3000);
  await assert.rejects(jobWith(ofAgents, 2 ** 20 - 2999), { code: "PLAN_TOO_LARGE", hint: /ConfigMap/ });
  assert.deepEqual((await jobWith(null, 1)).args, ["--include=.loadswarm/installed/lib/ext/a.jar"]);
  const warnings = [];
  assert.deepEqual((await jobWith(null, 2 ** 20, (text) => warnings.push(text))).args, []);
  assert.match(warnings.join(), /its image must have.*a\.jar/);
});
