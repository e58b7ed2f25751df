// The messages between the load threads of a script and the run's browser process. The sandbox and the agent only pass
// them on. A visit is all that one iteration does in the browser.

import type { GuardPolicy } from "../../net/guard.ts";
import type { networkOf } from "../../net/network.ts";
import type { BrowserIdentity } from "../resources.ts";

/** The names of the BroadcastChannels between a sandbox's load threads and its main thread. */
export const TO_BROWSER = "to the browser";
export const FROM_BROWSER = "from the browser";

export interface BrowserSettings {
  readonly path: string;
  readonly flags: readonly string[];
  readonly timeoutMs: number;
  readonly guard: GuardPolicy;
  readonly network: Parameters<typeof networkOf>[0];
  /** The run's files with the logins of its proxies. */
  readonly logins: Readonly<Record<string, Uint8Array>>;
}

/** An object of the browser process, and the steps that lead from it to a locator or to a part such as the mouse. */
export interface Address {
  readonly id: number;
  readonly steps: readonly (readonly [method: string, args: unknown[]])[];
}

export type ToBrowser = { readonly visit: string } & (
  | {
      readonly kind: "call";
      readonly id: number;
      readonly target: Address;
      readonly method: string;
      readonly args: unknown[];
      /** If true, the error of a failed call comes with a picture of the page. */
      readonly wantsPicture: boolean;
    }
  /** The visit may send until this instant of the machine's monotonic clock. */
  | { readonly kind: "permit"; readonly untilMs: number }
  /** Answers a callback. */
  | { readonly kind: "returned"; readonly id: number; readonly value: unknown }
  /** Ends the visit at once. */
  | { readonly kind: "end" }
);

/** The agent saves a file for the command, and does not pass this message on. */
export type FileToSave = { readonly kind: "file"; readonly name: string; readonly bytes: Uint8Array };

export interface Sample {
  readonly metric: string;
  readonly value: number;
  readonly url: string;
  readonly tags: Readonly<Record<string, string>>;
  /** When a vital was measured, on the machine's monotonic clock. */
  readonly atMs?: number;
}

/** The kind of each object that is new or may have changed, and the results of its methods that return at once. */
export type States = readonly (readonly [id: number, kind: string, state: Record<string, unknown>])[];

export type VisitEvent =
  | { readonly kind: "result"; readonly id: number; readonly value: unknown }
  | { readonly kind: "error"; readonly id: number; readonly text: string; readonly picture?: Uint8Array | undefined }
  | { readonly kind: "callback"; readonly id: number; readonly callback: number; readonly args: unknown[] }
  | { readonly kind: "samples"; readonly samples: readonly Sample[] }
  /** The allow-list has refused the page that the script wanted, or else something that a page has asked for. */
  | { readonly kind: "refused"; readonly origin: string; readonly isPage: boolean; code?: string; reason: string }
  | { readonly kind: "failed"; readonly text: string }
  /** The visit has waited too long for a permit, so its times and its failures would not be the target's. */
  | { readonly kind: "held" }
  /** What the whole browser has run and waited for a CPU since the last such message. */
  | { readonly kind: "cpu"; readonly ranMs: number; readonly waitedMs: number; readonly visits: number }
  /** Only brings states. */
  | { readonly kind: "changed" };

/** A message without a visit is for all visits. */
export type FromBrowser = VisitEvent & { readonly visit: string | null; readonly states?: States };

/** Marks an object or a callback among plain values. No plain value is a Map, so a page's data cannot pass for a mark. */
export const marked = (kind: "object" | "callback", value: unknown): unknown => new Map([[kind, value]]);

/** Copies arrays and plain objects in depth. `replace` is given every other object, and every function. */
export function mapObjects(value: unknown, replace: (other: object) => unknown, seen = new Map()): unknown {
  if (Object(value) !== value) return value;
  if (seen.has(value)) return seen.get(value);
  const isPlain = [Object.prototype, null].includes(Object.getPrototypeOf(value));
  if (!isPlain && !Array.isArray(value)) return replace(value as object);
  const copy = isPlain ? {} : [];
  seen.set(value, copy);
  for (const [key, each] of Object.entries(value as object)) {
    const property = { value: mapObjects(each, replace, seen), enumerable: true, writable: true, configurable: true };
    Object.defineProperty(copy, key, property);
  }
  return copy;
}

/** What the browser process tells the agent itself. */
export type ToAgent = { readonly kind: "ready"; readonly identity: BrowserIdentity } | { readonly kind: "alive" };
export type FromAgent = { readonly kind: "start"; readonly settings: BrowserSettings } | MemoryMessage;
export type MemoryMessage = { readonly kind: "memory"; readonly freeBytes: number };
