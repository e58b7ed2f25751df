// `loadswarm up` starts a swarm in a Kubernetes namespace, or changes the one that it has started there.

import { placeText } from "../../client/kubernetes/failures.ts";
import { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printableLines } from "../../common/printable.ts";
import { type Keys, keysBeside, SECRET_NAMES, secretIn, sharedKeys, SWARM_KEY } from "../cluster/keys.ts";
import { namespaceOf } from "../cluster/names.ts";
import { checkRights, list, readNamespace, RESOURCES, type Right, send } from "../cluster/namespace.ts";
import { isMadeByUp, JOB_LABELS, type KubeObject, nameOf, someOf, yamlOf } from "../cluster/objects.ts";
import { namespaceFor, relabelled } from "../cluster/pod-security.ts";
import { swarmClient, untilOneSwarm } from "../cluster/rollout.ts";
import { DEFAULTS, givenSettings, imageOf, type Settings, sizeFor } from "../cluster/settings.ts";
import { checkSite, joinAddresses, MESH_POLICY } from "../cluster/sites.ts";
import { marked, SETTINGS, swarmObjects } from "../cluster/swarm-objects.ts";
import type { Invocation } from "../invocation.ts";
import { warn } from "../warnings.ts";

const RIGHTS: readonly Right[] = [
  ...["create", "patch", "list"].flatMap((verb) => RESOURCES.map((resource): Right => [verb, resource])),
  ["list", "pods"],
  ["create", "pods/portforward"],
];
/** Unlike the client's kind of apply, this keeps no copy of an object in an annotation. It takes over from `scale`. */
const APPLY = ["apply", "--server-side", "--force-conflicts", "--field-manager=loadswarm"];

export async function command(invocation: Invocation<"up">): Promise<number> {
  const { values, positionals, io } = invocation;
  const namespace = namespaceOf(positionals[0]!);
  const given = givenSettings(values);
  if (values["dry-run"]) {
    const settings = await settingsOf(invocation, given, []);
    const objects = swarmObjects(namespace, settings, "(made by loadswarm up)");
    io.stdout.write(yamlOf([namespaceFor(namespace, settings), ...objects]));
    io.stderr.write(`dry run: nothing was changed; up also makes the Secrets ${SECRET_NAMES.join(", ")}\n`);
    return EXIT.pass;
  }
  const say = (text: string): void => void io.stderr.write(printableLines(`${text}\n`));
  const kubectl = await Kubectl.open(namespace, values["kube-context"], io);
  const found = await readNamespace(kubectl);
  if (found?.metadata["deletionTimestamp"] !== undefined)
    throw new LoadswarmError("USAGE", `${placeText(kubectl.place)} is being deleted`, "Wait until it is gone.");
  await checkRights(kubectl, found === null ? [["create", "namespaces"], ...RIGHTS] : RIGHTS);
  const existing = found === null ? [] : await list(kubectl, [...RESOURCES, "pods"]);
  const own = existing.filter(isMadeByUp);
  const settings = await settingsOf(invocation, given, own);
  const keys = await keysOf(invocation, namespace, settings, own);
  const secrets = keys.missing.map((secret) => marked(secret, namespace));
  const objects = swarmObjects(namespace, settings, keys.operator);
  checkOthers(kubectl, existing, [...secrets, ...objects]);
  const changedNamespace = found === null ? [] : await relabelled(kubectl, found, settings, storedIn(own));
  const closesMesh = settings.mesh === "closed" && own.some((object) => nameOf(object) === MESH_POLICY);
  if (closesMesh) await checkRights(kubectl, [["delete", "networkpolicies.networking.k8s.io"]]);

  say(`${own.length === 0 ? "starting" : "updating"} ${described(settings)} in ${placeText(kubectl.place)}`);
  if (settings.allowTargets.length === 0) warn("the agents may load no target until you give --allow-target", io);
  if (settings.mesh === "node" && (found === null || changedNamespace.length > 0))
    warn("the namespace gets the Pod Security level privileged, because --mesh node needs a host port", io);
  // `create` fails if another `up` was quicker, where `apply` would replace its keys.
  const created = [...(found === null ? [namespaceFor(namespace, settings)] : []), ...secrets];
  if (created.length > 0) await send(kubectl, ["create", "--validate=false"], created);
  await send(kubectl, APPLY, [...changedNamespace, ...objects]);
  if (closesMesh) await kubectl.run(["delete", MESH_POLICY, "--ignore-not-found"]);
  const client = swarmClient(kubectl, io);
  const { pods, others } = await untilOneSwarm({ kubectl, client, site: settings, timeoutMs: values.timeout, say });
  const [agents, seeds] = [pods.length, joinAddresses(settings, pods).join(",")];
  const address = `k8s://${namespace}${values["kube-context"] === null ? "" : ` --kube-context ${values["kube-context"]}`}`;
  const next = [
    `${agents === 1 ? "1 agent is" : `${agents} agents are`} one swarm in ${placeText(kubectl.place)}${others === 0 ? "" : `, with ${others} more at other sites`}`,
    ...(seeds === "" ? [] : [`  Add a site:  --join ${seeds} --keys-from ${kubectl.place.context ?? "CONTEXT"}`]),
    `  Run a test:  loadswarm publish ${values.for ?? "FILE"} --to ${address}`,
    `  Remove it:   loadswarm down ${address}`,
  ];
  io.stdout.write(printableLines(`${next.join("\n")}\n`));
  return EXIT.pass;
}

