// Writes an output's lines to a file, a gzip file or a standard stream. A write error is thrown by `close`.

import { createWriteStream, openSync } from "node:fs";
import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { standardStream } from "../../common/standard-stream.ts";
import type { OutputContext } from "./output.ts";

/** Lines are collected in a buffer of this size, which avoids string concatenation and most system calls. */
const CHUNK_BYTES = 2 * 1024 * 1024;
/** One UTF-16 code unit of a string takes at most this many bytes in UTF-8. */
const MAX_CHARACTER_BYTES = 3;

export class SampleFile {
  readonly #file: string;
  readonly #context: OutputContext;
  readonly #stream: NodeJS.WritableStream;
  /** This settles when the file is closed. It is null for a standard stream, which stays open. */
  readonly #finished: Promise<void> | null = null;
  /** Buffers that the stream has finished writing, kept for reuse. */
  readonly #spare: Buffer[] = [];
  #chunk: Buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  #length = 0;
  #time = Buffer.alloc(0);
  #written: Promise<void> = Promise.resolve();
  #failure: LoadswarmError | null = null;
  /** Resolves the pending write on an error, because a gzip stream never calls back once its file has failed. */
  #onFailure = (): void => {};

  /** @throws LoadswarmError USAGE if the file cannot be created */
  constructor(file: string, context: OutputContext) {
    this.#file = file;
    this.#context = context;
    const standard = standardStream(file, context.io);
    if (standard !== null) {
      this.#stream = standard;
      return;
    }
    let disk: Writable;
    try {
      disk = createWriteStream(file, { fd: openSync(file, "w") });
    } catch (cause) {
      throw usageError(`cannot write ${file}: ${fileReason(cause, "write")}`, "Give another file.", cause);
    }
    // Use gzip level 1. It takes a third of the default level's CPU time, and its files are about a quarter larger.
    const gzip = file.endsWith(".gz") ? createGzip({ level: 1, chunkSize: 256 * 1024 }) : null;
    this.#stream = gzip ?? disk;
    const finished =
      gzip === null
        ? new Promise<void>((done, fail) => disk.on("close", done).on("error", fail))
        : pipeline(gzip, disk);
    this.#finished = finished.catch((cause: unknown) => this.#fail(cause));
  }

  write(text: string): void {
    this.#reserve(text.length * MAX_CHARACTER_BYTES);
    this.#length += this.#chunk.write(text, this.#length);
  }

  /** Sets the timestamp text that `writeSample` puts before the value. All samples of one request share a timestamp. */
  setTime(text: string): void {
    if (text.length !== this.#time.length) this.#time = Buffer.alloc(text.length);
    this.#time.write(text, "latin1");
  }

  /** Writes one line: `before`, the time, `value` in ASCII, and `after`. Callers cache `before` and `after` per series. */
  writeSample(before: Uint8Array, value: string, after: Uint8Array): void {
    const time = this.#time;
    this.#reserve(before.length + time.length + value.length + after.length);
    const chunk = this.#chunk;
    let at = this.#length;
    chunk.set(before, at);
    chunk.set(time, (at += before.length));
    at += time.length;
    for (let i = 0; i < value.length; i++) chunk[at++] = value.charCodeAt(i);
    chunk.set(after, at);
    this.#length = at + after.length;
  }

  flush(): Promise<void> {
    this.#send();
    return this.#written;
  }

  /** @throws LoadswarmError OUTPUT_FAILED */
  async close(): Promise<void> {
    await this.flush();
    if (this.#finished !== null) this.#stream.end();
    await this.#finished;
    if (this.#failure !== null) throw this.#failure;
  }

  #reserve(sizeBytes: number): void {
    if (this.#length + sizeBytes <= this.#chunk.length) return;
    this.#send();
    if (sizeBytes > this.#chunk.length) this.#chunk = Buffer.allocUnsafe(sizeBytes);
  }

  #send(): void {
    const chunk = this.#chunk;
    const bytes = chunk.subarray(0, this.#length);
    this.#length = 0;
    if (bytes.length === 0 || this.#failure !== null) return;
    if (this.#finished === null) {
      if (!this.#stream.write(bytes.toString())) this.#written = drained(this.#stream);
      return;
    }
    this.#chunk = this.#spare.pop() ?? Buffer.allocUnsafe(CHUNK_BYTES);
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onFailure = resolve;
    this.#written = promise;
    this.#stream.write(bytes, () => {
      this.#spare.push(chunk);
      resolve();
    });
  }

  #fail(cause: unknown): void {
    const message = `cannot write ${this.#file}: ${fileReason(cause, "write")}`;
    this.#failure = new LoadswarmError("OUTPUT_FAILED", message, "The file lacks the later samples of the run.", cause);
    this.#context.warn(`${message}; the run goes on without this output`);
    this.#onFailure();
  }
}

/** Resolves when a stream can take more data, or has closed or failed. */
function drained(stream: NodeJS.WritableStream): Promise<void> {
  if (!stream.writable) return Promise.resolve();
  return new Promise((resolve) => {
    const done = (): void => {
      for (const event of ["drain", "close", "error"]) stream.off(event, done);
      resolve();
    };
    for (const event of ["drain", "close", "error"]) stream.on(event, done);
  });
}
