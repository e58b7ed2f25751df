// Finds which `subscribe` steps of a plan divide messages among them, and which `publish` steps they must hear.

import { PROTOCOLS } from "./protocols/protocols.ts";
import type { PlannedRequest } from "./requests.ts";
import type { MessageStep, RequestStep } from "./types.ts";

/** An audience is one `subscribe` step whose VUs each get every message, or all steps of a queue group. */
export interface Audience {
  /** These are in the order of the plan. */
  readonly members: readonly PlannedRequest[];
  /** This template names the group, and is null if the subscribers do not share the messages. */
  readonly group: string | null;
  /** All messages of these steps are for the audience. */
  readonly publishers: readonly PlannedRequest[];
  /** The plan does not show whether messages of these steps are, because a variable or the broker routes them. */
  readonly possiblePublishers: readonly PlannedRequest[];
}

function valuesOf(step: RequestStep): Readonly<Record<string, string>> {
  return (step as MessageStep).message.values!;
}

function groupOf(step: RequestStep): string | null {
  return PROTOCOLS[step.protocol].broker!.groupOf(valuesOf(step));
}

function covers({ step }: PlannedRequest, publisher: PlannedRequest): boolean {
  return step.protocol === publisher.step.protocol && PROTOCOLS[step.protocol].broker!.covers(step, publisher.step);
}

export function audiencesOf(planned: readonly PlannedRequest[]): Audience[] {
  const all = planned.filter(({ step }) => step.method === "PUBLISH");
  let sets: PlannedRequest[][] = [];
  for (const next of planned.filter(({ step }) => step.method === "SUBSCRIBE")) {
    // Targets may be the servers of one cluster. If they are not, the sums of both are right all the same.
    const group = groupOf(next.step);
    const competes = (other: PlannedRequest): boolean =>
      group !== null && groupOf(other.step) === group && all.some((one) => covers(next, one) && covers(other, one));
    const joined = sets.filter((set) => set.some(competes));
    sets = [...sets.filter((set) => !joined.includes(set)), [...joined.flat(), next].sort((a, b) => a.index - b.index)];
  }
  return sets.map((members) => {
    const { step } = members[0]!;
    const publishers = all.filter((one) => members.some((each) => each.step.url === one.step.url && covers(each, one)));
    const mayReach = (one: PlannedRequest): boolean => {
      const { topic, exchange } = valuesOf(one.step);
      return topic!.includes("{{") || exchange !== undefined || members.some((each) => covers(each, one));
    };
    const others = all.filter((one) => one.step.protocol === step.protocol && !publishers.includes(one));
    return { members, group: groupOf(step), publishers, possiblePublishers: others.filter(mayReach) };
  });
}

/** Returns true if each VU of a step has a group that no other VU of the step has. */
export function isGroupPerVu(group: string): boolean {
  return /\{\{\s*(?:vu|uuid)\s*\}\}/.test(group);
}
