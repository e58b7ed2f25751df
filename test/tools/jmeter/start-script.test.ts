// Tests that Java gets what JMeter's start script would give it.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { startVariables } from "../../../node/tools/jmeter/runtime/find-jmeter.ts";
import { jvmFlags } from "../../../node/tools/jmeter/runtime/java.ts";
import { temporaryFolder } from "../../support/cli.ts";

it("setenv.sh and Homebrew's wrapper apply, and a broken setenv.sh is named", (t) => {
  const folder = temporaryFolder();
  t.after(() => rmSync(folder, { recursive: true }));
  const home = join(folder, "libexec");
  for (const parent of [folder, home]) mkdirSync(join(parent, "bin"), { recursive: true });
  writeFileSync(join(folder, "bin/jmeter"), 'JAVA_HOME="${JAVA_HOME:-/brew/jdk}" exec jmeter');
  writeFileSync(join(home, "bin/setenv.sh"), 'echo hello\nHEAP=-Xmx3g\nJVM_ARGS="$JVM_ARGS -XX:+UseZGC"');
  const env = startVariables(home, { JVM_ARGS: "-Da=b" });
  assert.equal(env.JAVA_HOME, "/brew/jdk");
  assert.deepEqual(
    jvmFlags(env).filter((flag) => /Xmx|GC|language|Da=/.test(flag)),
    ["-Duser.language=en", "-Xmx3g", "-Da=b", "-XX:+UseZGC"],
  );
  writeFileSync(join(home, "bin/setenv.sh"), "exit 1");
  assert.throws(() => startVariables(home, {}), /setenv\.sh has failed/);
});

it("the user's properties follow the agent's, and the agent's heap follows the user's", () => {
  const flags = jvmFlags({ HEAP: "-Xmx2g", JVM_ARGS: "-Dport=1" }, ["-Dport=2", "-Xmx8g"]);
  const lastOf = (start) => flags.findLast((flag) => flag.startsWith(start));
  assert.deepEqual([lastOf("-Dport="), lastOf("-Xmx")], ["-Dport=2", "-Xmx2g"]);
});
