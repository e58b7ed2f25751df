// Recognises an agent that is too old to join, and builds the frame that makes it log why it is refused.

import type { Frame } from "../core/frame.ts";
import type { MemberId, RunSpec } from "../core/records.ts";
import { firstControl } from "../core/runs/run-record.ts";
import { levelOf } from "../core/view/levels.ts";
import { MIN_PROTOCOL_LEVEL } from "../plan/required-level.ts";
import { planHash } from "./plan-hash.ts";

/** Returns the sender's protocol level if it is too low, or else null. The level is read from the sender's record. */
export function tooOldLevel({ members = [] }: Frame, sender: MemberId): number | null {
  const record = members.find(({ id }) => id === sender);
  return record !== undefined && levelOf(record) < MIN_PROTOCOL_LEVEL ? levelOf(record) : null;
}

/**
 * Builds a frame that makes an old agent log why it is refused. The protocol has no refusal message, but every release
 * logs the first error of an invalid plan once and drops the run. So the text is sent as an invalid scenario name.
 */
export function refusalFrame(self: MemberId): Frame {
  const sentence = "this agent is too old to join the swarm; upgrade it one minor version at a time";
  const document = JSON.stringify({ name: "too-old", scenarios: { [sentence]: 0 }, target: "http://127.0.0.1" });
  const spec = { id: "too-old-to-join", document, planHash: planHash(document), author: self };
  // Only the document is encoded, so the spec needs no parsed plan.
  const run = {
    spec: { ...spec, publishedAtMs: 0, notAfterMs: 0 } as RunSpec,
    control: firstControl(self, null, null),
  };
  return { runs: [run] };
}
