// `loadswarm up` starts a swarm in a Kubernetes namespace, or changes the one that it has started there.

import { placeText } from "../../client/kubernetes/failures.ts";
import { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printableLines } from "../../common/printable.ts";
import { keysBeside, SECRET_NAMES } from "../cluster/keys.ts";
import { namespaceOf } from "../cluster/names.ts";
import { checkRights, list, readNamespace, RESOURCES, type Right, send } from "../cluster/namespace.ts";
import { isMadeByUp, JOB_LABELS, type KubeObject, manifest, nameOf, someOf, yamlOf } from "../cluster/objects.ts";
import { swarmClient, untilOneSwarm } from "../cluster/rollout.ts";
import { DEFAULTS, givenSettings, imageOf, type Settings, sizeFor } from "../cluster/settings.ts";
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
  const ownNamespace = marked(manifest("base/namespace.yaml"), namespace);
  if (values["dry-run"]) {
    const objects = swarmObjects(namespace, await settingsOf(invocation, given, []), "(made by loadswarm up)");
    io.stdout.write(yamlOf([ownNamespace, ...objects]));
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
  const keys = keysBeside(own);
  const secrets = keys.missing.map((secret) => marked(secret, namespace));
  const objects = swarmObjects(namespace, settings, keys.operator);
  checkOthers(kubectl, existing, [...secrets, ...objects]);

  say(`${own.length === 0 ? "starting" : "updating"} ${described(settings)} in ${placeText(kubectl.place)}`);
  if (settings.allowTargets.length === 0) warn("the agents may load no target until you give --allow-target", io);
  // `create` fails if another `up` was quicker, where `apply` would replace its keys.
  const created = [...(found === null ? [ownNamespace] : []), ...secrets];
  if (created.length > 0) await send(kubectl, ["create", "--validate=false"], created);
  await send(kubectl, APPLY, objects);
  const agents = await untilOneSwarm({ kubectl, client: swarmClient(kubectl, io), timeoutMs: values.timeout, say });
  const address = `k8s://${namespace}${values["kube-context"] === null ? "" : ` --kube-context ${values["kube-context"]}`}`;
  const next = [
    `${agents === 1 ? "1 agent is" : `${agents} agents are`} one swarm in ${placeText(kubectl.place)}`,
    `  Run a test:  loadswarm publish ${values.for ?? "FILE"} --to ${address}`,
    `  Remove it:   loadswarm down ${address}`,
  ];
  io.stdout.write(printableLines(`${next.join("\n")}\n`));
  return EXIT.pass;
}

/** What the flags leave open stays as it is in the cluster, also a size that `kubectl scale` has set. */
async function settingsOf(
  { values, positionals, io }: Invocation<"up">,
  given: Partial<Settings>,
  own: readonly KubeObject[],
): Promise<Settings> {
  const stored = own.find(({ kind }) => kind === "ConfigMap")?.metadata.annotations?.[SETTINGS];
  const before: Partial<Settings> = JSON.parse(stored ?? "{}");
  const isDaemonSet = given.isDaemonSet ?? before.isDaemonSet ?? false;
  if (isDaemonSet !== (before.isDaemonSet ?? isDaemonSet)) {
    const message = `the swarm is ${isDaemonSet ? "a Deployment" : "a DaemonSet"}, and up cannot change that`;
    throw new LoadswarmError("USAGE", message, `Remove it first: loadswarm down ${positionals[0]}`);
  }
  const live: number | undefined = own.find(({ kind }) => kind === "Deployment")?.["spec"].replicas;
  const replicas = isDaemonSet ? (live ?? 0) : live || (before.replicas ?? DEFAULTS.replicas);
  const settings = { ...DEFAULTS, ...before, replicas, ...given };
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
