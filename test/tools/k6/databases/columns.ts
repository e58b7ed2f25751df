// Draws values for each type of column that PostgreSQL and MariaDB have, as literals of SQL.

import type { Random } from "../../../support/random.ts";

/** Returns a map from each type to a function that draws a literal of it. */
export function columnsOf(random: Random, isMysql: boolean) {
  const int = (min, max) => random.integer(min, max);
  const list = (max, draw, separator = "") => Array.from({ length: int(1, max) }, draw).join(separator);
  const padded = (length, min, max) => String(int(min, max)).padStart(length, "0");
  const digits = (max) => list(max, () => int(0, 9));
  const hex = (length) => Array.from({ length }, () => int(0, 15).toString(16)).join("");
  const sign = () => random.pick(["", "-"]);
  const text = () => list(6, () => random.pick([..."ab1 '\"\\{},%?\nü€😀", "\\x41", "NULL"]));
  const bytes = () => list(6, () => random.pick([hex(2), "00", "5c", "27", "41", "ff"]));
  const quoted = (value) => `'${value.replace(isMysql ? /['\\]/g : /'/g, "$&$&")}'`;
  const quoting = (draw) => () => quoted(draw());
  const day = (from = 1, to = 9999) =>
    `${padded(
      4,
      ...random.pick([
        [from, to],
        [2020, 2030],
      ]),
    )}-${padded(2, 1, 12)}-${padded(2, 1, 28)}`;
  const clock = () =>
    `${padded(2, 0, 23)}:${padded(2, 0, 59)}:${padded(2, 0, 59)}${random.pick(["", `.${digits(6)}`])}`;
  // Clocks in America skip the second of these times, and show the third twice.
  const moment = (...years) =>
    random.pick([
      `${day(...years)} ${clock()}`,
      `${day(...years)} ${clock()}`,
      "2024-03-10 02:30:00.000001",
      "2024-11-03 01:30:00",
    ]);
  const offset = () => random.pick(["+00", "-08", "+05:45"]);
  const uuid = () => `${hex(8)}-${hex(4)}-4${hex(3)}-8${hex(3)}-${hex(12)}`;
  const json = () => JSON.stringify(random.pick([{ [text()]: [text(), 1.5, null] }, [1, 2], text(), 7, null]));
  const float = (maxExponent) =>
    `${sign()}${int(1, 9)}.${digits(maxExponent > 30 ? 16 : 5)}e${int(-maxExponent, maxExponent)}`;
  const address = () => `10.${int(0, 255)}.${int(0, 255)}.0`;
  const point = () => `(${int(-9, 9)},${int(0, 9)}.${digits(3)})`;
  const array = (type, draw) => () => `ARRAY[${list(3, () => random.pick([draw(), draw(), "NULL"]), ",")}]::${type}[]`;
  const common = {
    smallint: () => int(-32_768, 32_767),
    int: () => int(-(2 ** 31), 2 ** 31 - 1),
    // A script gets a number, as in k6, and so only 53 bits.
    bigint: () => sign() + digits(15),
    "decimal(40,15)": () => `${sign()}${digits(25)}.${digits(15)}`,
    boolean: () => random.pick(["true", "false"]),
    "char(30)": quoting(text),
    "varchar(30)": quoting(text),
    text: quoting(text),
    json: quoting(json),
    uuid: quoting(uuid),
    float4: () => float(30),
    float8: () => float(300),
  };
  if (isMysql)
    return {
      ...common,
      tinyint: () => int(-128, 127),
      "bigint unsigned": () => digits(15),
      "bit(12)": () => int(0, 4095),
      year: () => int(1901, 2155),
      "text charset latin1": quoting(() => `ü${hex(3)}`),
      "binary(6)": () => `x'${bytes()}'`,
      "varbinary(6)": () => `x'${bytes()}'`,
      blob: () => `x'${random.pick([bytes(), ""])}'`,
      "enum('a','2','1')": quoting(() => random.pick(["a", "1", "2"])),
      "set('a','b')": quoting(() => random.pick(["", "a", "a,b"])),
      date: quoting(() => random.pick([day(), day(), "0000-00-00", "2024-05-00"])),
      "time(6)": quoting(() => `${sign()}${int(0, 7)}${clock()}`),
      datetime: quoting(() => moment().slice(0, 19)),
      "datetime(6)": quoting(() => random.pick([moment(), moment(), "0000-00-00 00:00:00"])),
      "timestamp(6) null": quoting(() => moment(1971, 2037)),
      inet6: quoting(() => `::${hex(4)}:${hex(4)}`),
      geometry: () => `Point${point()}`,
    };
  const special = (draw, ...others) => quoting(() => random.pick([draw(), draw(), random.pick(others)]));
  return {
    ...common,
    "double precision": special(() => "-0", "NaN", "Infinity", "-Infinity"),
    numeric: special(() => digits(40), "NaN"),
    money: quoting(() => `${digits(6)}.${digits(2)}`),
    name: quoting(text),
    '"char"': quoting(() => random.pick(["a", "\\"])),
    bytea: quoting(() => `\\x${random.pick([bytes(), bytes(), ""])}`),
    jsonb: quoting(json),
    xml: quoting(() => `<a>${hex(4)}\\ü</a>`),
    date: special(day, "infinity", "0044-03-15 BC", "12345-01-02"),
    time: special(clock, "24:00:00"),
    timetz: quoting(() => clock() + offset()),
    timestamp: special(moment, "-infinity", "0044-03-15 12:00:00.5 BC"),
    timestamptz: special(() => moment() + offset(), "infinity", "1800-01-01 00:00:00+00"),
    interval: quoting(() => `${int(-20, 20)} months ${int(-40, 40)} days ${clock()}`),
    inet: quoting(address),
    cidr: quoting(() => `${address()}/24`),
    macaddr: quoting(() => hex(12)),
    varbit: quoting(() => list(20, () => int(0, 1))),
    point: quoting(point),
    polygon: quoting(() => `(${list(4, point, ",")})`),
    tsvector: () => `to_tsvector(${quoted(text())})`,
    int4range: quoting(() => `[${int(0, 9)},${int(9, 99)})`),
    tstzrange: quoting(() => `[${moment()}${offset()},)`),
    oid: () => int(0, 2 ** 32 - 1),
    mood: quoting(() => random.pick(["sad", "gl\\ad"])),
    token: quoting(() => `\\x${bytes()}`),
    pair: () => `ROW(${int(0, 9)}, ${quoted(text())})::pair`,
    "int[]": array("int", common.int),
    "text[]": array("text", quoting(text)),
    "uuid[]": array("uuid", quoting(uuid)),
    "bytea[]": array(
      "bytea",
      quoting(() => `\\x${bytes()}`),
    ),
    "timestamptz[]": array(
      "timestamptz",
      quoting(() => moment() + offset()),
    ),
  };
}

/** The types of its own that PostgreSQL needs for those columns. */
export const OWN_TYPES = `CREATE TYPE mood AS ENUM ('sad', 'gl\\ad'); CREATE DOMAIN token AS bytea;
  CREATE TYPE pair AS (n int, name text)`;
