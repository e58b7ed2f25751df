// Keeps the body of a response to `fetch` until the test reads it, and decompresses it.
//
// The HTTP clients cannot pause a response. So what has not been read counts in the thread's budget, and so does all of a
// body that is read as a whole.

import { PassThrough, pipeline, Readable, Transform } from "node:stream";
import { createBrotliDecompress, createGunzip, createInflate, createZstdDecompress } from "node:zlib";
import { MAX_KEPT_BODIES_BYTES } from "../../budget/limits.ts";
import { threadBudget } from "../../budget/thread-budget.ts";
import { orElse } from "../../common/or-else.ts";
import { keptBytes, OVER_BUDGET } from "../../protocols/http/body.ts";
import { decoded } from "./decoding.ts";

const DECODERS = new Map<string, () => Transform>([
  ["gzip", createGunzip],
  ["deflate", createInflate],
  ["br", createBrotliDecompress],
  ["zstd", createZstdDecompress],
]);
const WHOLE_READERS = ["arrayBuffer", "blob", "bytes", "formData", "json", "text"] as const;

/** What the unfinished bodies of this thread hold. */
let allBytes = 0;

export class FetchBody {
  /** The bytes that came before the test got the response. */
  readonly #early: Buffer[] = [];
  #earlyBytes = 0;
  #source: PassThrough | null = null;
  #outcome: "complete" | Error | null = null;
  #isReadWhole = false;
  #decodedBytes = 0;
  #countedBytes = 0;

  get #isTooLarge(): boolean {
    return this.#isReadWhole && this.#decodedBytes > MAX_KEPT_BODIES_BYTES;
  }

  /** Returns false if the thread cannot keep these bytes too. */
  write(bytes: Buffer): boolean {
    const copy = Buffer.from(bytes);
    this.#earlyBytes += copy.length;
    if (this.#source === null) this.#early.push(copy);
    else this.#source.write(copy);
    const unreadBytes = this.#source?.writableLength ?? this.#earlyBytes;
    const moreBytes = unreadBytes + (this.#isReadWhole ? this.#decodedBytes : 0) - this.#countedBytes;
    this.#countedBytes += moreBytes;
    allBytes += moreBytes;
    return threadBudget.admitsBodies(keptBytes(), allBytes);
  }

  end(outcome: "complete" | Error): void {
    if (this.#outcome !== null) return;
    this.#outcome = outcome;
    allBytes -= this.#countedBytes;
    if (outcome === "complete") this.#source?.end();
    else this.#source?.destroy(outcome);
  }

  /** `onCancel` is called if the test cancels the body before its end, or if it has become too large. */
  responseOf(init: ResponseInit, codings: string, onCancel: (isTooLarge: boolean) => void): Response {
    // Most bodies are complete by now, and streams would cost several times as much.
    const whole =
      this.#outcome === "complete" ? orElse(() => decoded(Buffer.concat(this.#early), codings), null) : null;
    if (whole !== null) return new Response(whole as Uint8Array<ArrayBuffer>, init);
    const source = (this.#source = new PassThrough());
    const decoders = codings.split(",").flatMap((coding) => DECODERS.get(coding.trim())?.() ?? []);
    const last = this.#counter();
    pipeline([source, ...decoders.reverse(), last], (error) => error && onCancel(this.#isTooLarge));
    for (const chunk of this.#early.splice(0)) source.write(chunk);
    if (this.#outcome === "complete") source.end();
    else if (this.#outcome !== null) source.destroy(this.#outcome);
    const response = new Response(Readable.toWeb(last) as ReadableStream, init);
    for (const name of WHOLE_READERS) {
      const value = (): Promise<unknown> => {
        this.#isReadWhole = true;
        return Response.prototype[name].call(response);
      };
      Object.defineProperty(response, name, { value, writable: true, configurable: true });
    }
    return response;
  }

  /** A small compressed body can fill any memory, also after its request has ended. */
  #counter(): Transform {
    return new Transform({
      transform: (chunk: Buffer, _, done) => {
        this.#decodedBytes += chunk.length;
        done(this.#isTooLarge ? new TypeError(OVER_BUDGET.reason) : null, chunk);
      },
    });
  }
}
