// Watches the folder of a run on an agent. What setUp writes there goes to all agents with the result of setup. All
// changes go to the command (cli/follow/returned-files.ts), from which tearDown gets the files of the whole swarm.

import { hash } from "node:crypto";
import { closeSync, lstatSync, mkdirSync, openSync, readdirSync, readSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Mailbox } from "../mailbox/mailbox.ts";

/** Files are sent in pieces of this size. Larger ones would hold up the agent. */
export const PIECE_BYTES = 2 ** 20;
/** Sending pauses while this much is unread, well before the mailbox would drop messages. */
const MAX_UNREAD_LENGTH = 8 * 2 ** 20;
/** In base64, the files of setUp must fit into the 64 MiB of a setup's result. */
const MAX_SETUP_MIB = 40;
/** A file that has grown counts as appended to if this much at both ends of its old content is unchanged. */
const COMPARED_BYTES = 4096;
/** The folder is searched at this interval. An agent that is killed loses what was written since. */
const SEARCH_MS = 2000;

/** The names of the files that the processes of an agent have used, by the way in which they did. */
export type Used = Readonly<Record<"read" | "probed" | "written" | "appended", readonly string[]>>;

/** `stage` is 0 before the load, 1 in it and 2 in tearDown. The command answers "flush" and "gather" with "done". */
export type FileMessage =
  | { readonly kind: "created" | "appended" | "rewritten" | "deleted"; name: string; stage: number; data: string }
  | ({ readonly kind: "used"; stage: number } & Used)
  | { readonly kind: "flush" | "gather" | "done" };

export const encoded = (message: FileMessage): string => Buffer.from(JSON.stringify(message)).toString("base64");
export const decoded = (data: string): FileMessage => JSON.parse(Buffer.from(data, "base64").toString());

export function bytesOf(path: string, from: number, to: number): Buffer {
  const [descriptor, bytes] = [openSync(path, "r"), Buffer.alloc(to - from)];
  try {
    return bytes.subarray(0, readSync(descriptor, bytes, 0, bytes.length, from));
  } finally {
    closeSync(descriptor);
  }
}

/** The way to the command. A tool's letters about files have `channel` in place of the number of a process. */
export interface FileLine {
  readonly box: Pick<Mailbox, "post" | "keptLength" | "isFollowed">;
  readonly channel: number;
}

export class RunFiles {
  readonly #root: string;
  readonly #mailbox: FileLine | null;
  readonly #outputs: readonly string[];
  readonly #warn: (text: string) => void;
  readonly #known = new Map<string, { size: number; mtimeMs: number; ends: string }>();
  readonly #changed = new Set<string>();
  #queue = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #stage = 0;
  #isUnconfirmed = false;
  #isClosed = false;

  /** Without a `mailbox`, the files do not come back. `outputs` are the files of listeners. */
  constructor(root: string, mailbox: FileLine | null, outputs: readonly string[], warn: (text: string) => void) {
    this.#root = root;
    this.#mailbox = mailbox;
    this.#outputs = outputs;
    this.#warn = warn;
  }

