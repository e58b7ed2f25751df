// `loadswarm sim` injects faults into a simulated swarm that runs the real core in virtual time, on one CPU core.

import { EXIT, usageError } from "../../common/errors.ts";
import { standardStream } from "../../common/standard-stream.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkFiles, writeFiles } from "../output/output-files.ts";

const GUARANTEE_VIOLATED = EXIT.internal;

export async function command({ values, io }: Invocation<"sim">): Promise<number> {
  // The simulator is imported here because no other command needs it.
  const { scenarioList, simulate } = await import("../../../sim/main.ts");
  if (values.list) {
    io.stdout.write(scenarioList());
    return EXIT.pass;
  }
  const without = values.without.map(faultNumber);
  const pages = values.html === null ? [] : [{ flag: "--html", file: values.html }];
  checkFiles(pages, inputFiles(values), io);
  const isPageOnStdout = pages.some(({ file }) => standardStream(file, io) === io.stdout);
  if (isPageOnStdout && values.json) {
    throw usageError("only one output can go to stdout", "Give --html a file of its own.");
  }
  const simulation = simulate({ scenario: values.scenario, agents: values.agents, seed: values.seed, without });
  const text = values.json ? `${JSON.stringify(simulation.json)}\n` : simulation.text;
  const outputs = pages.map((page) => ({ ...page, render: () => simulation.page() }));
  await writeFiles(outputs, () => (isPageOnStdout ? io.stderr : io.stdout).write(text), io);
  return simulation.held ? EXIT.pass : GUARANTEE_VIOLATED;
}

function faultNumber(text: string): number {
  const number = Number(text);
  if (Number.isInteger(number) && number > 0) return number;
  throw usageError(`--without: ${text} is not the number of a fault`, "For example: --without 2,3");
}
