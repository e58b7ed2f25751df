// `loadswarm job` prints a Kubernetes Job or CronJob that publishes a test to the swarm of its namespace.

import { resolve } from "node:path";
import { commandText } from "../../client/command-text.ts";
import { loadswarmText, placeText } from "../../client/kubernetes/failures.ts";
import { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { AGENT_SELECTOR } from "../../client/kubernetes/pods.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { Installed } from "../../engine/programs/program.ts";
import { timeZoneOf, UTC } from "../../engine/programs/time-zone.ts";
import type { Loaded } from "../../loader/load.ts";
import { givenVariables } from "../../loader/options/checks.ts";
import { includedVariables, picked, systemVariables } from "../../loader/options/environment.ts";
import type { OptionSpec } from "../../loader/options/spec.ts";
import { FOREVER, isForever } from "../../plan/syntax/forever.ts";
import { PROGRAMS, programsIn } from "../../tools/flags.ts";
import { PUBLISHED_BY_JOB } from "../args/cluster-options.ts";
import { certainInSetting } from "../cluster/certain-credentials.ts";
import { checkNoCredentials, filesCommand, filesWithCredentials, secretKeyOf } from "../cluster/job-credentials.ts";
import { checkCopy, filesOf, portable } from "../cluster/job-files.ts";
import { withInstalledFiles } from "../cluster/job-installed.ts";
import { type Job, jobObjects, TEST_HASHES } from "../cluster/job-objects.ts";
import { checkImage, checkObjectName, namespaceOf } from "../cluster/names.ts";
import { list } from "../cluster/namespace.ts";
import { API_SERVICE, checksumOf, type KubeObject, USER_IDS, yamlOf } from "../cluster/objects.ts";
import { readPatch } from "../cluster/pod-patch.ts";
import { readPolicies } from "../cluster/resource-policies.ts";
import { checkSchedule, checkTimeZone } from "../cluster/schedule.ts";
import { originsInText } from "../cluster/written-origins.ts";
import { baselineFiles } from "../follow/baselines.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { checkOutputs, REPORT_FLAGS } from "../output/outputs.ts";
import { listInstalled } from "../publish/plan-additions.ts";
import { loadSource } from "../source/load-source.ts";
import { warn } from "../warnings.ts";

type Values = Invocation<"job">["values"];

/** A Job's name is limited to 63 characters, and a CronJob names its Jobs by adding 11 to its own name. */
const MAX_NAME_LENGTH = 52;
/** `kubectl apply` without --server-side copies an object into an annotation of at most this size. */
const MAX_ANNOTATION_BYTES = 256 * 1024;
/** The only variables kept while checking the test. A Job does not inherit the environment of the user's shell. */
const OF_THIS_MACHINE = /^(PATH|PATHEXT|HOME|USERPROFILE|SYSTEMROOT|LANG|TMPDIR|TEMP|(HTTPS?|NO)_PROXY)$/i;
const FIND_PROGRAMS = new Set<string>(PROGRAMS.flatMap(({ variables }) => variables));
/** Matches the names of the swarm's ConfigMaps, which a Job's ConfigMap must not overwrite. */
const OF_THE_SWARM = /^loadswarm(-plan)?$/;
const PATH_OPTIONS = new Set(["FILE", "GLOB", "RUN|FILE"]);

export async function command({ values: given, positionals, io }: Invocation<"job">): Promise<number> {
  const namespace = namespaceOf(given.to);
  checkFlags(positionals[0]!, given, io);
  const [source, values] = [portable(positionals[0]!), withPortablePaths(given)];
  const patch = values.patch ? readPatch(values.patch) : undefined;
  let opened: Promise<Kubectl> | undefined;
  const kubectl = () => (opened ??= Kubectl.open(namespace, values["kube-context"], io));
  const variables = await variablesOf(values["env-from"], kubectl, io);
  const included = includedOf(values, variables, io);
  const ofMachine =
    variables === null
      ? io.env
      : Object.fromEntries(
          Object.entries(io.env).filter(([name]) => OF_THIS_MACHINE.test(name) || FIND_PROGRAMS.has(name)),
        );
  const env = { ...ofMachine, ...included.all };
  const options = { ...values, env: [...(variables ?? []), ...values.env] };
  const loaded = await loadSource(source, options, { ...io, env });
  const files = filesOf(source, { ...loaded, files: [...loaded.files, ...(await baselineFiles(values))] }, io.env);
  await checkCopy(source, options, env, files);
  const name = values.name ?? nameOf(loaded.plan.name);
  // A script names no target, so the URLs in its text stand for one.
  const named = [...loaded.plan.targets, ...(loaded.origins ?? [])];
  const targets = named.length > 0 ? named : originsInText(loaded).sort();
  const hidden = filesWithCredentials(files.contents, loaded);
  const shown = [...files.contents].flatMap(([path, content]) => (hidden.includes(path) ? [] : [content]));
  // An edited file keeps its path, and another checkout has the same content. A hash would let people guess a password.
  const hashes = [resolve(source), shown.join() || source].map((mark) => checksumOf([targets, mark]).slice(0, 16));
  const agents =
    values.image === null ? await likeAgents(kubectl) : { image: values.image, userIds: null, policies: [] };
  const ofAgents = values.image === null ? await installedOnAgents(loaded, values, io) : null;
  const installed = await withInstalledFiles(files, loaded, ofAgents, (text) => warn(text, io));
  const zone = timeZoneOf(io.env);
  const job: Job = {
    name,
    hashes,
    namespace,
    ...agents,
    warn: (text) => warn(text, io),
    patch,
    schedule: values.schedule,
    timeZone: values["time-zone"],
    secrets: values["env-from"],
    filesSecret:
      hidden.length === 0 || values["files-from"] === null
        ? null
        : { name: values["files-from"], keys: new Map(hidden.map((path) => [path, secretKeyOf(path)])) },
    variables: { ...(loaded.hasCode && zone !== UTC && { TZ: zone }), ...included.ofShell, ...installed.variables },
    args: [source.replace(/^-/, "./-"), ...argumentsOf(values), ...installed.args],
    files: installed.files,
  };
  checkNoCredentials(job, hidden);
  const objects = jobObjects(job);
  if (values.name === null && values.image === null) await checkNameIsFree(await kubectl(), name, hashes);
  warnAbout(job, objects, io);
  io.stdout.write(yamlOf(objects));
  return EXIT.pass;
}

function warnAbout(job: Job, objects: readonly KubeObject[], io: Io): void {
  const { schedule, timeZone, filesSecret } = job;
  if (filesSecret !== null) {
    const update = filesCommand(job, filesSecret.name, [...filesSecret.keys.keys()]);
    warn(`the Job reads the files in the Secret, so update that whenever they change: ${update}`, io);
  }
  if (JSON.stringify(objects[0]).length > MAX_ANNOTATION_BYTES)
    warn(
      "the files are too large for plain `kubectl apply`; use `kubectl create` or `kubectl apply --server-side`",
      io,
    );
  if (schedule !== null && timeZone === null && !schedule.startsWith("@every"))
    warn("without --time-zone, the schedule is in the time zone of the control plane, which is usually UTC", io);
}

/** Returns null if the test runs in no other program, or if the agents cannot be asked. */
async function installedOnAgents({ plan, withInstalled }: Loaded, values: Values, io: Io): Promise<Installed | null> {
  if (withInstalled === undefined) return null;
  try {
    const client = clientOf({ to: [values.to], "token-file": null, "kube-context": values["kube-context"] }, io);
    return await listInstalled(client, plan);
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    warn(
      `the agents did not say what they have installed, so their image is taken for a stock one: ${error.message}`,
      io,
    );
    return null;
  }
}

/** Refuses a default name that another test has, because `kubectl replace` would stop that test and take its place. */
async function checkNameIsFree(kubectl: Kubectl, name: string, hashes: readonly string[]): Promise<void> {
  const isOfOther = ({ metadata }: KubeObject): boolean =>
    metadata.name === name && hashes.every((hash) => metadata.annotations?.[TEST_HASHES]?.includes(hash) === false);
  // A user who may not list Jobs only prints them for somebody else.
  const other = (await list(kubectl, ["jobs.batch", "cronjobs.batch"]).catch(() => [])).find(isOfOther);
  if (other === undefined) return;
  const hint = `Give yours another name with --name, or replace that one with --name ${name}.`;
  throw usageError(`the ${other.kind} ${name} in ${placeText(kubectl.place)} has another test or target`, hint);
}

function checkFlags(source: string, values: Values, io: Io): void {
  if (source === "-") throw usageError("a Job cannot read its test from stdin", "Give a file.");
  if (values["observe-token-file"] !== null)
    throw usageError("a Job cannot read the file of --observe-token-file", "Leave it out, or use `loadswarm publish`.");
  if (values.schedule !== null) checkSchedule(values.schedule);
  if (values["time-zone"] !== null) {
    checkTimeZone(values["time-zone"]);
    if (values.schedule === null)
      throw usageError("--time-zone needs --schedule", "Leave it out for a Job that runs at once.");
  }
  if (values.name !== null) checkObjectName("--name", values.name, MAX_NAME_LENGTH);
  if (OF_THE_SWARM.test(values.name ?? ""))
    throw usageError(`--name ${values.name} is taken by the agents' ConfigMap`, "Choose another.");
  if (values.image !== null) checkImage(values.image);
  for (const secret of values["env-from"]) checkObjectName("--env-from", secret);
  if (values["files-from"] !== null) checkObjectName("--files-from", values["files-from"]);
  const outputs = REPORT_FLAGS.filter((name) => (values[name] ?? "-") !== "-");
  const [lost] = [...outputs, ...values.out.filter((each) => /^(json|csv)=(?!-$)/.test(each)).map(() => "out")];
  if (lost !== undefined) {
    const report = commandText("report", { to: values.to, context: values["kube-context"] }, "--html FILE");
    const hint = `Give - for the Job's log, or write the file afterwards: ${report}`;
    throw usageError(`the file of --${lost} would vanish with the Job's pod`, hint);
  }
  checkOutputs(values, [], io);
}

function withPortablePaths(values: Values): Values {
  const paths = PUBLISHED_BY_JOB.filter((spec: OptionSpec) => PATH_OPTIONS.has(spec.value ?? "")).map(({ name }) => {
    const value: unknown = values[name];
    return [name, Array.isArray(value) ? value.map(portable) : typeof value === "string" ? portable(value) : value];
  });
  return { ...values, ...Object.fromEntries(paths) };
}

/** Returns the variables of --include-env. The Job must carry those that the Secrets of --env-from lack. */
function includedOf({ "include-env": names }: Values, ofSecrets: readonly string[] | null, io: Io) {
  const secret = givenVariables(ofSecrets?.filter((entry) => names.includes(entry.split("=")[0]!)) ?? []);
  const known = { ...systemVariables(io.env), ...secret };
  const all = picked(known, includedVariables({ "include-env": names }, known));
  // A Secret that cannot be read may hold any of them, and its values must not be printed.
  const shown = ofSecrets === null ? [] : names.filter((name) => !Object.hasOwn(secret, name));
  for (const name of shown) {
    if (name === "PATH" || FIND_PROGRAMS.has(name))
      throw usageError(`a Job needs the ${name} of its image`, `Leave out --include-env ${name}.`);
    // `checkNoCredentials` refuses a value that is recognised as a credential.
    if (certainInSetting(name, all[name] ?? "").length === 0)
      warn(`the Job shows the value of ${name}; if that is secret, use --env-from SECRET`, io);
  }
  return { all, ofShell: picked(all, shown) };
}

/** Turns non-default options back into flags. Program paths such as --python are omitted, as the image sets them. */
function argumentsOf(values: Values): string[] {
  return PUBLISHED_BY_JOB.filter(({ name }) => !(name in programsIn({}))).flatMap(({ name, type, default: usual }) => {
    const value: unknown = values[name];
    if (JSON.stringify(value) === JSON.stringify(usual)) return [];
    if (type === "duration") return [`--${name}=${isForever(value as number) ? FOREVER : `${value}ms`}`];
    return [value].flat().map((each) => (each === true ? `--${name}` : `--${name}=${each}`));
  });
}

function nameOf(planName: string): string {
  const words = planName
    .toLowerCase()
    .slice(0, MAX_NAME_LENGTH)
    .match(/[a-z\d]+/g);
  const name = words?.join("-") ?? "test";
  return OF_THE_SWARM.test(name) ? `${name}-test` : name;
}

/** Reads the Secrets' variables, which loading the test may need. Never prints them. Returns null if reading fails. */
async function variablesOf(
  secrets: readonly string[],
  kubectl: () => Promise<Kubectl>,
  io: Io,
): Promise<string[] | null> {
  const variables: string[] = [];
  for (const secret of secrets) {
    try {
      const { data = {} } = await (await kubectl()).get<KubeObject>("secret", secret);
      for (const [name, value] of Object.entries<string>(data))
        variables.push(`${name}=${Buffer.from(value, "base64")}`);
    } catch (error) {
      if (!(error instanceof LoadswarmError)) throw error;
      warn(
        `the Secret ${secret} cannot be read from here, so the test is checked with the variables of this shell`,
        io,
      );
      return null;
    }
  }
  return variables;
}

/** Returns the image and user ids of the running agents, which OpenShift assigns, and the namespace's policies. */
async function likeAgents(open: () => Promise<Kubectl>): Promise<Pick<Job, "image" | "userIds" | "policies">> {
  const kubectl = await open().catch((error: LoadswarmError) => {
    throw new LoadswarmError(error.code, error.message, "With --image IMAGE, job needs no cluster.", error);
  });
  const pods = await list(kubectl, ["pods"], `--selector=${AGENT_SELECTOR}`);
  const newest = pods.sort((a, b) =>
    String(b.metadata["creationTimestamp"]).localeCompare(a.metadata["creationTimestamp"]),
  )[0];
  const { image, ports } = newest?.["spec"].containers.find(({ name }: KubeObject) => name === "agent") ?? {};
  const ids = Object.entries(newest?.["spec"].securityContext ?? {}).filter(([name]) => USER_IDS.includes(name));
  if (ports?.some(({ name }: KubeObject) => name === "api"))
    return { image, userIds: Object.fromEntries(ids), policies: await readPolicies(kubectl) };
  const problem = newest === undefined ? "has no agents" : `has agents without the Service ${API_SERVICE}`;
  const hint =
    newest === undefined
      ? `Start them: ${loadswarmText(kubectl.place, "up")}`
      : "The chart makes it with its value api.enabled. “Jobs” in docs/kubernetes.md has the commands.";
  throw usageError(`${placeText(kubectl.place)} ${problem}`, hint);
}
