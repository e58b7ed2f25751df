// Starts, enlarges and removes the swarm of one test. If the command dies, the deadline of its Job removes it.

import { setTimeout as sleep } from "node:timers/promises";
import { fetchRuns } from "../../client/client.ts";
import { commandText } from "../../client/command-text.ts";
import { type Directory, NoAgentsError } from "../../client/endpoint.ts";
import { FailoverClient } from "../../client/failover.ts";
import { kubectlText, placeText } from "../../client/kubernetes/failures.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { podDirectory } from "../../client/kubernetes/pod-directory.ts";
import { newTestSwarmName } from "../../client/kubernetes/pods.ts";
import { jobDeletion } from "../../client/kubernetes/test-job.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { shellWord } from "../../common/shell-word.ts";
import type { Summary } from "../../core/summary-type.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import { isForever } from "../../plan/syntax/forever.ts";
import type { Plan } from "../../plan/types.ts";
import { shortfallsOf } from "../../summary/judging/missing-load.ts";
import { hasEnded } from "../../summary/state.ts";
import { agentsWanted } from "../capacity/growth.ts";
import { saveLogs } from "./agent-logs.ts";
import { checkPatched, list, remove, RESOURCES, send, untilGone } from "./namespace.ts";
import type { KubeObject } from "./objects.ts";
import { POLICY_HINT } from "./pod-patch.ts";
import { shortageOf, untilOneSwarm } from "./rollout.ts";
import { described, type Settings, threadLines } from "./settings.ts";
import { fitSysctls } from "./sysctls.ts";
import { DEADLINE_MARGIN_SECONDS, NAME_LABEL, testObjects } from "./test-objects.ts";

export const TEST_RESOURCES = ["jobs.batch", ...RESOURCES.filter((resource) => resource !== "daemonsets.apps")];
/** The Job's deadline is moved once it is off by this much. */
const RENEW_SECONDS = 60;
/** The size is decided at this interval. A shorter one would add agents one by one, each with a change of the view. */
const DECIDE_MS = 5000;
/** This many decisions in a row must want an agent, because a new agent costs more CPU for some seconds. */
const MIN_DECISIONS = 3;
/** Agents are added this long before their load, plus twice the time that the first ones took to start. */
export const MIN_LEAD_MS = 30_000;

export class TestSwarm {
  readonly name = newTestSwarmName();
  readonly #kubectl: Kubectl;
  readonly #io: Io;
  readonly #ending = new AbortController();
  readonly #said = new Set<string>();
  readonly #say = (text: string): void => void this.#io.stderr.write(printableLines(`${text}\n`));
  #note = this.#say;
  /** This is null until the agents are one swarm. */
  #directory: Directory | null = null;
  #creation: Promise<void> | null = null;
  #hasJob = false;
  #createdAtMs = 0;
  #deadlineSeconds = DEADLINE_MARGIN_SECONDS;
  #runEndsAtMs = 0;
  #agents = 0;
  #decisions: number[] = Array(MIN_DECISIONS).fill(0);
  #leadMs = MIN_LEAD_MS;
  #summary: Summary | null = null;

  constructor(kubectl: Kubectl, io: Io) {
    this.#kubectl = kubectl;
    this.#io = io;
  }

  get address(): string {
    return `k8s://${this.#kubectl.place.namespace}/${this.name}`;
  }

  get isFollowed(): boolean {
    return this.#summary !== null;
  }

