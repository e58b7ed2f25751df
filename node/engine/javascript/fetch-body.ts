// Keeps the body of a response to `fetch` until the test reads it, and decompresses it.
//
// The HTTP clients cannot pause a response. So what has not been read counts in the thread's budget, and so does all of a
// body that is read as a whole.

import { PassThrough, pipeline, Readable, Transform } from "node:stream";
import zlib from "node:zlib";
import { threadBudget } from "../../budget/thread-budget.ts";
import { orElse } from "../../common/or-else.ts";
import { keptBytes, OVER_BUDGET } from "../../protocols/http/body.ts";
import { decoded } from "./decoding.ts";

/** As Node's `fetch` does, these accept a stream that lacks its end, and `deflate` one without zlib's header. */
const LENIENT = { finishFlush: zlib.constants.Z_SYNC_FLUSH };
const DECODERS = new Map<string, (start: Buffer | undefined) => Transform>([
  ["gzip", () => zlib.createGunzip(LENIENT)],
  ["deflate", (start) => (start && (start[0]! & 0x0f) !== 8 ? zlib.createInflateRaw : zlib.createInflate)(LENIENT)],
  ["br", () => zlib.createBrotliDecompress({ finishFlush: zlib.constants.BROTLI_OPERATION_FLUSH })],
  ["zstd", () => zlib.createZstdDecompress({ finishFlush: zlib.constants.ZSTD_e_flush })],
]);
const WHOLE_READERS = ["arrayBuffer", "blob", "bytes", "formData", "json", "text"] as const;

/** What the bodies of this thread hold while they arrive or are being read. */
let allBytes = 0;

export class FetchBody {
  /** The bytes that came before the test got the response. */
  readonly #early: Buffer[] = [];
  #earlyBytes = 0;
  #source: PassThrough | null = null;
  #outcome: "complete" | Error | null = null;
  #isReadWhole = false;
  /** What a reader of the whole body has collected so far. */
  #collectedBytes = 0;
  #countedBytes = 0;
  #isOverBudget = false;

  /** Returns false if the thread cannot keep these bytes too. */
  write(bytes: Buffer): boolean {
    const copy = Buffer.from(bytes);
    this.#earlyBytes += copy.length;
    if (this.#source === null) this.#early.push(copy);
    else this.#source.write(copy);
    return this.#count();
  }

  end(outcome: "complete" | Error): void {
    if (this.#outcome !== null) return;
    this.#outcome = outcome;
    this.#count();
    if (outcome === "complete") this.#source?.end();
    else this.#source?.destroy(outcome);
  }

  /** `onCancel` is called if the test cancels the body before its end, or if it has become too large. */
  responseOf(init: ResponseInit, encoding: string, onCancel: (isOverBudget: boolean) => void): Response {
    const codings = encoding.toLowerCase().replaceAll("x-gzip", "gzip");
    // Most bodies are complete by now, and streams would cost several times as much.
    const whole =
      this.#outcome === "complete" ? orElse(() => decoded(Buffer.concat(this.#early), codings), null) : null;
    if (whole !== null) return new Response(whole as Uint8Array<ArrayBuffer>, init);
    const response = new Response(Readable.toWeb(this.#streamOf(codings, onCancel)) as ReadableStream, init);
    for (const name of WHOLE_READERS) {
      const value = (): Promise<unknown> => {
        this.#isReadWhole = true;
        return Response.prototype[name].call(response);
      };
      Object.defineProperty(response, name, { value, writable: true, configurable: true });
    }
    return response;
  }

  #streamOf(codings: string, onCancel: (isOverBudget: boolean) => void): Readable {
    const source = (this.#source = new PassThrough());
    const decoders = codings.split(",").flatMap((coding) => DECODERS.get(coding.trim())?.(this.#early[0]) ?? []);
    // A small compressed body can fill any memory, also after its request has ended.
    const counter = new Transform({
      transform: (chunk: Buffer, _, done) => {
        if (this.#isReadWhole) this.#collectedBytes += chunk.length;
        done(this.#count() ? null : new TypeError(OVER_BUDGET.reason), chunk);
      },
    });
    pipeline([source, ...decoders.reverse(), counter], (error) => {
      if (error) onCancel(this.#isOverBudget);
      this.#collectedBytes = 0;
      this.#count();
    });
    for (const chunk of this.#early.splice(0)) source.write(chunk);
    if (this.#outcome === "complete") source.end();
    else if (this.#outcome !== null) source.destroy(this.#outcome);
    return counter;
  }

  /** Updates what this body holds, and returns false if it has grown beyond the thread's budget. */
  #count(): boolean {
    // Once the response has ended, a body that nobody reads is garbage like any other.
    const unreadBytes = this.#outcome === null ? (this.#source?.writableLength ?? this.#earlyBytes) : 0;
    const moreBytes = unreadBytes + this.#collectedBytes - this.#countedBytes;
    this.#countedBytes += moreBytes;
    allBytes += moreBytes;
    this.#isOverBudget ||= moreBytes > 0 && !threadBudget.admitsBodies(keptBytes(), allBytes);
    return !this.#isOverBudget;
  }
}
