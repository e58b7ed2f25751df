// Holds the messages between the child processes of one run on this agent and the command that follows the run. Only
// the tool knows what they mean. Each direction is numbered, so a request that is repeated through another agent
// neither loses nor doubles a message.

import { LoadswarmError } from "../../common/errors.ts";

/** One message, and one page of them, may have this many characters. That fits into a call between agents. */
export const MAX_MESSAGE_LENGTH = 12 * 2 ** 20;
export const MAX_PAGE_MESSAGES = 2000;
/** Beyond this many characters, the oldest messages that the command has not read are dropped, and it is told so. */
const MAX_KEPT_LENGTH = 32 * 2 ** 20;
/** Each kept message counts as this much longer, so that empty ones are bounded too. */
const OVERHEAD_LENGTH = 100;
/** A read waits this long for an urgent message. It must end well before a call between agents times out. */
const WAIT_MS = 1000;
/** A command that has not read for this long counts as gone. Less would give up on one that is failing over. */
const FOLLOWER_GONE_MS = 15_000;

/** A message from or to the process with this number on an agent. `data` is base64. */
export interface Letter {
  readonly process: number;
  readonly data: string;
}

/** `follower` is a random id of the command. The first that asks is the only one that an agent serves. */
export type MailRequest = { readonly follower: string } & (
  | { readonly after: number; readonly waits: boolean }
  | { readonly first: number; readonly letters: readonly Letter[] }
);

/** The letters are numbered from `first`. If that is more than the `after` of the request, some were dropped. */
export interface MailPage {
  readonly first: number;
  readonly letters: readonly Letter[];
}

/** Returns as many letters from the start as fit into one request or response. */
export function pageOf(letters: readonly Letter[]): Letter[] {
  let length = 0;
  return letters
    .slice(0, MAX_PAGE_MESSAGES)
    .filter(({ data }, i) => (length += data.length) <= MAX_MESSAGE_LENGTH || i === 0);
}

export class Mailbox {
  onLetter: (letter: Letter) => void = () => {};
  #kept: Letter[] = [];
  #keptLength = 0;
  #first = 0;
  #urgentUntil = 0;
  #delivered = 0;
  #follower: string | null = null;
  #askedAtMs = performance.now();
  #wake = (): void => {};

  get isFollowed(): boolean {
    return performance.now() - this.#askedAtMs < FOLLOWER_GONE_MS;
  }

  /** This is true while a command is there that has yet to confirm some letters. */
  get isAwaited(): boolean {
    return this.#follower !== null && this.isFollowed && this.#kept.length > 0;
  }

  /** Keeps a letter for the command. One that is not urgent waits for the end of the current read. */
  post(letter: Letter, isUrgent: boolean): void {
    if (letter.data.length > MAX_MESSAGE_LENGTH) throw new Error("it is too long for the command");
    this.#kept.push(letter);
    this.#keptLength += letter.data.length + OVERHEAD_LENGTH;
    // Dropping a part at once spares moving the whole list for each letter.
    while (this.#keptLength > MAX_KEPT_LENGTH) this.#drop(Math.ceil(this.#kept.length / 8));
    if (!isUrgent) return;
    this.#urgentUntil = this.#first + this.#kept.length;
    this.#wake();
  }

  /** Reads or delivers letters. A read frees those before `after`. @throws LoadswarmError RUN_FIXED */
  async respond(request: MailRequest): Promise<MailPage> {
    if ((this.#follower ??= request.follower) !== request.follower)
      throw new LoadswarmError("RUN_FIXED", "another command gets the messages of this run", "Use that command.");
    this.#askedAtMs = performance.now();
    if ("letters" in request) {
      const { first, letters } = request;
      for (const letter of letters.slice(Math.max(0, this.#delivered - first))) this.onLetter(letter);
      this.#delivered = Math.max(this.#delivered, first + letters.length);
      return { first: this.#first, letters: [] };
    }
    this.#drop(Math.max(0, request.after - this.#first));
    this.#wake();
    if (request.waits && this.#urgentUntil <= this.#first && this.#kept.length < MAX_PAGE_MESSAGES) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout((this.#wake = resolve), WAIT_MS);
      await promise.finally(() => clearTimeout(timer));
    }
    return { first: this.#first, letters: pageOf(this.#kept) };
  }

  clear(): void {
    this.#drop(this.#kept.length);
  }

  #drop(count: number): void {
    for (const { data } of this.#kept.splice(0, count)) {
      this.#keptLength -= data.length + OVERHEAD_LENGTH;
      this.#first++;
    }
  }
}
