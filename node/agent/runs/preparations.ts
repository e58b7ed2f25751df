// Prepares this agent for a run: checks that the run is allowed, fetches the run's files and reads its secrets.

import { setTimeout as sleep } from "node:timers/promises";
import type { PlanDiagnostic } from "../../common/diagnostic.ts";
import { LoadswarmError, invalidConfig } from "../../common/errors.ts";
import type { RunSpec } from "../../core/records.ts";
import type { LoadEngine } from "../../engine/engine.ts";
import { NO_INPUTS, type RunInputs } from "../../engine/resources.ts";
import { networkOf } from "../../net/network.ts";
import { AUTHORITIES, COMPILED_PACKAGES, INSTALLED } from "../../plan/own-files.ts";
import { bundleOf } from "../../plan/script-settings.ts";
import { secretNames } from "../../plan/secret-names.ts";
import type { BlobRef, Plan } from "../../plan/types.ts";
import type { BlobStore } from "../files/blob-store.ts";
import type { SwarmFiles } from "../files/swarm-files.ts";
import type { Logger } from "../log.ts";
import type { ScriptPolicy } from "./script-policy.ts";
import type { Secrets, SecretsDirectory } from "./secrets.ts";
import type { SetupResults } from "./setup-results.ts";

/** An agent that is not ready tries again at this interval, since a secret may appear or another run may end. */
const RETRY_MS = 3000;
/** An agent that is still fetching files after this time reports that it is not ready, and keeps fetching. */
const SLOW_FETCH_MS = 30_000;

export interface PreparationOptions {
  readonly store: BlobStore;
  readonly files: SwarmFiles;
  readonly engine: Pick<LoadEngine, "prepareRun" | "release">;
  readonly setupResults: SetupResults;
  readonly scripts: ScriptPolicy;
  readonly secrets: SecretsDirectory;
  readonly zone: string;
  readonly log: Logger;
  publishedAtMs(run: string): number;
  /** Resolves to the reason why this agent's own limits rule out the run, or to null. */
  refusalOf(run: string): Promise<string | null>;
  /** Returns this agent's own compiled script if the run is that of its `--publish`, and otherwise null. */
  ownCodeFor(run: string): BlobRef | null;
  /** Reports that the agent is ready for a run (`refusal` is null) or why it is not. The agent may become ready later. */
  prepared(run: string, refusal: string | null): void;
}

type Wanted = Pick<RunSpec, "plan" | "planHash"> & { readonly permit: string | null };

interface Preparation {
  readonly released: AbortController;
  inputs: RunInputs;
}

export class Preparations {
  readonly #options: PreparationOptions;
  readonly #runs = new Map<string, Preparation>();
  /** The runs whose files are kept while they wait for their turn. */
  readonly #queued = new Map<string, { readonly dropped: AbortController; readonly sinceMs: number }>();

  constructor(options: PreparationOptions) {
    this.#options = options;
  }

  has(run: string): boolean {
    return this.#runs.has(run);
  }

  inputsOf(run: string): RunInputs {
    return this.#options.setupResults.addTo(this.#runs.get(run)?.inputs ?? NO_INPUTS, run);
  }

  /**
   * Returns the reasons why this agent could not run a plan that is being published. An empty result also means that
   * the plan's files have been copied to other agents. Throws UNREACHABLE.
   */
  async beforePublishing(wanted: Wanted): Promise<PlanDiagnostic[]> {
    const { plan } = wanted;
    const refusal = this.#scriptRefusalOf(wanted);
    if (refusal !== null) return [cannotRun("script-refused", refusal)];
    try {
      await this.#options.secrets.read(secretNames(plan));
    } catch (error) {
      if (!(error instanceof LoadswarmError)) throw error;
      return [cannotRun("secret-missing", error.message)];
    }
    return this.#options.files.prepare(plan);
  }

  /** Fetches the files of a queued run. They are claimed under a name of their own, which a release leaves alone. */
  keepFiles(run: string, plan: Plan): void {
    const { store, files } = this.#options;
    const [dropped, refs] = [new AbortController(), Object.values(plan.files ?? {})];
    this.#queued.set(run, { dropped, sinceMs: performance.now() });
    store.claim(`queued ${run}`, refs);
    // If there is no room now, the preparation tries again, and reports what is wrong.
    if (files.sizeRefusalOf(plan) === null) files.fetch(refs, dropped.signal).catch(() => {});
  }

  dropFiles(run: string): void {
    this.#queued.get(run)?.dropped.abort();
    this.#queued.delete(run);
    this.#options.store.release(`queued ${run}`);
  }

