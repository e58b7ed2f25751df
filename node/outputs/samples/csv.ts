// The output `csv`: one row for each sample, with a column for each system tag.

import { withoutFormula } from "../../common/csv-formula.ts";
import { invalidConfig } from "../../common/errors.ts";
import { type Pairs, type SampleSeries, systemTagsOf } from "../../metrics/samples/sample.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import { cached, type OutputContext, type PlannedOutput, type SampleOutput } from "./output.ts";
import { SampleFile } from "./sample-file.ts";
import { microsecondsOf, rfc3339 } from "./times.ts";
import { intervalMsOf, variablesOf } from "./variables.ts";

type TimeFormat = (atMs: number) => string;

const TIME_FORMATS: Readonly<Record<string, TimeFormat>> = {
  unix: (atMs) => String(Math.floor(atMs / 1000)),
  unix_milli: (atMs) => String(Math.floor(atMs)),
  unix_micro: (atMs) => String(microsecondsOf(atMs)),
  unix_nano: (atMs) => `${microsecondsOf(atMs)}000`,
  rfc3339: (atMs) => rfc3339(atMs, false),
  rfc3339_nano: (atMs) => rfc3339(atMs, true),
};

/** The keys of `--out csv=KEY=VALUE`, in lower case and without the underscore that older k6 versions used. */
const KEYS = { filename: "FILENAME", saveinterval: "SAVE_INTERVAL", timeformat: "TIME_FORMAT" } as const;

export function planOutput(argument: string, context: OutputContext): PlannedOutput {
  const settings = variablesOf("K6_CSV_", Object.values(KEYS), context);
  if (argument !== "" && !argument.includes("=")) settings.FILENAME = argument;
  for (const pair of argument.includes("=") ? argument.split(",") : []) {
    const [, key = "", value] = /^([^=]*)=(.+)$/s.exec(pair) ?? [];
    const name = Object.entries(KEYS).find(([known]) => known === key.replace("_", "").toLowerCase())?.[1];
    if (name === undefined)
      throw invalidConfig(
        `--out csv does not take "${pair}"`,
        "Write csv=FILE, or csv=fileName=FILE,timeFormat=rfc3339.",
      );
    settings[name] = value!;
  }
  const { FILENAME: file = "file.csv", TIME_FORMAT: format = "unix", SAVE_INTERVAL: interval = "1s" } = settings;
  // The save interval is validated but not used, because rows are written as soon as they arrive.
  intervalMsOf(interval, "the save interval of --out csv");
  if (!Object.hasOwn(TIME_FORMATS, format))
    throw invalidConfig(
      `--out csv has no time format "${format}"`,
      `Choose one of ${Object.keys(TIME_FORMATS).join(", ")}.`,
    );
  const columns = systemTagsOf(k6OptionsOf(context.plan)).filter((tag) => tag !== "vu" && tag !== "iter");
  return { file, open: () => csvOutput(new SampleFile(file, context), columns, TIME_FORMATS[format]!) };
}

function csvOutput(file: SampleFile, columns: readonly string[], timeOf: TimeFormat): SampleOutput {
  file.write(
    `${["metric_name", "timestamp", "metric_value", ...columns, "extra_tags", "metadata"].map(cellOf).join(",")}\n`,
  );
  const partsOf = cached(({ metric, tags }: SampleSeries) => {
    const values = new Map(tags);
    const extra = joined(tags.filter(([name]) => !columns.includes(name)));
    const cells = `,${[...columns.map((name) => values.get(name) ?? ""), extra].map(cellOf).join(",")},`;
    return { start: Buffer.from(`${cellOf(metric)},`), cells, end: Buffer.from(`${cells}\n`) };
  });
  let lastMs = Number.NaN;
  return {
    add(series, atMs, value, metadata) {
      if (atMs !== lastMs) file.setTime(`${timeOf((lastMs = atMs))},`);
      const { start, cells, end } = partsOf(series);
      // From 1e21 upwards, `toFixed` switches to exponent notation, so use BigInt there.
      const number = Math.abs(value) < 1e21 ? value.toFixed(6) : `${BigInt(value)}.000000`;
      file.writeSample(
        start,
        number,
        metadata.length === 0 ? end : Buffer.from(`${cells}${cellOf(joined(metadata))}\n`),
      );
    },
    flush: () => file.flush(),
    close: () => file.close(),
  };
}

function joined(pairs: Pairs): string {
  return pairs.map(([name, value]) => `${name}=${value}`).join("&");
}

/** Quotes a cell in the same cases as Go's CSV writer, which k6 uses. k6 leaves a formula as it is. */
function cellOf(given: string): string {
  const text = withoutFormula(given);
  return /[",\r\n]|^\s|^\\\.$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
