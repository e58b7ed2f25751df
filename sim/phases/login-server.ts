// Describes the login server of a trial. Its tokens expire, and it may be slow, down, or out of reach for some agents.

export type Answer = "passed" | "failed" | "hangs";

export interface LoginServer {
  /** A login takes this long, and its token lives for `tokenLifeMs` from its beginning. */
  readonly takesMs: number;
  readonly tokenLifeMs: number;
  /** How renewals end, in turn, if nothing below applies. */
  readonly inTurn: readonly Answer[];
  /** How the renewals of the agents end that cannot reach the server. They are the first that try to renew. */
  readonly unreachable: readonly Answer[];
  /** The times count from the beginning of the simulation. */
  readonly outage?: { readonly fromMs: number; readonly untilMs: number; readonly answer: Answer };
}

/** Returns how the last renewal ends. `agents` has the agent of each renewal so far. */
export function answerOf(server: LoginServer, agents: readonly string[], atMs: number): Answer {
  const { inTurn, unreachable, outage } = server;
  if (outage !== undefined && outage.fromMs <= atMs && atMs < outage.untilMs) return outage.answer;
  const rank = [...new Set(agents)].indexOf(agents.at(-1)!);
  return unreachable[rank] ?? inTurn[(agents.length - 1) % inTurn.length]!;
}
