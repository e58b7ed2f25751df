// `loadswarm run` runs a plan, a script or a URL on an agent in this process, and on child agents with --agents.

import { usableCores } from "../../agent/config/cores.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { follower } from "../client/follow.ts";
import type { Invocation } from "../invocation.ts";
import { withLocalSwarm } from "../local/local-swarm.ts";
import { inputFiles } from "../output/input-files.ts";
import { warnAboutVus } from "../plan-loading/plan-file.ts";
import { allowedTargets } from "../source/allowed-targets.ts";
import { startingWith } from "../source/overrides.ts";
import { scriptOutputs } from "../source/script-outputs.ts";
import { loadSource } from "../source/source.ts";

export async function command(invocation: Invocation<"run">): Promise<number> {
  const { io } = invocation;
  const [source] = invocation.positionals as [string];
  const loaded = await loadSource(source, invocation.values, io);
  const { plan, files } = loaded;
  const values = {
    ...invocation.values,
    ...(plan.script === undefined
      ? {}
      : (await import("../script/outputs.ts")).remoteWriteOf(invocation.values.out, io)),
    "allow-target": await allowedTargets(plan, invocation.values["allow-target"], io),
  };
  warnAboutVus(plan, values.agents * (values.workers ?? (values.agents === 1 ? usableCores() : 1)), io);
  const inputs = [source, ...files, ...inputFiles(values)];
  const { note, finish } = await follower(
    { ...values, onInterrupt: "stop", inputs, afterRun: scriptOutputs(loaded, values) },
    io,
  );
  return withLocalSwarm(values, plan, io, async (swarm) => {
    const started = await swarm.start(startingWith(values.agents, loaded), maskUrl(source), loaded.blobs);
    note(`run ${started.run}: ${values.agents === 1 ? "1 agent" : `${values.agents} agents`}`);
    return finish(started);
  });
}
