// Routes each request to the driver for its protocol. Every driver except HTTP is loaded only when a plan needs it.

import { createRequire } from "node:module";
import type { Plan } from "../../plan/types.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../base/driver.ts";
import type { TargetGuard } from "../base/guard.ts";
import { OpenCount } from "../base/open-count.ts";
import type { GrpcDriver } from "./grpc/driver.ts";
import { HttpDriver } from "./http/driver.ts";
import type { MessageDriver } from "./socket/driver.ts";

const require = createRequire(import.meta.url);

export class Protocols implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #http: HttpDriver;
  #grpc: GrpcDriver | null = null;
  #messages: MessageDriver | null = null;

  constructor(guard: TargetGuard, count = new OpenCount()) {
    this.#guard = guard;
    this.#count = count;
    this.#http = new HttpDriver(guard, count);
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    if (request.rpc !== undefined) return this.#grpcDriver().send(request, sink, nowMs);
    if (request.message !== undefined) return this.#messageDriver().send(request, sink, nowMs);
    return this.#http.send(request, sink, nowMs);
  }

  /** Loads the drivers that a plan needs in advance, so that no request has to wait for a module to load. */
  load({ scenarios }: Pick<Plan, "scenarios">): void {
    for (const { http, flow } of scenarios) {
      this.#http.clientOf(http);
      for (const step of flow) {
        if (step.kind !== "request") continue;
        if (step.protocol === "grpc") this.#grpcDriver();
        if (step.protocol === "socket") this.#messageDriver();
        if (step.protocol === "mqtt") this.#messageDriver().loadMqtt();
      }
    }
  }

  /** Closes the connections of a scenario's VUs that have moved to another thread or agent. */
  forget(scenarioKey: string, vus: readonly number[]): void {
    this.#messages?.forget(scenarioKey, vus);
  }

  /** Closes the per-VU connections of a run that has ended. */
  end(run: string): void {
    this.#messages?.end(run);
  }

  close(): void {
    this.#http.close();
    this.#grpc?.close();
    this.#messages?.close();
  }

  #grpcDriver(): GrpcDriver {
    if (this.#grpc !== null) return this.#grpc;
    const { GrpcDriver: Grpc } = require("./grpc/driver.ts") as typeof import("./grpc/driver.ts");
    return (this.#grpc = new Grpc(this.#http.clientOf({ version: 2 })));
  }

  #messageDriver(): MessageDriver {
    if (this.#messages !== null) return this.#messages;
    const { MessageDriver: Messages } = require("./socket/driver.ts") as typeof import("./socket/driver.ts");
    return (this.#messages = new Messages(this.#guard, this.#count));
  }
}
