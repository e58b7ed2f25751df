// `loadswarm publish` sends a plan, a script or a URL to one agent of a swarm and follows the run.

import { fetchMembers } from "../../client/client.ts";
import { commandText, remedyText } from "../../client/command-text.ts";
import { readKeyFile } from "../../client/permit.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { endlessWarning, waitingText } from "../../summary/queued.ts";
import { grafanaNote } from "../../summary/rendering/grafana.ts";
import { bounded } from "../follow/bounded-source.ts";
import { clientOf, swarmSource, watchingClient, fetchZones } from "../follow/swarm-source.ts";
import type { Adaptation, Invocation } from "../invocation.ts";
import { REPORT_FLAGS } from "../output/outputs.ts";
import { checkNotLate, publishOwnRun, untilReachable, withPrefixedVariables } from "../publish/in-job.ts";
import { publishPlan } from "../publish/publish-plan.ts";
import type { Published } from "../publish/send-plan.ts";
import { followerOf, followOptionsOf, warnIfUnfollowed } from "../source/follower.ts";
import { loadSource } from "../source/load-source.ts";
import { warn } from "../warnings.ts";

/** Matches idempotency keys that are safe in an HTTP header, where outer spaces are lost and non-ASCII text varies. */
const IS_KEY = /^[!-~]([ -~]*[!-~])?$/;

export async function command(
  { values: given, positionals, io }: Invocation<"publish">,
  adaptation: Adaptation = {},
): Promise<number> {
  const [source] = positionals as [string];
  const values = withPrefixedVariables(given, io);
  if (values["allow-target"].length > 0 && values.observe.length === 0) {
    const hint = `The agents get --allow-target when they start. ${remedyText("target", clientOf(values, io).address)}`;
    throw usageError("with a swarm, --allow-target is only for the URLs of --observe", hint);
  }
  if (values["dry-run"]) return (await import("../source/dry-run.ts")).dryRun(source, values, io, adaptation.load);
  const file = maskUrl(source);
  const swarmZones = () => zonesOfSwarm(values, io);
  const plan = await (adaptation.load?.({ swarmZones }) ?? loadSource(source, { ...values, swarmZones }, io));
  io.ownSwarm?.expect(plan, values);
  if (values.detach) checkDetached(values, io);
  const operator = values["operator-key"] === null ? null : readKeyFile(values["operator-key"]);
  const { key } = values;
  checkKey(key);
  const publication = { file, plan, key, operator };
  const isOwn = values["own-run"];
  const publish = isOwn ? publishOwnRun : publishPlan;
  if (values.detach) {
    warnIfUnfollowed(plan, io);
    const client = clientOf(values, io);
    if (isOwn) await untilReachable(client);
    const published = await publish(client, publication, io);
    const { response, joined } = published;
    if (joined !== null) io.stderr.write(`${joinedText(published)}\n`);
    const endless = endlessWarning(response.queued);
    if (response.awaitsUpgradeOf ?? response.queued?.runsAhead)
      io.stderr.write(`${printable(`the run is ${waitingText(response)}`)}\n`);
    if (endless !== null) warn(endless, io);
    const grafana = grafanaNote(response.grafanaLink);
    if (grafana !== null) io.stderr.write(`${grafana}\n`);
    const json = JSON.stringify({ ...response, created: joined === null });
    io.stdout.write(`${values.json === "-" ? json : printable(response.run)}\n`);
    return EXIT.pass;
  }
  const following = followOptionsOf(file, plan, values, adaptation);
  let note = (text: string): void => void io.stderr.write(`${text}\n`);
  const client = watchingClient(values, io, (text) => note(text));
  if (isOwn) await untilReachable(client).then(() => checkNotLate(client, io));
  const swarm = { members: async () => (await fetchMembers(client)).members };
  const choice = { out: values.out, pushesK6Series: true, swarm, python: values.python };
  const { loaded, finish, note: noteInProgress } = await followerOf(plan, choice, { ...following, client }, io);
  note = noteInProgress;
  const published = await publish(client, { ...publication, plan: loaded }, io);
  const { run, startsAt, members, queued, awaitsUpgradeOf } = published.response;
  const followed = bounded(swarmSource(client, run, plan.plan.name), io, note);
  if (published.joined !== null) {
    const how = isOwn ? "; following it" : "; following it, and Ctrl-C only detaches";
    note(`${joinedText(published)}${isOver(published) ? "" : how}`);
    return finish({ ...followed, messages: undefined, hasJoined: true }, isOwn ? "stop" : "detach");
  }
  const agents = members === 1 ? "1 agent" : `${members} agents`;
  const { minAgents } = plan.plan.start;
  const whenUpgraded = awaitsUpgradeOf ? "when all agents have one release" : "when the agents are ready";
  const whenReady = queued?.runsAhead ? "when its turn comes" : whenUpgraded;
  const start =
    startsAt ?? (minAgents > members ? `when enough agents have joined (minAgents: ${minAgents})` : whenReady);
  note(printable(`run ${run}: ${agents}, starts ${start}`));
  return finish(followed);
}

async function zonesOfSwarm(values: Invocation<"publish">["values"], io: Io): Promise<string[]> {
  const client = clientOf(values, io);
  if (values["own-run"]) await untilReachable(client);
  return fetchZones(client, io);
}

function checkDetached(values: Invocation<"publish">["values"], io: Io): void {
  if (values.out.length > 0) throw usageError("--out cannot be used with --detach", "Follow the run to write it.");
  if (values.observe.length > 0) throw usageError("--observe cannot be used with --detach", "Follow the run instead.");
  if (values.baseline.length > 0 || values["max-worse"] !== null)
    throw usageError("--detach returns before there is a run to compare", "Follow the run instead.");
  if (REPORT_FLAGS.some((name) => values[name] !== null && !(name === "json" && values.json === "-"))) {
    const hint = `Write it later: ${commandText("watch RUN", clientOf(values, io).address, "--json FILE")}`;
    throw usageError("--detach returns before there is a summary to write", hint);
  }
}

function checkKey(key: string | null): void {
  if (key !== null && !IS_KEY.test(key)) {
    const message = `--key ${JSON.stringify(key)} cannot be sent in an HTTP header`;
    throw usageError(message, "Use only printable ASCII characters, with no space at either end.");
  }
}

function isOver({ joined }: Published): boolean {
  return joined !== "scheduled" && joined !== "running";
}

function joinedText(published: Published): string {
  const run = printable(published.response.run);
  return isOver(published)
    ? `run ${run} has already ended, so no load is sent; use another --key to run the plan again`
    : `run ${run} of this plan is already ${published.joined}, so no new run was started`;
}
