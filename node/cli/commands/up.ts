// `loadswarm up` starts a swarm in a Kubernetes namespace, or changes the one that it has started there.

import { NO_GRAFANA_LINKS } from "../../agent/config/grafana-config.ts";
import { loadswarmText, type Place, placeText } from "../../client/kubernetes/failures.ts";
import { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { newTestSwarmName } from "../../client/kubernetes/pods.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { shellWord } from "../../common/shell-word.ts";
import { grafanaHomeOf } from "../../summary/grafana-link.ts";
import { measuredRun } from "../capacity/measured.ts";
import { activeRuns, runText } from "../cluster/active-runs.ts";
import { fitAgents, type Room, sizeInPatch } from "../cluster/agent-size.ts";
import { type Change, changeLines, harmOf } from "../cluster/changes.ts";
import { checkClaim } from "../cluster/history-claim.ts";
import { untilInterrupted } from "../cluster/interruption.ts";
import { type Keys, keysBeside, SECRET_NAMES, secretIn, sharedKeys, SWARM_KEY } from "../cluster/keys.ts";
import { isOnLaptop, LAPTOP_SIZE } from "../cluster/laptop.ts";
import { namespaceOf } from "../cluster/names.ts";
import {
  APPLY,
  assignsUserIds,
  checkPatched,
  checkRights,
  list,
  readNamespace,
  RESOURCES,
  type Right,
  send,
  remove,
  untilGone,
} from "../cluster/namespace.ts";
import { isMadeByUp, JOB_LABELS, type KubeObject, nameOf, someOf, yamlOf } from "../cluster/objects.ts";
import { checkOneTest, type Cli, runOneTest } from "../cluster/one-test.ts";
import { labelled } from "../cluster/pod-patch.ts";
import { namespaceFor, relabelled } from "../cluster/pod-security.ts";
import { readPolicies } from "../cluster/resource-policies.ts";
import { type Formed, swarmClient, untilOneSwarm } from "../cluster/rollout.ts";
import { secretKeys } from "../cluster/run-secrets.ts";
import {
  DEFAULTS,
  described,
  givenSettings,
  memoryFor,
  pushLines,
  type Settings,
  sizeFor,
  threadLines,
} from "../cluster/settings.ts";
import { checkSite, joinAddresses, MESH_POLICY } from "../cluster/sites.ts";
import { marked, SETTINGS, swarmObjects } from "../cluster/swarm-objects.ts";
import { fitSysctls } from "../cluster/sysctls.ts";
import { testObjects } from "../cluster/test-objects.ts";
import type { Invocation } from "../invocation.ts";
import { loadSource } from "../source/load-source.ts";
import { warn } from "../warnings.ts";

const RIGHTS: readonly Right[] = [
  ...["create", "patch", "list"].flatMap((verb) => RESOURCES.map((resource): Right => [verb, resource])),
  ["list", "pods"],
  ["create", "pods/portforward"],
];

export async function command(invocation: Invocation<"up">, cli: Cli): Promise<number> {
  const { values, positionals, io } = invocation;
  checkOneTest(invocation);
  if (!values.rm) return startOrChange(invocation);
  const place = { namespace: namespaceOf(positionals[0]!), context: values["kube-context"] };
  const given = givenSettings(values);
  if (values["dry-run"]) {
    const { settings } = await settingsOf(invocation, place, given);
    const objects = testObjects(place.namespace, newTestSwarmName(), settings);
    io.stdout.write(yamlOf(objects.filter(({ kind }) => kind !== "Secret")));
    return EXIT.pass;
  }
  const kubectl = await Kubectl.open(place.namespace, place.context, io);
  const sized = await settingsIn(kubectl, invocation, given, []);
  const measured = await measuredRun(values.measured, () => swarmClient(kubectl, io));
  return runOneTest(invocation, kubectl, sized, measured, cli);
}

async function startOrChange(invocation: Invocation<"up">): Promise<number> {
  const { values, positionals, io } = invocation;
  const namespace = namespaceOf(positionals[0]!);
  const given = givenSettings(values);
  const say = (...lines: string[]): void => void io.stderr.write(printableLines(`${lines.join("\n  ")}\n`));
  if (values["dry-run"]) {
    const { settings } = await settingsOf(invocation, { namespace, context: values["kube-context"] }, given);
    const objects = swarmObjects(namespace, settings, "(made by loadswarm up)");
    io.stdout.write(yamlOf([namespaceFor(namespace, settings), ...objects]));
    say(
      `dry run: nothing was changed; up also makes the Secrets ${SECRET_NAMES.join(", ")}`,
      ...sizeLines(settings, invocation),
    );
    return EXIT.pass;
  }
  const kubectl = await Kubectl.open(namespace, values["kube-context"], io);
  const { place } = kubectl;
  const found = await readNamespace(kubectl);
  if (found?.metadata["deletionTimestamp"] !== undefined)
    throw usageError(`${placeText(place)} is being deleted`, "Wait until it is gone.");
  await checkRights(kubectl, found === null ? [["create", "namespaces"], ...RIGHTS] : RIGHTS);
  const existing = found === null ? [] : await list(kubectl, [...RESOURCES, "pods"]);
  const own = existing.filter(isMadeByUp);
  const { settings: wanted, room } = await settingsIn(kubectl, invocation, given, own);
  const sized = fitAgents(wanted, wanted.isDaemonSet ? room.replaced.length : wanted.replicas, room);
  const settings = found === null ? sized : await fitSysctls(kubectl, sized, say);
  const keys = await keysOf(invocation, place, settings, own);
  const secrets = keys.missing.map((secret) => labelled(marked(secret, namespace), settings.patch));
  const objects = swarmObjects(namespace, settings, keys.operator);
  checkOthers(kubectl, existing, [...secrets, ...objects]);
  if (settings.historyClaim !== "") await checkClaim(kubectl, settings.historyClaim, io);
  await secretKeys(kubectl, settings.secrets);
  if (settings.patch !== undefined) await checkPatched(kubectl, objects);
  const changedNamespace = found === null ? [] : await relabelled(kubectl, found, settings, storedIn(own));
  const closesMesh = settings.mesh === "closed" && own.some((object) => nameOf(object) === MESH_POLICY);
  if (closesMesh) await checkRights(kubectl, [["delete", "networkpolicies.networking.k8s.io"]]);
  const before = runningIn(own);
  const change = before === null ? null : { before, after: settings, own, wanted: objects };
  if (change !== null && !values.force) await checkRuns(kubectl, change, io);

  const changes = change === null ? [] : changeLines(change);
  say(
    `${change === null ? "starting" : "updating"} ${described(settings)} in ${placeText(place)}`,
    ...changes,
    ...sizeLines(settings, invocation),
  );
  if (settings.allowTargets.length === 0) warn("the agents may load no target until you give --allow-target", io);
  if (settings.mesh === "node" && (found === null || changedNamespace.length > 0))
    warn("the namespace gets the Pod Security level privileged, because --mesh node needs a host port", io);
  const left = [
    `the swarm's objects stay in ${placeText(place)}, and Kubernetes goes on starting its pods`,
    `Wait for it: ${loadswarmText(place, "up")}`,
    `Remove it:   ${loadswarmText(place, "down")}`,
  ];
  return untilInterrupted(io, left, async (signal) => {
    // Use `create`, which fails if a concurrent `up` has made the Secrets. `apply` would overwrite their keys.
    const created = [...(found === null ? [namespaceFor(namespace, settings)] : []), ...secrets];
    if (created.length > 0) await send(kubectl, ["create", "--validate=false"], created);
    // The cluster's policies can be tried only in a namespace that exists.
    const allowed =
      found === null ? swarmObjects(namespace, await fitSysctls(kubectl, settings, say), keys.operator) : objects;
    await send(kubectl, APPLY, [...changedNamespace, ...secretLabels(own, settings), ...allowed]);
    if (closesMesh) await closeMesh(kubectl, signal);
    const client = swarmClient(kubectl, io);
    const swarm = await untilOneSwarm({ kubectl, client, site: settings, timeoutMs: values.timeout, say, signal });
    if (settings.isDaemonSet) for (const line of pushLines(settings, swarm.pods.length)) say(line);
    if (swarm.missing.length > 0)
      say("warning: some agents are missing, and join when their nodes can run them:", ...swarm.missing);
    io.stdout.write(printableLines(resultText(place, settings, swarm, values.for ?? "FILE")));
    return EXIT.pass;
  });
}

function sizeLines(settings: Settings, { values }: Invocation<"up">): string[] {
  // Omit the estimate of pushed metrics if --for has already printed it. A DaemonSet's size is not known yet.
  const pushes = values.for !== null || settings.isDaemonSet ? [] : pushLines(settings, settings.replicas);
  const isUnlinked = values["grafana-url"] && settings.remoteWriteUrl === "";
  return [...threadLines(settings), ...pushes, ...(isUnlinked ? [`warning: ${NO_GRAFANA_LINKS}`] : [])];
}

/** Returns what gives the existing Secrets the labels of the patch. It has no data, so applying it keeps their keys. */
function secretLabels(own: readonly KubeObject[], { patch }: Settings): KubeObject[] {
  const names = patch === undefined ? [] : SECRET_NAMES.filter((name) => secretIn(own, name) !== undefined);
  return names.map((name) => labelled({ apiVersion: "v1", kind: "Secret", metadata: { name } }, patch));
}

function resultText(place: Place, settings: Settings, { pods, others }: Formed, test: string): string {
  const { grafanaUrl, remoteWriteUrl } = settings;
  const seeds = joinAddresses(settings, pods).join(",");
  const lines = [
    `${pods.length === 1 ? "1 agent is" : `${pods.length} agents are`} one swarm in ${placeText(place)}${others === 0 ? "" : `, with ${others} more at other sites`}`,
    ...(seeds === "" ? [] : [`  Add a site:  --join ${seeds} --keys-from ${shellWord(place.context ?? "CONTEXT")}`]),
    `  Run a test:  ${loadswarmText(place, `publish ${shellWord(test)}`)}`,
    ...(grafanaUrl !== "" && remoteWriteUrl !== "" ? [`  See runs:    ${grafanaHomeOf(grafanaUrl)}`] : []),
    `  Remove it:   ${loadswarmText(place, "down")}`,
  ];
  return `${lines.join("\n")}\n`;
}

/** Refuses a change that would disrupt an active run. @throws LoadswarmError USAGE, or what the client throws */
async function checkRuns(kubectl: Kubectl, change: Change, io: Io): Promise<void> {
  const harm = harmOf(change);
  if (harm === null) return;
  const [active] = await activeRuns(swarmClient(kubectl, io), change.own);
  if (active === undefined) return;
  const stop = loadswarmText(kubectl.place, `stop ${shellWord(active.run)}`);
  const hint = `Nothing was changed. Wait for the run's end, stop it with \`${stop}\`, or give --force.`;
  throw usageError(`${runText(active)}, and ${harm}`, hint);
}

async function keysOf(
  { values, io }: Invocation<"up">,
  place: Place,
  { join }: Settings,
  own: readonly KubeObject[],
): Promise<Keys> {
  const context = values["keys-from"];
  if (context !== null)
    return keysBeside(
      own,
      await sharedKeys(await Kubectl.open(place.namespace, context, io, "--keys-from"), place, own),
    );
  if (join.length === 0 || secretIn(own, SWARM_KEY) !== undefined) return keysBeside(own);
  const hint = "Copy the keys of the other cluster with --keys-from CONTEXT. Nothing was changed.";
  throw usageError("agents with a new swarm key cannot join another site", hint);
}

function storedIn(own: readonly KubeObject[]): Partial<Settings> {
  return JSON.parse(own.find(({ kind }) => kind === "ConfigMap")?.metadata.annotations?.[SETTINGS] ?? "{}");
}

/** Returns the running swarm's settings, including changes made with kubectl, or null if there is no swarm yet. */
function runningIn(own: readonly KubeObject[]): Settings | null {
  const spec = own.find(({ kind }) => kind === "Deployment")?.["spec"];
  if (spec === undefined) return null;
  return { ...DEFAULTS, ...storedIn(own), replicas: spec.replicas, image: spec.template.spec.containers[0].image };
}

/** Works like `settingsOf`, with what the cluster demands of pods. */
async function settingsIn(
  kubectl: Kubectl,
  invocation: Invocation<"up">,
  given: Partial<Settings>,
  own: readonly KubeObject[],
) {
  const ids = { assignsUserIds: await assignsUserIds(kubectl) };
  return settingsOf(invocation, kubectl.place, { ...given, ...ids }, own, await readPolicies(kubectl));
}

/** Merges the flags with the stored settings. A setting without a flag stays, even a size set by `kubectl scale`. */
async function settingsOf(
  { values, io }: Invocation<"up">,
  place: Place,
  given: Partial<Settings>,
  own: readonly KubeObject[] = [],
  policies: readonly KubeObject[] = [],
): Promise<{ settings: Settings; room: Room }> {
  const before = storedIn(own);
  const isDaemonSet = given.isDaemonSet ?? before.isDaemonSet ?? false;
  if (isDaemonSet !== (before.isDaemonSet ?? isDaemonSet)) {
    const message = `the swarm is ${isDaemonSet ? "a Deployment" : "a DaemonSet"}, and up cannot change that`;
    throw usageError(message, `Remove it first: ${loadswarmText(place, "down")}`);
  }
  const live: number | undefined = own.find(({ kind }) => kind === "Deployment")?.["spec"].replicas;
  const replicas = isDaemonSet ? (live ?? 0) : live || (before.replicas ?? DEFAULTS.replicas);
  const asked = { ...given, ...sizeInPatch({ ...before, ...given }.patch, given) };
  const earlier = { ...DEFAULTS, ...(isOnLaptop(place) && LAPTOP_SIZE), ...before };
  const memoryMiB = memoryFor({ ...earlier, ...asked }, earlier);
  const usual = { ...earlier, memoryMiB, replicas, ...asked };
  checkSite(usual);
  const replaced = own.filter(({ kind, status }) => kind === "Pod" && !/Failed|Succeeded/.test(status?.phase));
  const room: Room = {
    policies,
    fixed: { ...(replaced.length > 0 && before), ...asked },
    maxAgents: values["max-agents"],
    replaced,
    say: (text) => void io.stderr.write(printableLines(`${text}\n`)),
  };
  if (values.for === null && values.measured === null) return { settings: usual, room };
  // The number of agents that a test needs depends on the size that one may have.
  const settings = fitAgents(usual, 1, room);
  if (values.for === null) return { settings, room };
  const { plan } = await loadSource(values.for, {}, io);
  const measured = await measuredRun(values.measured, () => swarmClient({ place }, io));
  const sized = { ...settings, ...sizeFor(values.for, plan, settings, measured, io), ...asked };
  return { settings: sized, room: { ...room, fixed: sized } };
}

/** Refuses a new swarm in a namespace with other workloads, because anyone who can start pods there can read the keys. */
function checkOthers({ place }: Kubectl, existing: readonly KubeObject[], wanted: readonly KubeObject[]): void {
  const names = new Set(wanted.map(nameOf));
  const others = existing.filter((object) => !isMadeByUp(object));
  const isNew = others.length === existing.length;
  const runsPods = ({ kind, metadata }: KubeObject): boolean =>
    /^(Pod|Deployment|DaemonSet)$/.test(kind) &&
    metadata.labels?.["app.kubernetes.io/name"] !== JOB_LABELS["app.kubernetes.io/name"];
  const inTheWay = others.filter((object) => names.has(nameOf(object)) || (isNew && runsPods(object)));
  if (inTheWay.length === 0) return;
  const release = inTheWay.map(({ metadata }) => metadata.annotations?.["meta.helm.sh/release-name"]).find(Boolean);
  const what = release === undefined ? `${someOf(inTheWay)}, which up did not make` : `the Helm release ${release}`;
  const hint = "Give the swarm a namespace of its own, which up makes. Nothing was changed.";
  throw usageError(`${placeText(place)} holds ${what}`, hint);
}

async function closeMesh(kubectl: Kubectl, signal: AbortSignal): Promise<void> {
  await remove(kubectl, MESH_POLICY);
  await untilGone(kubectl, signal, async () =>
    (await list(kubectl, ["networkpolicies.networking.k8s.io"])).filter((object) => nameOf(object) === MESH_POLICY),
  );
}
