// Defines the commands that create objects in a Kubernetes cluster.

import { MIN_INTERVAL_MS } from "../../agent/config/push-target.ts";
import { LOAD, MIN_AGENTS, QUEUE, SOURCE } from "../../loader/options/source-options.ts";
import { flag, toggle } from "../../loader/options/spec.ts";
import { PROGRAMS } from "../../tools/flags.ts";
import { CEILINGS } from "./ceiling-options.ts";
import { ALLOW_OBSERVED, BASELINE, KUBE_CONTEXT, OUTPUTS } from "./common-options.ts";

const NAMESPACE = { name: "k8s://NAMESPACE", required: true } as const;
const CONTEXT = { ...KUBE_CONTEXT, help: "context of the kubeconfig (default: the current one)" } as const;

export const MEASURED = flag(
  "measured",
  "string",
  "RUN|FILE",
  "take the cost of an iteration from this run of the test, or from its --json file",
);

/** These options have no defaults here, because an omitted option keeps its value from the previous `up`. */
export const UP = {
  summary: "start a swarm in a Kubernetes namespace, for one test or to stay, or change it",
  positionals: [NAMESPACE, { name: "-- COMMAND", required: false, isRepeated: true }],
  examples: [
    [
      "loadswarm up k8s://my-team --rm --allow-target shop.example.com --max-agents 50 -- k6 run script.js",
      "Run one test on as many agents as it needs.",
    ],
    [
      "loadswarm up k8s://loadswarm --image REGISTRY/IMAGE --agents 20 --allow-target shop.example.com",
      "Start 20 agents.",
    ],
    ["loadswarm up k8s://loadswarm --agents 50", "Change their number, and keep the other settings."],
  ],
  options: [
    toggle("rm", "run the command after -- on a new swarm, remove the swarm, and exit with the command's code"),
    flag("max-agents", "integer", "N", "with --rm, add agents ahead of the load, up to N", { min: 1 }),
    flag("image", "string", "IMAGE", "image of the agents (default: that of this version)"),
    flag("agents", "integer", "N", "run N agents (default: 3)", { min: 1 }),
    toggle("daemonset", "run one agent on each node that has the label loadswarm.io/pool=true"),
    flag("for", "string", "FILE", "run as many agents as plan-capacity computes for this test"),
    MEASURED,
    flag(
      "cpu",
      "string",
      "CORES",
      "cores of each agent; a fraction such as 0.25 or 250m is reserved, and rounded up for the CPU limit if the namespace allows (default: 2, 250m on a laptop, or what fits)",
    ),
    flag(
      "memory",
      "size",
      "SIZE",
      "memory of each agent (default: 1GiB and 128MiB for each core above two, 768MiB on a laptop, or what fits)",
    ),
    flag("patch", "string", "FILE", "apply this strategic merge patch to the agents' pod template; '' removes it"),
    flag("secret", "list", "NAME", "give the agents the keys of this Secret as their secrets; may be repeated"),
    flag("allow-target", "list", "HOST,…", "hosts, addresses and CIDR blocks that may receive load (default: none)"),
    ...CEILINGS.map(({ name, value, help }) => flag(name, "string", value, `${help}; '' removes that`)),
    flag("remote-write-url", "string", "URL", "push metrics to this Prometheus remote write URL; '' turns that off"),
    flag("remote-write-interval", "duration", "TIME", "time between pushes (default: 5s)", { min: MIN_INTERVAL_MS }),
    flag(
      "remote-write-histograms",
      "string",
      "KIND",
      "native, or classic for receivers such as Azure's (default: native)",
    ),
    flag("metrics-detail", "string", "LEVEL", "full, lean or auto, as for agent (default: auto)"),
    flag("grafana-url", "string", "URL", "link each run to this Grafana; '' turns that off"),
    ...PROGRAMS.map(({ imageFlag }) => imageFlag),
    flag("pull-secret", "string", "NAME", "Secret in the namespace that logs in to the registry"),
    flag("toleration", "list", "KEY[=VALUE]:EFFECT", "also run on nodes with this taint; may be repeated"),
    flag(
      "node-selector",
      "list",
      "KEY=VALUE",
      "run only on nodes with this label, in place of loadswarm.io/pool=true; may be repeated",
    ),
    flag(
      "history-claim",
      "string",
      "NAME",
      "keep the history on this ReadWriteMany PersistentVolumeClaim of the namespace",
    ),
    flag("zone", "string", "ZONE", "zone of all agents (default: that of each one's node, from Kubernetes 1.35 on)"),
    flag(
      "mesh",
      "string",
      "MODE",
      "pod or node: other sites dial that address; outbound: agents only dial out (default: closed)",
    ),
    flag("mesh-from", "list", "CIDR,…", "addresses that may connect with --mesh pod or node (default: all)"),
    flag("join", "list", "HOST:PORT,…", "form one swarm with these agents of other sites"),
    flag("keys-from", "string", "CONTEXT", "copy the swarm and operator keys from the same namespace in this context"),
    flag("timeout", "duration", "TIME", "give up after this long without progress", { min: 1000, default: 300_000 }),
    toggle("force", "make a change although it would ruin an active run"),
    toggle("dry-run", "print the objects without their keys, and use no cluster"),
    CONTEXT,
  ],
} as const;

