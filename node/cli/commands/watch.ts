// loadswarm watch: follows a run from whichever agent is alive; Ctrl-C leaves the run alone.

import type { Invocation } from "../invocation.ts";
import { follower } from "../follow.ts";
import { latestRun, swarmSource, watchingClient } from "../swarm-source.ts";

export async function command({ values, positionals, io }: Invocation<"watch">): Promise<number> {
  const { note, finish } = await follower(
    { json: values.json, junit: values.junit, html: values.html, onInterrupt: "detach" },
    io,
  );
  const client = watchingClient(values.to, note);
  const [run = await latestRun(client)] = positionals;
  return finish(swarmSource(client, run));
}
