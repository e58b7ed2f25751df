// Builds a ConfigMap with the files of a test, and a Job or CronJob that publishes the test to the swarm's Service.

import { isUtf8 } from "node:buffer";
import { posix } from "node:path";
import { OPERATOR_SECRET } from "../../client/kubernetes/operator-key.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import { JOB_SWARM } from "../follow/swarm-source.ts";
import type { JobFiles } from "./job-files.ts";
import {
  API_SERVICE,
  CHECKSUM,
  checksumOf,
  type Fields,
  JOB_LABELS,
  type KubeObject,
  manifest,
  NOT_EVICTED,
  withoutUserIds,
} from "./objects.ts";
import { agentIn, labelsIn, patched } from "./pod-patch.ts";
import { fitted, quantityOf, type Resource } from "./resource-policies.ts";

export interface Job {
  readonly name: string;
  readonly namespace: string;
  readonly image: string;
  /** The user and group ids of the agents' pods, or null to use the ids in the manifests. */
  readonly userIds: Fields | null;
  readonly schedule: string | null;
  /** Null means the time zone of the Kubernetes control plane. */
  readonly timeZone: string | null;
  readonly secrets: readonly string[];
  /** The files with credentials are mounted from this Secret, and are not in the ConfigMap. */
  readonly filesSecret: { readonly name: string; readonly keys: ReadonlyMap<string, string> } | null;
  /** These variables come from the user's shell. */
  readonly variables?: Readonly<Record<string, string>>;
  /** These are the user's arguments for `publish`. */
  readonly args: readonly string[];
  readonly files: JobFiles;
  readonly patch: Fields | undefined;
  /** The LimitRanges and quotas of the namespace. */
  readonly policies: readonly KubeObject[];
  readonly warn: (text: string) => void;
  /** Two Jobs have the same test if they share one of these hashes, which the annotation `TEST_HASHES` lists. */
  readonly hashes: readonly string[];
}

export const TEST_HASHES = "loadswarm.io/test";
const TEST = "/test";
const EXTRAS = "/etc/loadswarm/job";
const OPERATOR = "/etc/loadswarm/operator";
/** Each variable from a Secret is set a second time with this prefix, which tells `publish` to pass it to the test. */
const ENV_PREFIX = "TEST_VARIABLE_";
/** The exit code of a process that was killed with SIGKILL. */
const KILLED = 137;
/** A CronJob skips a run that cannot start within this time. Otherwise the load could start hours late. */
const STARTING_DEADLINE_SECONDS = 120;

export function jobObjects(job: Job): KubeObject[] {
  const { name, namespace, schedule, timeZone, files } = job;
  const labels = { ...JOB_LABELS, ...labelsIn(job.patch) };
  const metadata = { name, namespace, labels, annotations: { [TEST_HASHES]: job.hashes.join() } };
  const shown = [...files.contents].filter(([path]) => !job.filesSecret?.keys.has(path));
  const ofTest = shown.map(([path, content], i) => ({
    path: posix.join(TEST, path),
    content,
    key: keyOf(path, i),
  }));
  const extras = files.extras.map(({ name: key, text }) => ({
    path: `${EXTRAS}/${key}`,
    content: Buffer.from(text),
    key,
  }));
  const entries = [...ofTest, ...extras];
  const valuesOf = (encoding: "utf8" | "base64") =>
    entries
      .filter(({ content }) => isPlainText(content) === (encoding === "utf8"))
      .map(({ key, content }) => [key, content.toString(encoding)]);
  const [data, binaryData] = [valuesOf("utf8"), valuesOf("base64")];
  const configMap = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata,
    ...(data.length > 0 && { data: Object.fromEntries(data) }),
    ...(binaryData.length > 0 && { binaryData: Object.fromEntries(binaryData) }),
  };
  const annotations = {
    // A Job is immutable, so this checksum makes `kubectl apply` fail on changed files instead of ignoring them.
    [CHECKSUM]: checksumOf([metadata, ofTest.map(({ key, content }) => [key, content.toString("base64")])]),
    ...NOT_EVICTED,
  };
  const spec = {
    // Retry only if the pod was killed or reached no agent. The new pod has the same --key, so it follows the same run.
    backoffLimit: 3,
    podFailurePolicy: {
      rules: [
        {
          action: "FailJob",
          onExitCodes: { containerName: "publish", operator: "NotIn", values: [EXIT.unreachable, KILLED] },
        },
      ],
    },
    template: withPatch({ metadata: { labels: JOB_LABELS, annotations }, spec: podOf(job, entries) }, job.patch),
  };
  const cronSpec = {
    schedule,
    ...(timeZone !== null && { timeZone }),
    concurrencyPolicy: "Forbid",
    startingDeadlineSeconds: STARTING_DEADLINE_SECONDS,
    jobTemplate: { metadata: { labels }, spec },
  };
  const workload = schedule === null ? { kind: "Job", metadata, spec } : { kind: "CronJob", metadata, spec: cronSpec };
  return [...(entries.length > 0 ? [configMap] : []), { apiVersion: "batch/v1", ...workload }];
}

/** One patch serves `up` and `job`, so what it says of the container `agent` holds for the Job's, apart from probes. */
function withPatch(template: Fields, given: Fields | undefined): Fields {
  if (given === undefined) return template;
  const patch = structuredClone(given);
  const noProbes = { startupProbe: null, livenessProbe: null, readinessProbe: null };
  Object.assign(agentIn(patch) ?? {}, { name: "publish", ...noProbes });
  return patched(template, patch);
}

