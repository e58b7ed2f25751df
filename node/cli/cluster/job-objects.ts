// Makes a ConfigMap with the files of a test, and a Job or CronJob that publishes them to the swarm's Service.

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
  withoutUserIds,
} from "./objects.ts";

export interface Job {
  readonly name: string;
  readonly namespace: string;
  readonly image: string;
  /** These are the user and group ids of the agents' pods, or null for those of the manifests. */
  readonly userIds: Fields | null;
  readonly schedule: string | null;
  /** Without one, the schedule is in the time zone of the control plane. */
  readonly timeZone: string | null;
  readonly secrets: readonly string[];
  /** These are the user's arguments for `publish`. */
  readonly args: readonly string[];
  readonly files: JobFiles;
}

const TEST = "/test";
const OPERATOR = "/etc/loadswarm/operator";
/** The pod gets each variable of a Secret a second time under this prefix, by which `publish` tells it from its own. */
const ENV_PREFIX = "TEST_VARIABLE_";
/** A process that was killed exits with this code. */
const KILLED = 137;
/** A run that cannot start within this time is skipped. Without a limit, it would send its load at any later hour. */
const STARTING_DEADLINE_SECONDS = 120;

export function jobObjects(job: Job): KubeObject[] {
  const { name, namespace, schedule, timeZone, files } = job;
  const metadata = { name, namespace, labels: JOB_LABELS };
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
    // A Job cannot be changed, so other files must not pass for the same Job.
    [CHECKSUM]: checksumOf(configMap),
    // An eviction would stop the run.
    "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
    "karpenter.sh/do-not-disrupt": "true",
  };
  const spec = {
    // Only a pod that was killed or reached no agent is replaced. The new one has the same key, and follows the same run.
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

/** A key has no slashes and few other characters. Its number keeps it apart from that of a similar path. */
function keyOf(path: string, index: number): string {
  return `${index + 1}-${posix
    .basename(path)
    .replace(/[^\w.-]/g, "_")
    .slice(-200)}`;
}

/** YAML parsers differ on control characters, other line ends and leading space, so such files travel in base64. */
function isPlainText(content: Buffer): boolean {
  return isUtf8(content) && !/^\s|[^\P{C}\n\t]|[\u2028\u2029]/u.test(content.toString());
}

function podOf(
  { name, image, userIds, secrets, args, files }: Job,
  entries: readonly { path: string; key: string }[],
): Fields {
  const agents = manifest("components/pod/pod.yaml")["spec"].template.spec;
  const { sysctls: _ofAgents, ...securityContext } = agents.securityContext;
  const workingDir = posix.join(TEST, files.cwd);
  const container = {
    name: "publish",
    image,
    // The image's entry point works only in the image's own working directory.
    command: ["loadswarm"],
    args: [
      "publish",
      // Kubernetes would replace $(NAME) in the user's text.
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
      {
        name: "JOB_UID",
        valueFrom: { fieldRef: { fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']" } },
      },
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
      // A whole ConfigMap would be mounted as symbolic links into one folder.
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
    // As process 1, the command would ignore a SIGTERM while it loads the test, and then start the run of a deleted Job.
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
