// Keeps the body of a response to `fetch` until the test reads it, and decompresses it.
//
// The HTTP clients cannot pause a response. So what has not been read counts in the thread's budget, and so does all of a
// body that is read as a whole.

import { Duplex, PassThrough, pipeline, type Readable, Transform } from "node:stream";
import zlib from "node:zlib";
import { decoded } from "../../bodies/decoding.ts";
import { threadBudget } from "../../budget/thread-budget.ts";
import { orElse } from "../../common/or-else.ts";
import { keptBytes, OVER_BUDGET } from "../../protocols/http/body.ts";
import { Delivery } from "./open-responses.ts";

/** As Node's `fetch` does, these accept a stream that lacks its end, and `deflate` one without zlib's header. */
const LENIENT = { finishFlush: zlib.constants.Z_SYNC_FLUSH };
const DECODERS = new Map<string, () => Duplex>([
  ["gzip", () => zlib.createGunzip(LENIENT)],
  ["deflate", () => Duplex.from(inflate)],
  ["br", () => zlib.createBrotliDecompress({ finishFlush: zlib.constants.BROTLI_OPERATION_FLUSH })],
  ["zstd", () => zlib.createZstdDecompress({ finishFlush: zlib.constants.ZSTD_e_flush })],
]);
const WHOLE_READERS = ["arrayBuffer", "blob", "bytes", "formData", "json", "text"] as const;

/** A signal may have any value as its reason. */
export type Outcome = "complete" | { readonly error: unknown };

/** What the bodies of this thread hold while they arrive or are being read. */
let allBytes = 0;

export class FetchBody {
  /** The bytes that came before the test got the response. */
  readonly #early: Buffer[] = [];
  #earlyBytes = 0;
  #source: PassThrough | null = null;
  #outcome: Outcome | null = null;
  readonly #delivery = new Delivery();
  #isPulling = false;
  #isReadWhole = false;
  /** What a reader of the whole body has collected so far. */
  #collectedBytes = 0;
  #countedBytes = 0;
  #isOverBudget = false;

  /** True if the test has read all that has come, and wants more. */
  get isAwaited(): boolean {
    return this.#isReadWhole || (this.#isPulling && !this.#delivery.isUnderWay);
  }

  /** Returns false if the thread cannot keep these bytes too. */
  write(bytes: Buffer): boolean {
    const copy = Buffer.from(bytes);
    this.#earlyBytes += copy.length;
    if (this.#source === null) this.#early.push(copy);
    else this.#source.write(copy);
    return this.#count();
  }

  end(outcome: Outcome): void {
    if (this.#outcome !== null) return;
    this.#outcome = outcome;
    this.#count();
    if (outcome === "complete") this.#source?.end();
    else this.#source?.destroy();
  }

  /**
   * `onCancel` is called if the test cancels the body before its end, or if it has become too large. As in Node, a body that
   * has arrived cannot be read once the request's signal has fired.
   */
  responseOf(
    init: ResponseInit,
    encoding: string,
    onCancel: (isOverBudget: boolean) => void,
    signalOf: (() => AbortSignal) | null,
  ): Response {
    const codings = encoding.toLowerCase().replaceAll("x-gzip", "gzip");
    // Most bodies are complete by now, and streams would cost several times as much.
    const whole =
      this.#outcome === "complete" ? orElse(() => decoded(Buffer.concat(this.#early), codings), null) : null;
    if (whole !== null && signalOf === null) return new Response(whole as Uint8Array<ArrayBuffer>, init);
    const body =
      (whole as Uint8Array<ArrayBuffer> | null) ?? this.#webStreamOf(this.#streamOf(codings, onCancel), signalOf);
    return new WatchedResponse(body, init, () => {
      signalOf?.().throwIfAborted();
      this.#isReadWhole = true;
    });
  }

  /** The stream asks for a piece only when the test does, which shows whether the test is waiting. */
  #webStreamOf(decodedBody: Readable, signalOf: (() => AbortSignal) | null): ReadableStream {
    const chunks = decodedBody[Symbol.asyncIterator]();
    return new ReadableStream({
      type: "bytes",
      pull: async (controller) => {
        signalOf?.().throwIfAborted();
        this.#isPulling = true;
        const { value, done } = await chunks.next().catch((error) => {
          throw this.#outcome === null || this.#outcome === "complete" || this.#isOverBudget
            ? error
            : this.#outcome.error;
        });
        this.#isPulling = false;
        this.#delivery.begin();
        // The stream takes over the memory of a piece, which a buffer may share with others.
        if (!done) return controller.enqueue(new Uint8Array(value));
        controller.close();
        controller.byobRequest?.respond(0);
      },
      cancel: () => void decodedBody.destroy(),
    });
  }

  #streamOf(codings: string, onCancel: (isOverBudget: boolean) => void): Readable {
    const source = (this.#source = new PassThrough());
    const decoders = codings.split(",").flatMap((coding) => DECODERS.get(coding.trim())?.() ?? []);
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
    else if (this.#outcome !== null) source.destroy();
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

/** Tells its owner when the test begins to read the whole body. */
class WatchedResponse extends Response {
  readonly #onRead: () => void;

  constructor(body: ConstructorParameters<typeof Response>[0], init: ResponseInit, onRead: () => void) {
    super(body, init);
    this.#onRead = onRead;
  }

  static {
    Object.defineProperty(this.prototype, "constructor", { value: Response });
    for (const name of WHOLE_READERS) {
      const value = async function (this: WatchedResponse): Promise<unknown> {
        this.#onRead();
        return Response.prototype[name].call(this);
      };
      Object.defineProperty(this.prototype, name, { value, writable: true, configurable: true });
    }
  }
}

/** Only the first byte tells whether the stream has zlib's header. */
async function* inflate(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const chunks = source[Symbol.asyncIterator]();
  const first = await chunks.next();
  if (first.done) return;
  const inflater = ((first.value[0]! & 0x0f) === 8 ? zlib.createInflate : zlib.createInflateRaw)(LENIENT);
  inflater.write(first.value);
  yield* pipeline({ [Symbol.asyncIterator]: () => chunks }, inflater, () => {});
}
