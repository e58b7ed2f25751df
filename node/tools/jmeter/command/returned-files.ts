// Joins the files that a plan has written on the agents (runtime/run-files.ts), and puts them into the command's folder.

import { appendFileSync, existsSync, lstatSync, mkdirSync, realpathSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { copyOf } from "../../../engine/child/process.ts";
import { isInside } from "../loader/data-files.ts";
import type { Inspection } from "../runtime/inspect.ts";
import { bytesOf, decoded, type FileMessage, PIECE_BYTES } from "../runtime/run-files.ts";
import { openResults } from "./results.ts";

/** These limits keep a plan, or an agent, from filling the command's disk. */
const LIMITS = { bytes: 4 * 2 ** 30, files: 100_000 };
/** tearDown gets this much, because it must fit into the queue of messages to one agent. */
const MAX_GATHERED_BYTES = 128 * 2 ** 20;

/** What one agent has done to a file in one stage. The bytes that it has written are in the file `path`. */
interface Part {
  readonly member: string;
  readonly stage: number;
  readonly kind: FileMessage["kind"];
  readonly path: string;
}

export interface Destination {
  /** The names of files are relative to `root`, and only `cwd` is written to. */
  readonly root: string;
  readonly cwd: string;
  /** The name of a folder in `cwd`, for the files that may not take their own place. */
  readonly aside: string;
  readonly replaces: boolean;
  /** The local paths of the files that the agents were given. */
  readonly inputs: readonly string[];
  readonly listeners: ReadonlyMap<string, Inspection["results"]>;
  note(text: string): void;
}

const sizeOf = (path: string): number => statSync(path).size;
const isLines = ({ path }: Part): boolean =>
  sizeOf(path) === 0 || bytesOf(path, sizeOf(path) - 1, sizeOf(path))[0] === 10;

function* piecesOf(paths: readonly string[]): Generator<Buffer> {
  for (const path of paths)
    for (let at = 0, size = sizeOf(path); at < size; at += PIECE_BYTES)
      yield bytesOf(path, at, Math.min(size, at + PIECE_BYTES));
}

export class ReturnedFiles {
  readonly #to: Destination;
  readonly #limits: typeof LIMITS;
  readonly #store = copyOf({}, ".", "loadswarm-files-");
  readonly #files: Map<string, Part[]>;
  #parts = 0;
  #bytes = 0;
  #error: Error | null = null;

  constructor(to: Destination, limits = LIMITS) {
    this.#to = to;
    this.#limits = limits;
    this.#files = new Map(to.listeners.keys().map((name) => [name, []]));
  }

  take(member: string, data: string, reply: (message: FileMessage) => void): void {
    this.#try(() => {
      const message = decoded(data);
      if ("name" in message) return this.#add(member, message);
      if (message.kind === "gather") this.#try(() => this.#gather(reply));
      reply({ kind: "done" });
    });
  }

  /** @throws LoadswarmError OUTPUT_FAILED, after all that has arrived is written */
  write(): void {
    const aside = [...this.#files.keys()].filter((name) => this.#try(() => this.#write(name)));
    this.#store.remove();
    const why = "they would replace a file without -f, are hidden, lie outside this folder or differ between agents";
    if (aside.length > 0)
      this.#to.note(
        `warning: ${this.#to.aside} has ${aside.length} of the plan's files, such as ${aside[0]}, because ${why}`,
      );
    if (this.#error !== null)
      throw new LoadswarmError(
        "OUTPUT_FAILED",
        `the plan's files are incomplete: ${this.#error.message}`,
        "",
        this.#error,
      );
  }

  #try<T>(action: () => T): T | undefined {
    try {
      return action();
    } catch (error) {
      return void (this.#error ??= error as Error);
    }
  }

  #add(member: string, { kind, name, stage, data }: Extract<FileMessage, { name: string }>): void {
    if (name.split("/").some((part) => /^\.{0,2}$/.test(part))) throw new Error(`an agent sent the path ${name}`);
    const { bytes, files } = this.#limits;
    this.#bytes += Buffer.byteLength(data, "base64");
    if (this.#bytes > bytes || (this.#files.size >= files && !this.#files.has(name)))
      throw new Error(`${name} exceeds the limit of ${files} files and ${bytes / 2 ** 30} GiB`);
    const parts = this.#files.get(name) ?? [];
    const known = parts.find((part) => part.member === member && part.stage === stage);
    const part =
      kind === "appended" && known ? known : { member, stage, kind, path: join(this.#store.root, `${this.#parts++}`) };
    appendFileSync(part.path, data, "base64");
    this.#files.set(name, [...parts.filter((other) => other !== known), part]);
  }

  /**
   * Returns the parts that make up a file. Agents that each created it with whole lines are taken to have appended to
   * it. Otherwise the last writer wins, as among threads, and the versions of the others are `rivals`.
   */
  #joined(name: string): { parts: Part[]; rivals: Part[] } {
    const all = this.#files.get(name)!.toSorted((a, b) => a.stage - b.stage);
    let [parts, rivals] = [[] as Part[], [] as Part[]];
    for (const own of Map.groupBy(all, ({ stage }) => stage).values()) {
      const isAdded = ({ kind }: Part): boolean =>
        kind === "appended" || (kind === "created" && this.#to.listeners.has(name));
      const fresh = own.filter((part) => !isAdded(part));
      if (fresh.length > 0) {
        parts = fresh.every((part) => part.kind === "created" && isLines(part)) ? fresh : fresh.slice(-1);
        rivals = fresh.filter((part) => !parts.includes(part) && part.kind !== "deleted");
      }
      parts = [...parts, ...own.filter(isAdded)];
    }
    return { parts, rivals };
  }

  #gather(reply: (message: FileMessage) => void): void {
    const { root, inputs, listeners, note } = this.#to;
    let leftBytes = MAX_GATHERED_BYTES;
    // The files of listeners come last, because they are the largest and are rarely read.
    for (const name of [...this.#files.keys()].reverse()) {
      const { parts } = this.#joined(name);
      const original = inputs.filter((path) => parts[0]?.kind === "appended" && path === join(root, name));
      const paths = [...original, ...parts.map(({ path }) => path)];
      const bytes = paths.reduce((sum, path) => sum + sizeOf(path), 0);
      if (bytes > leftBytes) {
        note(`warning: tearDown sees only one agent's part of ${name}, which has ${bytes} bytes`);
        continue;
      }
      leftBytes -= bytes;
      const header = Buffer.from(listeners.get(name)?.header ?? "").toString("base64");
      reply({ kind: parts.at(-1)?.kind === "deleted" ? "deleted" : "rewritten", name, stage: 2, data: header });
      for (const piece of piecesOf(paths)) reply({ kind: "appended", name, stage: 2, data: piece.toString("base64") });
    }
  }

  /** Returns true if anything was put aside. */
  #write(name: string): boolean {
    const { root, cwd, aside, replaces, inputs, listeners } = this.#to;
    const { parts, rivals } = this.#joined(name);
    if (parts.at(-1)?.kind === "deleted") return false;
    const own = join(root, name);
    const { header = "", footer = "" } = listeners.get(name) ?? {};
    const appends = listeners.has(name) ? !replaces : parts[0]!.kind === "appended" && inputs.includes(own);
    const isPlaced = this.#isSafe(own) && (appends || replaces || !existsSync(own));
    const other = join(cwd, aside, (isInside(cwd, own) ? relative(cwd, own) : name).replace(/^\./, "_"));
    const save = (path: string, from: readonly Part[]): void => {
      mkdirSync(dirname(path), { recursive: true });
      const file = openResults({ path, header, footer, replaces: !appends && path === own });
      for (const piece of piecesOf(from.map((part) => part.path))) file.write(piece);
      file.write(footer);
      file.close();
    };
    save(isPlaced ? own : other, parts);
    for (const [i, rival] of rivals.entries()) save(`${other}.${i + 1}`, [rival]);
    const creators = listeners.has(name) ? 0 : parts.filter(({ kind }) => kind === "created").length;
    if (creators > 1) this.#to.note(`${creators} agents created ${name}, and their lines were joined`);
    return !isPlaced || rivals.length > 0;
  }

  /** A hidden file, such as a hook of Git, may be run by other programs. A link may lead out of the folder. */
  #isSafe(path: string): boolean {
    const { cwd } = this.#to;
    if (/(^|\/)\./.test(relative(cwd, path))) return false;
    let existing = path;
    while (lstatSync(existing, { throwIfNoEntry: false }) === undefined) existing = dirname(existing);
    return existsSync(existing) && isInside(realpathSync(cwd), realpathSync(existing));
  }
}
