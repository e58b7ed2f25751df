// Reads the JSON of one response from its bytes, for as long as the script needs no more than a few values of it.

import { type CompactBody, lentBytesOf } from "../../../../bodies/compact-body.ts";
import {
  builtAt,
  deepestOf,
  isWorthScanning,
  type Query,
  queryAlong,
  scanned,
} from "../../../../bodies/json-scanner.ts";
import {
  isParseUnchanged,
  LazyDocument,
  type Properties,
  propertiesOf,
  Reading,
} from "../../../../bodies/lazy-document.ts";
import { memoized } from "../../../../engine/javascript/memoized.ts";
import type { JsonRead } from "../contract.ts";
import { plainPathOf } from "./gjson.ts";

/** A script with more places than this that read JSON would decode their descriptions again and again. */
const MAX_CACHED_READS = 20_000;

const { isArray } = Array;
const { parse } = JSON;

interface Read {
  readonly source: JsonRead[1];
  readonly isHeld: boolean;
  readonly reading: Reading;
  /** This is null if the selector is more than a path. */
  readonly query: Query | null;
  readonly selectorSteps: number;
}

/** `text` has the source and the paths of a read. Places with the same share a query, and so the scan of a known body. */
const queriesOf = memoized(MAX_CACHED_READS, (text: string): { properties: Properties; query: Query | null } => {
  const [source, used, tested] = parse(`[${text}]`) as [JsonRead[1], string[][], string[][]];
  const properties = propertiesOf(used, tested);
  const steps = typeof source === "string" ? plainPathOf(source)?.steps : [];
  return { properties, query: steps === undefined ? null : queryAlong(steps, properties) };
});

export const readOf = memoized(MAX_CACHED_READS, (text: string): Read => {
  const [, source, , , isHeld] = parse(text) as JsonRead;
  const { properties, query } = queriesOf(text.slice(text.indexOf(",") + 1, text.lastIndexOf(",")));
  const selectorSteps = typeof source === "string" ? (plainPathOf(source)?.steps.length ?? 0) : 0;
  return { source, isHeld, reading: new Reading(properties), query, selectorSteps };
});

/** Each method returns a list with its result, or null if the body must be parsed instead. */
export class JsonBody {
  /** What `json()` would have returned, if the script has been given an outline of it. */
  document: LazyDocument | null = null;
  readonly #body: CompactBody;
  #selections = 0;

  constructor(body: CompactBody) {
    this.#body = body;
  }

  /** Looks up the selector of `json()`. */
  select(selector: string): [unknown] | null {
    const path = this.#maySelect() ? plainPathOf(selector) : null;
    this.#selections++;
    if (path === null) return null;
    const bytes = lentBytesOf(this.#body);
    const all = scanned(bytes, path.query);
    if (all === null) return null;
    const { found, steps } = deepestOf(all, path.steps.length);
    return [steps < path.steps.length ? undefined : builtAt(bytes, found)];
  }

  outline({ source, isHeld, reading, query, selectorSteps }: Read): [unknown] | null {
    // The compiler takes `Array.isArray` for a test of the type.
    if (query === null || !isParseUnchanged() || Array.isArray !== isArray) return null;
    if (source === true && !isWorthScanning(this.#body, this.document?.outlines ?? 0)) return null;
    if (typeof source === "string" && !this.#maySelect()) return null;
    if (!reading.shouldScan(this.#body)) return null;
    const bytes = lentBytesOf(this.#body);
    const all = scanned(bytes, query);
    if (all === null) {
      reading.noteWaste();
      return null;
    }
    const { found, steps } = deepestOf(all, selectorSteps);
    const document =
      source === true ? (this.document ??= new LazyDocument(this.#body, all)) : new LazyDocument(this.#body, found);
    const outline =
      steps < selectorSteps ? ([undefined] as [unknown]) : document.outline(reading, bytes, found, isHeld);
    if (outline !== null && typeof source === "string") this.#selections++;
    return outline;
  }

  #maySelect(): boolean {
    return isWorthScanning(this.#body, this.#selections);
  }
}
