// Assembles what an agent needs for runs that use files, scripts, secrets, setup or teardown, or that scrape the
// target. Other runs never load this file.

import type { PlanDiagnostic } from "../../common/diagnostic.ts";
import type { MemberRecord, RunRecord, RunSpec } from "../../core/records.ts";
import { judgedQueriesOf, observedUntilMs } from "../../core/runs/query-wait.ts";
import { setupDataOf } from "../../core/runs/renewal-record.ts";
import { endAtMs } from "../../core/runs/run-record.ts";
import type { Summary } from "../../core/summary-type.ts";
import type { Installed } from "../../engine/programs/program.ts";
import { ENGINE_TOOLS } from "../../engine/threads/tools.ts";
import type { Network } from "../../mesh/network.ts";
import { networkOf } from "../../net/network.ts";
import { secretNames } from "../../plan/secret-names.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import type { BlobRef, Plan, Prometheus } from "../../plan/types.ts";
import type { CheckedConfig } from "../config/config.ts";
import { BlobStore } from "../files/blob-store.ts";
import { SwarmFiles } from "../files/swarm-files.ts";
import type { Access } from "../observe/query-access.ts";
import { Preparations } from "./preparations.ts";
import { RunWork, type RunWorkOptions } from "./run-work.ts";
import { ScriptPolicy } from "./script-policy.ts";
import { SecretsDirectory } from "./secrets.ts";
import { SetupResults } from "./setup-results.ts";

/** An observation that is over holds its connections for up to this long. */
const END_POLL_MS = 250;

export interface SupportOptions extends Omit<RunWorkOptions, "preparations" | "setupResults"> {
  readonly config: CheckedConfig;
  readonly network: Network;
  ownCodeFor(run: RunSpec): BlobRef | null;
  summaryOf(run: string): Promise<Summary>;
}

export class RunSupport {
  readonly store: BlobStore;
  readonly preparations: Preparations;
  readonly setupResults: SetupResults;
  readonly work: RunWork;
  readonly scripts: ScriptPolicy;
  readonly #files: SwarmFiles;
  readonly #secrets: SecretsDirectory;
  readonly #options: SupportOptions;
  /** One abort controller for each run whose target is being observed. Aborting it stops the scraping. */
  readonly #observed = new Map<string, AbortController>();

  constructor(options: SupportOptions) {
    const { config, shell, engine, network, log } = options;
    this.#options = options;
    this.#secrets = new SecretsDirectory(config.secretsDir, config.ownKeyFiles);
    this.store = new BlobStore(config.maxFilesBytes);
    this.#files = new SwarmFiles(this.store, network.blobs, () => this.#keepers());
    this.scripts = new ScriptPolicy(config, () => shell.machine.memberShares().map(({ member }) => member));
    const { machine } = shell;
    this.setupResults = new SetupResults({
      store: this.store,
      files: this.#files,
      engine,
      log,
      dataOf: (run) => machine.runs.get(run)?.control.setup?.result?.data ?? null,
      newestOf: (run) => setupDataOf(machine.runs.get(run)?.control ?? {}),
    });
    this.preparations = new Preparations({
      setupResults: this.setupResults,
      store: this.store,
      files: this.#files,
      engine,
      scripts: this.scripts,
      secrets: this.#secrets,
      zone: config.zone,
      log,
      publishedAtMs: (run) => shell.machine.runs.get(run)?.spec.publishedAtMs ?? 0,
      refusalOf: async (id) => {
        const run = shell.machine.runs.get(id);
        // A solo agent has checked the run when it was published.
        return run === undefined || config.listen === null ? null : options.refusalOf(run.spec);
      },
      ownCodeFor: (id) => {
        const run = shell.machine.runs.get(id);
        return run === undefined ? null : options.ownCodeFor(run.spec);
      },
      prepared: (run, refusal) => shell.input({ kind: "prepared", run, refusal }),
    });
    this.work = new RunWork({ ...options, preparations: this.preparations, setupResults: this.setupResults });
  }

