// Builds a ConfigMap with the files of a test, and a Job or CronJob that publishes the test to the swarm's Service.

import { isUtf8 } from "node:buffer";
import { posix } from "node:path";
import { OPERATOR_SECRET } from "../../client/kubernetes/operator-key.ts";
import { EXIT } from "../../common/errors.ts";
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
  /** These are the user's arguments for `publish`. */
  readonly args: readonly string[];
  readonly files: JobFiles;
  /** Two Jobs have the same test if they share one of these hashes, which the annotation `TEST_HASHES` lists. */
  readonly hashes: readonly string[];
}

export const TEST_HASHES = "loadswarm.io/test";
const TEST = "/test";
const OPERATOR = "/etc/loadswarm/operator";
/** Each variable from a Secret is set a second time with this prefix, which tells `publish` to pass it to the test. */
const ENV_PREFIX = "TEST_VARIABLE_";
/** The exit code of a process that was killed with SIGKILL. */
const KILLED = 137;
/** A CronJob skips a run that cannot start within this time. Otherwise the load could start hours late. */
const STARTING_DEADLINE_SECONDS = 120;

export function jobObjects(job: Job): KubeObject[] {
  const { name, namespace, schedule, timeZone, files } = job;
  const metadata = { name, namespace, labels: JOB_LABELS, annotations: { [TEST_HASHES]: job.hashes.join() } };
  const entries = [...files.contents].map(([path, content], i) => ({ path, content, key: keyOf(path, i) }));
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
    [CHECKSUM]: checksumOf(configMap),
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
    template: { metadata: { labels: JOB_LABELS, annotations }, spec: podOf(job, entries) },
  };
  const cronSpec = {
    schedule,
    ...(timeZone !== null && { timeZone }),
    concurrencyPolicy: "Forbid",
    startingDeadlineSeconds: STARTING_DEADLINE_SECONDS,
    jobTemplate: { metadata: { labels: JOB_LABELS }, spec },
  };
  const workload = schedule === null ? { kind: "Job", metadata, spec } : { kind: "CronJob", metadata, spec: cronSpec };
  return [...(entries.length > 0 ? [configMap] : []), { apiVersion: "batch/v1", ...workload }];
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

function podOf(
  { name, image, userIds, secrets, args, files, schedule }: Job,
  entries: readonly { path: string; key: string }[],
): Fields {
  const agents = manifest("components/pod/pod.yaml")["spec"].template.spec;
  const { sysctls: _ofAgents, ...securityContext } = agents.securityContext;
  const workingDir = posix.join(TEST, files.cwd);
  const container = {
    name: "publish",
    image,
    // Override the image's entry point, which works only in the image's default working directory.
    command: ["loadswarm"],
    args: [
      "publish",
      // Escape `$`, or Kubernetes would expand $(NAME) in the user's arguments.
      ...args.map((arg) => arg.replaceAll(/\$(?=[$(])/g, "$$$$")),
      `--to=http://${API_SERVICE}:7480`,
      `--token-file=${OPERATOR}/token`,
      `--operator-key=${OPERATOR}/operator.key`,
      "--key=$(JOB_UID)",
      "--own-run",
      ...(secrets.length > 0 ? [`--env-prefix=${ENV_PREFIX}`] : []),
    ],
    workingDir,
    env: [
      fromLabel("JOB_UID", "controller-uid"),
      ...(schedule === null ? [] : ["LOADSWARM_USER", "LOADSWARM_CRON_JOB"].map((each) => fromLabel(each, "job-name"))),
    ],
    ...(secrets.length > 0 && {
      envFrom: secrets.flatMap((secret) => [
        { secretRef: { name: secret } },
        { secretRef: { name: secret }, prefix: ENV_PREFIX },
      ]),
    }),
    resources: { requests: { cpu: "100m", memory: "256Mi" }, limits: { cpu: "1", memory: "1Gi" } },
    securityContext: agents.containers[0].securityContext,
    volumeMounts: [
      { name: "operator", mountPath: OPERATOR, readOnly: true },
      { name: "tmp", mountPath: "/tmp" },
      // A script's handleSummary() may write here.
      { name: "work", mountPath: workingDir },
      // Mount each file separately. Mounting the whole ConfigMap would create symbolic links into one folder.
      ...entries.map(({ path, key }) => ({
        name: "test",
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
    ],
  };
}
