// Lists the functions of `k6/x/faker` that take arguments or compute their result, by their category.

import type { Faker } from "@faker-js/faker";

// A script may pass anything.
// oxlint-disable-next-line typescript/no-explicit-any
export type Fake = (...args: any[]) => unknown;
type Fakes = Record<string, Fake>;
/** Calls another function of the extension. */
type Call = (name: string) => unknown;

/** The names of the functions that return a fake error, which consists only of a message. */
const ERRORS = `databaseError error errorObjectWord gRPCError httpClientError httpError httpServerError runtimeError
  validationError`.split(/\s+/);
/** The fields of each record, as `field:function` or just `field`. The names are k6's spelling of the Go fields. */
const RECORDS: Readonly<Record<string, string>> = {
  "book.book": "title:bookTitle author:bookAuthor genre:bookGenre",
  "car.car": "type:carType fuel:carFuelType transmission:carTransmissionType brand:carMaker model:carModel year",
  "company.job": "company title:jobTitle descriptor:jobDescriptor level:jobLevel",
  "movie.movie": "name:movieName genre:movieGenre",
  "payment.creditCard": "type:creditCardType number:creditCardNumber exp:creditCardExp cvv:creditCardCVV",
  "person.person":
    "first_name:firstName last_name:lastName gender ssn image:imageUrl hobby job address credit_card:creditCard",
  "product.product":
    "name:productName description:productDescription price color material:productMaterial upc:productUpc",
  "address.address": "street city state zip country latitude longitude",
};

export function valuesOf(faker: Faker, call: Call): Record<string, Fakes> {
  const { helpers, location, string } = faker;
  const int = (min: number, max: number): number => faker.number.int({ min, max });
  const record = (key: string): Record<string, unknown> =>
    Object.fromEntries(RECORDS[key]!.split(" ").map((field) => [field.split(":")[0], call(field.split(":").at(-1)!)]));
  const error = (text: string): object => ({ error: () => text, toString: () => text });
  const simple = (text: unknown): string => String(text).replace(/\W/g, "");
  return {
    address: {
      address() {
        const { street, city, state, zip, ...rest } = record("address.address");
        return { address: `${street}, ${city}, ${state} ${zip}`, street, city, state, zip, ...rest };
      },
      stateAbbreviation: () => location.state({ abbreviated: true }),
      latitude: () => location.latitude({ precision: 6 }),
      longitude: () => location.longitude({ precision: 6 }),
      latitudeRange: (min = 0, max = 90) => location.latitude({ min: +min, max: +max, precision: 6 }),
      longitudeRange: (min = 0, max = 180) => location.longitude({ min: +min, max: +max, precision: 6 }),
    },
    book: { book: () => record("book.book") },
    car: { car: () => record("car.car") },
    color: {
      niceColors: () => helpers.multiple(() => faker.color.rgb(), { count: 5 }),
      rgbColor: () => faker.color.rgb({ format: "decimal" }),
    },
    company: { job: () => record("company.job") },
    error: Object.fromEntries(
      ERRORS.map((name) => [name, () => error(`cannot ${call("hackerVerb")} the ${call("hackerNoun")}`)]),
    ),
    game: { dice: (count = 1, sides = [6]) => Array.from({ length: count }, (_, i) => int(1, sides[i] ?? sides[0])) },
    internet: {
      httpStatusCode: () => faker.internet.httpStatusCode(),
      httpStatusCodeSimple: () => helpers.arrayElement([200, 301, 302, 400, 404, 500]),
      imageUrl: (width = 500, height = 500) => `https://picsum.photos/${width}/${height}`,
      password: (...args) => password(faker, args),
      username: () => simple(call("lastName")) + string.numeric(4),
    },
    language: { language: () => location.language().name, languageAbbreviation: () => location.language().alpha2 },
    movie: { movie: () => record("movie.movie") },
    person: {
      email: () => `${simple(call("name"))}@${simple(call("lastName"))}.${call("domainSuffix")}`.toLowerCase(),
      person: () => ({ ...record("person.person"), contact: { phone: call("phone"), email: call("email") } }),
      teams(people: string[], teams: string[]) {
        const dealt = Object.groupBy(helpers.shuffle(people), (_, i) => teams[i % teams.length]!);
        return Object.fromEntries(teams.map((team) => [team, dealt[team] ?? []]));
      },
    },
    product: {
      product: () => ({
        ...record("product.product"),
        categories: [call("productCategory")],
        features: [call("productFeature")],
      }),
    },
    ...numbersAndStrings(faker),
    ...money(faker, () => record("payment.creditCard")),
    ...prose(call),
    time: times(faker),
  };
}

