// Builds the TLS and proxy settings of a request or WebSocket from its options.

import type { RunInputs } from "../../../engine/resources.ts";
import { type Network, networkOf } from "../../../net/network.ts";
import type { Plan } from "../../../plan/types.ts";
import { TLS_KEYS } from "../plan/client-options.ts";
import { listOf } from "../plan/values.ts";
import type { Loose } from "./bundle.ts";

/** The cache of `Network` objects is cleared at this size, as a hook can give each user a different certificate. */
const MAX_CACHED = 1000;

export class Networks {
  readonly #plan: Plan;
  readonly #inputs: RunInputs;
  readonly #ofConfig: Loose;
  readonly #usual: Network | undefined;
  readonly #others = new Map<string, Network | undefined>();

  constructor(plan: Plan, config: Loose, inputs: RunInputs) {
    // Resume TLS sessions only with `http.pool`. Without a pool, each Artillery user has its own HTTP client.
    this.#plan = { ...plan, tls: { ...plan.tls, resume: config["http"]?.pool !== undefined } };
    this.#inputs = inputs;
    this.#ofConfig = config["tls"] ?? {};
    this.#usual = networkOf(this.#plan, inputs);
  }

  /**
   * Returns the network settings for `options`, in which certificates and keys are file contents, not paths. Options
   * that equal those of `config.tls` are skipped, because the plan already has them.
   */
  of(options?: Loose, proxy?: string): Network | undefined {
    const own: Loose = {};
    for (const name in options) {
      const [key, value] = [TLS_KEYS.get(name), options[name]];
      if (value === undefined || value === this.#ofConfig[name]) continue;
      if (name === "rejectUnauthorized") own["insecure"] = value === false;
      else if (key === "pfx" && value instanceof Uint8Array) own[key] = value.toBase64();
      else if (key !== undefined) own[key] = listOf(value).join("\n");
    }
    if (proxy === undefined && Object.keys(own).length === 0) return this.#usual;
    if (this.#others.size >= MAX_CACHED) this.#others.clear();
    return this.#others.getOrInsertComputed(JSON.stringify([own, proxy]), () =>
      networkOf({ ...this.#plan, tls: { ...this.#plan.tls, ...own }, ...(proxy && { proxy }) }, this.#inputs),
    );
  }
}