  begin(run: string, wanted: Wanted): void {
    if (this.#runs.has(run)) return;
    const preparation = { released: new AbortController(), inputs: NO_INPUTS };
    this.#runs.set(run, preparation);
    // Claim the files even if this agent will refuse the run, because other agents may fetch them from here.
    const files = wanted.plan.files ?? {};
    const installed = Object.entries(files).flatMap(([name, file]) => (name.startsWith(INSTALLED) ? [file] : []));
    this.#options.store.claim(run, Object.values(files), installed);
    this.#untilReady(run, wanted, preparation).catch((err: unknown) => {
      if (!preparation.released.signal.aborted) this.#options.log.error({ run, err }, "a run could not be prepared");
    });
  }

  /** Forgets the secrets of a run, drops its files and ends its sandbox. */
  release(run: string): void {
    this.#runs.get(run)?.released.abort();
    this.#runs.delete(run);
    this.#options.store.release(run);
    this.#options.setupResults.release(run);
    this.#options.engine.release(run);
  }

  close(): void {
    for (const run of this.#runs.keys()) this.release(run);
    for (const run of this.#queued.keys()) this.dropFiles(run);
  }

  async #untilReady(run: string, wanted: Wanted, preparation: Preparation): Promise<void> {
    const { signal } = preparation.released;
    let lastRefusal = "";
    const refuse = (refusal: string) => {
      if (refusal === lastRefusal) return;
      lastRefusal = refusal;
      this.#options.log.warn({ run }, `this agent carries no share of the run: ${refusal}`);
      this.#options.prepared(run, refusal);
    };
    for (;;) {
      try {
        const inputs = await this.#gather(run, wanted, signal, refuse);
        preparation.inputs = { ...inputs, publishedAtMs: this.#options.publishedAtMs(run) };
        await this.#options.setupResults.fetch(run, signal);
        signal.throwIfAborted();
        await this.#options.engine.prepareRun(run, wanted.plan, preparation.inputs);
        break;
      } catch (error) {
        signal.throwIfAborted();
        refuse(error instanceof Error ? error.message : String(error));
      }
      await sleep(RETRY_MS, null, { signal });
    }
    signal.throwIfAborted();
    this.#options.prepared(run, null);
  }

  async #gather(run: string, wanted: Wanted, signal: AbortSignal, refuse: (why: string) => void): Promise<RunInputs> {
    const { plan } = wanted;
    const { store, files: swarm, secrets } = this.#options;
    const ownCode = this.#options.ownCodeFor(run);
    const scriptRefusal = ownCode === null ? this.#scriptRefusalOf(wanted) : null;
    if (scriptRefusal !== null) throw invalidConfig(scriptRefusal, "see the manual's page on deployment");
    const refusal = (await this.#options.refusalOf(run)) ?? swarm.sizeRefusalOf(plan);
    if (refusal !== null) throw new Error(refusal);
    const named = await secrets.read(secretNames(plan));
    // The peer's code is not even fetched: no permit covers it, and the agents that had it may be gone.
    const used = { ...plan.files, ...(ownCode && { [bundleOf(plan)!]: ownCode }) };
    const refs = Object.values(used);
    // The time in the queue counts, so that a run whose files are gone does not hold up the next.
    const soughtMs = performance.now() - (this.#queued.get(run)?.sinceMs ?? performance.now());
    const timeoutMs = Math.max(RETRY_MS, SLOW_FETCH_MS - soughtMs);
    const slow = setTimeout(() => refuse("it is still fetching the files of the run"), timeoutMs);
    await swarm.fetch(refs, signal).finally(() => clearTimeout(slow));
    store.settle(refs);
    const files = store.inMemory(used);
    const archives = Object.entries(used).flatMap(([name, { sha256 }]) =>
      name.startsWith(COMPILED_PACKAGES) ? [store.pathOf(sha256, name)] : [],
    );
    const all = { ...(await this.#secretsOfScript(plan, files)), ...named };
    const inputs = { files, archives, secrets: all, setupData: null, zone: this.#options.zone };
    // The publisher's authorities cause no flaw, and reading them would hold up the agent.
    const { [AUTHORITIES]: _unread, ...checked } = files;
    const flaw = networkOf(plan, { ...inputs, files: checked })?.flaw ?? null;
    if (flaw !== null) throw new Error(flaw.message);
    return inputs;
  }

  #scriptRefusalOf({ plan, planHash, permit }: Wanted): string | null {
    return plan.hasCode ? this.#options.scripts.refusalOf(planHash, plan, permit !== null) : null;
  }

  /** Returns all secrets if the script imports `k6/secrets`, since it chooses the names at run time. Otherwise none. */
  async #secretsOfScript(plan: Plan, files: RunInputs["files"]): Promise<Secrets> {
    const { secrets } = this.#options;
    const bundle = bundleOf(plan);
    if (bundle === null || !Buffer.from(files[bundle]!).includes('"k6/secrets"')) return {};
    return secrets.read(await secrets.list());
  }
}

function cannotRun(topic: "script-refused" | "secret-missing", reason: string): PlanDiagnostic {
  return { path: "", line: 1, column: 1, message: `the agent cannot run this: ${reason}`, topic };
}
