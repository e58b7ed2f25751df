// Adds support for k6's outputs, `handleSummary` and --summary-export to loadswarm's own commands.

import { follower } from "../../../cli/follow/follow.ts";
import type { CommandHooks } from "../../../cli/hooks.ts";
import { allowedTargets } from "../../../cli/source/allowed-targets.ts";
import { warn } from "../../../cli/warnings.ts";
import { outputsOf, REMOTE_WRITE } from "../../../outputs/samples/table.ts";
import { pointingToK6 } from "./pointer.ts";
import { remoteWriteOf } from "./remote-write.ts";

export const hooks: CommandHooks = {
  around: pointingToK6,

  agentOptions(values, io) {
    const pushes = remoteWriteOf(values.out, io);
    // The gauges of K6_PROMETHEUS_RW_TREND_STATS exist only under k6's metric names, so push k6's names as well as
    // ours.
    const needsBoth = "remote-write-trend-stats" in pushes && values["remote-write-names"] === "loadswarm";
    return needsBoth ? { ...pushes, "remote-write-names": "both" } : pushes;
  },

  afterRun: (loaded, values) => async (summary, io, setupData) => {
    const { afterScriptRun } = await import("./after-run.ts");
    // `publish` has no --allow-target flag, but handleSummary runs on this machine and needs an allow-list.
    const listed = io.env["LOADSWARM_ALLOW_TARGET"]?.split(/[\s,]+/).filter(Boolean) ?? [];
    const allowed = values["allow-target"] ?? (await allowedTargets({ targets: [] }, listed, io));
    const data = loaded.plan.script!.setupTimeoutMs === undefined ? null : await setupData();
    return afterScriptRun(loaded, summary, { ...values, "allow-target": allowed }, io, data);
  },

  async follow(loaded, { out, pushesK6Series, swarm }, given, io) {
    const own = Object.keys(io.env).filter((name) =>
      /^K6_BROWSER_(ARGS|IGNORE_DEFAULT_ARGS|HEADLESS|TIMEOUT|WS_URL)$/.test(name),
    );
    if (loaded.plan.program === "browser" && "members" in swarm && own.length > 0)
      warn(`each agent starts its browser with its own variables, so these have no effect: ${own.join(", ")}`, io);
    const options = loaded.plan.hasMessages ? (await import("./screenshots.ts")).withScreenshots(given, io) : given;
    const named = outputsOf(out, io.env).filter(({ kind }) => pushesK6Series || kind !== REMOTE_WRITE);
    if (named.length === 0) return { loaded, ...(await follower(options, io)) };
    return (await import("./follow-samples.ts")).followSamples(named, loaded, options, io);
  },
};
