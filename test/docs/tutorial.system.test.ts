// Follows docs/tutorial.md in one shell with the installed package, and compares what it prints with what the page shows.

import assert from "node:assert/strict";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { read } from "../conventions/repository.ts";
import { shell, temporaryFolder } from "../support/cli.ts";
import { freePort } from "../support/free-port.ts";
import { installedPackage } from "../support/installed-package.ts";
import { LOCUST_2 } from "../support/python.ts";
import { StallDetector } from "../support/stall-detector.ts";

const SEPARATOR = "=== next block ===";
/** A stall of this length can let leases lapse, and so lose more load than the killed agent does. */
const STALL_MS = 500;

/** Returns the page's code blocks, with free ports in place of the default ones. */
function blocksWith(ports) {
  const page = read("docs/tutorial.md").replace(/\b(8080|7400|7480)\b/g, (port) => ports[port]);
  return [...page.matchAll(/^```(\w+)\n(.*?)^```/gms)].map(([, language, text]) => ({ language, text }));
}

/** Each block of output ends the part that it is compared with, and notes what the target has counted by then. */
function scriptOf(blocks, ports) {
  const count = `echo "$(curl -sf http://127.0.0.1:${ports[8080]}/stats)" >> ../counts; echo '${SEPARATOR}'\n`;
  const [copy, ...rest] = blocks.map(({ language, text }) => (language === "sh" ? text : count));
  // Of the tutorial's commands, only status relies on the API's default port.
  const others = rest.join("").replaceAll("loadswarm status", `$& --to http://127.0.0.1:${ports[7480]}`);
  return `${copy}sed -i s/:8080/:${ports[8080]}/ *.js *.py *.yml\n${others}`;
}

/** Leaves out what differs between runs: ids, measured numbers and padding. */
function shapeOf(line) {
  if (line.startsWith("exit code")) return line;
  return (
    line
      // The verdict has this form if the lost agent had a few more VUs than its third.
      .replace(/^INCOMPLETE: (.*); main cause: (.*)/, "INCOMPLETE: $2, so $1")
      .replace(/shop-\w+-\w+/g, "ID")
      .replace(/\b\d[\d.]*(ms|s)?/g, "N")
      .replace(/\s+/g, " ")
      .trim()
  );
}

/** A line that ends with an ellipsis shows only a beginning. */
function isAmong(shapes, line) {
  const shape = shapeOf(line);
  return shapes.some((each) => (shape.endsWith("…") ? each.startsWith(shape.slice(0, -1)) : each === shape));
}

it("the tutorial works as it is written, and prints what it shows", LOCUST_2, async (t) => {
  const ports = {
    8080: await freePort(),
    7400: await freePort(),
    7480: await freePort(),
  };
  const blocks = blocksWith(ports);
  const folder = temporaryFolder();
  const { launcher, env } = await installedPackage();
  symlinkSync(launcher, join(folder, "loadswarm"));
  const preamble = `cd ${folder}; export PATH=${folder}:${dirname(LOCUST_2.python)}:$PATH XDG_CACHE_HOME=${env.XDG_CACHE_HOME}
    export npm_config_prefix=${launcher.split("/lib/node_modules/")[0]}\n`;
  writeFileSync(join(folder, "tutorial.sh"), preamble + scriptOf(blocks, ports));
  const stalls = new StallDetector();
  t.after(() => stalls.stop());
  // At its limit, `timeout` ends the whole process group, and so the target and the agents.
  const { code, stdout } = await shell(`timeout 300 bash ${folder}/tutorial.sh 2>&1`);
  assert.equal(code, 0, stdout);

  const printed = stdout.split(SEPARATOR);
  const ofSwarm = printed.at(-2);
  const hasStalled = Array.from({ length: 60 }, (_, ago) => stalls.worstMs(Date.now() / 1000 - ago)).some(
    (ms) => ms >= STALL_MS,
  );
  // Agents that are short of CPU take over more slowly, which can be the larger part of the loss.
  const wasBusy = hasStalled || /^short of CPU: /m.test(ofSwarm);
  if (wasBusy) t.diagnostic("The machine was busy, so the last verdict may name another cause.");
  for (const [i, { text }] of blocks.filter(({ language }) => language === "text").entries()) {
    const shapes = printed[i].split("\n").map(shapeOf);
    const shown = wasBusy ? text.replace(/(?<=^INCOMPLETE: ).*/, "…") : text;
    const missing = shown.split("\n").filter((line) => !isAmong(shapes, line));
    assert.deepEqual(missing, [], printed[i]);
  }
  assert.match(printed[0], /Aggregated +[1-9]\d* +0\(/);
  assert.match(printed[0], /http\.codes\.200: \.+ [1-9]/);

  // The killed agent may have sent searches that it never reported, and a VU sends at most five a second.
  const counts = readFileSync(join(folder, "counts"), "utf8").trim().split("\n");
  const [before, after] = counts.slice(-2).map((line) => JSON.parse(line).shop.searches);
  const unreported = after - before - Number(/^ +search +(\d+)/m.exec(ofSwarm)[1]);
  const lostSeconds = Number(/VU-seconds planned 750 = .* lost ([\d.]+)/.exec(ofSwarm)[1]);
  assert.ok(unreported >= 0 && unreported <= 5 * lostSeconds, `${unreported} searches were not reported\n${ofSwarm}`);
});
