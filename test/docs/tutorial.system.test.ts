// Follows docs/tutorial.md in one shell, and compares what it prints with the output that the page shows.
// The one block marked `bash` installs the package, which the tests in test/package cover.

import assert from "node:assert/strict";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { read, ROOT } from "../conventions/repository.ts";
import { shell, temporaryFolder } from "../support/cli.ts";
import { freePort } from "../support/nginx.ts";

const SEPARATOR = "=== next block ===";

/** Returns the page's code blocks, with free ports in place of the default ones. */
function blocksWith(ports) {
  const page = read("docs/tutorial.md").replace(/\b(8080|7400|7480)\b/g, (port) => ports[port]);
  return [...page.matchAll(/^```(\w+)\n(.*?)^```/gms)].map(([, language, text]) => ({ language, text }));
}

/** A plan names its file in its first line. Each block of output ends the part that it is compared with. */
function commandsOf({ language, text }) {
  if (language === "yaml") return `cat > ${/^# (\S+)/.exec(text)[1]} <<'END'\n${text}END\n`;
  if (language === "text") return `echo '${SEPARATOR}'\n`;
  return language === "sh" ? text : "";
}

/** Leaves out what differs between runs: ids, measured numbers, padding, and the late arrivals of a busy machine. */
function shapeOf(line) {
  if (line.startsWith("exit code")) return line;
  // On a busy machine the verdict names a shortage of CPU beside the lost agent, or in its place.
  if (/^INCOMPLETE: .*% of the load was not sent/.test(line)) return "INCOMPLETE: load was not sent";
  return line
    .replace(/12D3\w+|shop-\w+-\w+/g, "ID")
    .replace(/ \(\d+ made up\)/, "")
    .replace(/(?<=dropped \d+) .*/, "")
    .replace(/\b\d[\d.]*(ms|s)?/g, "N")
    .replace(/\s+/g, " ")
    .trim();
}

it("the tutorial works as it is written, and prints what it shows", async () => {
  const ports = { 8080: await freePort(), 7400: await freePort(), 7480: await freePort() };
  const blocks = blocksWith(ports);
  const folder = temporaryFolder();
  symlinkSync(join(ROOT, "node/package/launcher.mjs"), join(folder, "loadswarm"));
  const preamble = `cd ${folder}; export PATH=${folder}:$PATH LOADSWARM_TO=http://127.0.0.1:${ports[7480]}\n`;
  // The target's own count is taken before the page's last block ends it.
  const count = `curl -sf -o stats.json http://127.0.0.1:${ports[8080]}/stats\n`;
  writeFileSync(join(folder, "tutorial.sh"), preamble + blocks.map(commandsOf).toSpliced(-1, 0, count).join(""));
  // At its limit, `timeout` ends the whole process group, and so the target and the agents.
  const { code, stdout } = await shell(`timeout 240 bash ${folder}/tutorial.sh 2>&1`);
  assert.equal(code, 0, stdout);

  const printed = stdout.split(SEPARATOR);
  for (const [i, { text }] of blocks.filter(({ language }) => language === "text").entries()) {
    const shapes = printed[i].split("\n").map(shapeOf);
    const missing = text.split("\n").filter((line) => line.trim() !== "…" && !shapes.includes(shapeOf(line)));
    assert.deepEqual(missing, [], printed[i]);
  }

  const ledger = /ledger +scheduled 1000 = started (\d+) .*?lost (\d+)/s.exec(printed.at(-2));
  // The shop counts only searches with a login, which are one of `debug` and those of the swarm. The killed agent may
  // have sent some that it never reported.
  const [started, lost] = ledger.slice(1).map(Number);
  const reported = Number(/GET \/shop\/products\S* +(\d+)/.exec(printed.at(-2))[1]);
  const searches = JSON.parse(readFileSync(join(folder, "stats.json"), "utf8")).shop.searches - 1;
  assert.ok(lost > 0 && reported <= searches && searches <= started + lost, `${searches} searches\n${printed.at(-2)}`);
});
