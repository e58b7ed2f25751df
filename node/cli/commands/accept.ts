// `loadswarm accept` makes a run the first baseline of a new level, on this machine or in a swarm.

import { runPath } from "../../client/client.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import { API_DEFAULT } from "../args/common-options.ts";
import { LocalRuns } from "../follow/local-runs.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";

export async function command({ values, positionals, io }: Invocation<"accept">): Promise<number> {
  const [run] = positionals as [string];
  // LOADSWARM_TO may be set although the run was local, so this machine's runs are searched in any case.
  if (!LocalRuns.accept(run, io)) {
    const request = { method: "POST", path: `${runPath(run)}/accept`, isGathered: true } as const;
    await clientOf(values, io)
      .call(request)
      .catch((error: LoadswarmError) => {
        if (error.code !== "UNREACHABLE" || values.to.join() !== `http://${API_DEFAULT}`) throw error;
        const hint = "It keeps the runs that had --baseline last. For a run of a swarm, add --to.";
        throw new LoadswarmError("RUN_UNKNOWN", `this machine keeps no run called "${printable(run)}"`, hint, error);
      });
  }
  io.stdout.write(`accepted ${printable(run)}; --baseline last now begins with this run\n`);
  return EXIT.pass;
}
