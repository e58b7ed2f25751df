// `loadswarm watch` follows a run through any live agent. Ctrl-C detaches without stopping the run.

import { commandText } from "../../client/command-text.ts";
import { printable } from "../../common/printable.ts";
import { hasEnded } from "../../summary/state.ts";
import { runText } from "../cluster/active-runs.ts";
import { allSwarms, findRuns, type Swarm, swarmText } from "../follow/all-swarms.ts";
import { bounded } from "../follow/bounded-source.ts";
import { follower } from "../follow/follow.ts";
import { latestRun, swarmSource, watchingClient } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";

export async function command({ values, positionals, io }: Invocation<"watch">): Promise<number> {
  const { note, finish } = await follower({ ...values, onInterrupt: "detach", inputs: inputFiles(values) }, io);
  const swarms = await allSwarms(values, io, (own, ownIo) => watchingClient(own, ownIo, note));
  const { client } = swarms.length === 1 ? swarms[0]! : await choose(swarms, positionals[0], note);
  if (positionals[0] !== undefined) return finish(bounded(swarmSource(client, positionals[0]), io, note));
  const { run, plan } = await latestRun(client);
  return finish(bounded(swarmSource(client, run, plan), io, note));
}

/** Returns the swarm that has the run `wanted`. Without one, it prefers a swarm whose latest run is active. */
async function choose(
  swarms: readonly Swarm[],
  wanted: string | undefined,
  note: (text: string) => void,
): Promise<Swarm> {
  const found = await findRuns(swarms, wanted, wanted !== undefined, note);
  const [chosen = found[0], ...others] = found.filter(({ run }) => !hasEnded(run));
  if (chosen === undefined) return swarms[0]!;
  note(printable(`following run ${chosen.run.run} in ${swarmText(chosen.swarm)}`));
  for (const { swarm, run } of others)
    note(printable(`${runText(run)} too: ${commandText("watch", swarm.client.address)}`));
  return chosen.swarm;
}
