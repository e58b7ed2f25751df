// Tests that `status` names the problems of a member other than the one that it asks.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { pathToFileURL } from "node:url";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { until } from "../support/until.ts";

/** Sets the process's wall clock five minutes ahead while the file `ahead` exists. */
const CLOCK = `import { existsSync } from "node:fs";
const now = Date.now;
Date.now = () => now() + (existsSync(new URL("ahead", import.meta.url)) ? 300_000 : 0);`;

it("status names a wrong clock, a receiver that is down and a state folder, until they are repaired", async (t) => {
  const [processes, folder] = [new AgentProcesses(), temporaryFolder()];
  t.after(() => processes.killAll());
  const state = { isDown: true, pushes: 0 };
  const receiver = createServer((request, response) => {
    state.pushes++;
    request.resume().on("end", () => response.writeHead(state.isDown ? 503 : 204).end());
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  t.after(() => receiver.close().closeAllConnections());
  writeFileSync(join(folder, "clock.mjs"), CLOCK);
  // Root may write to any folder, but not to one below a file.
  writeFileSync(join(folder, "disk"), "");
  const env = { ...process.env, ...PRIVATE_FOLDERS };
  const asked = await processes.start({ env, name: "asked", join: [], flags: ["--workers", "1"] });
  const url = `http://127.0.0.1:${receiver.address().port}/write`;
  await processes.start({
    env: { ...env, NODE_OPTIONS: `--import=${pathToFileURL(join(folder, "clock.mjs"))}` },
    name: "ill",
    join: [asked.listen],
    flags: [
      "--workers",
      "1",
      "--state-dir",
      join(folder, "disk/state"),
      "--remote-write-url",
      url,
      "--remote-write-interval",
      "1s",
    ],
  });
  await until("a push has failed", () => state.pushes > 1);
  writeFileSync(join(folder, "ahead"), "");

  const status = async () => (await loadswarm("status", "--to", asked.apiUrl)).stdout;
  const text = await until("status names the agent", async () => /on ill,.*/s.exec(await status())?.[0]);
  assert.match(text, /on ill, the clock is 5m ahead of the swarm's time/);
  assert.match(text, /on ill, remote write is failing: .*503/);
  assert.match(text, /on ill, the state folder \S+ cannot be written: a part of its path is not a folder/);
  assert.doesNotMatch(text, /on asked/);

  state.isDown = false;
  for (const file of ["ahead", "disk"]) rmSync(join(folder, file));
  await until("status names no problem", async () => !/warning|not checked/.test(await status()));
});
