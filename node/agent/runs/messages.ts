// Keeps a mailbox for each run whose child processes exchange messages with a CLI command, and forwards the command's
// requests to the mailboxes of other agents. Messages bypass the core, so the load never depends on them.

import { type Duplex, duplexPair } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { LoadswarmError } from "../../common/errors.ts";
import { type MailPage, type MailRequest, readMailPage, readMailRequest } from "../../engine/mailbox/mail-schema.ts";
import { Mailbox } from "../../engine/mailbox/mailbox.ts";
import type { StreamNetwork } from "../../mesh/network.ts";
import { type KnownSwarm, reach } from "../known-swarm.ts";

/** At this interval, messages are discarded from mailboxes that no CLI command is reading. */
const SWEEP_MS = 300_000;
/** A leaving agent waits this long for the CLI command to read the last messages. */
const DRAIN_MS = 3000;
const NO_EXCHANGE = "no messages can be exchanged with that agent";

export class AgentMessages {
  readonly #network: StreamNetwork;
  readonly #swarm: KnownSwarm;
  readonly #mailboxes = new Map<string, Mailbox>();
  #sweeper: NodeJS.Timeout | undefined;

  constructor(network: StreamNetwork, swarm: KnownSwarm) {
    this.#network = network;
    this.#swarm = swarm;
  }

  /** Starts serving the mailbox requests of other agents. */
  async serve(): Promise<void> {
    await this.#network.serve(async (bytes) => {
      const { run, request } = JSON.parse(bytes.toString());
      return Buffer.from(JSON.stringify(await this.#own(String(run)).respond(readMailRequest(request))));
    });
    await this.#network.accept((bytes, stream) => {
      const { run, follower } = JSON.parse(bytes.toString());
      this.#own(String(run)).admit(String(follower)).connect(stream);
    });
  }

  /** Returns the run's mailbox, or null if the run is unknown or its plan does not use messages. */
  mailboxOf(run: string): Mailbox | null {
    const plan = this.#swarm.runs.get(run)?.spec.plan;
    if (!plan?.hasMessages) return null;
    this.#sweeper ??= setInterval(() => this.#sweep(), SWEEP_MS).unref();
    return this.#mailboxes.getOrInsertComputed(run, () => new Mailbox());
  }

  /** Passes a request to the mailbox of one member. Throws RUN_UNKNOWN, RUN_FIXED or UNREACHABLE. */
  async exchange(run: string, member: string, request: MailRequest): Promise<MailPage> {
    if (member === this.#swarm.self) return this.#own(run).respond(request);
    return reach(this.#swarm, member, NO_EXCHANGE, async (to) => {
      const response = await this.#network.call(to, Buffer.from(JSON.stringify({ run, request })));
      return readMailPage(JSON.parse(response.toString()));
    });
  }

  /** Opens a stream on which one member's mailbox pushes messages to the CLI command `follower`. Throws like `exchange`. */
  async open(run: string, member: string, follower: string): Promise<Duplex> {
    if (member !== this.#swarm.self) {
      const request = Buffer.from(JSON.stringify({ run, follower }));
      return reach(this.#swarm, member, NO_EXCHANGE, (to) => this.#network.open(to, request));
    }
    const [near, far] = duplexPair();
    this.#own(run).admit(follower).connect(far);
    return near;
  }

  /** Waits until the CLI commands have read the last messages. Call this after the child processes have ended. */
  async drain(): Promise<void> {
    clearInterval(this.#sweeper);
    const untilMs = performance.now() + DRAIN_MS;
    while (performance.now() < untilMs && this.#mailboxes.values().some(({ isAwaited }) => isAwaited)) await sleep(50);
  }

  #own(run: string): Mailbox {
    const mailbox = this.mailboxOf(run);
    if (mailbox !== null) return mailbox;
    throw new LoadswarmError("RUN_UNKNOWN", "this agent knows no such run with messages", "Check the id of the run.");
  }

  #sweep(): void {
    for (const [run, mailbox] of this.#mailboxes) {
      if (this.#swarm.runs.get(run) === undefined) this.#mailboxes.delete(run);
      else if (!mailbox.isFollowed) mailbox.confirm(Number.POSITIVE_INFINITY);
    }
  }
}
