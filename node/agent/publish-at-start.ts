// Implements `agent --publish`: all agents start with the same plan, and one of them publishes it once per swarm.

import { setTimeout as sleep } from "node:timers/promises";
import { invalidConfig } from "../common/errors.ts";
import { missingZones, missingZonesText } from "../plan/zones.ts";
import { upgradeText } from "../summary/queued.ts";
import { hasEnded } from "../summary/state.ts";
import type { Agent } from "./agent.ts";
import type { Published } from "./commands.ts";
import { earlierRunsOf, isEarlierStoredRun, isSameTest } from "./earlier-run.ts";
import { NoCopyError } from "./files/swarm-files.ts";
import { keyAtStart } from "./permission.ts";
import { KEY_SPENT, NoQuorumError } from "./refusals.ts";
import { idAtStart, type PlanAtStart, stopIfActive, wasStopped } from "./stop-at-start.ts";

/** The agent checks at this interval whether enough agents have joined. The interval adds to the run's start delay. */
const POLL_MS = 500;
/** The first member has this long to publish the plan before the others warn. With less, a slow start would cause warnings. */
const FIRST_MEMBER_MS = 10_000;

/**
 * Throws CONFIG_INVALID unless the plan requires at least two agents. Otherwise an agent that restarts during a run
 * could take itself for the whole swarm and send the full rate in addition to the other agents.
 */
export function checkPlanAtStart({ plan }: PlanAtStart): void {
  if (plan.start.minAgents >= 2) return;
  throw invalidConfig(
    `the plan ${plan.name} needs only ${plan.start.minAgents} agent, so every agent that starts would run it on its own`,
    "add start: { minAgents: N } to the plan, where N is more than half of the agents you will start",
  );
}

/**
 * Publishes the plan once the swarm has `start.minAgents` members. Only the first member publishes, so that 200 agents
 * starting together do not send the plan 200 times. An agent that becomes first later, or restarts, finds the existing
 * run. Resolves to the run's id, or to null if the swarm has forgotten that run or rejected the plan. A rejection is
 * logged. A plan is not published after a stop of all runs, or if a history shows it as stopped.
 *
 * If there is no quorum, the agent logs that once and keeps trying. It also waits for the end of an upgrade, because until
 * then the older members may publish the same test under another id.
 */
