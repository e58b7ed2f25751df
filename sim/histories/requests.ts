// Publishes plans and stops runs as the API does, with a distinct hash for each plan and a reply to every request.

import type { Reply, Effect, In } from "../../node/core/events.ts";
import { hash32 } from "../../node/core/view/rings.ts";
import type { Plan } from "../../node/plan/types.ts";
import { type MakeMachine, productionCore } from "../agent/inspect.ts";
import type { World } from "../world/world.ts";

type OnReply = (reply: Reply) => void;

export class Requests {
  readonly #callbacks = new Map<number, OnReply>();
  /** These tokens count down so that they never collide with the tokens of `World`, which count up. */
  #nextToken = -1;

  /**
   * Creates a production core whose replies are intercepted, because `World` gives all plans one hash and drops replies
   * to a stop.
   */
  readonly make: MakeMachine = (self, localMs, tables) => {
    const machine = productionCore(self, localMs, tables);
    const handle = machine.handle.bind(machine);
    machine.handle = (input: In, nowMs: number) => {
      const effects = handle(input, nowMs);
      if (input.kind === "publish" || input.kind === "stop") this.#dispatchReplies(effects);
      return effects;
    };
    return machine;
  };

  publish(world: World, on: string, plan: Plan, keyHash: string | null, onReply: OnReply): void {
    const planHash = hash32(JSON.stringify(plan), 0).toString(16).padStart(8, "0");
    const token = this.#expect(onReply);
    world.input(on, { kind: "publish", token, plan, document: "", planHash, keyHash });
  }

  stop(world: World, on: string, run: string, onReply: OnReply): void {
    world.input(on, { kind: "stop", token: this.#expect(onReply), run });
  }

  #expect(onReply: OnReply): number {
    this.#callbacks.set(this.#nextToken, onReply);
    return this.#nextToken--;
  }

  #dispatchReplies(effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind !== "reply") continue;
      this.#callbacks.get(effect.token)?.(effect.reply);
      this.#callbacks.delete(effect.token);
    }
  }
}
