// Collects the reports of a suite, and prints its progress and its result.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { VOID_MARK } from "../support/measure.ts";
import type { Report } from "./reporter.ts";

const MARKS_PER_LINE = 100;
const SLOWEST_FILES = 5;
/** A file that failed shows this much of the end of what it printed. */
const MAX_OUTPUT_LENGTH = 3000;

const indented = (text: string) => text.trimEnd().replace(/^/gm, "    ");

export class Results {
  readonly #tests = { passed: [], failed: [], skipped: [] };
  readonly #output = new Map<string, string>();
  readonly #running = new Set<string>();
  readonly #ended = [];
  readonly #voids: string[] = [];

  get hasFailed(): boolean {
    return this.#tests.failed.length > 0;
  }

  /** Prints a dot for a file that has passed, the name of one that has failed, and each failure. */
  add(report: Report): void {
    const { type, file } = report;
    if (type === "started") this.#running.add(file);
    else if (type === "output") this.#addOutput(file, report.message);
    else if (type === "ended") {
      this.#running.delete(file);
      this.#ended.push(report);
      process.stdout.write(report.hasPassed ? "." : `\nFailed: ${file}\n`);
      if (this.#ended.length % MARKS_PER_LINE === 0) process.stdout.write(` ${this.#ended.length}\n`);
    } else this.#tests[type].push(report);
    // The suite may go on for half an hour, and the failure can be looked into meanwhile.
    if (type === "failed") console.log(`\n${file}: ${report.name}\n${indented(report.message)}`);
  }

  #addOutput(file: string, text: string): void {
    this.#output.set(file, ((this.#output.get(file) ?? "") + text).slice(-MAX_OUTPUT_LENGTH));
    for (const line of text.split("\n"))
      if (line.startsWith(VOID_MARK)) this.#voids.push(`- ${file}: ${line.slice(VOID_MARK.length)}`);
  }

  /** Writes the seconds of each file, the slowest first, so that a slow suite can be divided or shortened by measure. */
  storeTimes(path: string): void {
    const slowestFirst = this.#ended.toSorted((a, b) => b.durationMs - a.durationMs);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(
      path,
      slowestFirst.map(({ file, durationMs }) => `${(durationMs / 1000).toFixed(1)}\t${file}\n`).join(""),
    );
  }

  print(): void {
    const { passed, failed, skipped } = this.#tests;
    console.log("\n\nThe slowest files:");
    for (const { file, durationMs } of this.#ended
      .toSorted((a, b) => b.durationMs - a.durationMs)
      .slice(0, SLOWEST_FILES))
      console.log(`${(durationMs / 1000).toFixed(1).padStart(7)} s  ${file}`);
    console.log([`\nVoid measurements, which were made again: ${this.#voids.length}`, ...this.#voids].join("\n"));
    if (skipped.length > 0) console.log("\nThese tests were skipped:");
    for (const [line, tests] of Map.groupBy(skipped, ({ file, message }) => `${file}: ${message}`))
      console.log(`- ${line} (${tests.length === 1 ? tests[0].name : `${tests.length} tests`})`);
    if (this.#running.size > 0) console.log(`\nThese files had not ended: ${[...this.#running].join(", ")}`);
    // The failures come last because a CI system may keep only the end of the output.
    if (failed.length > 0) console.log("\nThese tests failed:");
    for (const [file, tests] of Map.groupBy(failed, (test) => test.file)) {
      for (const { name, message } of tests) console.log(`- ${file}: ${name}\n${indented(message)}`);
      if (this.#output.has(file)) console.log(`  The end of the file's output:\n${indented(this.#output.get(file))}`);
    }
    console.log(`\n${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`);
  }
}
