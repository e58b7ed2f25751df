// Lists the Artillery files of the golden test, and runs one of them against the recording target.
//
// A comment in a file may give `args:` for the command, or say `random` if its users differ by chance. Then only the
// number of users and the kinds of users are compared.

import { globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CERTIFICATE, KEY } from "../../../../engine/certificate.ts";
import { startTarget } from "./target.ts";

export const FOLDER = import.meta.dirname;
export const RESULTS = join(FOLDER, "results.json");
export const CASES = globSync("{requests,values,flows,verdicts,processors,command}/*.yml", { cwd: FOLDER }).toSorted();

/** Returns the counters of a report, the number of values in each histogram, and the names of its rates. */
function countsOf({ counters, summaries, rates }, host) {
  const entries = [
    ...Object.entries(counters),
    ...Object.entries(summaries).map(([name, { count }]) => [`histogram ${name}`, count]),
    ...Object.keys(rates).map((name) => [`rate ${name}`, true]),
  ];
  const named = entries.map(([name, value]) => [name.replaceAll(host, "HOST"), value]);
  return Object.fromEntries(named.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** `run` gets the arguments of `artillery` and the environment, and returns the exit code. */
export async function observe(name, run) {
  const text = readFileSync(join(FOLDER, name), "utf8");
  const args = (/^# args: (.*)/m.exec(text)?.[1].split(" ") ?? []).map((arg) =>
    arg.replace(/^data\//, `${FOLDER}/data/`),
  );
  const target = await startTarget(text.includes("https://") ? { key: KEY, cert: CERTIFICATE } : null);
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-golden-"));
  try {
    const env = { TARGET: `http://${target.host}`, HOST: target.host, COLOUR: "dark red", SECONDS: "1", RATE: "3" };
    const report = join(folder.path, "report.json");
    const exitCode = await run(["run", join(FOLDER, name), ...args, "--output", report], env);
    const all = target.connections().map((lines) => JSON.stringify(lines));
    const kinds = [...Map.groupBy(all.toSorted(), (lines) => lines)];
    const isRandom = /^# random$/m.test(text);
    const counts = countsOf(JSON.parse(readFileSync(report, "utf8")).aggregate, target.host);
    return {
      exitCode,
      connections: all.length,
      sent: kinds.map(([lines, same]) => ({
        ...(isRandom ? {} : { times: same.length }),
        requests: JSON.parse(lines),
      })),
      counts: isRandom ? Object.fromEntries(Object.keys(counts).map((key) => [key, true])) : counts,
    };
  } finally {
    target.close();
  }
}
