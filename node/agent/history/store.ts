// Keeps stored runs as files in one directory, which several agents may share. A failure is logged and never thrown.

import { randomBytes } from "node:crypto";
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileReason } from "../../common/file-errors.ts";
import { MAX_CALL_BYTES } from "../../mesh/network.ts";
import { KEPT_BASELINES } from "../../summary/comparing/last-runs.ts";
import type { HistoryConfig } from "../config/config.ts";
import type { Logger } from "../log.ts";
import {
  bestOf,
  type Copy,
  type Entry,
  entryOf,
  exactIdOf,
  fileNameOf,
  NewerFormatError,
  readStoredRun,
} from "./stored-run.ts";

/** A stored run and its message header must fit into one call to another agent. */
const MAX_FILE_BYTES = MAX_CALL_BYTES - 4096;
/** A temporary file older than this was left by an agent that died while writing it. */
const ABANDONED_MS = 3_600_000;
/** After a failed write the agent takes no copies for this long, so that other agents store them instead. */
const RETRY_AFTER_MS = 60_000;
/** The runs that could not be written are tried again this long after the last failure. */
const WRITE_AGAIN_MS = 5000;

export class Store {
  readonly #config: HistoryConfig;
  readonly #runs: string;
  readonly #log: Pick<Logger, "warn">;
  /** Caches the result of reading each file, by file name. */
  readonly #files = new Map<string, Entry | "damaged" | "newer">();
  /** Operations run one after another, so a disk that hangs takes only one thread of libuv's pool. */
  #queue: Promise<unknown> = Promise.resolve();
  /** The runs whose writing has failed, as far as the limits allow. The swarm soon forgets them, so they wait here. */
  #unwritten: (Entry & { readonly bytes: Uint8Array })[] = [];
  #disk: string | null = null;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #lastWarning = "";

  constructor(config: HistoryConfig, log: Pick<Logger, "warn">, folder: "runs" | "checkpoints" = "runs") {
    this.#config = config;
    this.#runs = join(config.directory, folder);
    this.#log = log;
  }

