// Builds the Kubernetes objects for `up` from a Kustomize overlay plus the components `api` and `allow-scripts`.

import { usageError } from "../../common/errors.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import {
  API_SERVICE,
  CHECKSUM,
  checksumOf,
  type Fields,
  JOB_LABELS,
  type KubeObject,
  MANAGED_BY,
  manifest,
  withoutUserIds,
} from "./objects.ts";
import { placed } from "./placement.ts";
import { labelled, PART_OF, patched } from "./pod-patch.ts";
import { quantityOf } from "./resource-policies.ts";
import { cpuLimitOf, imageOf, programsOf, type Settings } from "./settings.ts";
import { atSite, meshPolicies } from "./sites.ts";
import { merged } from "./strategic-merge.ts";

/** The ConfigMap keeps the settings under this annotation, for the next `up`. */
export const SETTINGS = "loadswarm.io/settings";
const TOKEN_FILE = "/etc/loadswarm/api-tokens/tokens";

/** Sets an object's namespace, and adds the label by which `up` and `down` recognise the objects that they manage. */
export function marked(object: KubeObject, namespace: string): KubeObject {
  const labels = { ...object.metadata.labels, [MANAGED_BY]: "loadswarm" };
  const place = object.kind === "Namespace" ? { name: namespace } : { namespace };
  return { ...object, metadata: { ...object.metadata, ...place, labels } };
}

/** Returns all objects except the Namespace and the Secrets. Network policies come before the pods they protect. */
export function swarmObjects(namespace: string, settings: Settings, operator: string): KubeObject[] {
  const config = configOf(settings, operator);
  const apiPolicy = manifest("components/api/network-policy.yaml");
  apiPolicy["spec"].ingress[0].from = [{ podSelector: { matchLabels: JOB_LABELS } }];
  const files = settings.isDaemonSet
    ? ["daemonset/daemon-set.yaml", "daemonset/extra.yaml", "daemonset/extra-budget.yaml"]
    : ["deployment/deployment.yaml", "deployment/budget.yaml"];
  const overlay = files.map((file) => manifest(`overlays/${file}`));
  return [
    // The pods of Jobs inherit the image pull secret from this service account.
    { ...manifest("base/service-account.yaml"), ...pullSecretsOf(settings) },
    config,
    manifest("base/network-policy-ipv6.yaml"),
    manifest("base/network-policy.yaml"),
    apiPolicy,
    ...meshPolicies(settings),
    manifest("base/service.yaml"),
    manifest("components/api/service.yaml"),
    ...overlay.map((object) =>
      "template" in object["spec"] ? customised(withAgents(object, settings, config), settings) : object,
    ),
  ].map((object) => labelled(marked(object, namespace), settings.patch));
}

function pullSecretsOf({ pullSecret }: Settings): Fields {
  return pullSecret === "" ? {} : { imagePullSecrets: [{ name: pullSecret }] };
}

function configOf(settings: Settings, operator: string): KubeObject {
  const { allowTargets, remoteWriteUrl, intervalMs, histograms, detail, zone, join } = settings;
  const { allowRate, allowVus, allowDurationMs, grafanaUrl } = settings;
  const config = manifest("base/config.yaml");
  config.metadata.annotations = { [SETTINGS]: JSON.stringify(settings) };
  Object.assign(config["data"], {
    ...(allowTargets.length > 0 && { LOADSWARM_ALLOW_TARGET: allowTargets.join(",") }),
    ...(allowRate !== undefined && { LOADSWARM_ALLOW_RATE: String(allowRate) }),
    ...(allowVus !== undefined && { LOADSWARM_ALLOW_VUS: String(allowVus) }),
    ...(allowDurationMs !== undefined && { LOADSWARM_ALLOW_DURATION: formatDuration(allowDurationMs) }),
    LOADSWARM_ALLOW_SCRIPTS: "true",
    LOADSWARM_OPERATORS: operator,
    LOADSWARM_API_TOKEN_FILE: TOKEN_FILE,
    LOADSWARM_API_HOST: API_SERVICE,
    // This variable lets `kubectl exec POD -- loadswarm status` work without --token-file.
    LOADSWARM_TOKEN_FILE: TOKEN_FILE,
    ...(remoteWriteUrl !== "" && { LOADSWARM_REMOTE_WRITE_URL: remoteWriteUrl }),
    ...(intervalMs !== undefined && { LOADSWARM_REMOTE_WRITE_INTERVAL: `${intervalMs}ms` }),
    ...(histograms !== undefined && { LOADSWARM_REMOTE_WRITE_HISTOGRAMS: histograms }),
    ...(detail !== undefined && { LOADSWARM_METRICS_DETAIL: detail }),
    ...(grafanaUrl !== "" && { LOADSWARM_GRAFANA_URL: grafanaUrl }),
    ...Object.fromEntries(
      programsOf(settings).map(({ option, pathInImage }) => [`LOADSWARM_${option.name.toUpperCase()}`, pathInImage]),
    ),
    ...(zone !== "" && { LOADSWARM_ZONE: zone }),
    ...(join.length > 0 && { LOADSWARM_JOIN: join.join(",") }),
  });
  return config;
}