async function keysOf(
  { values, io }: Invocation<"up">,
  namespace: string,
  { join }: Settings,
  own: readonly KubeObject[],
): Promise<Keys> {
  const context = values["keys-from"];
  if (context !== null)
    return keysBeside(own, await sharedKeys(await Kubectl.open(namespace, context, io, "--keys-from"), own));
  if (join.length === 0 || secretIn(own, SWARM_KEY) !== undefined) return keysBeside(own);
  const hint = "Copy the keys of the other cluster with --keys-from CONTEXT. Nothing was changed.";
  throw new LoadswarmError("USAGE", "agents with a new swarm key cannot join another site", hint);
}

function storedIn(own: readonly KubeObject[]): Partial<Settings> {
  return JSON.parse(own.find(({ kind }) => kind === "ConfigMap")?.metadata.annotations?.[SETTINGS] ?? "{}");
}

/** What the flags leave open stays as it is in the cluster, also a size that `kubectl scale` has set. */
async function settingsOf(
  { values, positionals, io }: Invocation<"up">,
  given: Partial<Settings>,
  own: readonly KubeObject[],
): Promise<Settings> {
  const before = storedIn(own);
  const isDaemonSet = given.isDaemonSet ?? before.isDaemonSet ?? false;
  if (isDaemonSet !== (before.isDaemonSet ?? isDaemonSet)) {
    const message = `the swarm is ${isDaemonSet ? "a Deployment" : "a DaemonSet"}, and up cannot change that`;
    throw new LoadswarmError("USAGE", message, `Remove it first: loadswarm down ${positionals[0]}`);
  }
  const live: number | undefined = own.find(({ kind }) => kind === "Deployment")?.["spec"].replicas;
  const replicas = isDaemonSet ? (live ?? 0) : live || (before.replicas ?? DEFAULTS.replicas);
  const settings = { ...DEFAULTS, ...before, replicas, ...given };
  checkSite(settings);
  return values.for === null ? settings : { ...settings, ...(await sizeFor(values.for, settings, io)), ...given };
}

/** A user who can start a pod in the namespace can read the keys, so a new swarm does not move in with others. */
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
  throw new LoadswarmError("USAGE", `${placeText(place)} holds ${what}`, hint);
}

function described(settings: Settings): string {
  const { isDaemonSet, replicas, millicores, memoryMiB } = settings;
  const agents = isDaemonSet ? "an agent on each labelled node" : replicas === 1 ? "1 agent" : `${replicas} agents`;
  return `${agents} (${imageOf(settings)}, ${millicores / 1000} CPU, ${memoryMiB} MiB)`;
}