  /** Returns the directory's id, which all agents that share the directory see, or null if it cannot be written. */
  disk(): Promise<string | null> {
    return this.#inTurn(async () => {
      if (performance.now() < this.#failedAtMs + RETRY_AFTER_MS) return null;
      return (this.#disk ??= await this.#writing(async () => {
        const file = join(this.#config.directory, "id");
        await writeFile(file, randomBytes(16).toString("hex"), { flag: "wx" }).catch(unless("EEXIST"));
        // Test a write, because the id file may exist on a disk that has since become read-only.
        await this.#write(null, Buffer.from("{}"));
        return (await readFile(file, "latin1")).slice(0, 32);
      }));
    });
  }

  /** Returns the most complete copy of each run, newest first, including runs that other agents wrote to the directory. */
  entries(): Promise<Entry[]> {
    return this.#inTurn(() => this.#scan());
  }

  /** Returns the offered copies that this store lacks and that fit within its limits. */
  wanted(offered: readonly Copy[]): Promise<Copy[]> {
    return this.#inTurn(async () => {
      const own = await this.#scan();
      const revisions = new Map(own.map((copy) => [exactIdOf(copy), copy.revision]));
      return this.#retained(bestOf([...own, ...offered])).filter(
        (copy) => copy.revision > (revisions.get(exactIdOf(copy)) ?? -1) && !this.#isNewer(copy),
      );
    });
  }

  /** Returns the content of a copy, or null if it has vanished or has been damaged since it was listed. */
  read({ run, publishedAtMs }: Pick<Copy, "run" | "publishedAtMs">): Promise<Buffer | null> {
    return this.#inTurn(async () => {
      const same = this.#held().filter(([, entry]) => entry.run === run && entry.publishedAtMs === publishedAtMs);
      for (const [name] of same.sort(([, a], [, b]) => b.revision - a.revision)) {
        const bytes = await this.#load(name);
        if (bytes !== null) return bytes;
      }
      return null;
    });
  }

  /** Writes a run and deletes old runs over the limits. Resolves to true if written. Rejects if `bytes` is no valid run. */
  async put(bytes: Uint8Array, isSuperseded = false): Promise<boolean> {
    const entry = { ...entryOf(readStoredRun(bytes), bytes.length), isSuperseded };
    if (!this.#fits(entry)) {
      this.#warn(
        `the run ${entry.run} is not stored, because its ${bytes.length} bytes exceed the limit of the history`,
      );
      return false;
    }
    return this.#inTurn(async () => {
      await this.#scan();
      if (this.#isNewer(entry)) return false;
      const isWritten = await this.#writing(async () => {
        await this.#write(fileNameOf(entry), bytes);
        this.#files.set(fileNameOf(entry), entry);
        await this.#prune();
        return true;
      });
      if (isWritten === null) this.#unwritten = this.#retained(bestOf([{ ...entry, bytes }, ...this.#unwritten]));
      return isWritten ?? false;
    });
  }

  /** Tries again to write the runs for which there was no room. Resolves to true if any was written. */
  async writeAgain(): Promise<boolean> {
    if (performance.now() < this.#failedAtMs + WRITE_AGAIN_MS) return false;
    let hasWritten = false;
    while (this.#unwritten.length > 0) {
      const { bytes, isSuperseded } = this.#unwritten.shift()!;
      if (!(await this.put(bytes, isSuperseded))) break;
      hasWritten = true;
      this.#failedAtMs = Number.NEGATIVE_INFINITY;
    }
    return hasWritten;
  }

  remove(copy: Copy): Promise<unknown> {
    const names = this.#held().flatMap(([name, entry]) => (exactIdOf(entry) === exactIdOf(copy) ? name : []));
    const removeAll = () => Promise.all(names.map((name) => rm(join(this.#runs, name), { force: true })));
    return this.#inTurn(() => this.#writing(removeAll));
  }

  /** Marks earlier runs with this id as superseded, so that a request for the new run never returns an earlier run. */
  supersede(run: string, publishedAtMs: number): Promise<void> {
    return this.#inTurn(async () => {
      await this.#scan();
      for (const [name, entry] of this.#held()) {
        if (entry.run !== run || entry.publishedAtMs >= publishedAtMs || entry.isSuperseded) continue;
        const marked = { ...entry, isSuperseded: true };
        this.#files.set(name, marked);
        const to = join(this.#runs, fileNameOf(marked));
        await this.#writing(() => rename(join(this.#runs, name), to).catch(unless("ENOENT")));
      }
    });
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => {});
    return done;
  }

  #held(): [name: string, entry: Entry][] {
    return [...this.#files].filter((file): file is [string, Entry] => typeof file[1] === "object");
  }

  #isNewer(copy: Copy): boolean {
    return this.#files.get(fileNameOf(copy)) === "newer";
  }

  #fits({ sizeBytes }: Copy): boolean {
    return sizeBytes <= Math.min(MAX_FILE_BYTES, this.#config.maxBytes);
  }

  /**
   * Returns the newest baselines of each test, and the newest other runs that are within both limits. Baselines do not
   * count towards the number of runs and come first for the size, or a gate would lose them to other people's runs.
   */
  #retained<T extends Copy>(newestFirst: readonly T[]): T[] {
    const all = newestFirst.filter((copy) => this.#fits(copy));
    const byTest = Map.groupBy(all, ({ baselineOf }) => baselineOf);
    byTest.delete(undefined);
    const kept = new Set(byTest.values().flatMap((copies) => copies.slice(0, KEPT_BASELINES)));
    const { baselines = [], others = [] } = Object.groupBy(all, (copy) => (kept.has(copy) ? "baselines" : "others"));
    let totalBytes = 0;
    return [...baselines, ...others.slice(0, this.#config.maxRuns)].filter(
      ({ sizeBytes }) => (totalBytes += sizeBytes) <= this.#config.maxBytes,
    );
  }

  async #scan(): Promise<Entry[]> {
    const names = await readdir(this.#runs).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") this.#warn(`the history in ${this.#runs} is not read: ${fileReason(error, "read")}`);
      return [];
    });
    const present = new Set(names.filter((name) => name.endsWith(".json")));
    for (const name of this.#files.keys()) if (!present.has(name)) this.#files.delete(name);
    for (const name of present) if (!this.#files.has(name)) await this.#load(name);
    return bestOf(this.#held().map(([, entry]) => entry));
  }

  async #load(name: string): Promise<Buffer | null> {
    const file = join(this.#runs, name);
    try {
      const status = await stat(file);
      if (!status.isFile()) throw new Error("it is not a file");
      if (status.size > MAX_FILE_BYTES) throw new Error("it is too large");
      const bytes = await readFile(file);
      const known = this.#files.get(name);
      const isSuperseded = name.endsWith(".superseded.json") || (typeof known === "object" && known.isSuperseded);
      this.#files.set(name, { ...entryOf(readStoredRun(bytes), bytes.length), isSuperseded });
      return bytes;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // The file is not damaged if another agent has just removed it (ENOENT) or descriptors ran out (EMFILE).
      if (code === "ENOENT" || code === "EMFILE") this.#files.delete(name);
      else this.#files.set(name, error instanceof NewerFormatError ? "newer" : "damaged");
      if (code !== "ENOENT") this.#warn(`the stored run ${file} is skipped: ${fileReason(error, "read")}`);
      return null;
    }
  }

  /** Writes a temporary file, flushes it and renames it to `name`. If `name` is null, only tests that writing works. */
  async #write(name: string | null, bytes: Uint8Array): Promise<void> {
    const temporary = join(this.#runs, `.${randomBytes(8).toString("hex")}.tmp`);
    try {
      await writeFile(temporary, bytes, { flag: "wx", mode: 0o600, flush: name !== null });
      if (name !== null) await rename(temporary, join(this.#runs, name));
    } finally {
      await rm(temporary, { force: true });
    }
  }

  /** Deletes outdated copies and runs over the limits. Damaged files and files in a newer format stay for inspection. */
  async #prune(): Promise<void> {
    const held = this.#held();
    const kept = this.#retained(bestOf(held.map(([, entry]) => entry)));
    const revisions = new Map(kept.map((copy) => [exactIdOf(copy), copy.revision]));
    for (const [name, entry] of held) {
      if (revisions.get(exactIdOf(entry)) === entry.revision) continue;
      await rm(join(this.#runs, name), { force: true });
      this.#files.delete(name);
    }
    for (const name of await readdir(this.#runs)) {
      if (!/^\.[0-9a-f]{16}\.tmp$/.test(name)) continue;
      const status = await stat(join(this.#runs, name)).catch(unless("ENOENT"));
      if (status && Date.now() - status.mtimeMs > ABANDONED_MS) await rm(join(this.#runs, name), { force: true });
    }
  }

  async #writing<T>(work: () => Promise<T>): Promise<T | null> {
    try {
      await mkdir(this.#runs, { recursive: true, mode: 0o700 });
      return await work();
    } catch (error) {
      this.#failedAtMs = performance.now();
      this.#disk = null;
      const hint = "choose another --state-dir, or turn the history off with --history-runs 0";
      this.#warn(`this agent cannot store runs in ${this.#runs}: ${fileReason(error, "write")}; ${hint}`);
      return null;
    }
  }

  #warn(message: string): void {
    if (message !== this.#lastWarning) this.#log.warn(message);
    this.#lastWarning = message;
  }
}

function unless(code: string): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (error.code !== code) throw error;
  };
}
