// Knows the credentials of a run in one thread, and masks them in whatever that thread records or logs.

import { unpacked } from "../../common/packed-json.ts";
import { percentDecoded } from "../../common/percent-decoded.ts";
import type { Tag } from "../../metrics/series/series.ts";
import { echoesOf, type Finder, finderOf, masked, plainAndInUrl } from "../../plan/credentials/mask.ts";
import {
  credentialsOfFiles,
  credentialsOfPlan,
  credentialsOfSetup,
  credentialVariablesOf,
  MIN_SETUP_CHARS,
} from "../../plan/credentials/sources.ts";
import { Found, MAX_VALUES } from "../../plan/credentials/values.ts";
import { maskName } from "../../plan/syntax/secrets.ts";
import type { Plan } from "../../plan/types.ts";
import type { PreparedRequest } from "../../protocols/contract/driver.ts";
import { startOf } from "../../protocols/contract/request-body.ts";
import { PackedTable } from "../data/packed-table.ts";
import { NO_INPUTS, type RunInputs } from "../resources.ts";
import { Captured } from "./captured.ts";
import { markedIn } from "./setup-marks.ts";

/** This much of a request's body is searched for a captured credential. */
const MAX_BODY_BYTES = 4096;
/** The credentials of earlier results stay, because a token may be valid for long after its renewal. */
const MAX_EARLIER_VALUES = 1000;
/** Only this many values of a setup are masked like secrets, because each takes 0.1 ms in every load thread. */
const MAX_LIKE_SECRETS = 1000;

interface Inputs extends Pick<RunInputs, "secrets" | "setupData"> {
  readonly files: Readonly<Record<string, SharedArrayBuffer | Uint8Array>>;
}

const ofInputs = new WeakMap<Inputs, Credentials>();

export class Credentials {
  /** The secrets of the agent, and those that this thread has fetched. They are masked however short they are. */
  readonly secrets: string[];
  readonly captured = new Captured();
  readonly #finders = new Map<string, Finder>();
  #setupData: string | null = null;
  #ofSetup: readonly string[] = [];

  /** Returns the same object for the same inputs, with the credentials of their latest `setupData`. The first call gives the plan. */
  static of(inputs: Inputs, plan?: Plan): Credentials {
    let known = ofInputs.get(inputs);
    if (known === undefined) ofInputs.set(inputs, (known = new Credentials(inputs, plan)));
    known.addSetup(inputs.setupData);
    return known;
  }

  constructor({ secrets, files = {} }: Omit<Inputs, "setupData"> = NO_INPUTS, plan?: Plan) {
    this.secrets = Object.values(secrets);
    this.#set("secrets", this.secrets, []);
    if (plan === undefined) return;
    this.#set("plan", [], credentialsOfPlan(plan));
    const contents = new Map(
      Object.entries(files).map(([path, bytes]) => [path, bytes instanceof Uint8Array ? bytes : new Uint8Array(bytes)]),
    );
    this.#set("files", [], shortestFirst([...credentialsOfFiles(contents).values(), ...ofPackedTables(plan, files)]));
    this.captured.expect(credentialVariablesOf(plan));
  }

  /** Masks the known credentials, in their common encodings too. `request` tells which captured ones `text` may echo. */
  readonly mask = (text: string, request: PreparedRequest | null = null): string => {
    if (this.captured.isEmpty) return this.#finders.size === 0 ? text : masked(text, this.#finders.values());
    const searched = request === null ? text : `${text} ${textOf(request)}`;
    const found = this.captured.foundIn(searched.includes("%") ? `${searched} ${percentDecoded(searched)}` : searched);
    // Working out every encoding is too slow for the name of each request.
    const ofCaptures = request === null ? echoesOf(found.flatMap(plainAndInUrl)) : finderOf([], found);
    return masked(text, [...this.#finders.values(), ...(ofCaptures === null ? [] : [ofCaptures])]);
  };

  /** Masks the name of a request or another tag. In a URL it also masks what is a credential only by its place. */
  maskTag(value: string): string {
    return maskName(this.mask(value));
  }

  /** A tag with `isReserved` comes from the plan, which has masked it. */
  maskTags(tags: readonly Tag[]): Tag[] {
    return tags.map((tag) => (tag.isReserved ? tag : { ...tag, value: this.maskTag(tag.value) }));
  }

  /** Adds the credentials in plain data, such as the variables of a child process. `source` names it. */
  add(source: string, data: unknown): this {
    this.#set(source, [], new Found().addAll(data).values);
    return this;
  }

  addSecret(secret: string): void {
    this.secrets.push(secret);
    this.#set("secrets", this.secrets, []);
  }

  addSetup(data: string | null): void {
    if (data === null || data === this.#setupData) return;
    this.#setupData = data;
    const json = unpacked(data);
    this.addOfSetup(credentialsOfSetup(json), markedIn(json));
  }

  /** `marked` are the secrets in the setup's result. */
  addOfSetup(credentials: readonly string[], marked: readonly string[] = []): this {
    this.#ofSetup = [...new Set([...marked, ...credentials, ...this.#ofSetup.slice(0, MAX_EARLIER_VALUES)])];
    const long = new Set(this.#ofSetup.filter(({ length }) => length >= MIN_SETUP_CHARS).slice(0, MAX_LIKE_SECRETS));
    this.#set(
      "setup",
      [...marked, ...long],
      this.#ofSetup.filter((value) => !long.has(value)),
    );
    return this;
  }

  #set(source: string, secrets: readonly string[], credentials: readonly string[]): void {
    const finder = finderOf(secrets, credentials);
    if (finder !== null) this.#finders.set(source, finder);
  }
}

function textOf({ path, headers, body }: PreparedRequest): string {
  const start = typeof body === "string" ? body.slice(0, MAX_BODY_BYTES) : startOf(body, MAX_BODY_BYTES);
  return `${path} ${headers.join(" ")} ${start}`;
}

export function ofPackedTables({ data = {} }: Partial<Plan>, files: Inputs["files"]): string[][] {
  return Object.values(data).map(({ fields, file }) => {
    const found = new Found();
    if (file === undefined || !Object.hasOwn(files, file)) return [];
    const table = new PackedTable(files[file] as SharedArrayBuffer);
    for (const [column, name] of fields.entries())
      for (let row = 0; row < Math.min(table.rowCount, MAX_VALUES) && found.isNamed(name); row++)
        found.add(name, table.text(row, column));
    return found.values;
  });
}

/** Only the first values are masked in every encoding, so a large table must not crowd out the few of a `.env`. */
function shortestFirst(lists: readonly (readonly string[])[]): string[] {
  return lists.toSorted((a, b) => a.length - b.length).flat();
}
