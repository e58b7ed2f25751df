// Keeps the bytes of one file of the store. Compiled packages lie on the disk, because they are large and only another
// program reads them. All other files lie in memory that the load threads share.

import { appendFileSync, readFileSync, rm } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import { ARCHIVE_MARK } from "../../engine/child/archive.ts";
import { folderOnDisk } from "../../engine/child/process.ts";
import type { BlobContent } from "../../mesh/network.ts";

export interface Content extends BlobContent {
  /** Null for a file in memory. */
  readonly path: string | null;
  whole(): SharedArrayBuffer;
}

export class InMemory implements Content {
  readonly path = null;
  readonly byteLength: number;
  readonly #memory: SharedArrayBuffer;

  constructor(memory: SharedArrayBuffer) {
    this.#memory = memory;
    this.byteLength = memory.byteLength;
  }

  read(offset: number, sizeBytes: number): Uint8Array {
    return new Uint8Array(this.#memory, offset, sizeBytes).slice();
  }

  whole(): SharedArrayBuffer {
    return this.#memory;
  }
}

class OnDisk implements Content {
  readonly path: string;
  readonly byteLength: number;

  constructor(path: string, byteLength: number) {
    this.path = path;
    this.byteLength = byteLength;
  }

  async read(offset: number, sizeBytes: number): Promise<Uint8Array> {
    await using file = await open(this.path);
    return (await file.read(new Uint8Array(sizeBytes), 0, sizeBytes, offset)).buffer;
  }

  /** This is needed only if a test has an archive among its own files. */
  whole(): SharedArrayBuffer {
    const memory = new SharedArrayBuffer(this.byteLength);
    new Uint8Array(memory).set(readFileSync(this.path));
    return memory;
  }
}

/** The folder of a store's files. It is created for the first of them. */
export class Disk {
  #folder: ReturnType<typeof folderOnDisk> | null = null;
  #files = 0;

  newPath(): string {
    return join((this.#folder ??= folderOnDisk()).path, String(this.#files++));
  }

  delete(path: string): void {
    rm(path, { force: true }, () => {});
  }

  remove(): void {
    this.#folder?.remove();
  }
}

/** Takes the bytes of a file in order. The first of them decide where it is kept. */
export class Receiver {
  /** Its pages take no memory until they are written. */
  readonly #bytes: Uint8Array<SharedArrayBuffer>;
  readonly #disk: Disk;
  #path: string | null = null;

  constructor(sizeBytes: number, disk: Disk) {
    this.#bytes = new Uint8Array(new SharedArrayBuffer(sizeBytes));
    this.#disk = disk;
  }

  /** @throws LoadswarmError UNREACHABLE if the disk does not take the bytes */
  write(more: Uint8Array, offset: number): void {
    if (offset + more.length > this.#bytes.length) throw new RangeError("the file is longer than its size");
    if (this.#path !== null) return this.#append(more);
    this.#bytes.set(more, offset);
    if (offset < ARCHIVE_MARK.length && ARCHIVE_MARK.equals(this.#bytes.subarray(0, ARCHIVE_MARK.length)))
      this.#append(this.#bytes.subarray(0, offset + more.length));
  }

  finish(): Content {
    return this.#path === null ? new InMemory(this.#bytes.buffer) : new OnDisk(this.#path, this.#bytes.length);
  }

  #append(bytes: Uint8Array): void {
    try {
      appendFileSync((this.#path ??= this.#disk.newPath()), bytes);
    } catch (error) {
      const message = `this agent cannot store a compiled package: ${(error as Error).message}`;
      throw new LoadswarmError("UNREACHABLE", message, "give it room in /var/tmp, or set its TMPDIR", error);
    }
  }
}
