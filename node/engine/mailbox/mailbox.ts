// Holds the messages between a run's child processes on this agent and the CLI command that follows the run. Their
// content is opaque here: only the tool, such as Locust, interprets it.

import { LoadswarmError } from "../../common/errors.ts";
import { type Letter, type MailPage, type MailRequest, MAX_MESSAGE_LENGTH, MAX_PAGE_MESSAGES } from "./mail-schema.ts";
import { MailSide } from "./mail-side.ts";

/** Beyond this many characters, the oldest unread messages are dropped, and the command learns of the gap. */
const MAX_KEPT_LENGTH = 32 * 2 ** 20;
/** A read waits this long for an urgent message. It must end well before a call between agents times out. */
const WAIT_MS = 1000;
/** A CLI command that has not read for this long counts as gone. This leaves it time to fail over to another agent. */
const FOLLOWER_GONE_MS = 15_000;

export class Mailbox extends MailSide {
  #urgentUntil = 0;
  #follower: string | null = null;
  #askedAtMs = performance.now();

  get isFollowed(): boolean {
    return performance.now() - this.#askedAtMs < FOLLOWER_GONE_MS;
  }

  /** True while a CLI command is reading this mailbox and has not yet confirmed all messages. */
  get isAwaited(): boolean {
    return this.#follower !== null && this.isFollowed && this.kept.length > 0;
  }

  override post(letter: Letter, isUrgent: boolean): void {
    if (letter.data.length > MAX_MESSAGE_LENGTH) throw new Error("it is too long for the command");
    super.post(letter, isUrgent);
    // Drop an eighth of the messages at a time, which avoids shifting the whole array for each message.
    while (this.keptLength > MAX_KEPT_LENGTH) this.confirm(this.first + Math.ceil(this.kept.length / 8));
    if (isUrgent) this.#urgentUntil = this.first + this.kept.length;
  }

  /** Accepts the CLI command with the id `follower`. Throws RUN_FIXED if another command asked first. */
  admit(follower: string): this {
    if ((this.#follower ??= follower) !== follower)
      throw new LoadswarmError("RUN_FIXED", "another command gets the messages of this run", "Use that command.");
    this.#askedAtMs = performance.now();
    return this;
  }

  /** Serves a request that reads or delivers messages. A read frees the messages before `after`. Throws RUN_FIXED. */
  async respond(request: MailRequest): Promise<MailPage> {
    this.admit(request.follower);
    if ("letters" in request) {
      this.take(request);
      return { first: this.first, letters: [] };
    }
    this.confirm(request.after);
    // Wake up an earlier read that is still waiting, if there is one.
    this.onUnsent();
    if (request.waits && this.#urgentUntil <= this.sent && this.kept.length < MAX_PAGE_MESSAGES) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout((this.onUnsent = resolve), WAIT_MS);
      await promise.finally(() => clearTimeout(timer));
    }
    return this.page();
  }
}
