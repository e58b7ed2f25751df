// Exchanges messages with the child processes of a followed run on all agents, in order and each once.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { LoadswarmError } from "../../common/errors.ts";
import { type Letter, type MailPage, type MailRequest, pageOf } from "../../engine/base/mailbox.ts";

/** An agent that joins is found after at most this time, which delays its first message. */
const MEMBERS_MS = 2000;
const RETRY_MS = 200;
/** When the run is over, an agent that does not respond is asked for this long. */
const LAST_READ_MS = 5000;
/** Messages to an agent that has this many characters waiting are dropped, and the user is told so. */
const MAX_WAITING_LENGTH = 256 * 2 ** 20;

export interface MessageSource {
  members(): Promise<readonly { readonly id: string; readonly name: string }[]>;
  exchange(member: string, request: MailRequest): Promise<MailPage>;
}

interface Line {
  readonly id: string;
  readonly name: string;
  readonly waiting: Letter[];
  waitingLength: number;
  sent: number;
  read: number;
  isMember: boolean;
  isFull: boolean;
  reading: Promise<void> | null;
  sending: Promise<void> | null;
}

export class RunMessages {
  readonly #source: MessageSource;
  readonly #onLetter: (member: string, letter: Letter) => void;
  readonly #note: (text: string) => void;
  readonly #follower = randomUUID();
  readonly #lines = new Map<string, Line>();
  #untilMs = Number.POSITIVE_INFINITY;

  constructor(source: MessageSource, onLetter: (member: string, letter: Letter) => void, note: (text: string) => void) {
    this.#source = source;
    this.#onLetter = onLetter;
    this.#note = note;
    void this.#watchMembers();
  }

  send(member: string, letter: Letter): void {
    const line = this.#lines.get(member);
    if (line === undefined || !line.isMember || this.#isClosing()) return;
    const isFull = line.waitingLength + letter.data.length > MAX_WAITING_LENGTH;
    if (isFull && !line.isFull)
      this.#note(`warning: messages to ${line.name} are dropped, because too many are waiting`);
    line.isFull = isFull;
    if (isFull) return;
    line.waiting.push(letter);
    line.waitingLength += letter.data.length;
    line.sending ??= this.#deliver(line);
  }

  /** Resolves when the messages that the agents still hold have been passed on, or with `isOver` false at once. */
  async close(isOver: boolean): Promise<void> {
    this.#untilMs = isOver ? performance.now() + LAST_READ_MS : 0;
    if (!isOver) return;
    // A read that waits ends as soon as another one arrives.
    const wake = ({ id, read }: Line) => this.#ask(id, { follower: this.#follower, after: read, waits: false });
    const lines = [...this.#lines.values()].filter(({ isMember }) => isMember);
    const all = Promise.all(lines.flatMap((line) => [wake(line), line.reading]));
    await Promise.race([all, sleep(LAST_READ_MS, null, { ref: false })]);
  }

  #isClosing(): boolean {
    return this.#untilMs !== Number.POSITIVE_INFINITY;
  }

  async #watchMembers(): Promise<void> {
    while (!this.#isClosing()) {
      const members = await this.#source.members().catch(unlessExpected);
      const ids = new Set(members?.map(({ id }) => id) ?? []);
      if (members !== null) for (const line of this.#lines.values()) line.isMember = ids.has(line.id);
      for (const { id, name } of members ?? []) {
        const counts = { waitingLength: 0, sent: 0, read: 0, isMember: true, isFull: false };
        const fresh = { id, name: name || id, waiting: [], ...counts, reading: null, sending: null };
        const line = this.#lines.getOrInsert(id, fresh);
        line.reading ??= this.#read(line);
      }
      await sleep(members === null ? RETRY_MS : MEMBERS_MS, null, { ref: false });
    }
  }

  async #read(line: Line): Promise<void> {
    do {
      const waits = !this.#isClosing();
      const page = await this.#ask(line.id, { follower: this.#follower, after: line.read, waits });
      if (page === null) continue;
      if (page.first > line.read)
        this.#note(
          `warning: ${page.first - line.read} messages of ${line.name} were dropped before they could be read`,
        );
      for (const letter of page.letters.slice(Math.max(0, line.read - page.first))) this.#onLetter(line.id, letter);
      line.read = Math.max(line.read, page.first + page.letters.length);
      if (!waits && page.letters.length === 0) break;
    } while (line.isMember && performance.now() < this.#untilMs);
    line.reading = null;
  }

  async #deliver(line: Line): Promise<void> {
    // The messages that arrive together travel together.
    await Promise.resolve();
    while (line.waiting.length > 0 && line.isMember && !this.#isClosing()) {
      const letters = pageOf(line.waiting);
      if ((await this.#ask(line.id, { follower: this.#follower, first: line.sent, letters })) === null) continue;
      line.sent += letters.length;
      for (const { data } of line.waiting.splice(0, letters.length)) line.waitingLength -= data.length;
    }
    line.sending = null;
  }

  /** Returns null after a pause if the request has failed, so that the caller can repeat it. */
  async #ask(member: string, request: MailRequest): Promise<MailPage | null> {
    const page = await this.#source.exchange(member, request).catch(unlessExpected);
    return page ?? sleep(RETRY_MS, null);
  }
}

function unlessExpected(error: unknown): null {
  if (error instanceof LoadswarmError) return null;
  throw error;
}