function resourcesOf({ policies, patch, warn }: Job): Fields {
  const ranges = policies.filter(({ kind }) => kind === "LimitRange");
  const fit = (resource: Resource, request: number, limit: number): string[] => {
    const demand = { request, limit, minRequest: request, maxRequest: Infinity, pods: 1, patch };
    const inRanges = fitted(resource, demand, ranges);
    if ("refusedBy" in inRanges) {
      const message = `the namespace does not allow the Job's ${resource}: ${inRanges.refusedBy.text}`;
      throw usageError(message, "Set an allowed amount with --patch, or run the test with `loadswarm publish`.");
    }
    // A full quota refuses nothing here, because it may have room by the time that the Job runs.
    const now = fitted(resource, demand, policies);
    if ("refusedBy" in now) warn(`the Job gets no pod until there is room for its ${resource}: ${now.refusedBy.text}`);
    const result = "refusedBy" in now ? inRanges : now;
    return [quantityOf(resource, result.request), quantityOf(resource, result.limit)];
  };
  const [cpu, maxCpu] = fit("cpu", 100, 1000);
  const [memory, maxMemory] = fit("memory", 256, 1024);
  return { requests: { cpu, memory }, limits: { cpu: maxCpu, memory: maxMemory } };
}

/** Builds a valid ConfigMap key from a path. The index keeps the keys of files with similar names unique. */
function keyOf(path: string, index: number): string {
  return `${index + 1}-${posix
    .basename(path)
    .replace(/[^\w.-]/g, "_")
    .slice(-200)}`;
}

/** Returns false if the file needs base64, because YAML parsers differ on control characters, line ends and indents. */
function isPlainText(content: Buffer): boolean {
  return isUtf8(content) && !/^\s|[^\P{C}\n\t]|[\u2028\u2029]/u.test(content.toString());
}

function fromLabel(name: string, label: string): Fields {
  return { name, valueFrom: { fieldRef: { fieldPath: `metadata.labels['batch.kubernetes.io/${label}']` } } };
}

/** Escapes `$`, or Kubernetes would expand $(NAME) in the user's text. */
const unexpanded = (text: string): string => text.replaceAll(/\$(?=[$(])/g, "$$$$");

function variablesOf({ namespace, schedule, files, variables: ofShell = {} }: Job): Fields[] {
  return [
    ...Object.entries(ofShell).map(([name, value]) => ({ name, value: unexpanded(value) })),
    fromLabel("JOB_UID", "controller-uid"),
    ...(schedule === null ? [] : ["LOADSWARM_USER", "LOADSWARM_CRON_JOB"].map((each) => fromLabel(each, "job-name"))),
    { name: JOB_SWARM, value: `k8s://${namespace}` },
    ...files.extras.flatMap(({ name, variables }) =>
      variables.map((each) => ({ name: each, value: `${EXTRAS}/${name}` })),
    ),
  ];
}

/** With `items`, a Secret that lacks a file keeps the pod from starting. Otherwise the test would find a folder there. */
function secretVolumeOf({ name, keys }: NonNullable<Job["filesSecret"]>): Fields {
  return { secretName: name, defaultMode: 0o440, items: Array.from(keys.values(), (key) => ({ key, path: key })) };
}

function podOf(job: Job, entries: readonly { path: string; key: string }[]): Fields {
  const { name, image, userIds, secrets, args, files, filesSecret } = job;
  const agents = manifest("components/pod/pod.yaml")["spec"].template.spec;
  const { sysctls: _ofAgents, ...securityContext } = agents.securityContext;
  const workingDir = posix.join(TEST, files.cwd);
  const container = {
    name: "publish",
    image,
    args: [
      "publish",
      ...args.map(unexpanded),
      `--to=http://${API_SERVICE}:7480`,
      `--token-file=${OPERATOR}/token`,
      `--operator-key=${OPERATOR}/operator.key`,
      "--key=$(JOB_UID)",
      "--own-run",
      ...(secrets.length > 0 ? [`--env-prefix=${ENV_PREFIX}`] : []),
    ],
    workingDir,
    env: variablesOf(job),
    ...(secrets.length > 0 && {
      envFrom: secrets.flatMap((secret) => [
        { secretRef: { name: secret } },
        { secretRef: { name: secret }, prefix: ENV_PREFIX },
      ]),
    }),
    resources: resourcesOf(job),
    securityContext: agents.containers[0].securityContext,
    volumeMounts: [
      { name: "operator", mountPath: OPERATOR, readOnly: true },
      { name: "tmp", mountPath: "/tmp" },
      // A script's handleSummary() may write here.
      { name: "work", mountPath: workingDir },
      // Mount each file separately. Mounting the whole ConfigMap would create symbolic links into one folder.
      ...entries.map(({ path, key }) => ({
        name: "test",
        mountPath: path,
        subPath: key,
        readOnly: true,
      })),
      ...Array.from(filesSecret?.keys ?? [], ([path, key]) => ({
        name: "credentials",
        mountPath: posix.join(TEST, path),
        subPath: key,
        readOnly: true,
      })),
    ],
  };
  return {
    restartPolicy: "Never",
    serviceAccountName: agents.serviceAccountName,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    // Keep the command from running as PID 1. PID 1 would ignore a SIGTERM that arrives while the test is loading, so a
    // deleted Job would still start its run.
    shareProcessNamespace: true,
    securityContext: userIds === null ? securityContext : { ...withoutUserIds(securityContext), ...userIds },
    containers: [container],
    volumes: [
      { name: "operator", secret: { secretName: OPERATOR_SECRET, defaultMode: 0o440 } },
      { name: "tmp", emptyDir: {} },
      { name: "work", emptyDir: {} },
      ...(entries.length > 0 ? [{ name: "test", configMap: { name } }] : []),
      ...(filesSecret ? [{ name: "credentials", secret: secretVolumeOf(filesSecret) }] : []),
    ],
  };
}
