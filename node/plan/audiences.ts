// Groups a plan's `subscribe` steps by the messages that they share. For each group, it finds the `publish` steps whose
// messages the group must receive.

import { PROTOCOLS } from "./protocols/protocols.ts";
import type { PlannedRequest } from "./requests.ts";
import type { MessageStep, RequestStep } from "./types.ts";

/**
 * A set of subscribers whose received messages are counted together. It is either one `subscribe` step, whose VUs each
 * get every message, or a queue group, whose members divide the messages.
 */
export interface Audience {
  /** The `subscribe` steps, in the order of the plan. */
  readonly members: readonly PlannedRequest[];
  /** The template for the name of the queue group, or null if every subscriber gets every message. */
  readonly group: string | null;
  /** The `publish` steps whose messages must all reach this audience. */
  readonly publishers: readonly PlannedRequest[];
  /** The `publish` steps whose messages may reach this audience, depending on a variable or the broker's routing. */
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
    // Ignore the steps' targets, which may be servers of one cluster. For separate brokers the totals are still right.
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

/** Returns true if the template gives each VU a different group name. */
export function isGroupPerVu(group: string): boolean {
  return /\{\{\s*(?:vu|uuid)\s*\}\}/.test(group);
}
