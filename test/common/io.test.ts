// Tests how the process handles signals from a terminal, from `kill` and through npm.
// Kind: functional, because a duplicate signal is recognised by its time.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { flushed, processIo } from "../../node/common/io.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

test("a duplicate signal counts once, and does no harm even after the listener is removed", async () => {
  let signals = 0;
  const undo = processIo().onInterrupt(() => signals++);
  process.emit("SIGHUP");
  process.emit("SIGHUP");
  assert.equal(signals, 1);
  await sleep(400);
  process.emit("SIGHUP");
  assert.equal(signals, 2);
  undo();
  // Without a handler, this signal would end the test process.
  process.kill(process.pid, "SIGHUP");
  await sleep(10);
  assert.equal(signals, 2);
});

test(
  "`npm run -s loadswarm` forwards SIGTERM and exits with the command's exit code",
  { timeout: 60_000 },
  async (t) => {
    const args = ["run", "-s", "loadswarm", "--", "target", "--listen", "127.0.0.1:0"];
    const npm = spawn("npm", args, { cwd: ROOT, stdio: ["ignore", "pipe", "inherit"], detached: true });
    t.after(() => {
      try {
        process.kill(-npm.pid!, "SIGKILL");
      } catch {
        // The process group has already exited, as expected.
      }
    });
    await once(npm.stdout, "data");
    npm.kill("SIGTERM");
    // The close event fires only when every process that holds the output pipe has exited.
    assert.deepEqual(await once(npm, "close"), [0, null]);
  },
);

test("a hangup interrupts a command unless it runs under nohup", () => {
  const program = `import { ignoreHangups } from "./node/common/hangup.ts";
    import { processIo } from "./node/common/io.ts";
    import { isUnderNohup } from "./node/package/nohup.mjs";
    if (isUnderNohup()) ignoreHangups();
    processIo().onInterrupt(console.log);
    for (const signal of ["SIGHUP", "SIGTERM"]) process.emit(signal, signal);`;
  const firstSignal = (start) =>
    spawnSync("/bin/sh", ["-c", `${start} "$0" -e "$1"; exit`, process.execPath, program], {
      cwd: ROOT,
      env: {},
      encoding: "utf8",
    }).stdout.split("\n")[0];
  assert.equal(firstSignal("</dev/null"), "SIGHUP");
  const ofLinux = process.platform === "linux" ? ["0>/dev/null", "trap '' HUP;"] : [];
  for (const start of ["/usr/bin/env _=/usr/bin/nohup", ...ofLinux]) assert.equal(firstSignal(start), "SIGTERM", start);
});

test("output is not flushed until its reader takes it", async () => {
  const pipe = new PassThrough({ highWaterMark: 1 });
  pipe.write("summary");
  const waiting = flushed(pipe);
  assert.equal(await Promise.race([waiting, sleep(5, "waits")]), "waits");
  pipe.resume();
  await waiting;
});
