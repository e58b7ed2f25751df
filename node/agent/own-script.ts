// Finds the run of the k6 script of `agent --publish`, although another release may have compiled that script.
//
// The id of that run follows from the script's sources, but release 0.7 derives it from the compiled code and states no
// sources. Such a run is adopted if all else in its plan is equal. No permit covers its code, so the agent executes its
// own instead. The first agent that adopts a run binds it to its sources, so that an edited script still gets a new run.

import type { RunRecord, RunSpec } from "../core/records.ts";
import { isActive } from "../core/runs/run-record.ts";
import { keyedId, type Runs } from "../core/runs/runs.ts";
import { withoutCode } from "../plan/script-settings.ts";
import type { BlobRef } from "../plan/types.ts";
import type { Logger } from "./log.ts";
import { keyAtStart, keyHash } from "./permission.ts";

type Published = Pick<RunSpec, "id" | "plan" | "document">;

export class OwnScript {
  readonly #name: string;
  readonly #keyHash: string;
  readonly #rest: string;
  readonly #code: BlobRef;
  readonly #log: Logger;
  /** An agent adopts one run at most, so a peer cannot repeat the load at will by changing the code. */
  #adopted: string | undefined;

  /** Returns null unless the plan is that of a script which states its sources. */
  static of(document: string | null, log: Logger): OwnScript | null {
    return document === null || withoutCode(document).sourcesHash === undefined ? null : new OwnScript(document, log);
  }

  private constructor(document: string, log: Logger) {
    const { code, rest } = withoutCode(document);
    this.#name = JSON.parse(document).name;
    this.#keyHash = keyHash(keyAtStart(document));
    this.#rest = rest;
    this.#code = code!;
    this.#log = log;
  }

  /** Returns true if an agent has published the run from its `--publish`, and that may have been this script. */
  resembles({ id, plan, document }: Published): boolean {
    if (plan.name !== this.#name) return false;
    const { sourcesHash, rest } = withoutCode(document);
    if (rest !== this.#rest) return false;
    return id === keyedId(plan.name, sourcesHash === undefined ? keyHash(keyAtStart(document)) : this.#keyHash);
  }

  /** Returns the script's run, if the swarm has one. */
  runIn(runs: Runs, nowMs: number): RunRecord | undefined {
    const id = keyedId(this.#name, this.#keyHash);
    if (runs.get(id) === undefined && !runs.isForgotten(id)) this.#adopted ??= this.#adopt(runs, nowMs);
    return runs.get(id) ?? runs.get(this.#adopted ?? id);
  }

  /** Returns the compiled code that this agent executes in a run, or null if the run is not that of this script. */
  codeFor(run: string, runs: Runs, nowMs: number): BlobRef | null {
    const spec = this.runIn(runs, nowMs)?.spec;
    return spec?.id === run && this.resembles(spec) ? this.#code : null;
  }

  /**
   * Returns the runs that repeat the script's run, because an agent of 0.7 cannot recognise that. If agents have adopted
   * different runs, each run would get the whole load, so only the earliest goes on.
   */
  duplicatesIn(runs: Runs, nowMs: number): string[] {
    const own = this.runIn(runs, nowMs);
    if (own === undefined || (own.spec.id === this.#adopted && !isActive(own, nowMs))) return [];
    const repeats = (spec: RunSpec): boolean =>
      spec.id !== own.spec.id && (spec.id === this.#adopted || (isLater(spec, own.spec) && this.resembles(spec)));
    return runs.all().flatMap((run) => (isActive(run, nowMs) && repeats(run.spec) ? [run.spec.id] : []));
  }

  #adopt(runs: Runs, nowMs: number): string | undefined {
    const alike = runs.all().flatMap(({ spec }) => (this.resembles(spec) ? [spec] : []));
    if (alike.length === 0) return undefined;
    // A binding is kept as the id of a forgotten run, because agents of both releases pass those on to newcomers.
    const bindingOf = ({ id }: RunSpec): string => keyedId(id, this.#keyHash);
    const bound = alike.find((spec) => runs.isForgotten(bindingOf(spec)));
    if (bound !== undefined) return bound.id;
    const latest = alike.reduce((a, b) => (b.publishedAtMs > a.publishedAtMs ? b : a));
    if (runs.forgotten().some(({ id }) => id.startsWith(`${latest.id}-`))) return undefined;
    runs.takeForgotten([{ id: bindingOf(latest), endedMs: nowMs }], nowMs);
    this.#log.warn(
      { run: latest.id },
      "an agent of release 0.7 has published a script with the name, options and files of that of --publish, so this " +
        "agent takes it for the same and starts no other run; if you have edited the script, rename it",
    );
    return latest.id;
  }
}

function isLater(a: RunSpec, b: RunSpec): boolean {
  return a.publishedAtMs === b.publishedAtMs ? a.id > b.id : a.publishedAtMs > b.publishedAtMs;
}