  /** Stores the files of the `--publish` plan permanently, and starts serving files to peers. Throws PLAN_TOO_LARGE. */
  async start(): Promise<void> {
    const { config, network } = this.#options;
    const files = Array.from(config.planAtStartBlobs, ([sha256, { length }]) => ({ sha256, sizeBytes: length }));
    this.store.claim("the configuration", files);
    for (const bytes of config.planAtStartBlobs.values()) await this.store.add(bytes);
    await network.blobs.serve(this.#files);
  }

  /** Copies an uploaded file to other agents, so that a plan that uses the file can be published at any agent. */
  async share(file: BlobRef): Promise<void> {
    if (!(await this.#files.spread(file))) this.#options.log.warn(file, "no other agent took a copy of an upload");
  }

  /** Lists what is installed beside one of this agent's programs. Resolves to null if it has no such program. */
  async installed(program: string): Promise<Installed | null> {
    const tool = ENGINE_TOOLS.all().find(({ traits }) => traits.program === program);
    const path = tool && this.scripts.programs[program];
    if (path === undefined) return null;
    return (await tool!.installed?.(path)) ?? {};
  }

  /** Tries a plan's queries once, and returns an error for each that gives no single value. The plan's files must be here. */
  async queryFaults(plan: Plan, prometheus: Prometheus): Promise<PlanDiagnostic[]> {
    const secrets = await this.#secrets.read(secretNames(plan));
    const access = this.#accessOf(plan, { files: this.store.inMemory(plan.files ?? {}), secrets });
    const { PrometheusClient, NO_SERIES } = await import("../observe/queries.ts");
    const client = new PrometheusClient(prometheus, access);
    const asked = client.ask(prometheus.queries, this.#options.nowMs(), new AbortController().signal);
    // A value of NaN is accepted, because a ratio of two rates has it until the load begins.
    return (await asked.finally(() => client.close())).flatMap(([name, value]) => {
      if (typeof value !== "string") return [];
      const advice =
        value === NO_SERIES ? '; check its names, or add "or vector(0)" to a count that appears later' : "";
      return [{ path: `observe.queries.${name}`, line: 1, column: 1, message: value + advice }];
    });
  }

  /** Observes a run's target whenever this agent is the one chosen to do so, until the run needs no more readings. */
  observe(run: string, plan: Plan): void {
    if (plan.observe === undefined || this.#observed.has(run)) return;
    const { shell, log, nowMs } = this.#options;
    const ended = new AbortController();
    this.#observed.set(run, ended);
    const timeOf = (read: (record: RunRecord) => number): number => {
      const record = shell.machine.runs.get(run);
      return record === undefined ? -Infinity : read(record);
    };
    // The engine's end is no guide, because the run may go on at other agents, and then waits for its queries.
    const timer = setInterval(() => nowMs() >= timeOf(observedUntilMs) && ended.abort(), END_POLL_MS).unref();
    ended.signal.addEventListener("abort", () => {
      clearInterval(timer);
      this.#observed.delete(run);
    });
    // Scrapes and queries take turns, and an error of either is logged once.
    const lastErrors = new Map<boolean, string | null>();
    observe(plan.observe, {
      ...this.#accessOf(plan, this.preparations.inputsOf(run)),
      signal: ended.signal,
      isObserver: () => shell.machine.isObserver(run),
      nowMs,
      startAtMs: () => shell.machine.runs.get(run)?.control.startAtMs ?? Infinity,
      endAtMs: () => timeOf(endAtMs),
      judged: Array.from(judgedQueriesOf(plan), (metric) => metric.slice(TARGET_PREFIX.length)),
      summary: () => this.#options.summaryOf(run).catch(() => null),
      observed: (observation) => {
        const { error, isQueried = false } = observation;
        if (lastErrors.size === 0) log.info({ run }, "this agent observes the target");
        if (error !== null && error !== lastErrors.get(isQueried))
          log.warn({ run }, `the target could not be observed: ${error}`);
        lastErrors.set(isQueried, error);
        if (nowMs() < timeOf(endAtMs)) this.#options.metrics.observed(run, observation);
        shell.input({ kind: "observed", run, ...observation });
        if (observation.role === "last") ended.abort();
      },
    }).catch((err: unknown) => log.error({ run, err }, "the target is no longer observed"));
  }

  close(): void {
    for (const ended of this.#observed.values()) ended.abort();
    this.preparations.close();
    this.#files.close();
    this.store.close();
  }

  #accessOf(plan: Plan, inputs: Parameters<typeof networkOf>[1]): Access {
    const { guard, remoteWrite } = this.#options.config;
    const readSecrets: Access["readSecrets"] = (names) => this.#secrets.read(names);
    return { guard, network: networkOf(plan, inputs), remoteWrite, env: process.env, readSecrets };
  }

  /** Returns the other members that can keep a copy of a file. */
  #keepers(): MemberRecord[] {
    const { machine } = this.#options.shell;
    const others = machine.memberShares().filter(({ member: { id } }) => id !== machine.self);
    // Use unreachable members only if none is alive, because each of them costs one timeout per file.
    const state = others.some((one) => one.state === "alive") ? "alive" : "unreachable";
    return others.filter((one) => one.state === state).map(({ member }) => member);
  }
}

/** Loads the observer and its HTTP client only for a plan that needs them. */
async function observe(...given: Parameters<typeof import("../observe/observer.ts").observe>): Promise<void> {
  return (await import("../observe/observer.ts")).observe(...given);
}
