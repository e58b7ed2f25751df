// Stands in for a parsed JSON document of which JavaScript reads only a few properties. An outline is made of ordinary
// arrays and objects that have just those properties, so reading them gives the values and the errors of the document.
// No array or object of an outline may get anywhere else, which the maker of a `Reading` must have made sure of.

import { type CompactBody, lentBytesOf, textOfBody } from "./compact-body.ts";
import { type Branch, builtAt, type Found, kindAt } from "./json-scanner.ts";

/** A script can replace these functions, and a sandbox replaces some of them itself. */
const { parse } = JSON;
const { defineProperty, keys } = Object;

/** A smaller document is parsed as quickly as it is scanned. */
const MIN_SCANNED_BYTES = 256;
/** After a scan in vain, a reading parses this many documents at once. A lower value would waste more scans. */
const PARSES_AFTER_WASTE = 63;

const UNPARSED = Symbol("unparsed");

/** The names of the properties that lead from a document to a value. */
export type Path = readonly string[];

interface Property extends Branch {
  readonly name: string;
  readonly query: Property[];
  /** True if the value itself is used. Otherwise only its type and the properties in `query` are. */
  isUsed: boolean;
}

/** What some code reads of a document. */
export type Properties = readonly Property[];

/** `used` has the paths of values that may go anywhere, and `tested` those of which only the type matters. */
export function propertiesOf(used: readonly Path[], tested: readonly Path[] = []): Properties {
  const all: Property[] = [];
  const add = (path: Path): Property | undefined =>
    path.reduce<Property | undefined>((parent, name) => {
      const siblings = parent?.query ?? all;
      const index = /^(?:0|[1-9]\d{0,8})$/.test(name) ? Number(name) : null;
      if (!siblings.some((each) => each.name === name)) siblings.push({ name, index, query: [], isUsed: false });
      return siblings.find((each) => each.name === name);
    }, undefined);
  for (const path of tested) add(path);
  for (const path of used) add(path)!.isUsed = true;
  return all;
}

/** One place in a test that reads documents. It stops scanning for a while if they have to be parsed all the same. */
export class Reading {
  readonly properties: Properties;
  #parsesLeft = 0;

  constructor(properties: Properties) {
    this.properties = properties;
  }

  /** Call this once for each document. */
  shouldScan({ length }: CompactBody): boolean {
    if (length < MIN_SCANNED_BYTES) return false;
    if (this.#parsesLeft === 0) return true;
    this.#parsesLeft--;
    return false;
  }

  noteWaste(): void {
    this.#parsesLeft = PARSES_AFTER_WASTE;
  }
}

/** Returns true if outlines would still be what the thread's `JSON.parse` gives. */
export function isParseUnchanged(): boolean {
  return JSON.parse === parse;
}

/** A value that a scan has found to be valid, and that is parsed only if its outlines do not suffice. */
export class LazyDocument {
  readonly #body: CompactBody;
  readonly #place: Found;
  #value: unknown = UNPARSED;
  /** The outline that a variable holds. It becomes the document, so that the variable sees later changes. */
  #held: object | null = null;
  readonly #readings: Reading[] = [];

  constructor(body: CompactBody, place: Found) {
    this.#body = body;
    this.#place = place;
  }

  /** The number of outlines that were made. It is infinite if no further one may be made. */
  get outlines(): number {
    return this.#value === UNPARSED ? this.#readings.length : Number.POSITIVE_INFINITY;
  }

  /**
   * Returns a list with the outline for a reading, or null if that needs the document. `found` is what a scan for its
   * properties has found in `bytes`. `isHeld` says that other code may run before the outline is read.
   */
  outline(reading: Reading, bytes: Buffer, found: Found, isHeld: boolean): [unknown] | null {
    if ((isHeld && this.#held !== null) || !suffices(bytes, found, reading.properties)) {
      reading.noteWaste();
      return null;
    }
    const outline = this.#outlineOf(bytes, found, reading.properties, []);
    if (isHeld && typeof outline === "object") this.#held = outline;
    this.#readings.push(reading);
    return [outline];
  }

  /** Returns the document, which is the same object every time. */
  whole(): unknown {
    if (this.#value !== UNPARSED) return this.#value;
    for (const reading of this.#readings) reading.noteWaste();
    const isAll = this.#place.to - this.#place.from === this.#body.length;
    const value: unknown = isAll ? parse(textOfBody(this.#body)) : builtAt(lentBytesOf(this.#body), this.#place, parse);
    return (this.#value = this.#held === null ? value : refilled(this.#held, value as object));
  }

  #outlineOf(bytes: Buffer, found: Found, properties: Properties, path: Path): unknown {
    const kind = kindAt(bytes, found);
    if (kind === "primitive") return builtAt(bytes, found, parse);
    const outline = kind === "array" ? new Array<unknown>(Math.max(0, found.elements)) : {};
    for (let i = 0; i < properties.length; i++) {
      const { name, query } = properties[i]!;
      const value = found.selected[i];
      if (value !== undefined)
        define(outline, name, this.#outlineOf(bytes, value, query, query.length === 0 ? path : [...path, name]));
      else if (kind === "object")
        defineProperty(outline, name, descriptorOf({ get: () => this.#inherited(path, name) }));
    }
    return outline;
  }

  /** Reads a property that an object of the document lacks. An inherited getter would see that object, so it is built. */
  #inherited(path: Path, name: string): unknown {
    if (!(name in Object.prototype)) return undefined;
    return [...path, name].reduce((value, key) => (value as Record<string, unknown>)[key], this.whole());
  }
}

/** Returns true if no array or object is used, and each array has the elements that are read. */
function suffices(bytes: Buffer, found: Found, properties: Properties): boolean {
  const kind = kindAt(bytes, found);
  if (kind === "primitive") return true;
  for (let i = 0; i < properties.length; i++) {
    const { name, isUsed, query } = properties[i]!;
    const value = found.selected[i];
    if (value === undefined) {
      if (kind === "array" && name !== "length") return false;
    } else if (isUsed ? kindAt(bytes, value) !== "primitive" : !suffices(bytes, value, query)) return false;
  }
  return true;
}

/** The descriptor inherits nothing, because a script may have added `get` or `value` to `Object.prototype`. */
function descriptorOf(descriptor: PropertyDescriptor): PropertyDescriptor {
  return { __proto__: null, configurable: true, enumerable: true, ...descriptor } as PropertyDescriptor;
}

/** Adds a property as `JSON.parse` does. An assignment would call an inherited setter, such as that of `__proto__`. */
function define(object: object, name: string, value: unknown): void {
  if (name in object) defineProperty(object, name, descriptorOf({ value, writable: true }));
  else (object as Record<string, unknown>)[name] = value;
}

/** Replaces the properties of an outline with those of its document, in their order. */
function refilled(outline: object, document: object): object {
  for (const name of keys(outline)) Reflect.deleteProperty(outline, name);
  for (const name of keys(document)) define(outline, name, (document as Record<string, unknown>)[name]);
  return outline;
}
