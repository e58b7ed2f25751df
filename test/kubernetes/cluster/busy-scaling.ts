// Takes a k6 script from three pods to more and back, beside busy loops.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { documented } from "./manual.ts";
import { bed, step } from "./steps.ts";
import { assertExact, RATE } from "./testbed.ts";
import { scriptOf } from "./users-files.ts";

const BUSY_LOOPS = 4;
/**
 * Only a stall of up to 0.7 s loses nothing. On two cores the agents stall for longer if five pods start at once, or if
 * eight of them follow a leave, because each then waits for a core nine tenths of the time.
 */
const REPLICAS = availableParallelism() > 2 ? [8, 3] : [4, 5, 6, 4, 3];
const MOST_AGENTS = Math.max(...REPLICAS);
/** All changes must be complete within the run, and the run within the 180 s that a command may take. */
const SECONDS = 120;

/** The swarm of `up` must have three agents, and has three again afterwards. */
export function busyScaling(): void {
  step(`loses no arrival of a script through 3, ${MOST_AGENTS} and 3 pods beside busy loops`, async (t) => {
    const run = "busy";
    const first = await bed.agents(3);
    bed.write("busy.js", scriptOf(run, `${SECONDS}s`));
    bed.target.clearLog();
    const loops = Array.from({ length: BUSY_LOOPS }, () =>
      spawn("setpriv", ["--pdeathsig", "KILL", "sh", "-c", "while :; do :; done"], { stdio: "ignore" }),
    );
    t.after(() => loops.forEach((loop) => loop.kill("SIGKILL")));
    const change = async () => {
      await bed.untilCarriedBy(run, first);
      for (const replicas of REPLICAS) {
        await bed.cluster.run(`kubectl -n loadswarm scale deployment/loadswarm --replicas=${replicas}`);
        const agents = await bed.agents(replicas);
        if (replicas === MOST_AGENTS || replicas === 3) await bed.untilCarriedBy(run, agents);
      }
    };
    const publish = documented("loadswarm publish plan.yaml --to k8s://loadswarm", { "plan.yaml": "busy.js" });
    const [ended] = await Promise.all([bed.follow(publish, run), change()]);
    const { iterations, metrics, unready } = ended.summary;
    t.diagnostic(JSON.stringify({ iterations, latency: metrics["http_req_latency"] }));
    assertExact(ended);
    assert.deepEqual([ended.hits.length, unready], [SECONDS * RATE, undefined], ended.stdout);
  });
}
