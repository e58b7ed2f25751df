// Asks every member for what only it can know: its clock, its receivers of metrics, its state folder and its ceilings.

import { randomBytes } from "node:crypto";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import * as v from "valibot";
import { fileReason } from "../common/file-errors.ts";
import { MAX_CLOCK_OFFSET_MS } from "../core/gossip/time-sync.ts";
import type { CallNetwork, Reachable } from "../mesh/network.ts";
import { type Ceiling, CEILING_KINDS, flagText, lowestOf } from "../plan/schedule/ceilings.ts";
import { formatDuration } from "../plan/syntax/units.ts";
import { CallTree } from "./call-tree.ts";
import type { CheckedConfig } from "./config/config.ts";
import type { MemberView } from "./member-view.ts";

/** The members have this long to respond. A higher value would delay `status` while one is silent. */
const MIN_WAIT_MS = 2000;
/** A large swarm needs further hops. With a lower value, healthy members would count as unchecked there. */
const WAIT_PER_MEMBER_MS = 15;
const MAX_WAIT_MS = 10_000;
/** A folder that takes longer to write counts as a problem, so that a hanging disk does not hide the other checks. */
const WRITE_TIMEOUT_MS = 1000;
/** A receiver's error may quote a whole page. */
const MAX_TEXT_LENGTH = 300;

const PROBLEM = v.object({ kind: v.picklist(["clock", "receiver", "stateFolder"]), text: v.string() });
const RESPONSE = v.object({
  problems: v.array(PROBLEM),
  ceilings: v.array(v.object({ kind: v.picklist(CEILING_KINDS), limit: v.number(), agent: v.string() })),
});
type Problem = v.InferOutput<typeof PROBLEM>;
type Response = v.InferOutput<typeof RESPONSE>;

export interface Checked {
  readonly problems: readonly (Problem & { readonly agent: string })[];
  /** The lowest ceilings of the members, which are those that hold. */
  readonly ceilings: readonly Ceiling[];
  /** The names of the members that lack one of those ceilings, or have a higher one. */
  readonly withOtherCeilings: readonly string[];
  /** The names of the members that have not responded. */
  readonly unchecked: readonly string[];
}

export interface ChecksOptions {
  readonly self: string;
  readonly config: Pick<CheckedConfig, "ceilings" | "stateDir">;
  readonly network: CallNetwork;
  members(): readonly MemberView[];
  peer(id: string): Reachable | undefined;
  /** Returns how far this machine's wall clock is ahead of swarm time. */
  wallOffsetMs(): number;
  /** Returns why pushes of metrics are failing. */
  pushFailures(): readonly string[];
}

export class Checks {
  readonly #options: ChecksOptions;
  readonly #calls: CallTree<Response>;
  /** Requests that overlap share one round of calls, and one attempt to write. */
  #asking: Promise<Checked> | null = null;
  #writing: Promise<string | null> | null = null;

  constructor(options: ChecksOptions) {
    this.#options = options;
    this.#calls = new CallTree({ ...options, response: RESPONSE });
  }

  serve(): Promise<void> {
    return this.#calls.serve(() => this.#checkHere());
  }

  ofSwarm(): Promise<Checked> {
    return (this.#asking ??= this.#ask().finally(() => (this.#asking = null)));
  }

  async #ask(): Promise<Checked> {
    const { self } = this.#options;
    const members = this.#options.members().filter(({ id, state }) => id === self || state !== "left");
    const ids = members.filter(({ id, state }) => id !== self && state === "alive").map(({ id }) => id);
    const waitMs = Math.min(MAX_WAIT_MS, Math.max(MIN_WAIT_MS, WAIT_PER_MEMBER_MS * ids.length));
    const [own, responses] = await Promise.all([this.#checkHere(), this.#calls.ask(ids, null, waitMs)]);
    responses.set(self, own);
    const checked = members.flatMap(({ id, name }) => (responses.has(id) ? { name, ...responses.get(id)! } : []));
    const ceilings = lowestOf([...responses.values()].flatMap((one) => one.ceilings));
    const textOf = (some: readonly Ceiling[]): string => some.map(flagText).join();
    return {
      problems: checked.flatMap(({ name, problems }) => problems.map((problem) => ({ agent: name, ...problem }))),
      ceilings,
      withOtherCeilings: checked.filter((one) => textOf(one.ceilings) !== textOf(ceilings)).map(({ name }) => name),
      unchecked: members.filter(({ id }) => !responses.has(id)).map(({ name }) => name),
    };
  }

  async #checkHere(): Promise<Response> {
    const { config, wallOffsetMs, pushFailures } = this.#options;
    const problemOf = (kind: Problem["kind"], text: string | null): Problem[] =>
      text === null ? [] : [{ kind, text: text.slice(0, MAX_TEXT_LENGTH) }];
    const problems = [
      ...problemOf("clock", clockText(wallOffsetMs())),
      ...pushFailures().flatMap((text) => problemOf("receiver", text)),
      ...problemOf("stateFolder", config.stateDir === null ? null : await this.#whyNotWritten(config.stateDir)),
    ];
    return { problems, ceilings: [...config.ceilings] };
  }

  async #whyNotWritten(folder: string): Promise<string | null> {
    this.#writing ??= tryWriting(folder).finally(() => (this.#writing = null));
    const { promise: late, resolve } = Promise.withResolvers<string>();
    const timer = setTimeout(resolve, WRITE_TIMEOUT_MS, "its disk does not respond");
    const reason = await Promise.race([this.#writing, late]);
    clearTimeout(timer);
    return reason === null ? null : `the state folder ${folder} cannot be written: ${reason}`;
  }
}

/** Describes a wall clock that is `offsetMs` ahead of swarm time. Returns null if that is within the tolerance. */
export function clockText(offsetMs: number): string | null {
  if (Math.abs(offsetMs) <= MAX_CLOCK_OFFSET_MS) return null;
  const amount = formatDuration(1000 * Math.round(Math.abs(offsetMs) / 1000));
  return `the clock is ${amount} ${offsetMs > 0 ? "ahead of" : "behind"} the swarm's time`;
}

/** The file has content, because an empty one fits on a full disk. */
async function tryWriting(folder: string): Promise<string | null> {
  const file = join(folder, `.${randomBytes(8).toString("hex")}.tmp`);
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeFile(file, Buffer.alloc(4096), { flag: "wx", mode: 0o600 });
    return null;
  } catch (error) {
    return fileReason(error, "write");
  } finally {
    await rm(file, { force: true }).catch(() => {});
  }
}
