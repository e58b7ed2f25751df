// `loadswarm status` lists the members and the runs of a swarm, or of every swarm in a namespace.

import type { Checked } from "../../agent/checks.ts";
import { type RunView, targetOf } from "../../agent/run-view.ts";
import { fetchChecks, fetchMembers, fetchRuns, fetchSummary, type MembersResponse } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { NO_QUORUM_ADVICE, TWO_SWARMS, TWO_SWARMS_ADVICE } from "../../common/swarm-advice.ts";
import { percent, trim } from "../../summary/format.ts";
import { waitingText } from "../../summary/queued.ts";
import { runName } from "../../summary/run-name.ts";
import { allSwarms, askAll, joined, swarmText } from "../follow/all-swarms.ts";
import type { Invocation } from "../invocation.ts";
import { checksText } from "../output/checks-text.ts";
import { leftOutText, type RunWithReasons } from "../output/left-out.ts";
import { textTable } from "../output/text-table.ts";
import { warn } from "../warnings.ts";

const NO_QUORUM =
  "This agent sends no load, unless a plan has `onMinority: hold`, and it refuses new runs and rate changes.\n" +
  "It recovers when enough members are back. Without an active run, it forms a new swarm about 10 s after losing them.\n" +
  asLines(NO_QUORUM_ADVICE);
/** Archived runs beyond this row of the table are omitted, so that the list of members stays on the screen. */
const MAX_LISTED = 20;
const SHORT_OF_CPU =
  "wait for a core\nThe swarm has stretched its timeouts, so taking over from a lost agent is slower.\n";
const OUTDATED = "run an older release\nNew runs wait until those agents are upgraded.\n";

export async function command({ values, io }: Invocation<"status">): Promise<number> {
  const { answered, errors } = await askAll(await allSwarms(values, io), async ({ client, to }) => ({
    ...(to !== null && { to }),
    ...(await fetchMembers(client)),
    ...(await checksOf(client, io)),
    runs: await Promise.all((await fetchRuns(client, true)).map((run) => withResults(run, client))),
  }));
  if (answered.length === 0) throw joined(errors);
  for (const { message } of errors) warn(`no status of ${message}`, io);
  const { client } = answered[0]!.swarm;
  // The pod or workload named in --to. The names of a workload's pods start with the workload's name.
  const named = /^k8s:\/\/[^/]+\/(.+)$/.exec(values.to[0] ?? "")?.[1];
  if (named !== undefined && !`${client.current}-`.startsWith(`pod/${named}-`))
    warn(`${named} is not ready or does not respond, so this is the status of ${client.current}`, io);
  if (values.json) {
    const [first, ...otherSwarms] = answered.map(({ value }) => value);
    io.stdout.write(`${JSON.stringify({ ...first, ...(otherSwarms.length > 0 && { otherSwarms }) }, null, 2)}\n`);
    return EXIT.pass;
  }
  for (const [i, { swarm, value }] of answered.entries()) {
    if (swarm.to !== null) io.stdout.write(`${i === 0 ? "" : "\n"}${printable(swarmText(swarm))}\n`);
    print(value, value.runs, io);
  }
  return EXIT.pass;
}

function print(swarm: MembersResponse & { checks?: Checked }, runs: readonly RunWithReasons[], io: Io): void {
  const members = swarm.members.map(({ id, name, zone, state, weight, share, api, outdated, shortOfCpu }) => [
    `${id === swarm.self ? "*" : " "} ${name}`,
    zone || "-",
    [state, ...(outdated ? ["outdated"] : []), ...(shortOfCpu ? ["short of CPU"] : [])].join(", "),
    trim(weight),
    percent(share),
    api || "-",
    id,
  ]);
  io.stdout.write(textTable(["  NAME", "ZONE", "STATE", "WEIGHT", "SHARE", "API", "ID"], members));
  if (swarm.quorum === false) {
    const unreachable = swarm.members.filter(({ state }) => state === "unreachable").length;
    io.stdout.write(`\nno quorum: ${unreachable} of ${members.length} members are unreachable\n${NO_QUORUM}`);
  }
  if (runs.some(({ otherSwarm }) => otherSwarm))
    io.stdout.write(`\ntwo swarms: ${asLines(TWO_SWARMS)}${asLines(TWO_SWARMS_ADVICE)}`);
  const short = swarm.members.filter((one) => one.shortOfCpu).length;
  if (short > 0) io.stdout.write(`\nshort of CPU: ${short} of ${members.length} members ${SHORT_OF_CPU}`);
  const outdated = swarm.members.filter((one) => one.outdated).length;
  if (outdated > 0) io.stdout.write(`\noutdated: ${outdated} of ${members.length} members ${OUTDATED}`);
  if (swarm.checks !== undefined) io.stdout.write(checksText(swarm.checks));
  io.stdout.write(`${leftOutText(swarm, runs)}\n`);
  if (runs.length === 0) io.stdout.write("no runs\n");
  else {
    const listed = runs.filter(({ archived }, i) => !archived || i < MAX_LISTED);
    const rows = listed.map(({ run, state, startsAt, factor, outcome, otherSwarm, owner, target, ...rest }) => [
      run,
      runName(rest),
      otherSwarm
        ? `${state} in the other swarm`
        : state === "running" && swarm.quorum === false
          ? "running, no quorum"
          : (waitingText(rest) ?? state),
      startsAt ?? "-",
      factor === 1 ? "-" : `${factor} x`,
      target ?? "-",
      owner ?? "-",
      outcome?.text ?? "-",
    ]);
    io.stdout.write(textTable(["RUN", "NAME", "STATE", "STARTS", "SCALED", "TARGET", "OWNER", "OUTCOME"], rows));
    if (listed.length < runs.length) io.stdout.write("… and more stored runs; --json lists them\n");
  }
}

/** The members and runs are shown even if the checks fail. */
async function checksOf(client: FailoverClient, io: Io): Promise<{ checks?: Checked }> {
  try {
    return { checks: await fetchChecks({ call: (request) => client.call(request, 0) }) };
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    warn(`the members were not checked: ${error.message}`, io);
    return {};
  }
}

/** Only the results show a script's target, and why a member is left out. The status is needed most when those cannot be gathered. */
async function withResults(view: RunView, client: FailoverClient): Promise<RunWithReasons> {
  if (view.leftOut === undefined && (view.target !== undefined || view.state !== "running")) return view;
  const summary = await fetchSummary({ call: (request) => client.call(request, 0) }, view.run).catch(() => null);
  return { ...view, ...targetOf(summary?.targets), ...(summary?.unready && { unready: summary.unready }) };
}

function asLines(sentences: string): string {
  return `${sentences.replaceAll(". ", ".\n")}\n`;
}
