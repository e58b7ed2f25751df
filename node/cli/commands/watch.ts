// `loadswarm watch` follows a run through any live agent. Ctrl-C detaches without stopping the run.

import { bounded } from "../follow/bounded-source.ts";
import { follower } from "../follow/follow.ts";
import { latestRun, swarmSource, watchingClient } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";

export async function command({ values, positionals, io }: Invocation<"watch">): Promise<number> {
  const { note, finish } = await follower({ ...values, onInterrupt: "detach", inputs: inputFiles(values) }, io);
  const client = watchingClient(values, io, note);
  if (positionals[0] !== undefined) return finish(bounded(swarmSource(client, positionals[0]), io, note));
  const { run, plan } = await latestRun(client);
  return finish(bounded(swarmSource(client, run, plan), io, note));
}
