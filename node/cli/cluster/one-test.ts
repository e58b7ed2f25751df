// Implements `up --rm`: it runs a command on a swarm of its own, and refuses beforehand what that swarm could not run.

import { isIP } from "node:net";
import { dirname, join } from "node:path";
import type { Directory } from "../../client/endpoint.ts";
import { kubectlText, loadswarmText, placeText } from "../../client/kubernetes/failures.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { shellWord } from "../../common/shell-word.ts";
import type { Summary } from "../../core/summary-type.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { TargetGuard } from "../../net/guard.ts";
import { unbracketed } from "../../net/hosts.ts";
import { dialledHostsOf } from "../../net/network.ts";
import { secretNames } from "../../plan/secret-names.ts";
import { observedUrlsOf } from "../../plan/syntax/observe.ts";
import type { Plan } from "../../plan/types.ts";
import { startsNearPeak } from "../capacity/growth.ts";
import type { IoWithSwarm, OwnSwarm } from "../follow/own-swarm.ts";
import { isFile } from "../follow/summary-source.ts";
import type { Invocation } from "../invocation.ts";
import { REPORT_FLAGS } from "../output/outputs.ts";
import { warn } from "../warnings.ts";
import { fitAgents, type Room } from "./agent-size.ts";
import { checkClaim } from "./history-claim.ts";
import { checkRights, readNamespace, type Right } from "./namespace.ts";
import { secretKeys } from "./run-secrets.ts";
import { programFor, type Settings, sizeFor } from "./settings.ts";
import { MIN_LEAD_MS, TEST_RESOURCES, TestSwarm } from "./test-swarm.ts";

/** Runs a command line, and never rejects. */
export type Cli = (argv: readonly string[], io: IoWithSwarm) => Promise<number>;

const RIGHTS: readonly Right[] = [
  ...["create", "list"].flatMap((verb) => TEST_RESOURCES.map((resource): Right => [verb, resource])),
  ["patch", "jobs.batch"],
  ["patch", "deployments.apps"],
  ["delete", "jobs.batch"],
  ["get", "secrets"],
  ["list", "pods"],
  ["create", "pods/portforward"],
];
const OF_LASTING_SWARMS = ["daemonset", "mesh", "mesh-from", "join", "keys-from", "force"] as const;
/** Another swarm needs these flags to start in the same namespace and to find the same history. */
const OF_THE_PLACE = ["image", "pull-secret", "patch", "cpu", "toleration", "node-selector", "history-claim"] as const;
const EXAMPLE =
  "For example: loadswarm up k8s://NAMESPACE --rm --allow-target HOST --max-agents 50 -- k6 run script.js";

/** Checks the flags that depend on --rm. @throws LoadswarmError USAGE */
export function checkOneTest({ values, positionals: [, ...argv] }: Invocation<"up">): void {
  const refuse = (message: string, hint = EXAMPLE): never => {
    throw usageError(message, hint);
  };
  const { rm, agents, measured, "max-agents": maxAgents } = values;
  if (measured !== null && (agents !== null || (values.for === null && !rm)))
    refuse("--measured needs --for or --rm, and no --agents", "It decides how many agents that test gets.");
  if (!rm && argv.length > 0) refuse(`unexpected argument ${argv[0]} for up without --rm`);
  if (!rm && maxAgents !== null) refuse("--max-agents needs --rm");
  if (!rm) return;
  if (argv.length === 0) refuse("--rm needs a command after --");
  const lasting = OF_LASTING_SWARMS.find((name) => values[name]);
  if (lasting !== undefined) refuse(`--${lasting} cannot be used with --rm`, "It is for a swarm that stays.");
  const own = argv.find((word) => /^--(to|kube-context|allow-target|token-file|operator-key)(=|$)/.test(word));
  if (own !== undefined) refuse(`the command after -- cannot have ${own}, because up sets up its swarm`);
  if (maxAgents !== null && argv[0] === "breakpoint")
    refuse("the steps of breakpoint end before new agents could join", "Give --agents in place of --max-agents.");
}

