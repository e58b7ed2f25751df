// Estimates which cause lost the most load. The iteration counts record no reason for arrivals that nobody reported.

import type { SeriesPoint, Summary } from "../core/summary-type.ts";
import { intervalS } from "./chart.ts";
import { counted } from "./format.ts";

/** The longest time from a lost agent's last report until the other agents have taken over its share. */
const TAKEOVER_S = 10;
/** A cause that explains this much of a loss is named as the only one. */
const SOLE_FRACTION = 0.9;
/** If an interval has less load per agent than this, a single agent may have owned all of that load. */
const MIN_LOAD_PER_AGENT = 2;

/** Amounts in iterations or VU-seconds. `dropped` was reported by running agents, and `lost` by no agent. */
export interface Loss {
  readonly dropped: number;
  readonly lost: number;
  /** Returns the load that was planned in an interval, and the part that was not sent. */
  readonly loadIn: (point: SeriesPoint) => [planned: number, missed: number];
}

export interface LossCause {
  readonly kind: "agents" | "quorum" | "cpu";
  readonly text: string;
  readonly isSole: boolean;
}

/** Returns null if most of the loss is the generator's, and nothing more is known about it. */
export function mainCause(summary: Summary, loss: Loss): LossCause | null {
  const { lost, shortOfCpu = [] } = summary.agents;
  const { ofAgents, whileHalted, hasLostMajority } = explainedBySeries(summary, loss);
  const agents = Math.min(loss.lost, ofAgents);
  // If a CPU shortage cost the quorum, blame the CPU, because that is what the user can fix.
  const quorum = shortOfCpu.length > 0 && !hasLostMajority ? 0 : Math.min(loss.lost - agents, whileHalted);
  const all = loss.dropped + loss.lost;
  const rest = all - agents - quorum;
  const lostText = `${counted(lost, "agent")} lost`;
  const cause = (kind: LossCause["kind"], text: string, amount: number): LossCause => ({
    kind,
    text,
    isSole: amount >= SOLE_FRACTION * all,
  });
  if (hasLostMajority && agents + quorum >= rest) return cause("quorum", `${lostText} and no quorum`, agents + quorum);
  if (agents >= Math.max(quorum, rest)) return cause("agents", lostText, agents);
  if (quorum >= rest) return cause("quorum", "no quorum", quorum);
  return shortOfCpu.length === 0 ? null : cause("cpu", `${counted(shortOfCpu.length, "agent")} short of CPU`, rest);
}

/** Returns the loss due to lost agents' shares (`ofAgents`), and the rest while no agent sent load (`whileHalted`). */
function explainedBySeries(
  { series, agents }: Summary,
  { lost, loadIn }: Loss,
): { ofAgents: number; whileHalted: number; hasLostMajority: boolean } {
  // Fixed numbers of iterations have no planned rate to compare with.
  if (series.every((point) => loadIn(point)[1] === 0))
    return { ofAgents: agents.lost > 0 ? lost : 0, whileHalted: 0, hasLostMajority: false };
  const widthS = intervalS(series.map(({ t }) => t));
  const losses = series.filter((point) => point.lost !== undefined);
  const countIn = (points: readonly SeriesPoint[]): number => points.reduce((sum, point) => sum + point.lost!, 0);
  // If no view has removed a lost agent, no other agent takes over its share, so it counts as gone throughout.
  const undeclared = Math.max(0, agents.lost - countIn(losses));
  let [ofAgents, whileHalted] = [0, 0];
  for (const point of series) {
    const [planned, missed] = loadIn(point);
    const gone = undeclared + countIn(losses.filter(({ t }) => t >= point.t && t < point.t + widthS + TAKEOVER_S));
    const isSparse = planned < MIN_LOAD_PER_AGENT * agents.planned;
    const isHalted = !isSparse && missed >= planned && agents.planned > 1;
    const members = Math.max(1, isHalted ? agents.planned : Math.min(agents.planned, point.agents + gone));
    const explained = isSparse && gone > 0 ? missed : Math.min(missed, (planned * gone) / members);
    ofAgents += explained * widthS;
    if (isHalted) whileHalted += (missed - explained) * widthS;
  }
  return {
    ofAgents,
    whileHalted,
    hasLostMajority: whileHalted > 0 && 2 * undeclared >= agents.planned - countIn(losses),
  };
}
