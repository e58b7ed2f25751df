// Exchanges messages with a run's child processes, such as Locust, on all agents. Each arrives in order, exactly once.

import { randomUUID } from "node:crypto";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { LoadswarmError } from "../../common/errors.ts";
import type { Letter, MailPage, MailRequest } from "../../engine/mailbox/mail-schema.ts";
import { MailSide } from "../../engine/mailbox/mail-side.ts";

/** How often the list of agents is polled. A new agent's first message is delayed by up to this long. */
const MEMBERS_MS = 2000;
const RETRY_MS = 200;
/** The pause between attempts to open a stream doubles up to this limit. Some agents and proxies always refuse. */
const MAX_OPEN_PAUSE_MS = 300_000;
/** After the run has ended, reading an agent's last messages is retried for this long. */
const LAST_READ_MS = 5000;
/** Once this many characters are queued for an agent, further messages to it are dropped with a warning. */
const MAX_WAITING_LENGTH = 256 * 2 ** 20;

export interface MessageSource {
  members(): Promise<readonly { readonly id: string; readonly name: string }[]>;
  exchange(member: string, request: MailRequest): Promise<MailPage>;
  /**
   * Opens a stream on which messages to and from the member are pushed instead of polled. Behind a proxy that forbids
   * HTTP upgrades they are still polled, which takes longer.
   */
  open(member: string, follower: string): Promise<Duplex>;
}

/** This command's end of the message exchange with one agent. */
class Line extends MailSide {
  name = "";
  isMember = true;
  isFull = false;
  isSending = false;
  reading: Promise<void> | null = null;
  opensAtMs = 0;
  openPauseMs = RETRY_MS;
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
    const isFull = line.keptLength + letter.data.length > MAX_WAITING_LENGTH;
    if (isFull && !line.isFull)
      this.#note(`warning: messages to ${line.name} are dropped, because too many are waiting`);
    line.isFull = isFull;
    if (!isFull) line.post(letter, true);
  }

  /** Ends the exchange. If the run `isOver`, first waits until the agents' remaining messages have been delivered. */
  async close(isOver: boolean): Promise<void> {
    this.#untilMs = isOver ? performance.now() + LAST_READ_MS : 0;
    for (const line of this.#lines.values()) line.connect(null);
    if (!isOver) return;
    // Send each agent a new read request, which makes the agent respond to the pending long poll at once.
    const ends = [...this.#lines].flatMap(([id, { isMember, received, reading }]) =>
      isMember ? [this.#ask(id, { follower: this.#follower, after: received, waits: false }), reading] : [],
    );
    await Promise.race([Promise.all(ends), sleep(LAST_READ_MS, null, { ref: false })]);
  }

  #isClosing(): boolean {
    return this.#untilMs !== Number.POSITIVE_INFINITY;
  }

  async #watchMembers(): Promise<void> {
    while (!this.#isClosing()) {
      const members = await this.#source.members().catch(unlessExpected);
      const ids = new Set(members?.map(({ id }) => id) ?? []);
      if (members !== null) for (const [id, line] of this.#lines) line.isMember = ids.has(id);
      for (const { id, name } of members ?? []) {
        const line = this.#lines.getOrInsertComputed(id, () => new Line());
        line.name = name || id;
        line.onLetter = (letter) => this.#onLetter(id, letter);
        line.onUnsent = () => void this.#deliver(id, line);
        line.reading ??= this.#read(id, line);
      }
      await sleep(members === null ? RETRY_MS : MEMBERS_MS, null, { ref: false });
    }
  }

  async #read(id: string, line: Line): Promise<void> {
    do {
      const waits = !this.#isClosing();
      const page = await this.#ask(id, { follower: this.#follower, after: line.received, waits });
      if (page === null) continue;
      const dropped = page.first - line.received;
      if (dropped > 0)
        this.#note(`warning: ${dropped} messages of ${line.name} were dropped before they could be read`);
      line.take(page);
      if (!waits && page.letters.length === 0) break;
      if (waits && !line.isConnected && performance.now() >= line.opensAtMs) void this.#open(id, line);
    } while (line.isMember && performance.now() < this.#untilMs);
    line.reading = null;
  }

  async #open(id: string, line: Line): Promise<void> {
    line.opensAtMs = Number.POSITIVE_INFINITY;
    line.connect(await this.#source.open(id, this.#follower).catch(unlessExpected));
    if (this.#isClosing()) line.connect(null);
    line.openPauseMs = Math.min(MAX_OPEN_PAUSE_MS, 2 * line.openPauseMs);
    line.opensAtMs = performance.now() + line.openPauseMs;
  }

  async #deliver(id: string, line: Line): Promise<void> {
    if (line.isSending) return;
    line.isSending = true;
    while (line.hasUnsent && line.isMember && !this.#isClosing()) {
      const page = line.page();
      const response = await this.#ask(id, { follower: this.#follower, ...page });
      if (response !== null) line.confirm(page.first + page.letters.length);
    }
    line.isSending = false;
  }

  /** Sends a request to an agent. On failure, pauses and returns null, so that the caller can retry. */
  async #ask(member: string, request: MailRequest): Promise<MailPage | null> {
    const page = await this.#source.exchange(member, request).catch(unlessExpected);
    return page ?? sleep(RETRY_MS, null);
  }
}

function unlessExpected(error: unknown): null {
  if (error instanceof LoadswarmError) return null;
  throw error;
}