/** Resolves to the command's exit code once the swarm is removed, or left to finish its run. */
export async function runOneTest(
  invocation: Invocation<"up">,
  kubectl: Kubectl,
  { settings: given, room }: { readonly settings: Settings; readonly room: Room },
  measured: Summary | null,
  cli: Cli,
): Promise<number> {
  const { values, positionals, io } = invocation;
  const argv = positionals.slice(1);
  await checkNamespace(kubectl, given, io);
  const secrets = await secretKeys(kubectl, given.secrets);
  const swarm = new TestSwarm(kubectl, io);
  const maxAgents = values["max-agents"];
  let settings: Settings | undefined;
  let logFolder = ".";
  let isInterrupted = false;
  let plan: Plan | null = null;
  let started: Promise<Directory> | undefined;
  const interrupted = Promise.withResolvers<number>();
  let removal: AbortController | null = null;
  const ownSwarm: OwnSwarm = {
    zone: given.zone,
    upText: upText(invocation, kubectl),
    expect(test, flags) {
      checkTest(test, flags, given, secrets);
      const reports = REPORT_FLAGS.flatMap((name) => flags[name] ?? []);
      logFolder = dirname(reports.find((file) => !/^(-$|\/dev\/)/.test(file)) ?? ".");
      settings = settingsFor(test.plan, invocation, given, measured, room);
      if (argv[0] !== "breakpoint") plan = test.plan;
    },
    // After an interruption the start fails, which the abandoned command must not report as an error.
    open: async () =>
      (started ??= swarm
        .start(settings ?? fitAgents(given, given.replicas, room), plan, maxAgents, values.timeout)
        .catch((error: unknown) => (removal === null ? Promise.reject(error) : new Promise<never>(() => {})))),
    update: (summary, note) => swarm.update(summary, note),
  };
  // A command that follows a run stops it and reports by itself.
  const undo = io.onInterrupt(() => {
    isInterrupted = true;
    removal?.abort();
    if (!swarm.isFollowed) interrupted.resolve(EXIT.interrupted);
  });
  // A closed terminal would detach the command from a run whose swarm is then removed.
  const onInterrupt: Io["onInterrupt"] = (listener) =>
    io.onInterrupt((signal) => listener(signal === "SIGHUP" ? "SIGTERM" : signal));
  const { context } = kubectl.place;
  const to = ["--to", swarm.address, ...(context === null ? [] : ["--kube-context", context])];
  const words = argv.toSpliced(argv.includes("--") ? argv.indexOf("--") : argv.length, 0, ...to);
  const ofCommand = await Promise.race([interrupted.promise, cli(words, { ...io, onInterrupt, ownSwarm })]);
  removal = new AbortController();
  const code = isInterrupted ? ofCommand : await swarm.exitCodeFor(ofCommand);
  await swarm.end(code, isInterrupted, join(logFolder, `${swarm.name}.log`), removal.signal).finally(undo);
  return code;
}

function upText({ values }: Invocation<"up">, { place }: Kubectl): string {
  const flags = OF_THE_PLACE.flatMap((name) => (values[name] ? `--${name} ${shellWord(String(values[name]))}` : []));
  return loadswarmText(place, "up", ["--rm --agents 1", ...flags].join(" "));
}

function settingsFor(
  plan: Plan,
  { values, io }: Invocation<"up">,
  given: Settings,
  measured: Summary | null,
  room: Room,
): Settings {
  const maxAgents = values["max-agents"];
  const isSized = values.agents !== null || values.for !== null;
  const size = measured === null || isSized ? programFor(plan, given) : sizeFor(plan.name, plan, given, measured, io);
  const fewest = Math.max(plan.start.minAgents, values.agents ?? 1);
  if (fewest > (maxAgents ?? Infinity))
    throw usageError(`the test is to start with ${fewest} agents, but --max-agents is ${maxAgents}`, "Raise it.");
  const replicas = Math.min(maxAgents ?? Infinity, Math.max(fewest, size.replicas ?? given.replicas));
  if (replicas < (maxAgents ?? 0) && !isSized && measured === null && startsNearPeak(plan, 2 * MIN_LEAD_MS))
    warn(
      `the test nears its peak before more agents can join; if ${replicas} are too few, give --measured or --agents`,
      io,
    );
  const settings = { ...given, ...size, replicas, ...("memoryMiB" in room.fixed && { memoryMiB: given.memoryMiB }) };
  // A number of agents that was computed for the test holds only for their size.
  return fitAgents(settings, replicas, size.replicas === undefined ? room : { ...room, fixed: settings });
}

async function checkNamespace(kubectl: Kubectl, { historyClaim }: Settings, io: Io): Promise<void> {
  const { place } = kubectl;
  if ((await readNamespace(kubectl)) === null) {
    const hint = `Name one in which you have the role admin, or make it: ${kubectlText(place, `create namespace ${place.namespace}`)}`;
    throw usageError(`${placeText(place)} does not exist`, hint);
  }
  await checkRights(kubectl, RIGHTS);
  if (historyClaim !== "") await checkClaim(kubectl, historyClaim, io);
}

function checkTest(
  test: LoadedPlan,
  flags: Parameters<OwnSwarm["expect"]>[1],
  settings: Settings,
  secrets: readonly string[],
): void {
  const { plan, origins = [] } = test;
  if (flags.detach) throw usageError("--detach would end the run with its swarm", "Follow the run, or leave --rm out.");
  if (settings.historyClaim === "" && !(flags.baseline ?? []).every(isFile))
    throw usageError(
      "a new swarm has no earlier runs for --baseline",
      "Name a file, or add --history-claim NAME before the --.",
    );
  const lacking = secretNames(plan).filter((name) => !secrets.includes(name));
  if (lacking.length > 0) {
    const hint = "Before the --, give --secret with a Secret of the namespace that has these keys.";
    throw usageError(`the test needs secrets that the agents would lack: ${lacking.join(", ")}`, hint);
  }
  const allow = settings.allowTargets;
  const guard = new TargetGuard({ allow });
  // Only the cluster's DNS can tell whether a name lies in an allowed block, so the agents check those.
  const hasBlocks = allow.some((entry) => isIP(unbracketed(entry.split("/")[0]!)) !== 0);
  const targets = [...plan.targets, ...origins, ...observedUrlsOf(plan)];
  const isRefused = (host: string): boolean =>
    isIP(host) === 0 ? !hasBlocks && !guard.listsName(host) : guard.refusalOfHost(host) !== null;
  const refused = [...new Set(dialledHostsOf({ ...plan, targets }))].filter(isRefused);
  if (refused.length === 0 && allow.length > 0) return;
  const hint = `No pod was made. Before the --, give: --allow-target ${[...allow, ...refused].join(",") || "HOST"}`;
  throw new LoadswarmError("TARGET_REFUSED", `load may not be sent to ${refused.join(", ") || "any host"}`, hint);
}
