// Estimates which cause lost the most load. The iteration counts record no reason for arrivals that nobody reported.

import { LEASE_WINDOWS, WINDOW_MS } from "../../core/limits.ts";
import type { SeriesPoint, Summary } from "../../core/summary-type.ts";
import { swarmSizes } from "../agents.ts";
import { intervalS } from "../chart.ts";
import { counted } from "../format.ts";

/** The longest time from a lost agent's last report until its removal from the view. */
const REMOVAL_S = 10;
/** After the removal, the others may wait this long for the agent's lease to end before they take over its load. */
const LEASE_S = (LEASE_WINDOWS * WINDOW_MS) / 1000;
/** If one cause explains at least this fraction of the unsent load, it is reported as the only cause. */
const SOLE_FRACTION = 0.9;
/** If an interval has less load per agent than this, a single agent may have owned all of that load. */
const MIN_LOAD_PER_AGENT = 2;

/** Unsent load, in iterations or VU-seconds. Running agents reported `dropped`, and no agent accounted for `lost`. */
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

/** Returns the main cause of the unsent load, or null if the generator mostly fell behind for no known reason. */
export function mainCause(summary: Summary, loss: Loss): LossCause | null {
  const { lost, shortOfCpu = [] } = summary.agents;
  const { ofAgents, whileHalted, hasLostMajority } = explainedBySeries(summary, loss);
  const agents = Math.min(loss.lost, ofAgents);
  // If the swarm lost its quorum because agents were short of CPU, blame the CPU, which is what the user can fix.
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

/** Returns how much unsent load was due to lost agents (`ofAgents`) and to a halt of the whole swarm (`whileHalted`). */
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
  // If the swarm never removed a lost agent, nobody took over its load. So count it as missing for the whole run.
  const undeclared = Math.max(0, agents.lost - countIn(losses));
  const sizes = swarmSizes({ agents, series });
  let [ofAgents, whileHalted] = [0, 0];
  for (const [i, point] of series.entries()) {
    const size = sizes[i]!;
    const [planned, missed] = loadIn(point);
    const silent = countIn(losses.filter(({ t }) => t >= point.t && t < point.t + widthS + REMOVAL_S));
    const removed = countIn(losses.filter(({ t }) => t < point.t && t + widthS + LEASE_S > point.t));
    const gone = undeclared + silent + removed;
    const isSparse = planned < MIN_LOAD_PER_AGENT * size;
    const isHalted = !isSparse && missed >= planned && size > 1;
    const members = Math.max(1, isHalted ? size + removed : Math.min(size + removed, point.agents + gone));
    const explained = isSparse && gone > 0 ? missed : Math.min(missed, (planned * gone) / members);
    ofAgents += explained * widthS;
    if (isHalted) whileHalted += (missed - explained) * widthS;
  }
  // A lost majority is either never removed, or is removed at once when its agents restart and restore the quorum.
  const isMajority = sizes.some((size, i) => {
    const count = i === series.length ? undeclared : (series[i]!.lost ?? 0);
    return count > 0 && 2 * count >= size;
  });
  return { ofAgents, whileHalted, hasLostMajority: whileHalted > 0 && isMajority };
}