export async function publishAtStart(
  agent: Pick<Agent, "member" | "members" | "commands" | "results" | "log">,
  own: PlanAtStart,
  signal: AbortSignal,
  firstMemberMs = FIRST_MEMBER_MS,
): Promise<string | null> {
  if (await wasStopped(agent, own)) return keepStopped(agent, own, signal);
  const { plan, document } = own;
  const warned = new Set<string>();
  const warnOnce = (reason: string, text: string): false => {
    if (!warned.has(reason)) agent.log.warn(`the plan given with --publish ${text}`);
    warned.add(reason);
    return false;
  };
  const earlierRuns = () => earlierRunsOf(own, agent.results.records());
  const sameTest = () => earlierRuns().find(({ spec }) => isSameTest(own, spec))?.spec.id;
  const isGoingOn = (id: string) => agent.results.runs().some((view) => view.run === id && !hasEnded(view));
  const awaitFirst = warnerOfNoRun(agent, own, firstMemberMs);
  const shouldPublish = () => {
    const members = agent.members();
    const [first] = members;
    if (members.length < plan.start.minAgents || first === undefined) return false;
    const outdated = members.filter((member) => member.outdated).map(({ name }) => name);
    if (outdated.length > 0)
      return isGoingOn(idAtStart(own)) ? false : warnOnce("upgrade", `is ${upgradeText(outdated)}`);
    // A run that this agent refuses has no load left once the agents that accepted it are gone.
    const earlier = earlierRuns().find(({ spec }) => spec.refusal === undefined && isGoingOn(spec.id))?.spec.id;
    if (earlier !== undefined) return warnOnce("earlier", `waits until the run ${earlier} has ended or is stopped`);
    const zones = members.map(({ zone }) => zone);
    const missing = missingZones(plan, zones);
    if (first.id !== agent.member) {
      if (missing.length === 0) awaitFirst(first);
      return false;
    }
    return missing.length === 0 || warnOnce("zones", `waits while ${missingZonesText(missing, zones)}`);
  };
  let published: Published | null = null;
  while (published === null) {
    while (!agent.commands.stopOfOwnPlan && sameTest() === undefined && !shouldPublish())
      await sleep(POLL_MS, null, { signal });
    const earlier = sameTest() ?? (await storedRunOf(agent, own));
    if (earlier !== undefined) {
      warnOnce(
        "same",
        `is not published again, because it had the run ${earlier} before the upgrade; to run it anew, rename its file`,
      );
      return earlier;
    }
    // The members that have joined meanwhile have histories too.
    if ((await wasStopped(agent, own)) || agent.commands.stopOfOwnPlan) return keepStopped(agent, own, signal);
    try {
      published = await agent.commands.publish(document, keyAtStart(document));
    } catch (error) {
      if (!(error instanceof NoQuorumError || error instanceof NoCopyError)) throw error;
      const until = error instanceof NoQuorumError ? "this agent has a quorum" : "another agent has its files";
      warnOnce("retry", `waits until ${until}`);
      await sleep(POLL_MS, null, { signal });
    }
  }
  if (!published.ok) {
    if (published.faults.includes(KEY_SPENT)) return null;
    agent.log.error({ faults: published.faults }, "the plan given with --publish was rejected");
    return null;
  }
  const run = published.run.spec.id;
  if (published.created) agent.log.info({ run }, "published the plan given with --publish");
  // A stop may have come while the plan was being published.
  if (agent.commands.stopOfOwnPlan) await stopIfActive(agent, run, agent.commands.stopOfOwnPlan);
  return run;
}

/** The swarm forgets a run after 20 others, and then only its history knows that the test has run before an upgrade. */
async function storedRunOf({ results }: Pick<Agent, "results">, own: PlanAtStart): Promise<string | undefined> {
  const stored = await results.storedRunsOf(own.plan.name, idAtStart(own).length);
  return stored.find((run) => isEarlierStoredRun(own, run))?.summary.run;
}

/**
 * Returns a function that warns once if the first member has not published the plan in time. This agent does not do so in
 * its place, because members with another plan may refuse this one, or still be running the test that it replaces.
 */
function warnerOfNoRun(
  agent: Pick<Agent, "results" | "log">,
  own: PlanAtStart,
  firstMemberMs: number,
): (first: { id: string; name: string }) => void {
  let warnAtMs: number | undefined;
  return ({ id, name }) => {
    warnAtMs ??= performance.now() + firstMemberMs;
    if (performance.now() < warnAtMs) return;
    warnAtMs = Infinity;
    const ownRun = idAtStart(own);
    if (agent.results.runs().some(({ run }) => run === ownRun)) return;
    agent.log.warn(
      `the plan given with --publish has no run in this swarm, because only the first member, ${name || id}, publishes it; ` +
        "unless it has run before, give every agent the same --publish, or start the test with `loadswarm run --to`",
    );
  };
}

/** Stops the run if a member publishes it that has not seen the stop. */
async function keepStopped(
  agent: Pick<Agent, "commands" | "results" | "log">,
  own: PlanAtStart,
  signal: AbortSignal,
): Promise<null> {
  const run = idAtStart(own);
  agent.log.warn({ run }, "the plan given with --publish was stopped, and stays stopped until you change it");
  while (!agent.results.runs().some((each) => each.run === run)) await sleep(POLL_MS, null, { signal });
  await stopIfActive(agent, run, agent.commands.stopOfOwnPlan);
  return null;
}
