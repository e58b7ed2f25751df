// Tests what `loadswarm jmeter` refuses before it starts Java.

import "../../../../node/tools/table.ts";
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { command } from "../../../../node/tools/jmeter/command/command.ts";
import { temporaryFolder } from "../../../support/cli.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));
for (const name of ["bin", "lib/ext", "work"]) mkdirSync(join(folder, name), { recursive: true });
for (const name of ["bin/ApacheJMeter.jar", "lib/ext/ApacheJMeter_core-3.3.jar", "work/notes.txt", "old.jtl"])
  writeFileSync(join(folder, name), "kept");

const REFUSED = {
  "-n -t a.jmx -R one,two": /-R cannot be used: .*multiply/,
  "-n -t a.jmx -r": /-r cannot be used: .*multiply/,
  "-t a.jmx": /needs -n/,
  "-n": /-t must name the plan/,
  "-n -t a.jmx -e": /-e needs -l/,
  "-n -t a.jmx -Jthreads": /-Jthreads has no value/,
  "-n -t a.jmx -l HERE/old.jtl -e -o HERE/new": /is not empty/,
  "-n -t a.jmx -l HERE/old.jtl -f -e -o HERE/work": /holds notes\.txt, which is no report/,
  "-n -t a.jmx": /needs JMeter, and none was found/,
  "-n -t a.jmx -d HERE/work": /there is no JMeter in/,
  "-n -t a.jmx -d HERE": /has JMeter 3\.3/,
};

for (const [line, message] of Object.entries(REFUSED))
  it(`refuses ${line}`, async () => {
    await assert.rejects(command(line.replaceAll("HERE", folder).split(" "), { env: {} }), message);
    assert.equal(readFileSync(join(folder, "old.jtl"), "utf8"), "kept");
  });
