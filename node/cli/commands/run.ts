// `loadswarm run` runs a plan, a script or a URL on an agent in this process, and on child agents with --agents.

import { usableCores } from "../../agent/config/cores.ts";
import { EXIT } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { Loaded } from "../../loader/load.ts";
import { startingWith } from "../../loader/overrides.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { zonesNeededBy } from "../../plan/zones.ts";
import { bounded } from "../follow/bounded-source.ts";
import type { Follower } from "../follow/follow.ts";
import { boundHeap } from "../heap.ts";
import type { Adaptation, Invocation } from "../invocation.ts";
import { earlyPrograms, localPrograms } from "../local/local-programs.ts";
import { withLocalSwarm } from "../local/local-swarm.ts";
import { allowedTargets } from "../source/allowed-targets.ts";
import { followerOf, followOptionsOf } from "../source/follower.ts";
import { loadSource } from "../source/load-source.ts";
import { toolOfFile } from "../tools.ts";
import { warnAboutVus } from "../vu-warning.ts";

export async function command(
  { values: given, positionals, io }: Invocation<"run">,
  adaptation: Adaptation = {},
): Promise<number> {
  const [source] = positionals as [string];
  if (given["dry-run"]) return (await import("../source/dry-run.ts")).dryRun(source, given, io, adaptation.load);
  const tool = toolOfFile(source);
  // Scripts and locustfiles send their load from other processes, so this process can limit its heap and save up to 30
  // MB. That is not done with several agents, because merging their results creates too much garbage for a small heap.
  if (tool?.traits.hasCode && given.agents === 1) boundHeap();
  const pushes = adaptation.usesK6Names ? {} : tool?.hooks?.().agentOptions?.(given, io);
  const preparing = prepare(source, given, io, adaptation);
  // Avoid an unhandled rejection while the agent starts. A loading error is thrown where `preparing` is awaited.
  preparing.catch(() => {});
  const startsEarly = tool?.startsAgentEarly && given.agents === 1 && given.proxy === null && given.zones === null;
  const plan = startsEarly ? null : (await preparing).loaded.plan;
  // A tool such as Locust reports a refused host only as failed requests, so check the test's hosts in advance.
  const origins = plan?.program === undefined ? [] : ((await preparing).loaded.origins ?? []);
  const hosts = { ...plan, targets: [...(plan?.targets ?? []), ...origins] };
  const allowed = await allowedTargets(hosts, given["allow-target"], io);
  const values = { ...given, ...pushes, "allow-target": allowed };
  const needs = {
    ...(plan === null ? earlyPrograms(tool!, given, io) : localPrograms(plan, given, io)),
    localZones: plan === null ? [] : zonesNeededBy(plan),
  };
  const allowsScripts = tool?.traits.hasCode ?? (await preparing).loaded.hasCode;
  return withLocalSwarm({ ...values, ...needs }, allowsScripts, io, async (swarm) => {
    const { loaded, note, finish } = await preparing;
    // This names a program that an agent which was started early lacks.
    localPrograms(loaded.plan, given, io);
    const started = await swarm.start(startingWith(values.agents, loaded), maskUrl(source), loaded.blobs);
    note(`run ${started.run}: ${values.agents === 1 ? "1 agent" : `${values.agents} agents`}`);
    if (swarm.consoleUrl !== null) note(`console: ${swarm.consoleUrl}/`);
    // A single agent runs in this process, so waiting for its summary needs no deadline.
    const code = await finish(values.agents === 1 ? started : bounded(started, io, note));
    // At a terminal, keep the console open so that the user can download reports. In CI, exit at once.
    if (swarm.consoleUrl !== null && io.ask !== undefined && code !== EXIT.interrupted)
      await io.ask(`The console stays open at ${swarm.consoleUrl}/. Press Enter to exit. `);
    return code;
  });
}

/** Loads the source and checks the outputs, so that a mistake in either is reported before any load is sent. */
async function prepare(
  source: string,
  values: Invocation<"run">["values"],
  io: Io,
  adaptation: Adaptation,
): Promise<Follower & { loaded: Loaded }> {
  const loaded = await (adaptation.load?.() ?? loadSource(source, values, io));
  const swarm = { agents: values.agents, workers: values.workers ?? (values.agents === 1 ? usableCores() : 1) };
  warnAboutVus(loaded.plan, swarm.agents * swarm.workers, io);
  const out = { out: values.out, pushesK6Series: adaptation.usesK6Names === true, swarm, python: values.python };
  return followerOf(loaded, out, followOptionsOf(source, loaded, values, adaptation), io);
}
