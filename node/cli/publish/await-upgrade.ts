// Keeps a plan of this release from an agent of an older one, which would start it at once and could run it wrongly.

import { setTimeout as sleep } from "node:timers/promises";
import { type Caller, fetchMembers, type MembersResponse, unlessRefused } from "../../client/client.ts";
import type { Io } from "../../common/io.ts";
import { NOT_AFTER_GRACE_MS } from "../../core/limits.ts";
import { PROTOCOL_LEVEL } from "../../core/view/levels.ts";
import { PlanError } from "../../loader/plan-error.ts";
import { firstNames } from "../../summary/format.ts";
import { upgradeText } from "../../summary/queued.ts";
import { note } from "../warnings.ts";

/** The members are asked for at this interval, which adds to the delay of the run after an upgrade. */
const POLL_MS = 1000;
/** The refusal names at most this many agents, so that it stays readable in a swarm of thousands. */
const MAX_NAMED = 10;

/**
 * Returns the members once the agent that `first` asks has this release. That agent then lets the run wait for the others.
 * `patient` asks during the wait, in which agents come and go.
 * @throws PlanError if no upgrade is under way, or if it takes longer than a run would wait
 */
export async function membersOfThisRelease(
  patient: Caller,
  first: Caller,
  file: string,
  io: Io,
): Promise<MembersResponse | null> {
  const untilMs = performance.now() + NOT_AFTER_GRACE_MS;
  let swarm = await fetchMembers(first).catch(unlessRefused);
  let said: string | undefined;
  while (swarm !== null) {
    const { self, members } = swarm;
    const outdated = members.filter(({ protocolLevel }) => protocolLevel < PROTOCOL_LEVEL);
    const asked = members.find(({ id }) => id === self);
    // An agent that is about to exit no longer lists itself, so its release is unknown.
    const mayBeOutdated = asked === undefined ? outdated.length > 0 || said !== undefined : outdated.includes(asked);
    if (!mayBeOutdated) break;
    const names = outdated.map(({ name }) => name).sort();
    const isUpgrading = said !== undefined || outdated.length < members.length;
    if (!isUpgrading || performance.now() >= untilMs) throw refusal(file, names);
    if (names.length > 0 && upgradeText(names) !== said) note((said = upgradeText(names)), io);
    await sleep(POLL_MS);
    swarm = await fetchMembers(patient);
  }
  return swarm;
}

function refusal(file: string, names: readonly string[]): PlanError {
  const message = `agents run an older release than this command; upgrade ${firstNames(names, MAX_NAMED)}, or use the command of their release`;
  return new PlanError(file, [{ path: "", line: 1, column: 1, message }], undefined, { hint: "Nothing was started." });
}