  /** Takes what the folder has now for the files that were sent. */
  async begin(): Promise<void> {
    for (const name of this.#isClosed ? [] : this.#list("isFile")) {
      await nextTurn();
      if (this.#isClosed) return;
      this.#note(name);
    }
    const search = (): void => void this.exchange(null).then(() => this.#timer?.refresh());
    if (this.#mailbox !== null && !this.#isClosed) this.#timer = setTimeout(search, SEARCH_MS).unref();
  }

  /** Sends what a test without setUp has written while it was loaded, which every agent has done alike. */
  async beginLoad(): Promise<void> {
    await this.exchange(null);
    this.#stage = 1;
  }

  tell(used: Used): void {
    const message = { kind: "used", stage: this.#stage, ...used } as const;
    if (Object.values(used).some(({ length }) => length > 0))
      this.#mailbox?.box.post({ process: this.#mailbox.channel, data: encoded(message) }, false);
  }

  /** Says that no setUp comes before the load. */
  skipSetup(): void {
    this.#stage = 1;
  }

  /** Sends the changes, and waits until the command has answered the `question`. Never rejects. */
  exchange(question: "flush" | "gather" | null): Promise<void> {
    const run = async (): Promise<void> => {
      for (const name of new Set([...this.#known.keys(), ...this.#list("isFile")]))
        await this.#send(name).catch((error) => error.code === "ENOENT" || Promise.reject(error));
      if (question === "gather") this.#stage = 2;
      if (this.#mailbox === null || question === null || (question === "flush" && !this.#isUnconfirmed)) return;
      this.#post({ kind: question });
      await this.#until(() => !this.#isUnconfirmed);
    };
    return (this.#queue = this.#queue.then(run).catch((error: Error) => {
      if (question !== null && !this.#isClosed) this.#warn(`The test's files are incomplete: ${error.message}`);
    }));
  }

  take(data: string): void {
    try {
      const message = decoded(data);
      if ("name" in message)
        this.#write(message.name, message.kind === "deleted" ? null : message.data, message.kind === "appended");
      else this.#isUnconfirmed = false;
    } catch (error) {
      this.#warn(`tearDown lacks a file: ${(error as Error).message}`);
    }
  }

  pack(result: string): string {
    const names = [...this.#changed].filter((name) => !this.#outputs.includes(name));
    const totalBytes = names.reduce((sum, name) => sum + (this.#known.get(name)?.size ?? 0), 0);
    if (totalBytes > MAX_SETUP_MIB * 2 ** 20)
      throw new Error(
        `setUp has written ${totalBytes} bytes to ${names.slice(0, 5).join(", ")}, and the limit is ${MAX_SETUP_MIB} MiB`,
      );
    const files = names.map((name) => {
      const size = this.#known.get(name)?.size;
      return [name, size === undefined ? null : bytesOf(join(this.#root, name), 0, size).toString("base64")];
    });
    this.#stage = 1;
    return JSON.stringify({ ...JSON.parse(result), files, folders: this.#list("isDirectory") });
  }

  unpack(result: string): string {
    const { files = [], folders = [], ...rest } = JSON.parse(result);
    if (this.#stage > 0) return JSON.stringify(rest);
    this.#stage = 1;
    for (const name of folders) mkdirSync(this.#pathOf(name), { recursive: true });
    for (const [name, data] of files) this.#write(name, data, false);
    return JSON.stringify(rest);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  async #send(name: string): Promise<void> {
    await nextTurn();
    const path = join(this.#root, name);
    const [before, first] = [this.#known.get(name), lstatSync(path, { throwIfNoEntry: false })];
    // A write changes the time of a file just before its size, so an append that is under way looks like a rewrite.
    const isUnclear = before?.size === first?.size && before?.mtimeMs !== first?.mtimeMs;
    const now = isUnclear ? await sleep(50).then(() => lstatSync(path)) : first;
    // The agent removes the folder after `close`, which must not look as if the plan had deleted its files.
    if (this.#isClosed || this.#known.get(name) !== before) return;
    if (before?.size === now?.size && before?.mtimeMs === now?.mtimeMs) return;
    if (this.#mailbox === null && this.#changed.size === 0)
      this.#warn(`The test writes files, such as ${name}. They do not come back, and are deleted after the run.`);
    this.#changed.add(name);
    if (now === undefined) {
      this.#known.delete(name);
      return this.#post({ kind: "deleted", name, stage: this.#stage, data: "" });
    }
    if (this.#mailbox === null) return this.#note(name);
    const hasGrown = before !== undefined && now.size > before.size;
    const isAppended = hasGrown && this.#endsOf(name, before.size) === before.ends;
    let kind: FileMessage["kind"] = isAppended ? "appended" : before === undefined ? "created" : "rewritten";
    let from = isAppended ? before.size : 0;
    do {
      await this.#until(() => this.#mailbox!.box.keptLength < MAX_UNREAD_LENGTH && this.#mailbox!.box.isFollowed);
      const size = Math.min(now.size, from + PIECE_BYTES);
      this.#post({ kind, name, stage: this.#stage, data: bytesOf(path, from, size).toString("base64") });
      this.#note(name, { size, mtimeMs: now.mtimeMs });
      kind = "appended";
      from = size;
    } while (from < now.size);
  }

  async #until(condition: () => boolean): Promise<void> {
    for (; !condition(); await sleep(20))
      if (this.#isClosed || !this.#mailbox!.box.isFollowed) throw new Error("no command follows the run");
  }

  #post(message: FileMessage): void {
    this.#isUnconfirmed = true;
    this.#mailbox?.box.post({ process: this.#mailbox.channel, data: encoded(message) }, true);
  }

  #pathOf(name: string): string {
    if (name.split("/").includes("..")) throw new Error(`${name} is outside the folder of the run`);
    return join(this.#root, name);
  }

  #write(name: string, data: string | null, appends: boolean): void {
    const path = this.#pathOf(name);
    this.#known.delete(name);
    if (data === null) return rmSync(path, { force: true });
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, data, { encoding: "base64", flag: appends ? "a" : "w" });
    this.#note(name);
  }

  #list(test: "isFile" | "isDirectory"): string[] {
    const entries = readdirSync(this.#root, { recursive: true, withFileTypes: true }).filter(
      (entry) => entry[test]() && !entry.parentPath.endsWith("__pycache__"),
    );
    return entries.map(({ parentPath, name }) => `${parentPath}/${name}`.slice(this.#root.length + 1));
  }

  #note(name: string, { size, mtimeMs }: { size: number; mtimeMs: number } = lstatSync(join(this.#root, name))): void {
    this.#known.set(name, { size, mtimeMs, ends: this.#endsOf(name, size) });
  }

  #endsOf(name: string, size: number): string {
    const [path, length] = [join(this.#root, name), Math.min(size, COMPARED_BYTES)];
    return hash("sha256", Buffer.concat([bytesOf(path, 0, length), bytesOf(path, size - length, size)]));
  }
}
