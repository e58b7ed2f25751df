// Defines scenarios in which agents are killed and start again with their state directory.

import { SAME_SUMMARY } from "./bounds.ts";
import type { Drawn, Fault, Guarantee, Planned, Scenario } from "./scenario.ts";

type Restart = Extract<Fault, { kind: "restart" }>;

const MOST: Restart = { kind: "restart", who: { part: 0.7 }, afterS: [0.3, 4], keepsState: true, sparesOldest: true };
/** A restarted agent is a new one, so this is the bound for newcomers while other agents come and go. */
const RESUMES: Guarantee = { name: "recovers", withinMs: 8000 };
const RESUMES_AFTER_MANY: Guarantee = { name: "recovers", withinMs: 12_000 };

function most(atS: Drawn, more: Partial<Restart> = {}): Planned {
  return { atS, fault: { ...MOST, ...more } };
}

function resume(
  name: string,
  description: string,
  timeline: readonly Planned[],
  more: Partial<Scenario> = {},
): Scenario {
  return { name: `resume-${name}`, description, minAgents: 3, seconds: 26, timeline, guarantees: [RESUMES], ...more };
}

export const RESTARTS: readonly Scenario[] = [
  resume("most", "70 % are killed and restart within 4 s", [most([3, 4])], { guarantees: [RESUMES, SAME_SUMMARY] }),
  resume("all-but-one", "all but one are killed and restart after 1-20 s", [most(3, { who: "all", afterS: [1, 20] })], {
    seconds: 40,
  }),
  resume("one-of-two", "one of two agents is killed and restarts", [most([3, 4], { who: { count: 1 } })], {
    minAgents: 2,
    startCount: 2,
  }),
  resume(
    "in-ballot",
    "70 % are killed while they vote on the removal of another agent",
    [most(3, { who: { count: 1 } }), most([3.1, 3.5], { who: { part: 0.6 } })],
    { guarantees: [RESUMES_AFTER_MANY], seconds: 28 },
  ),
  resume(
    "twice",
    "70 % are killed, and again while they come back",
    [most(3, { again: { times: 1, livesS: [0, 2] } })],
    {
      guarantees: [RESUMES_AFTER_MANY],
      seconds: 32,
    },
  ),
  resume(
    "in-partition",
    "70 % are killed while a minority is cut off and the rest vote on its removal",
    [{ atS: 3, fault: { kind: "partition", parts: [70, 30], style: "silent", forS: [3, 8] } }, most([4, 5.5])],
    { guarantees: [{ name: "recovers", withinMs: 15_000 }], seconds: 36 },
  ),
  // If only the dead knew of the change, the run cannot go on, and the agents form one swarm again once it has ended.
  resume(
    "missed-raise",
    "a minority is cut off, the rest raise the rate, and all but one are killed",
    [
      { atS: 0, fault: { kind: "scale", to: 0.1 } },
      { atS: 2, fault: { kind: "partition", parts: [60, 40], style: "silent", forS: 9 } },
      { atS: 2.1, fault: { kind: "scale", to: 1 } },
      most(10, { who: "all", afterS: [1.5, 3] }),
    ],
    { loadS: 22, seconds: 45, guarantees: [{ name: "one view", withinMs: 30_000 }] },
  ),
  // An agent that is killed together with its backup loses all its remaining iterations, and the killed agents may have had
  // nearly all VUs. So only the first 3 s of the 24 s of work are certain to be done, and all the work of the survivors.
  resume("fixed", "during fixed iterations, 70 % are killed and restart", [most([3, 4])], {
    executor: "per-vu-iterations",
    loadS: 24,
    seconds: 55,
    guarantees: [{ name: "each once", missing: 1 - 3 / 24, onlyOfKilled: true }],
  }),
  // Its backup lives, so an agent loses only what it had reserved: about 2.5 s of the 24, for at most half of the VUs.
  resume(
    "fixed-one",
    "during fixed iterations, one agent is killed and restarts",
    [most([3, 4], { who: { count: 1 } })],
    {
      executor: "per-vu-iterations",
      loadS: 24,
      seconds: 55,
      guarantees: [{ name: "each once", missing: 0.06, onlyOfKilled: true }],
    },
  ),
  resume("numbers", "70 % are killed and restart while a script's VUs number their iterations", [most([3, 4])], {
    executor: "script-vus",
  }),
  resume(
    "crash-loop",
    "one agent is killed four times in 14 s, and the fourth costs no load",
    [most(2, { who: { count: 1 }, afterS: 0.5, again: { times: 3, livesS: 4 } })],
    {
      seconds: 42,
      guarantees: [
        { name: "seamless", within: 0.01, fromS: 15 },
        { name: "one view", withinMs: 25_000 },
      ],
    },
  ),
];
