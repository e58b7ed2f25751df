// Lets the services that bypass the core look up runs and members, and send a request to a member.

import { LoadswarmError } from "../common/errors.ts";
import type { MemberRecord, RunRecord } from "../core/records.ts";

export interface KnownSwarm {
  readonly self: string;
  readonly runs: { get(run: string): RunRecord | undefined };
  readonly members: { get(id: string): MemberRecord | undefined };
  view(): { readonly members: readonly string[] };
}

/** Calls `send` with a member's record. Any failure becomes UNREACHABLE, with a message that begins with `problem`. */
export async function reach<T>(
  swarm: KnownSwarm,
  member: string,
  problem: string,
  send: (to: MemberRecord) => Promise<T>,
): Promise<T> {
  try {
    const to = swarm.members.get(member);
    if (to === undefined) throw new Error("it is not a member of this swarm");
    return await send(to);
  } catch (cause) {
    throw new LoadswarmError("UNREACHABLE", `${problem}: ${(cause as Error).message}`, "try again in a moment", cause);
  }
}
