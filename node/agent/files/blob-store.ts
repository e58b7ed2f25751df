// Holds the files of runs by their SHA-256, in shared memory or on the disk (contents.ts). A file enters the store only after its hash was checked.

import { createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { LoadswarmError } from "../../common/errors.ts";
import { collectGarbage } from "../../engine/threads/garbage.ts";
import { COMPILED_PACKAGES } from "../../plan/own-files.ts";
import type { BlobRef } from "../../plan/types.ts";
import { type Content, Disk, InMemory, Receiver } from "./contents.ts";
import { sizeText, SLICE_BYTES } from "./limits.ts";

/** The store's capacity as a multiple of `--max-files-size`. It allows an upload while another run is active. */
const RUNS_OF_ROOM = 2;
/** A file that no run claims is dropped after this time, which must be long enough to upload the rest of a plan. */
const UNCLAIMED_MS = 10 * 60_000;
/** Each file counts as at least this many bytes, so the store's size limit also limits the number of files. */
const MIN_COUNTED_BYTES = 4096;

/**
 * The files of an ended run are kept for `forMs` (a day), so that the run can be repeated. This applies only while the
 * store holds at most `maxBytes`, which is enough for many scripts and costs an idle agent little memory.
 */
const KEPT = { maxBytes: 8 * 1024 * 1024, forMs: 86_400_000 };
/**
 * Plug-ins and packages are kept up to this further size, because they are large and the same in every run. A higher value
 * would leave less memory for the next test of another kind. Those on the disk are kept until their room is needed.
 */
const MAX_KEPT_INSTALLED_BYTES = 128 * 1024 * 1024;

/** Garbage collection is forced after this many bytes are dropped. A lower value would pause the thread more often. */
const COLLECT_ABOVE_BYTES = 8 * 1024 * 1024;
/** The forced garbage collection waits this long, so that the last references to a run's files are gone. */
const COLLECT_AFTER_MS = 1000;

interface Held {
  readonly content: Content;
  /** This timer drops the file unless a run has claimed it by then. */
  expiry: NodeJS.Timeout | null;
}

/** A file that is being received. Its room in the store is reserved until `finish` or `discard` is called. */
export interface Draft {
  readonly receivedBytes: number;
  /** Appends bytes, which must not exceed the file's size. */
  append(bytes: Uint8Array): void;
  /** Stores the file and returns true if it is complete and has the expected hash. Otherwise it is discarded. */
  finish(): boolean;
  discard(): void;
}

export class BlobStore {
  readonly maxFilesBytes: number;
  readonly #unclaimedMs: number;
  readonly #keptBytes: number;
  /** The oldest file comes first. */
  readonly #held = new Map<string, Held>();
  /** Maps each owner, usually a run, to the hashes of the files that it needs, even files that have not arrived yet. */
  readonly #claims = new Map<string, ReadonlySet<string>>();
  /** The hashes of the files that a run has listed as plug-ins or packages. */
  readonly #installed = new Set<string>();
  readonly #disk = new Disk();
  #usedBytes = 0;
  #droppedBytes = 0;
  #collection: NodeJS.Timeout | null = null;

  constructor(maxFilesBytes: number, unclaimedMs = UNCLAIMED_MS, keptBytes = KEPT.maxBytes) {
    this.#keptBytes = keptBytes;
    this.maxFilesBytes = maxFilesBytes;
    this.#unclaimedMs = unclaimedMs;
  }

  /** Returns the room taken by stored files and by files that are still being received. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  get(sha256: string): SharedArrayBuffer | undefined {
    return this.contentOf(sha256)?.whole();
  }

  contentOf(sha256: string): Content | undefined {
    return this.#held.get(sha256)?.content;
  }

  /** Returns the files of a plan by name, without its compiled packages. The store must have them. */
  inMemory(files: Readonly<Record<string, BlobRef>>): Record<string, SharedArrayBuffer> {
    const entries = Object.entries(files).filter(([name]) => !name.startsWith(COMPILED_PACKAGES));
    return Object.fromEntries(entries.map(([name, { sha256 }]) => [name, this.get(sha256)!]));
  }

  /** Returns where a compiled package lies on the disk. @throws Error if the file is no such package */
  pathOf(sha256: string, name: string): string {
    const path = this.contentOf(sha256)?.path ?? null;
    if (path === null) throw new Error(`the file ${JSON.stringify(name)} is no compiled package`);
    return path;
  }

  has({ sha256, sizeBytes }: BlobRef): boolean {
    return this.contentOf(sha256)?.byteLength === sizeBytes;
  }

  /** Removes the files on the disk. */
  close(): void {
    this.#disk.remove();
  }

  /** Returns whether the store has the file. If so, restarts the timer that drops the file when no run claims it. */
  renew(file: BlobRef): boolean {
    if (!this.has(file)) return false;
    this.#keep(file.sha256, this.contentOf(file.sha256)!);
    return true;
  }

  /** Stores bytes that are already in memory. Throws PLAN_TOO_LARGE, or UNREACHABLE if the store is full. */
  async add(bytes: Uint8Array): Promise<BlobRef> {
    const sizeBytes = bytes.length;
    const hash = createHash("sha256");
    await inSlices(bytes, (slice) => hash.update(slice));
    const file = { sha256: hash.digest("hex"), sizeBytes };
    if (this.renew(file)) return file;
    this.#reserve(sizeBytes);
    const { buffer } = bytes;
    const isShared = buffer instanceof SharedArrayBuffer && buffer.byteLength === sizeBytes;
    const memory = isShared ? buffer : new SharedArrayBuffer(sizeBytes);
    if (!isShared) await inSlices(bytes, (slice, offset) => new Uint8Array(memory).set(slice, offset));
    this.#insert(file.sha256, new InMemory(memory));
    return file;
  }

  /** Begins to receive a file. Throws PLAN_TOO_LARGE, or UNREACHABLE if the store is full. */
  draft({ sha256, sizeBytes }: BlobRef): Draft {
    if (this.renew({ sha256, sizeBytes })) return repetitionOf({ sha256, sizeBytes });
    this.#reserve(sizeBytes);
    const receiver = new Receiver(sizeBytes, this.#disk);
    const hash = createHash("sha256");
    let isOpen = true;
    const draft = {
      receivedBytes: 0,
      append: (more: Uint8Array) => {
        receiver.write(more, draft.receivedBytes);
        hash.update(more);
        draft.receivedBytes += more.length;
      },
      finish: () => {
        const isRight = isOpen && draft.receivedBytes === sizeBytes && hash.digest("hex") === sha256;
        if (isRight) this.#insert(sha256, receiver.finish());
        else draft.discard();
        isOpen = false;
        return isRight;
      },
      discard: () => {
        if (isOpen) this.#free(receiver.finish());
        isOpen = false;
      },
    };
    return draft;
  }

  /** Keeps these files, including those that arrive later, until the owner releases them. */
  claim(owner: string, files: readonly BlobRef[], installed: readonly BlobRef[] = []): void {
    this.#claims.set(owner, new Set(files.map(({ sha256 }) => sha256)));
    for (const { sha256 } of installed) this.#installed.add(sha256);
  }

  /**
   * Drops the owner's files, except those that another owner claims. A file that was uploaded again also stays, because
   * it may belong to a plan that is about to be published. Small files are kept for a while (see `KEPT`).
   */
  release(owner: string): void {
    const hashes = this.#claims.get(owner) ?? [];
    this.#claims.delete(owner);
    for (const sha256 of hashes) if (this.#held.get(sha256)?.expiry === null) this.#retire(sha256);
    for (const sha256 of this.#installed)
      if (!this.#held.has(sha256) && !this.#isClaimed(sha256)) this.#installed.delete(sha256);
  }

  /** Cancels the expiry timers of these files if a run has claimed them, so that they are dropped when the run ends. */
  settle(files: readonly BlobRef[]): void {
    for (const { sha256 } of files) {
      const held = this.#held.get(sha256);
      if (held === undefined || !this.#isClaimed(sha256)) continue;
      clearTimeout(held.expiry ?? undefined);
      held.expiry = null;
    }
  }

  #reserve(sizeBytes: number): void {
    if (sizeBytes > this.maxFilesBytes) {
      throw new LoadswarmError(
        "PLAN_TOO_LARGE",
        `a file of ${sizeText(sizeBytes)} exceeds the ${sizeText(this.maxFilesBytes)} that the files of a run may have`,
        "use a smaller file, or start the agents with a higher --max-files-size",
      );
    }
    const isFull = () => this.#usedBytes + counted(sizeBytes) > RUNS_OF_ROOM * counted(this.maxFilesBytes);
    for (const sha256 of this.#held.keys()) {
      if (!isFull()) break;
      this.#dropUnclaimed(sha256);
    }
    if (isFull()) {
      throw new LoadswarmError(
        "UNREACHABLE",
        `this agent has no room for a file of ${sizeText(sizeBytes)}, because runs and uploads hold ${sizeText(this.#usedBytes)}`,
        "wait for a run to end, or start the agents with a higher --max-files-size",
      );
    }
    this.#usedBytes += counted(sizeBytes);
  }

  /** Stores a file whose space is reserved. If a copy has arrived in the meantime, that copy is kept instead. */
  #insert(sha256: string, content: Content): void {
    const known = this.contentOf(sha256);
    if (known !== undefined) this.#free(content);
    this.#keep(sha256, known ?? content);
  }

  #retire(sha256: string): void {
    const content = this.contentOf(sha256)!;
    if (content.path !== null && !this.#isClaimed(sha256)) return this.#keep(sha256, content, KEPT.forMs);
    const isInstalled = this.#installed.has(sha256);
    // Those of earlier runs make room, because the next run is more likely to be like this one.
    for (const older of isInstalled ? this.#installed : [])
      if (
        this.#held.get(older)?.expiry &&
        this.contentOf(older)!.path === null &&
        this.#installedBytes() > MAX_KEPT_INSTALLED_BYTES
      )
        this.#dropUnclaimed(older);
    const isTooMuch = isInstalled
      ? this.#installedBytes() > MAX_KEPT_INSTALLED_BYTES
      : this.#usedBytes - this.#installedBytes() - this.#bytesOf(({ path }) => path !== null) > this.#keptBytes;
    if (isTooMuch || this.#isClaimed(sha256)) this.#dropUnclaimed(sha256);
    else this.#keep(sha256, content, KEPT.forMs);
  }

  #installedBytes(): number {
    return this.#bytesOf(({ path }, sha256) => path === null && this.#installed.has(sha256));
  }

  #bytesOf(counts: (content: Content, sha256: string) => boolean): number {
    const held = this.#held.entries().filter(([sha256, { content }]) => counts(content, sha256));
    return held.reduce((sum, [, { content }]) => sum + counted(content.byteLength), 0);
  }

  #keep(sha256: string, content: Content, forMs = this.#unclaimedMs): void {
    clearTimeout(this.#held.get(sha256)?.expiry ?? undefined);
    const expire = () => {
      held.expiry = null;
      this.#dropUnclaimed(sha256);
    };
    const held: Held = { content, expiry: setTimeout(expire, forMs).unref() };
    this.#held.delete(sha256);
    this.#held.set(sha256, held);
  }

  #isClaimed(sha256: string): boolean {
    return this.#claims.values().some((hashes) => hashes.has(sha256));
  }

  #dropUnclaimed(sha256: string): void {
    const held = this.#held.get(sha256);
    if (held === undefined || this.#isClaimed(sha256)) return;
    clearTimeout(held.expiry ?? undefined);
    this.#held.delete(sha256);
    this.#free(held.content);
  }

  #free(content: Content): void {
    this.#usedBytes -= counted(content.byteLength);
    if (content.path !== null) return this.#disk.delete(content.path);
    this.#droppedBytes += content.byteLength;
    if (this.#droppedBytes < COLLECT_ABOVE_BYTES || this.#collection !== null) return;
    this.#collection = setTimeout(() => {
      this.#collection = null;
      this.#droppedBytes = 0;
      collectGarbage();
    }, COLLECT_AFTER_MS).unref();
  }
}

/** Returns a `Draft` that only verifies the hash, so that uploading an already stored file takes no memory. */
function repetitionOf({ sha256, sizeBytes }: BlobRef): Draft {
  const hash = createHash("sha256");
  const draft = {
    receivedBytes: 0,
    append(more: Uint8Array) {
      hash.update(more);
      draft.receivedBytes += more.length;
    },
    finish: () => draft.receivedBytes === sizeBytes && hash.digest("hex") === sha256,
    discard() {},
  };
  return draft;
}

function counted(sizeBytes: number): number {
  return Math.max(sizeBytes, MIN_COUNTED_BYTES);
}

async function inSlices(bytes: Uint8Array, take: (slice: Uint8Array, offset: number) => unknown): Promise<void> {
  for (let offset = 0; offset < bytes.length; offset += SLICE_BYTES) {
    if (offset > 0) await nextTurn();
    take(bytes.subarray(offset, offset + SLICE_BYTES), offset);
  }
}
