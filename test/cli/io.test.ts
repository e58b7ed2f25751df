// Signals, as a process gets them: from a terminal, from `kill`, and through npm.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { processIo } from "../../node/cli/io.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

test("a signal that comes twice at once is one, and its echo does no harm even when nobody listens any more", async () => {
  let heard = 0;
  const undo = processIo().onInterrupt(() => heard++);
  process.emit("SIGHUP");
  process.emit("SIGHUP");
  assert.equal(heard, 1);
  await sleep(400);
  process.emit("SIGHUP");
  assert.equal(heard, 2);
  undo();
  // Would end this process.
  process.kill(process.pid, "SIGHUP");
  await sleep(10);
  assert.equal(heard, 2);
});

test(
  "`npm run -s loadswarm` hands a SIGTERM on, and ends with the code of the command",
  { timeout: 60_000 },
  async (t) => {
    const args = ["run", "-s", "loadswarm", "--", "target", "--listen", "127.0.0.1:0"];
    const npm = spawn("npm", args, { cwd: ROOT, stdio: ["ignore", "pipe", "inherit"], detached: true });
    t.after(() => {
      try {
        process.kill(-npm.pid!, "SIGKILL");
      } catch {
        // Nobody of them is left, as it should be.
      }
    });
    await once(npm.stdout, "data");
    npm.kill("SIGTERM");
    // Its output ends with the last process that may write to it.
    assert.deepEqual(await once(npm, "close"), [0, null]);
  },
);
