// Numbers the objects of Playwright that one visit has been given, and runs the rows of the API on them.

import { API, converted, type Helpers, type Row } from "../api.ts";
import { type Address, mapObjects, marked, type States } from "../messages.ts";

/** Playwright exports no classes, so an object's kind is the first whose method it has. */
const SIGNS = Object.entries({
  Browser: "newContext",
  BrowserContext: "newPage",
  Page: "mainFrame",
  Frame: "childFrames",
  Locator: "count",
  FrameLocator: "owner",
  ElementHandle: "ownerFrame",
  JSHandle: "jsonValue",
  Request: "resourceType",
  Response: "statusText",
  Route: "fulfill",
  ConsoleMessage: "location",
  Worker: "evaluate",
  Keyboard: "insertText",
  Mouse: "wheel",
  Touchscreen: "tap",
});
/** The states of these change by themselves, so each message brings them. */
const CHANGING = ["Browser", "BrowserContext", "Page", "Frame"];

const VALUES = [Date, Error, RegExp, Uint8Array];

const kindOf = (object: object): string | undefined => SIGNS.find(([, method]) => method in object)?.[0];

export class Objects {
  readonly #all: object[] = [];
  readonly #ids = new Map<object, number>();
  readonly #changing = new Set<object>();
  #unsent = new Set<object>();
  readonly #helpers: Helpers;
  readonly #callbackOf: (id: number) => unknown;

  /** `root` gets the number 0. */
  constructor(root: object, helpers: Helpers, callbackOf: (id: number) => unknown) {
    this.#helpers = helpers;
    this.#callbackOf = callbackOf;
    this.encode(root);
  }

  encode(value: unknown): unknown {
    return mapObjects(value, (object) => {
      const kind = kindOf(object);
      if (object instanceof URL) return object.href;
      // Playwright's other objects, such as the one that undoes `addInitScript`, are not part of k6's API.
      if (kind === undefined) return VALUES.some((type) => object instanceof type) ? object : undefined;
      this.#unsent.add(object);
      if (CHANGING.includes(kind)) this.#changing.add(object);
      return marked(
        "object",
        this.#ids.getOrInsertComputed(object, () => this.#all.push(object) - 1),
      );
    });
  }

  takeStates(): States {
    this.#unsent = this.#unsent.union(this.#changing);
    // The loop also visits the objects that a state adds.
    const states = Array.from(this.#unsent, (object) => {
      const kind = kindOf(object)!;
      const names = Object.keys(API[kind]!).filter((name) => API[kind]![name]!.mode === "state");
      const state = Object.fromEntries(names.map((name) => [name, this.encode(this.#run(object, name, []))]));
      return [this.#ids.get(object)!, kind, state] as const;
    });
    this.#unsent.clear();
    return states;
  }

  call(target: Address, method: string, args: unknown[]): unknown {
    return this.#run(this.#at(target), method, args);
  }

  #at({ id, steps }: Address): object {
    const start = this.#all[Number(id)];
    if (start === undefined) throw new Error("the object belongs to a browser that has ended");
    return steps.reduce((object, [method, args]) => this.#run(object, method, args, true) as object, start);
  }

  #run(object: object, method: string, encoded: unknown[], isStep = false): unknown {
    const rows = API[kindOf(object)!]!;
    const row: Row | undefined = Object.hasOwn(rows, method) ? rows[method] : undefined;
    if (row === undefined || isStep !== (row.gives !== undefined)) throw new Error(`there is no method ${method}`);
    if (row.mode === "part") return Reflect.get(object, method);
    const args = mapObjects(converted(method, encoded), (other) => {
      if (!(other instanceof Map)) return other;
      return other.has("object") ? this.#at(other.get("object")) : this.#callbackOf(other.get("callback"));
    }) as unknown[];
    if (row.run !== undefined) return row.run(object, args, this.#helpers);
    // Playwright takes null for a mistake, and k6 for an option that is not given.
    const given = method === "emulateMedia" || method === "selectOption" ? args : args.map((each) => each ?? undefined);
    return Reflect.apply(Reflect.get(object, method), object, given);
  }
}