  /** Resolves when the agents are one swarm. `plan` is null unless the command makes exactly one run. */
  async start(settings: Settings, plan: Plan | null, maxAgents: number | null, timeoutMs: number): Promise<Directory> {
    const kubectl = this.#kubectl;
    const { signal } = this.#ending;
    const objects = testObjects(kubectl.place.namespace, this.name, await fitSysctls(kubectl, settings, this.#note));
    if (settings.patch !== undefined) await checkPatched(kubectl, objects);
    signal.throwIfAborted();
    this.#note(`starting ${described(settings)} as ${this.name} in ${placeText(kubectl.place)}`);
    for (const line of threadLines(settings)) this.#note(line);
    await (this.#creation = this.#create(objects));
    void this.#every(DECIDE_MS, () => this.#renew());
    this.#agents = settings.replicas;
    const directory = await podDirectory(this.address, kubectl.place.context, null, this.#io);
    const client = new FailoverClient(async () => directory);
    const waiting = { kubectl, client, site: settings, timeoutMs, say: this.#note, signal, job: this.name };
    for (const line of (await untilOneSwarm(waiting)).missing) this.#note(`warning: an agent is missing: ${line}`);
    this.#leadMs += 2 * (Date.now() - this.#createdAtMs);
    if (plan !== null && !isForever(maxDurationMs(plan))) this.#runEndsAtMs = Date.now() + maxDurationMs(plan);
    await this.#renew();
    if (plan !== null && maxAgents !== null) void this.#every(DECIDE_MS, () => this.#grow(plan, settings, maxAgents));
    this.#directory = directory;
    return directory;
  }

  update(summary: Summary, note: (text: string) => void): void {
    this.#summary = summary;
    this.#note = note;
    if (summary.endsWithinSeconds !== undefined) this.#runEndsAtMs = Date.now() + 1000 * summary.endsWithinSeconds;
  }

  /**
   * Returns 105 in place of a command's `code` if the command has lost its swarm because someone deleted the Job, as
   * `stop --all` does. The command cannot tell that from an outage, since the swarm's objects vanish in any order.
   */
  async exitCodeFor(code: number): Promise<number> {
    if (!this.#hasJob || code === EXIT.pass || code === EXIT.stoppedByPerson || this.#hasResult(code)) return code;
    const isPastDeadline = Date.now() >= this.#createdAtMs + 1000 * this.#deadlineSeconds;
    if (isPastDeadline || (await jobDeletion(this.#kubectl, this.name)) === null) return code;
    this.#say(`the test was stopped: someone has deleted its Job ${this.name}, as \`loadswarm stop --all\` does`);
    return EXIT.stoppedByPerson;
  }

  #hasResult(code: number): boolean {
    return this.#summary !== null && hasEnded(this.#summary) && code !== EXIT.unreachable;
  }

  /**
   * Removes the swarm after its command has exited with `code`, unless the command has only lost sight of its run.
   * Aborting `signal` ends the wait, but not the removal.
   */
  async end(code: number, isInterrupted: boolean, logFile: string, signal: AbortSignal): Promise<void> {
    this.#ending.abort();
    if (this.#creation === null) return;
    await this.#creation.catch(() => {});
    if (!isInterrupted && (await this.#mayHoldResult(code)) && !signal.aborted) return this.#sayHowToFetch();
    const summary = this.#summary;
    const lacksLoad = summary !== null && (summary.agents.lost > 0 || shortfallsOf(summary).length > 0);
    if (code === EXIT.rateNotMet || code === EXIT.unreachable || lacksLoad) {
      await this.#directory?.warnOfKills?.(0);
      await saveLogs(this.#kubectl, this.name, logFile, signal).then(
        (isSaved) => isSaved && this.#say(`the agents' logs are saved in ${logFile}`),
        ({ message }: Error) => this.#say(`warning: the agents' logs are not saved: ${message}`),
      );
    }
    await this.#remove(signal);
  }

  /** Resolves to true unless the command has the run's result, or the cluster shows that there is none. */
  async #mayHoldResult(code: number): Promise<boolean> {
    const directory = this.#directory;
    const isLost = code === EXIT.unreachable;
    if (directory === null || code === EXIT.pass || this.#hasResult(code)) return false;
    const mayHaveRun = fetchRuns(new FailoverClient(async () => directory)).then(
      (runs) => runs.some((run) => isLost || !hasEnded(run)),
      (error: unknown) => !(error instanceof NoAgentsError),
    );
    return (await jobDeletion(this.#kubectl, this.name)) === null && mayHaveRun;
  }

  #sayHowToFetch(): void {
    const watch = this.#summary === null ? "watch" : `watch ${shellWord(this.#summary.run)}`;
    const lines = [
      `${this.name} stays until ${this.#deadlineText()}, because this command has not seen the end of its run`,
      `Fetch the result: ${commandText(watch, { to: this.address, context: this.#kubectl.place.context })}`,
      `Stop and remove it: ${this.#removalText()}`,
    ];
    this.#say(lines.join("\n  "));
  }

  #deadlineText(): string {
    return new Date(this.#createdAtMs + 1000 * this.#deadlineSeconds).toUTCString();
  }

  #removalText(): string {
    return kubectlText(this.#kubectl.place, `delete job ${this.name}`);
  }

  async #remove(signal: AbortSignal): Promise<void> {
    const kubectl = this.#kubectl;
    const say = this.#say;
    let when = `by ${this.#deadlineText()}. To remove them now: ${this.#removalText()}`;
    try {
      await remove(kubectl, "job", this.name);
      when = "as soon as their nodes have ended the pods.";
      await untilGone(kubectl, signal, () =>
        list(kubectl, [...TEST_RESOURCES, "pods"], `--selector=${NAME_LABEL}=${this.name}`),
      );
      say(`${this.name} is removed`);
    } catch (error) {
      if (!(error instanceof LoadswarmError || signal.aborted)) throw error;
      const why = signal.aborted ? "interrupted" : (error as Error).message;
      say(`warning: the pods and objects of ${this.name} may be left: ${why}\n  Kubernetes removes them ${when}`);
    }
  }

  async #create([job, ...owned]: readonly [KubeObject, ...KubeObject[]]): Promise<void> {
    const create = (objects: readonly object[]): Promise<string> =>
      send(this.#kubectl, ["create", "--validate=false", "--output=jsonpath={.metadata.uid}"], objects, POLICY_HINT);
    this.#createdAtMs = Date.now();
    const ownerReferences = [
      { apiVersion: job["apiVersion"], kind: job.kind, name: this.name, uid: await create([job]) },
    ];
    this.#hasJob = true;
    await create(owned.map((object) => ({ ...object, metadata: { ...object.metadata, ownerReferences } })));
  }

  async #grow(plan: Plan, settings: Settings, maxAgents: number): Promise<void> {
    const summary = this.#summary;
    if (summary?.current === undefined) return;
    const missing = Math.max(0, this.#agents - summary.current.agents);
    const { problem = null, stranded = 0 } = missing > 0 ? await shortageOf(this.#kubectl, this.name) : {};
    if (problem !== null) this.#warnOnce(problem.hint, `the swarm lacks agents: ${problem.text}`);
    if (problem !== null && problem.limitMs < Infinity) return;
    const wanted = agentsWanted(plan, summary, settings, this.#leadMs);
    // The Deployment goes on counting the pods of a lost node for over five minutes.
    const dead = Math.min(missing, summary.agents.lost + stranded);
    this.#decisions = [...this.#decisions.slice(1), wanted.agents + dead];
    const agents = Math.min(maxAgents, ...this.#decisions);
    if (Math.min(...this.#decisions) > maxAgents)
      this.#warnOnce(
        "limit",
        `the test may need ${wanted.agents + dead} agents or more, but --max-agents is ${maxAgents}`,
      );
    if (agents <= this.#agents) return;
    this.#note(`growing from ${this.#agents} to ${agents} agents, because the load needs their ${wanted.resource}`);
    await this.#patch("deployment", { replicas: agents });
    this.#agents = agents;
  }

  async #renew(): Promise<void> {
    const endMs = Math.max(Date.now(), this.#runEndsAtMs);
    const seconds = Math.ceil((endMs - this.#createdAtMs) / 1000 + DEADLINE_MARGIN_SECONDS);
    if (Math.abs(seconds - this.#deadlineSeconds) < RENEW_SECONDS) return;
    await this.#patch("job", { activeDeadlineSeconds: seconds });
    this.#deadlineSeconds = seconds;
  }

  #patch(kind: string, spec: object): Promise<string> {
    this.#ending.signal.throwIfAborted();
    return this.#kubectl.run(["patch", kind, this.name, "--type=merge", `--patch=${JSON.stringify({ spec })}`]);
  }

  /** Repeats `step` until the swarm is removed. The run goes on if a step fails, and the next one may succeed. */
  async #every(intervalMs: number, step: () => Promise<void>): Promise<void> {
    while (await sleep(intervalMs, true, { signal: this.#ending.signal }).catch(() => false))
      await step().catch(async ({ message }: Error) => {
        const deletion = this.#ending.signal.aborted ? null : await jobDeletion(this.#kubectl, this.name);
        const text = deletion?.message ?? `cannot update ${this.name}: ${message}`;
        this.#warnOnce(text, text);
      });
  }

  #warnOnce(key: string, text: string): void {
    if (!this.#said.has(key) && !this.#ending.signal.aborted) this.#note(`warning: ${text}`);
    this.#said.add(key);
  }
}