function money(faker: Faker, creditCard: Fake): Record<string, Fakes> {
  const { finance, helpers, string } = faker;
  const int = (min: number, max: number): number => faker.number.int({ min, max });
  const card = (issuer: string): string => finance.creditCardNumber(issuer).replace(/\D/g, "");
  const grouped = (digits: string, gap: string): string => digits.replace(/\d{4}(?=\d)/g, `$&${gap}`);
  return {
    // "L" becomes a Luhn check digit, which needs digits as input. So "US" is first written as 3028 (U = 30, S = 28).
    finance: { cusip: () => card("########L"), isin: () => card("3028#########L").replace("3028", "US") },
    payment: {
      creditCard,
      bitcoinPrivateKey: () => `5K${string.alphanumeric({ length: 49, exclude: "0OIl" })}`,
      creditCardExpMonth: () => String(int(1, 12)).padStart(2, "0"),
      creditCardExpYear: () => String(new Date().getFullYear() + int(1, 10)).slice(2),
      creditCardNumber(types = ["all"], bins = [], hasGaps = false) {
        const [type, bin] = [types, bins].map((list) => helpers.shuffle([list].flat())[0]);
        const digits = card(bin ? `${String(bin).padEnd(15, "#")}L` : String(type).replace("-", "_"));
        return hasGaps ? grouped(digits, " ") : digits;
      },
      creditCardNumberFormatted: () => grouped(card("4##############L"), "-"),
      currency() {
        const { code, name } = finance.currency();
        return { short: code, long: name };
      },
      price: (min = 0, max = 1000) => faker.number.float({ min: +min, max: +max, fractionDigits: 2 }),
    },
  };
}

function numbersAndStrings({ datatype, helpers, number, string }: Faker): Record<string, Fakes> {
  const int = (min: number, max: number): number => number.int({ min: +min, max: +max });
  const float = (min: number, max: number): number => number.float({ min: +min, max: +max });
  const pick: Fake = (list) => helpers.arrayElement(list);
  const shuffle: Fake = (list) => helpers.shuffle(list);
  const numbers: Fakes = {
    boolean: () => datatype.boolean(),
    float32: () => Math.fround(float(0, 3.4e38)),
    float32Range: (min, max) => Math.fround(float(min, max)),
    float64: () => float(0, Number.MAX_VALUE),
    float64Range: float,
    intRange: int,
    number: (min = -(2 ** 31), max = 2 ** 31 - 1) => int(min, max),
    uintRange: (min = 0, max = 2 ** 32 - 1) => int(min, max),
    randomInt: pick,
    randomUint: pick,
    shuffleInts: shuffle,
  };
  for (const bits of [8, 16, 32, 64, 128, 256])
    numbers[`hexUint${bits}`] = () => string.hexadecimal({ length: bits / 4, casing: "lower" });
  for (const bits of [8, 16, 32, 64]) {
    numbers[`uint${bits}`] = () => Math.floor(float(0, 2 ** bits));
    numbers[`int${bits}`] = () => Math.floor(float(0, 2 ** bits)) - 2 ** (bits - 1);
  }
  const strings: Fakes = {
    digitN: (count) => string.numeric(+count),
    letterN: (count) => string.alpha(+count),
    lexify: (text) => String(text).replaceAll("?", () => string.alpha()),
    numerify: (text) => String(text).replaceAll("#", (_, at) => String(int(at === 0 ? 1 : 0, 9))),
    randomString: pick,
    shuffleStrings: shuffle,
  };
  return { numbers, strings };
}

