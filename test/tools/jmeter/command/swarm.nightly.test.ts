// Runs `loadswarm jmeter` on agents that have none of the user's files.

import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { untilMembers } from "../../../../node/cli/local/spawn-agents.ts";
import { startTarget } from "../../../engine/support.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../../../support/cli.ts";
import { JMETER } from "../../../support/jmeter.ts";
import { csv, element, group, http, jmx, script } from "../../../support/jmx.ts";

it("files travel, and the samples of all agents make one JTL file, a report and a verdict", JMETER, async (t) => {
  await using target = await startTarget(({ url }, response) =>
    response.setHeader("X-Pod", `pod ${url.at(-1) % 2}`).end(),
  );
  const folder = temporaryFolder();
  const agents = new AgentProcesses();
  t.after(() => Promise.resolve(agents.killAll()).then(() => rmSync(folder, { recursive: true })));
  const path = (name) => join(folder, name);
  const rows = Array.from({ length: 24 }, (_, i) => `row${i + 10}`);
  writeFileSync(path("rows.csv"), `${rows.join("\n")}\n`);
  writeFileSync(path("shop.properties"), "shop=north\n");
  const request = http(target.url, "/${__P(shop)}/${row}").replace(/testname="[^"]*"/, 'testname="=buy"');
  writeFileSync(path("part.jmx"), jmx(element("TestFragmentController", "fragment", {}, request)));
  const include = element("IncludeController", "part", { "IncludeController.includepath": "part.jmx" });
  const lister = script("new HashMap(System.getenv()); SampleResult.setIgnore();");
  writeFileSync(
    path("plan.jmx"),
    jmx(group({ threads: "${__P(threads)}", loops: 3 }, csv("${__P(rows)}", "row"), include, lister)),
  );

  const flags = ["--workers", "1", "--allow-scripts", "--jmeter", JMETER.home];
  const start = (name, join) => agents.start({ env: { ...process.env, ...PRIVATE_FOLDERS }, name, join, flags });
  const first = await start("first", []);
  await start("second", [first.listen]);
  await untilMembers(first.apiUrl, 2, 60_000);
  const line = "jmeter -n -t @plan.jmx -Gthreads=8 -Jrows=@rows.csv -q @shop.properties -l @out/all.jtl -e -o @out";
  const ours = ["--to", first.apiUrl, "--jmeter", JMETER.home, "--threshold", "http_reqs=count<24"];
  ours.push("--backend-header", "x-pod", "--json", path("summary.json"));
  const { code, stdout, stderr } = await loadswarm(...line.replaceAll("@", `${folder}/`).split(" "), ...ours);

  assert.equal(code, 99, stdout + stderr);
  assert.match(stdout + stderr, /goes through all environment variables/);
  const paths = rows.map((row) => `/north/${row}`);
  assert.deepEqual(target.seen.toSorted(), paths);
  const [header, ...lines] = readFileSync(path("out/all.jtl"), "utf8").trimEnd().split("\n");
  assert.match(header, /^timeStamp,elapsed,label,/);
  assert.deepEqual(lines.map((each) => /\/north\/row\d+/.exec(each)[0]).sort(), paths);
  assert.deepEqual([...new Set(lines.map((each) => each.split(",")[2]))], ["'=buy"]);
  const statistics = JSON.parse(readFileSync(path("out/statistics.json"), "utf8"));
  assert.deepEqual([statistics.Total.sampleCount, statistics["=buy"].sampleCount], [24, 24]);
  const { addresses } = JSON.parse(readFileSync(path("summary.json"), "utf8"));
  assert.deepEqual(addresses.map(({ origin, name, requests }) => `${origin} ${name}: ${requests}`).sort(), [
    `${target.url} pod 0: 12`,
    `${target.url} pod 1: 12`,
  ]);
});
