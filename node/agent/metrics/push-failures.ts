// Remembers which of an agent's pushes of metrics are failing, for `status`.

import type { OtlpEvent } from "../../outputs/otlp/otlp.ts";
import type { SenderEvent } from "../../outputs/remote-write/sender.ts";

/** No event ends a time of rejections, and they are reported only once a minute. A lower value would miss some. */
const REJECTED_FOR_MS = 90_000;

export class PushFailures {
  readonly #byPush = new Map<string, { readonly text: string; readonly untilMs: number }>();

  /** `push` is the name of the exporter in a sentence, such as "remote write". */
  note(push: string, event: SenderEvent | OtlpEvent): void {
    if (event.kind === "recovered") this.#byPush.delete(push);
    if (event.kind === "failing")
      this.#byPush.set(push, { text: `${push} is failing: ${event.reason}`, untilMs: Infinity });
    if (event.kind !== "rejected") return;
    const text = `the receiver of ${push} has rejected samples lately, with status ${event.status}`;
    this.#byPush.set(`${push} rejected`, { text, untilMs: performance.now() + REJECTED_FOR_MS });
  }

  texts(): string[] {
    return [...this.#byPush.values()].filter(({ untilMs }) => performance.now() < untilMs).map(({ text }) => text);
  }
}
