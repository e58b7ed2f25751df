// `loadswarm watch` follows a run through any live agent. Ctrl-C detaches without stopping the run.

import { follower } from "../client/follow.ts";
import { latestRun, swarmSource, watchingClient } from "../client/swarm-source.ts";
import type { Invocation } from "../invocation.ts";

export async function command({ values, positionals, io }: Invocation<"watch">): Promise<number> {
  const { note, finish } = await follower(
    { json: values.json, junit: values.junit, html: values.html, onInterrupt: "detach" },
    io,
  );
  const client = watchingClient(values.to, note);
  const [run = await latestRun(client)] = positionals;
  return finish(swarmSource(client, run));
}