function withAgents(workload: KubeObject, settings: Settings, config: KubeObject): KubeObject {
  const patches = ["pod", "api"].map((component) => manifest(`components/${component}/pod.yaml`)["spec"]);
  const spec = patches.reduce((base, patch) => merged(base, patch), workload["spec"]);
  const { metadata, spec: pod } = spec.template;
  const memory = quantityOf("memory", settings.memoryMiB);
  const resources = {
    requests: { cpu: quantityOf("cpu", settings.millicores), memory },
    limits: { cpu: quantityOf("cpu", cpuLimitOf(settings)), memory },
  };
  Object.assign(pod, pullSecretsOf(settings), placed(pod, settings));
  const sysctls = pod.securityContext.sysctls.filter(({ name }: Fields) => !settings.forbiddenSysctls?.includes(name));
  pod.securityContext.sysctls = sysctls.length > 0 ? sysctls : undefined;
  if (settings.assignsUserIds) pod.securityContext = withoutUserIds(pod.securityContext);
  if (settings.historyClaim !== "") {
    const state = { name: "state", persistentVolumeClaim: { claimName: settings.historyClaim } };
    pod.volumes = pod.volumes.map((volume: Fields) => (volume["name"] === state.name ? state : volume));
  }
  pod.containers[0] = { ...atSite(pod.containers[0], settings), image: imageOf(settings), resources };
  metadata.labels[MANAGED_BY] = "loadswarm";
  metadata.annotations[CHECKSUM] = checksumOf([config["data"], pod]);
  if (workload.kind === "Deployment") spec.replicas = settings.replicas;
  return { ...workload, spec };
}

/** Returns the agents' workload with the user's Secrets and patch. @throws LoadswarmError USAGE */
export function customised(workload: KubeObject, { patch, secrets = [], tolerations }: Settings): KubeObject {
  if (patch === undefined && secrets.length === 0) return workload;
  if (tolerations.length > 0 && patch?.["spec"]?.tolerations !== undefined)
    throw usageError("--patch would replace the tolerations of --toleration", "Give all of them in one place.");
  const { spec } = workload;
  const usual = secrets.length === 0 ? spec.template : merged(spec.template, secretsPatch(secrets));
  const template = structuredClone(patched(usual, patch ?? {}, PART_OF));
  const [{ env, resources }] = template["spec"].containers;
  const workers = env.find(({ name }: Fields) => name === "LOADSWARM_WORKERS")?.valueFrom?.resourceFieldRef;
  // Without a limit, the agent would start a load thread for each core of its node.
  if (workers !== undefined && resources.limits?.cpu === undefined) workers.resource = "requests.cpu";
  template["metadata"].annotations[CHECKSUM] = checksumOf([usual, patch]);
  return { ...workload, spec: { ...spec, template } };
}

function secretsPatch(secrets: readonly string[]): Fields {
  const { template } = manifest("components/secrets/pod.yaml")["spec"];
  const [agent] = template.spec.containers;
  const [{ name, secret }] = template.spec.volumes;
  const sources = secrets.map((each) => ({ secret: { name: each } }));
  agent.env = [{ name: "LOADSWARM_SECRETS_DIR", value: agent.volumeMounts[0].mountPath }];
  template.spec.volumes = [{ name, projected: { defaultMode: secret.defaultMode, sources } }];
  return template;
}
