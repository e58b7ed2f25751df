// One end of the message channel between a CLI command and an agent's mailbox. Messages (letters) are numbered in each
// direction, and are kept until the other end confirms them. Resending therefore never loses or duplicates a message.
//
// Any message can travel in a request. While a stream is open, small messages are pushed on it at once, as JSON lines.

import type { Duplex } from "node:stream";
import { type Letter, type MailPage, MAX_MESSAGE_LENGTH, MAX_PAGE_MESSAGES, readMailPush } from "./mail-schema.ts";

/** Added to the length of each stored message, so that the size limit also bounds the number of empty messages. */
const OVERHEAD_LENGTH = 100;
/** Pushing pauses while more than this many characters are unconfirmed, so that agents' heartbeats are not delayed. */
const MAX_PUSHED_LENGTH = 128 * 1024;
/** Each end writes at least every `KEEPALIVE_MS`. It closes a stream that is silent for `MAX_SILENT_INTERVALS` intervals. */
const KEEPALIVE_MS = 2000;
const MAX_SILENT_INTERVALS = 2;

export class MailSide {
  onLetter: (letter: Letter) => void = () => {};
  /** Called when messages cannot be pushed on the stream, or the stream has closed. They must then go in a request. */
  onUnsent: () => void = () => {};
  received = 0;
  /** The sequence number of the first message in `kept`. */
  protected first = 0;
  protected readonly kept: Letter[] = [];
  keptLength = 0;
  #pushed = 0;
  #isFlushing = false;
  #stream: Duplex | null = null;

  get isConnected(): boolean {
    return this.#stream !== null;
  }

  /** Messages with a lower sequence number than this are confirmed, or are in flight on the stream. */
  protected get sent(): number {
    return Math.max(this.first, this.#pushed);
  }

  get hasUnsent(): boolean {
    return this.sent < this.first + this.kept.length;
  }

  /** Queues a message for the other end. Unless `isUrgent`, it waits for the next push or request. */
  post(letter: Letter, isUrgent: boolean): void {
    this.kept.push(letter);
    this.keptLength += letter.data.length + OVERHEAD_LENGTH;
    if (!isUrgent || this.#isFlushing) return;
    this.#isFlushing = true;
    // Push in a microtask, so that messages posted in the same tick are sent together.
    queueMicrotask(() => {
      this.#isFlushing = false;
      this.#push();
      if (this.hasUnsent) this.onUnsent();
    });
  }

  /** Returns as many of the unconfirmed messages as fit into one request or response. */
  page(): MailPage {
    let length = 0;
    const fits = ({ data }: Letter, i: number): boolean => (length += data.length) <= MAX_MESSAGE_LENGTH || i === 0;
    return { first: this.first, letters: this.kept.slice(0, MAX_PAGE_MESSAGES).filter(fits) };
  }

  /** Frees the messages with a sequence number below `count`, which the other end has received. */
  confirm(count: number): void {
    for (const { data } of this.kept.splice(0, Math.max(0, count - this.first))) {
      this.keptLength -= data.length + OVERHEAD_LENGTH;
      this.first++;
    }
  }

  take({ first, letters }: MailPage): void {
    for (const letter of letters.slice(Math.max(0, this.received - first))) this.onLetter(letter);
    this.received = Math.max(this.received, first + letters.length);
  }

  /** Closes the current stream, and switches to `stream` unless it is null. */
  connect(stream: Duplex | null): void {
    this.#stream?.destroy();
    this.#stream = stream;
    this.#pushed = 0;
    if (stream !== null) this.#listen(stream);
    if (this.hasUnsent) this.onUnsent();
  }

  #listen(stream: Duplex): void {
    let silentIntervals = 0;
    let rest = "";
    const close = (): void => {
      clearInterval(timer);
      if (this.#stream === stream) this.connect(null);
    };
    const keepAlive = (): void => (silentIntervals++ < MAX_SILENT_INTERVALS ? this.#push() : close());
    const timer = setInterval(keepAlive, KEEPALIVE_MS).unref();
    stream.on("error", close).on("end", close).on("close", close);
    stream.on("data", (chunk: Buffer) => {
      silentIntervals = 0;
      const lines = (rest + chunk.toString("latin1")).split("\n");
      rest = lines.pop()!;
      if (!lines.every((line) => this.#takePush(line)) || rest.length > 2 * MAX_PUSHED_LENGTH) close();
    });
  }

  /** Handles one line from the stream. Returns false if the line is invalid or skips messages, which a stream must not do. */
  #takePush(line: string): boolean {
    let push;
    try {
      push = readMailPush(JSON.parse(line));
    } catch {
      return false;
    }
    if (push.first > this.received) return false;
    this.confirm(push.after);
    this.take(push);
    return true;
  }

  #push(): void {
    if (this.#stream === null) return;
    const first = this.sent;
    const letters = this.keptLength > MAX_PUSHED_LENGTH ? [] : this.kept.slice(first - this.first);
    this.#pushed = first + letters.length;
    this.#stream.write(`${JSON.stringify({ first, letters, after: this.received })}\n`);
  }
}
