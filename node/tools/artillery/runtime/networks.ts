// Gives a request or a WebSocket the settings for TLS and the proxy that its own options ask for.

import { type Network, networkOf } from "../../../engine/base/network.ts";
import type { RunInputs } from "../../../engine/base/resources.ts";
import type { Plan } from "../../../plan/types.ts";
import { TLS_KEYS } from "../plan/client-options.ts";
import { itemsOf, type Loose } from "./bundle.ts";

/** A hook can give each user a certificate of its own, so the cache starts afresh at this size. */
const MAX_CACHED = 1000;

export class Networks {
  readonly #plan: Plan;
  readonly #inputs: RunInputs;
  readonly #ofConfig: Loose;
  readonly #usual: Network | undefined;
  readonly #others = new Map<string, Network | undefined>();

  constructor(plan: Plan, config: Loose, inputs: RunInputs) {
    // An Artillery user has an HTTP agent of its own, so it finds no TLS session to resume unless there is a pool.
    this.#plan = { ...plan, tls: { ...plan.tls, resume: config["http"]?.pool !== undefined } };
    this.#inputs = inputs;
    this.#ofConfig = config["tls"] ?? {};
    this.#usual = networkOf(this.#plan, inputs);
  }

  /** Certificates and keys in `options` are their contents. What equals `config.tls` is in the plan already. */
  of(options?: Loose, proxy?: string): Network | undefined {
    const own: Loose = {};
    for (const name in options) {
      const [key, value] = [TLS_KEYS.get(name), options[name]];
      if (value === undefined || value === this.#ofConfig[name]) continue;
      if (name === "rejectUnauthorized") own["insecure"] = value === false;
      else if (key === "pfx" && value instanceof Uint8Array) own[key] = value.toBase64();
      else if (key !== undefined) own[key] = itemsOf(value).join("\n");
    }
    if (proxy === undefined && Object.keys(own).length === 0) return this.#usual;
    if (this.#others.size >= MAX_CACHED) this.#others.clear();
    return this.#others.getOrInsertComputed(JSON.stringify([own, proxy]), () =>
      networkOf({ ...this.#plan, tls: { ...this.#plan.tls, ...own }, ...(proxy && { proxy }) }, this.#inputs),
    );
  }
}
