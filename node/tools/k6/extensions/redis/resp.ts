// Writes commands and reads replies in version 2 of Redis's protocol (RESP), which is the one that k6 speaks.

import { Buffer } from "node:buffer";
import { inGo } from "../go-error.ts";
import { bytesOf, textOf } from "./text.ts";

export type Command = readonly string[];
export type Reply = string | number | null | ReplyError | Reply[];

export class ReplyError extends Error {
  constructor(message: string) {
    super(message);
    inGo(this, message, { redisError() {} });
  }

  /** By the protocol's convention, the first word says what kind of error this is, such as `MOVED`. */
  get prefix(): string {
    return this.message.split(" ", 1)[0]!;
  }
}

export function encode(commands: readonly Command[]): string | Buffer {
  let text = "";
  let isText = true;
  for (const command of commands) {
    text += `*${command.length}\r\n`;
    for (const word of command) {
      isText &&= word.isWellFormed();
      text += `$${isText ? Buffer.byteLength(word) : bytesOf(word).length}\r\n${word}\r\n`;
    }
  }
  return isText ? text : bytesOf(text);
}

/** A plan has the same limit (protocols/redis/transport.ts). A higher one would let a target use more memory. */
const MAX_REPLY_BYTES = 64 * 2 ** 20;

const CR = 13;
const notRedis = (): Error => new Error("redis: the reply is not in the Redis protocol");

export class ReplyReader {
  /** The start of a value that is not complete. The chunks are joined only once there are `#wantedBytes`. */
  #chunks: Buffer[] = [];
  #heldBytes = 0;
  #wantedBytes = 0;
  /** True if the held bytes are a line without its end. */
  #isInLine = false;
  /** The size of what has been read of the arrays that lack items. */
  #arrayBytes = 0;
  /** The arrays that lack items, with the innermost last. */
  readonly #arrays: { readonly items: Reply[]; readonly length: number }[] = [];

  /** Returns the replies that this chunk completes. It throws if the bytes are not in the protocol, or too many. */
  read(chunk: Buffer): Reply[] {
    const replies: Reply[] = [];
    this.#chunks.push(chunk);
    this.#heldBytes += chunk.length;
    if (this.#heldBytes < this.#wantedBytes) return replies;
    if (this.#isInLine && !chunk.includes(CR)) {
      this.#checkSize(this.#heldBytes);
      return replies;
    }
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    let at = 0;
    this.#wantedBytes = 0;
    while (at < bytes.length) {
      const next = this.#readValue(bytes, at, replies);
      if (next === at) break;
      this.#arrayBytes = this.#arrays.length === 0 ? 0 : this.#arrayBytes + next - at;
      at = next;
    }
    this.#heldBytes = bytes.length - at;
    this.#chunks = this.#heldBytes === 0 ? [] : [bytes.subarray(at)];
    return replies;
  }

  /** Returns the position after the value, or `at` if the value is not complete. */
  #readValue(bytes: Buffer, at: number, replies: Reply[]): number {
    const type = String.fromCharCode(bytes[at]!);
    if (!"+-:$*".includes(type)) throw notRedis();
    const lineEnd = bytes.indexOf(CR, at);
    let end = lineEnd + 2;
    this.#isInLine = lineEnd < 0;
    if (lineEnd < 0 || end > bytes.length) return at;
    this.#checkSize(end - at);
    const line = bytes.toString("utf8", at + 1, lineEnd);
    const number = Number(line);
    if (type === "+") this.#add(line, replies);
    else if (type === "-") this.#add(new ReplyError(line), replies);
    else if (!Number.isInteger(number)) throw notRedis();
    else if (type === ":") this.#add(number, replies);
    else if (number < 0) this.#add(null, replies);
    else if (type === "*" && number === 0) this.#add([], replies);
    else if (type === "*") this.#arrays.push({ items: [], length: number });
    else {
      end += number + 2;
      this.#checkSize(end - at);
      if (end > bytes.length) {
        this.#wantedBytes = end - at;
        return at;
      }
      this.#add(textOf(bytes, lineEnd + 2, end - 2), replies);
    }
    return end;
  }

  #checkSize(valueBytes: number): void {
    if (this.#arrayBytes + valueBytes > MAX_REPLY_BYTES)
      throw new Error(`redis: the reply is larger than ${MAX_REPLY_BYTES / 2 ** 20} MiB`);
  }

  #add(value: Reply, replies: Reply[]): void {
    const array = this.#arrays.at(-1);
    if (array === undefined) replies.push(value);
    else if (array.items.push(value) === array.length) this.#add(this.#arrays.pop()!.items, replies);
  }
}
