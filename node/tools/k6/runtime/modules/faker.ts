// Implements `k6/x/faker` with the Faker library. Seeded values are repeatable, but differ from the real extension's.

import { createRequire } from "node:module";
import type { Faker } from "@faker-js/faker";
import type { Vu } from "../vu/vu.ts";
import { TEXTS } from "./faker-texts.ts";
import { type Fake, valuesOf } from "./faker-values.ts";
import { seededRandom } from "./seeded-random.ts";

const { faker: english } = createRequire(import.meta.url)("@faker-js/faker/locale/en") as { faker: Faker };

/** A thread has one Faker instance, as it is large. Before each call, `random` is set to the calling VU's generator. */
let random = Math.random;
const library = new (english.constructor as typeof Faker)({
  locale: english.rawDefinitions,
  randomizer: { next: () => random(), seed() {} },
});

const FUNCTIONS = new Map<string, Fake>();
const CATEGORIES = new Map(Object.entries(valuesOf(library, (name) => FUNCTIONS.get(name)!())));
for (const [category, entries] of Object.entries(TEXTS)) {
  const functions = CATEGORIES.getOrInsert(category, {});
  for (const [, names, text] of entries.matchAll(/([\w\s]+): ([^;]+)/g)) {
    const alternatives = text!.split("|");
    for (const name of names!.trim().split(/\s+/)) functions[name] = () => filled(alternatives);
  }
}
for (const [name, fake] of [...CATEGORIES.values()].flatMap(Object.entries<Fake>)) FUNCTIONS.set(name, fake);
CATEGORIES.set("zen", Object.fromEntries(FUNCTIONS));

function filled(alternatives: readonly string[]): string {
  const modules = library as unknown as Record<string, Record<string, Fake>>;
  return library.helpers.arrayElement(alternatives).replace(/#|\{(\w+)(?:\.(\w+))?\}/g, (_, name, method) => {
    if (name === undefined) return library.string.numeric();
    return String(method === undefined ? FUNCTIONS.get(name)!() : modules[name]![method]!());
  });
}

/** Creates a faker. If the seed is 0 or missing, its values differ from run to run. */
function fakerOf(seed: unknown): object {
  const own = Math.trunc(Number(seed)) ? seededRandom(Number(seed)) : Math.random;
  const call = (name: unknown, ...args: unknown[]): unknown => {
    const fake = FUNCTIONS.get(String(name));
    if (fake === undefined) throw new TypeError(`k6/x/faker has no function ${String(name)}`);
    if (args.length < fake.length) throw new TypeError(`missing parameter of ${name}`);
    random = own;
    return fake(...args);
  };
  // Create the functions on access, because there are hundreds and every VU has its own faker.
  const categoryOf = (functions: object): object =>
    new Proxy({}, { get: (_, name) => (Object.hasOwn(functions, name) ? call.bind(null, name) : undefined) });
  const faker: Record<string, unknown> = { call };
  for (const [name, functions] of CATEGORIES) faker[name] = categoryOf(functions);
  return faker;
}

export function fakerModule(vu: Vu): Record<string, unknown> {
  return {
    default: fakerOf(vu.script.source.env["XK6_FAKER_SEED"]),
    Faker: function (seed: unknown): object {
      return fakerOf(seed);
    },
  };
}
