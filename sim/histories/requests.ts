// Publishes plans and stops runs as the API does: each plan with a hash of its own, and an answer to everything.

import type { Reply, Effect, In } from "../../node/core/events.ts";
import { hash32 } from "../../node/core/view/rings.ts";
import type { Plan } from "../../node/plan/types.ts";
import { type MakeMachine, productionCore } from "../agent/inspect.ts";
import type { World } from "../world/world.ts";

type Heard = (answer: Reply) => void;

export class Requests {
  readonly #heard = new Map<number, Heard>();
  /** Downwards: those of the world itself go upwards. */
  #nextToken = -1;

  /** The production core. `World` gives all plans one hash and nobody the answer to a stop, so these are heard at the machine. */
  readonly make: MakeMachine = (self, localMs, tables) => {
    const machine = productionCore(self, localMs, tables);
    const handle = machine.handle.bind(machine);
    machine.handle = (input: In, nowMs: number) => {
      const effects = handle(input, nowMs);
      if (input.kind === "publish" || input.kind === "stop") this.#hear(effects);
      return effects;
    };
    return machine;
  };

  publish(world: World, on: string, plan: Plan, keyHash: string | null, heard: Heard): void {
    const planHash = hash32(JSON.stringify(plan), 0).toString(16).padStart(8, "0");
    world.input(on, { kind: "publish", token: this.#expect(heard), plan, document: "", planHash, keyHash });
  }

  stop(world: World, on: string, run: string, heard: Heard): void {
    world.input(on, { kind: "stop", token: this.#expect(heard), run });
  }

  #expect(heard: Heard): number {
    this.#heard.set(this.#nextToken, heard);
    return this.#nextToken--;
  }

  #hear(effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind !== "answer") continue;
      this.#heard.get(effect.token)?.(effect.reply);
      this.#heard.delete(effect.token);
    }
  }
}