function prose(call: Call): Record<string, Fakes> {
  const joined = (count: number, make: () => unknown, gap: string): string =>
    Array.from({ length: count }, make).join(gap);
  const sentenceOf =
    (word: string): Fake =>
    (words = 5) =>
      `${joined(words, () => call(word), " ").replace(/^./, (first) => first.toUpperCase())}.`;
  const paragraphOf =
    (word: string): Fake =>
    (paragraphs = 2, sentences = 2, words = 5, gap = "<br />") =>
      joined(paragraphs, () => joined(sentences, () => sentenceOf(word)(words), " "), gap);
  const [sentence, paragraph] = [sentenceOf("word"), paragraphOf("word")];
  return {
    hipster: { hipsterSentence: sentence, hipsterParagraph: paragraph },
    word: {
      sentence,
      paragraph,
      loremIpsumSentence: sentenceOf("loremIpsumWord"),
      loremIpsumParagraph: paragraphOf("loremIpsumWord"),
    },
  };
}

/** Go's named time layouts, translated into the format that `dateRange` accepts. */
const LAYOUTS: Readonly<Record<string, string>> = {
  ANSIC: "EEE MMM dd HH:mm:ss yyyy",
  UnixDate: "EEE MMM dd HH:mm:ss UTC yyyy",
  RubyDate: "EEE MMM dd HH:mm:ss +0000 yyyy",
  RFC822: "dd MMM yy HH:mm UTC",
  RFC822Z: "dd MMM yy HH:mm +0000",
  RFC1123: "EEE, dd MMM yyyy HH:mm:ss UTC",
  RFC1123Z: "EEE, dd MMM yyyy HH:mm:ss +0000",
  RFC3339: "yyyy-MM-ddTHH:mm:ssZ",
  RFC3339Nano: "yyyy-MM-ddTHH:mm:ss.SSSZ",
};

function times(faker: Faker): Fakes {
  const between = (min: number, max: number) => () => faker.number.int({ min, max });
  // Dates end at the start of the current year, so that a seed gives the same dates throughout the year.
  const year = new Date().getUTCFullYear();
  const dateRange: Fake = (from = "1970-01-01", to = `${year}-01-01`, format = "yyyy-MM-dd") => {
    const date = faker.date.between({ from, to });
    const [yyyy, MM, dd, HH, mm, ss, SSS] = date.toISOString().split(/\D/);
    const [EEE, , MMM] = date.toUTCString().split(/,? /);
    const parts: Record<string, unknown> = { yyyy, yy: yyyy!.slice(2), MMM, MM, dd, HH, mm, ss, SSS, EEE };
    return (LAYOUTS[format] ?? String(format)).replace(/yyyy|yy|MMM|MM|dd|HH|mm|ss|SSS|EEE/g, (key) =>
      String(parts[key]),
    );
  };
  return {
    date: (format = "RFC3339") => dateRange("1900-01-01", undefined, format),
    dateRange,
    futureTime: () => faker.date.soon().toISOString(),
    pastTime: () => faker.date.recent().toISOString(),
    year: between(1900, year),
    month: between(1, 12),
    day: between(1, 31),
    hour: between(0, 23),
    minute: between(0, 59),
    second: between(0, 59),
    nanosecond: between(0, 999_999_999),
    timezoneOffset: between(-12, 13),
  };
}

/** Generates a password. `args` are five flags (lower, upper, digits, special, space) and then the length. */
function password({ helpers, string }: Faker, args: unknown[]): string {
  const letters = "abcdefghijklmnopqrstuvwxyz";
  const all = [letters, letters.toUpperCase(), "0123456789", "!@#$%&*+-_=?", " "];
  const chosen = all.filter((kind, i) => args[i] ?? kind !== " ");
  const kinds = chosen.length > 0 ? chosen : [letters];
  const length = Math.max(5, Number(args[5] ?? 12));
  const characters = Array.from({ length }, (_, i) => string.fromCharacters(kinds[i] ?? kinds.join("")));
  return helpers.shuffle(characters).join("");
}