export const DOWN = {
  summary: "remove what up has made in a Kubernetes namespace",
  positionals: [NAMESPACE],
  options: [toggle("force", "stop active runs first, and remove the swarm even if no agent responds"), CONTEXT],
} as const;

/** Options that `job` passes on to the `publish` command that runs inside the Job. */
export const PUBLISHED_BY_JOB = [MIN_AGENTS, QUEUE, ...SOURCE, ...OUTPUTS, ...BASELINE, ALLOW_OBSERVED] as const;

export const JOB = {
  summary: "print a Kubernetes Job or CronJob that publishes a test to the swarm of its namespace",
  positionals: [{ name: "PLAN|SCRIPT|URL", required: true }],
  examples: [
    ["loadswarm job script.js | kubectl create -f -", "Run a k6 script on the swarm in the namespace loadswarm."],
    ["loadswarm job plan.yaml --schedule '0 3 * * *' > nightly.yaml", "Write a CronJob that runs a plan every night."],
  ],
  flagsOnly: LOAD,
  options: [
    flag("to", "string", "k8s://NAMESPACE", "namespace of the swarm and the Job", { default: "k8s://loadswarm" }),
    CONTEXT,
    flag("image", "string", "IMAGE", "image of the Job (default: that of the agents, which kubectl looks up)"),
    flag("name", "string", "NAME", "name of the Job and its ConfigMap (default: that of the test)"),
    flag("schedule", "string", "CRON", "print a CronJob with this schedule, such as '0 3 * * *' or @daily"),
    flag(
      "time-zone",
      "string",
      "ZONE",
      "time zone of the schedule, such as Europe/Berlin (default: the control plane's)",
    ),
    flag("patch", "string", "FILE", "apply this strategic merge patch to the Job's pod template, as up does"),
    flag("env-from", "repeated", "SECRET", "give the test the keys of this Secret as variables; may be repeated"),
    flag("files-from", "string", "SECRET", "mount the test's files that have credentials from this Secret"),
    ...PUBLISHED_BY_JOB,
  ],
} as const;

/** Options of `publish` that exist for running it inside a Kubernetes Job. */
export const FOR_JOBS = [
  toggle(
    "own-run",
    "for Jobs: wait 15 s for an agent, and stop the run on a signal, even if an earlier command with this --key started it",
  ),
  flag(
    "env-prefix",
    "string",
    "PREFIX",
    "for Jobs: pass the variables with this prefix to the test, without the prefix",
  ),
] as const;
