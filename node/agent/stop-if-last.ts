// Turns the removal of a whole swarm into a stop. Kubernetes sends the same SIGTERM when it evicts one pod and when it
// deletes the pods' Job, so an agent can tell these apart only by whether the other members leave too. If all of them
// left at once, none could run the teardown. So the first member by id stays behind for a moment to see.

import { setTimeout as sleep } from "node:timers/promises";
import { hasEnded } from "../summary/state.ts";
import type { Agent } from "./agent.ts";
import type { PhaseWait } from "./phase-wait.ts";

/** The signals of one deletion arrive within this time. A higher value would delay the leave of an evicted agent. */
const SIGNALS_WITHIN_MS = 2000;
const POLL_MS = 20;
/** Iterations and the teardown have this long to end. The whole leave must fit Kubernetes's 30 s. */
const END_WITHIN_MS = 20_000;
/** A command that follows a run has this long to fetch its final summary. */
const FOLLOWER_MS = 3000;

/** Stops all runs and waits for their end, if no other member stays. The agent may leave once this has resolved. */
export async function stopIfLast(agent: Agent, phase: PhaseWait): Promise<void> {
  const running = (await agent.results.gatheredRuns()).filter((run) => !hasEnded(run));
  if (running.length === 0) return;
  const staying = (): string[] =>
    agent.members().flatMap(({ id, state }) => (id === agent.member || state === "left" ? [] : id));
  const leaveAtMs = performance.now() + SIGNALS_WITHIN_MS;
  while (staying().length > 0) {
    const mayLeave = staying().some((id) => id < agent.member) || performance.now() > leaveAtMs;
    // An agent that finishes a setup or teardown outlasts the first member, so it may become the last one.
    if (mayLeave && !phase.isNeeded()) return;
    await sleep(POLL_MS);
  }
  const endAtMs = performance.now() + END_WITHIN_MS;
  await agent.commands.stop("all");
  for (const { run } of running)
    while (performance.now() < endAtMs && !hasEnded(await agent.results.summary(run))) await sleep(10 * POLL_MS);
  await sleep(FOLLOWER_MS);
}
