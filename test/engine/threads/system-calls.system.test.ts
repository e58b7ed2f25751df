// Bounds the system calls of a load thread that sleeps between its requests.
// Kind: real-time, because a thread that waits for a core has something to correct, and then asks the kernel more.
// Needs: strace

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { it } from "node:test";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { MAIN } from "../../support/program.ts";
import { until } from "../../support/until.ts";

const skip = spawnSync("strace", ["-V"]).error !== undefined && !process.env["CI"] && "strace is not installed";
const RESPONSE = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
const WARM_UP_REQUESTS = 600;
const COUNTED_REQUESTS = 300;

function loadThreadOf(pid) {
  const children = globSync(`/proc/${pid}/task/*/children`).flatMap(
    (file) => readFileSync(file, "utf8").match(/\d+/g) ?? [],
  );
  const names = children.flatMap((child) => globSync(`/proc/${child}/task/*/comm`));
  return names.find((file) => readFileSync(file, "utf8") === "load\n").split("/")[4];
}

it("a request at 200 a second takes few system calls, with the kernel's timing", { skip }, async (t) => {
  let [requests, delayMs] = [0, 0];
  const server = createServer((socket) =>
    socket
      .on("error", () => {})
      .on("data", () => {
        requests++;
        if (delayMs === 0) socket.write(RESPONSE);
        else setTimeout(() => socket.write(RESPONSE), delayMs);
      }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const folder = temporaryFolder();
  writeFileSync(
    join(folder, "s.js"),
    `import http from "k6/http";
    export const options = { scenarios: { s: { executor: "constant-arrival-rate", rate: 200, duration: "60s", preAllocatedVUs: 5 } } };
    export default () => http.get("http://127.0.0.1:${server.address().port}/");`,
  );
  const options = { cwd: folder, env: { ...process.env, ...PRIVATE_FOLDERS }, stdio: "ignore" };
  const run = spawn(process.execPath, [MAIN, "run", "s.js", "--workers", "1", "--json", "s.json"], options);
  t.after(() => [run.kill("SIGKILL"), server.close()]);
  const untilMore = (count, from = requests) => until("requests", () => requests >= from + count, 30_000);

  /** Returns how often each call is made for a request, which has one read. */
  const callsPerRequest = async () => {
    const strace = spawn("strace", ["-c", "-o", "calls", "-p", loadThreadOf(run.pid)], options);
    await untilMore(COUNTED_REQUESTS);
    strace.kill("SIGINT");
    await once(strace, "exit");
    const rows = readFileSync(join(folder, "calls"), "utf8")
      .split("\n")
      .map((line) => line.trim().split(/\s+/));
    const counts = new Map(rows.filter((row) => /^\d+$/.test(row[3])).map((row) => [row.at(-1), Number(row[3])]));
    // Calls of futex are left out. They wake V8's compiler threads, which are still at work so early in a run.
    counts.set("total", counts.get("total") - (counts.get("futex") ?? 0));
    return Object.fromEntries([...counts].map(([name, count]) => [name, count / counts.get("read")]));
  };

  await untilMore(WARM_UP_REQUESTS);
  const prompt = await callsPerRequest();
  delayMs = 12;
  const slow = await callsPerRequest();
  run.kill("SIGINT");
  await once(run, "exit");
  t.diagnostic(JSON.stringify({ prompt, slow }));
  assert.equal(JSON.parse(readFileSync(join(folder, "s.json"), "utf8")).generator.timing, "kernel");
  assert.ok(prompt.total <= 9, JSON.stringify(prompt));
  // The thread sleeps once more, and must then peek to learn that the response has not waited.
  assert.ok(slow.total <= 13, JSON.stringify(slow));
});
