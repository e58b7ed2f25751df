// Defines scenarios in which a run has files, a setup and a teardown.

import { DISSOLVE_PREPARING_MS } from "../../node/core/limits.ts";
import {
  AFTER_HEAL,
  CLOSED_MS,
  CONSERVES,
  SAME_SUMMARY,
  SEAMLESS,
  SILENT_AT_WORST_MS,
  STOPS,
  takesOver,
} from "./bounds.ts";
import type { Guarantee, Phases, Scenario } from "./scenario.ts";

const QUICK: Phases = { filesS: [0, 1], setupS: 2, teardownS: 2 };
const WHOLE_LOAD = [SEAMLESS, CONSERVES, SAME_SUMMARY] as const;

function ran(setups: number, teardowns: number, ends: "finished" | "stopped" | "aborted" = "finished"): Guarantee {
  return { name: "phases", setups, teardowns, ends };
}

function phased(name: string, description: string, phases: Partial<Phases>, rest: Partial<Scenario>): Scenario {
  const guarantees = [ran(1, 1), ...WHOLE_LOAD];
  return {
    name,
    description,
    minAgents: 3,
    seconds: 10,
    timeline: [],
    guarantees,
    ...rest,
    phases: { ...QUICK, ...phases },
  };
}

export const PHASES: readonly Scenario[] = [
  phased("phases-calm", "a run has files, a setup and a teardown, and nothing fails", {}, { minAgents: 1 }),
  phased(
    "setup-crash",
    "kill -9 of the agent that runs the setup",
    { inSetup: "crash" },
    { guarantees: [ran(2, 1), ...WHOLE_LOAD] },
  ),
  phased(
    "setup-unplug",
    "the agent that runs the setup loses power",
    { inSetup: "unplug" },
    { guarantees: [ran(2, 1), ...WHOLE_LOAD] },
  ),
  phased(
    "setup-partition",
    "the agent that runs a long setup is cut off with a minority, which finishes the setup too",
    { inSetup: "isolate", setupS: 12 },
    { seconds: 30, guarantees: [ran(2, 1), AFTER_HEAL, CONSERVES, SAME_SUMMARY] },
  ),
  phased(
    "setup-crash-majority",
    "kill -9 of a majority during the setup, after which the rest form a new swarm",
    { inSetup: "crash-majority" },
    { minAgents: 5, seconds: 5, guarantees: [{ name: "one view", withinMs: DISSOLVE_PREPARING_MS + 15_000 }] },
  ),
  phased(
    "setup-fails",
    "the setup fails",
    { setupFails: true },
    { minAgents: 1, seconds: 5, guarantees: [ran(1, 0, "aborted"), SAME_SUMMARY] },
  ),
  phased(
    "setup-stopped",
    "the run is stopped during its setup",
    { inSetup: "stop" },
    { minAgents: 1, seconds: 5, guarantees: [ran(1, 0, "stopped"), SAME_SUMMARY] },
  ),
  phased(
    "teardown-crash",
    "kill -9 of the agent that runs the teardown",
    { inTeardown: "crash" },
    { guarantees: [ran(1, 2), ...WHOLE_LOAD] },
  ),
  phased(
    "teardown-after-stop",
    "a run with a teardown is stopped",
    {},
    {
      minAgents: 1,
      seconds: 18,
      timeline: [{ atS: [2, 4], fault: { kind: "stop" } }],
      guarantees: [ran(1, 1, "stopped"), STOPS, SAME_SUMMARY],
    },
  ),
  phased(
    "script-aborts",
    "a script calls test.abort() on one agent",
    {},
    {
      minAgents: 1,
      seconds: 18,
      timeline: [{ atS: [2, 4], fault: { kind: "stop", byScript: true } }],
      guarantees: [ran(1, 1, "aborted"), STOPS, SAME_SUMMARY],
    },
  ),
  phased("some-refuse", "two thirds of the agents refuse the run", { refusing: 0.67 }, {}),
  phased(
    "slow-files",
    "a third of the agents gets the files only during the load",
    { slow: { part: 0.33, filesS: [11, 14] } },
    { seconds: 20 },
  ),
  phased(
    "joiner-without-files",
    "agents start during the load and need up to 10 s for the files",
    { joinerFilesS: [0, 10] },
    {
      seconds: 28,
      timeline: [{ atS: [2, 3], fault: { kind: "join", who: { part: 0.25 }, overS: 2 } }],
      guarantees: [ran(1, 1), ...WHOLE_LOAD, { name: "newcomers", withinMs: 20_000 }],
    },
  ),
  phased(
    "joiner-refuses",
    "agents that refuse the run start during the load",
    { joinersRefuse: true },
    {
      seconds: 18,
      timeline: [{ atS: [2, 3], fault: { kind: "join", who: { part: 0.25 }, overS: 2 } }],
    },
  ),
  phased(
    "refusals-and-crash",
    "a third of the agents refuses the run, and one agent is killed",
    { refusing: 0.33 },
    {
      seconds: 20,
      timeline: [{ atS: [3, 4], fault: { kind: "crash", who: { count: 1 } } }],
      minAgents: 5,
      guarantees: [ran(1, 1), takesOver("crash", CLOSED_MS)],
    },
  ),
  phased(
    "refusals-and-partition",
    "a minority is cut off while agents that refuse the run start",
    { refusing: 0.25, joinersRefuse: true },
    {
      seconds: 40,
      timeline: [
        { atS: [3, 4], fault: { kind: "partition", parts: [3, 1], style: "silent", forS: 14 } },
        { atS: [2, 5], fault: { kind: "join", who: { part: 0.25 } } },
      ],
      minAgents: 8,
      guarantees: [ran(1, 1), { name: "recovers", withinMs: 2 * SILENT_AT_WORST_MS }],
    },
  ),
];
