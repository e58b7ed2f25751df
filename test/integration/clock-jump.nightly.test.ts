// Sets the wall clocks of real agents forward and back during a run, and checks the load in nginx's log.
// Kind: real-time, because it holds guarantees to their times.
// Needs: faketime

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type AgentProcess, untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { temporaryFolder } from "../support/cli.ts";
import { faketimeMissing } from "../support/dilation.ts";
import { Nginx, nginxMissing } from "../support/nginx.ts";

const RATE = 60;
const SECONDS = 10;
/** The agents' clocks jump by these offsets, one agent every two seconds. */
const JUMPS_S = [300, -300, 0];

const missing = nginxMissing ?? faketimeMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

/**
 * Returns an environment in which the wall clock is off by the seconds in `file`, while the monotonic clock stays real.
 */
function wallClockIn(file: string): NodeJS.ProcessEnv {
  const library = execFileSync("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).trim();
  return {
    ...process.env,
    LD_PRELOAD: library,
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_NO_CACHE: "1",
    FAKETIME_DONT_FAKE_MONOTONIC: "1",
  };
}

/** Replaces the offset atomically, because faketime reads the file on every clock call. */
function set(file: string, offS: number): void {
  writeFileSync(`${file}.new`, `${offS < 0 ? "" : "+"}${offS}`);
  renameSync(`${file}.new`, file);
}

/** Returns an agent's clock offset to the nearest minute, from the Date header of its response. */
async function offS({ apiUrl }: AgentProcess): Promise<number> {
  const { headers } = await fetch(`${apiUrl}/livez`);
  return 60 * Math.round((Date.parse(headers.get("date")!) - Date.now()) / 60_000) + 0;
}

it("wall clocks that jump by five minutes move no arrival", { skip }, async (t) => {
  assert.equal(missing, null, "CI must have nginx and faketime");
  const [folder, processes, nginx] = [temporaryFolder(), new AgentProcesses(), await Nginx.start()];
  t.after(async () => {
    await Promise.all([processes.killAll(), nginx.stop()]);
    rmSync(folder, { recursive: true });
  });
  const clocks = JUMPS_S.map((_, i) => join(folder, String(i)));
  const agents: AgentProcess[] = [];
  for (const [i, clock] of clocks.entries()) {
    set(clock, 0);
    agents.push(
      await processes.start({
        env: wallClockIn(clock),
        name: `agent-${i}`,
        join: agents.map(({ listen }) => listen),
        flags: ["--workers", "1"],
      }),
    );
  }
  await untilMembers(agents[0]!.apiUrl, agents.length, 20_000);
  const hits = {
    executor: "constant-arrival-rate",
    rate: RATE,
    duration: `${SECONDS}s`,
    flow: [{ get: "/{{ iterationInTest }}" }],
  };
  const body = JSON.stringify({ name: "jumps", target: nginx.url, scenarios: { hits } });
  const { startsAt } = (await (await fetch(`${agents[0]!.apiUrl}/api/v1/runs`, { method: "POST", body })).json()) as {
    startsAt: string;
  };
  const untilSecond = (second: number) => sleep(Date.parse(startsAt) + 1000 * second - Date.now());
  for (const [i, clock] of clocks.entries()) {
    await untilSecond(2 * (i + 1));
    set(clock, JUMPS_S[i]!);
  }
  await untilSecond(SECONDS + 1);

  assert.deepEqual(await Promise.all(agents.map(offS)), JUMPS_S, "the clocks have jumped");
  const came = nginx.log().map(({ at, uri }) => ({ k: Number(uri.slice(1)), atS: at - Date.parse(startsAt) / 1000 }));
  assert.equal(new Set(came.map(({ k }) => k)).size, came.length, "no arrival is sent twice");
  assert.deepEqual(
    came.filter(({ k, atS }) => Math.abs(atS - k / RATE) > 1),
    [],
    "every arrival is within a second of its time",
  );
  // An agent misled by its clock would skip at least a fifth of all arrivals, while a busy machine drops only a few.
  assert.ok(came.length >= 0.95 * RATE * SECONDS, `${came.length} of ${RATE * SECONDS}`);
});
