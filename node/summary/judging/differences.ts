// Explains why a test did not run as it does on the user's machine, and says what to add to the command.

import { printable } from "../../common/printable.ts";
import { pythonImageCommand } from "../../common/python-image.ts";
import type { Summary } from "../../core/summary-type.ts";
import { firstNames } from "../format.ts";
import { isHeldUpByTarget } from "./happened.ts";
import { plain, type Reason } from "./reason.ts";

type Kind = NonNullable<Summary["differences"]>[number]["kind"];

/** A message lists this many names. It gives the flags for all of them. */
const MAX_NAMES = 3;

function listed(names: readonly string[]): string {
  return printable(firstNames(names, MAX_NAMES));
}

function flags(flag: string, values: readonly string[]): string {
  const quoted = (text: string): string => (/^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);
  return printable(Array.from(new Set(values), (value) => `${flag} ${quoted(value)}`).join(" "));
}

/** Returns the file's folder, as a test that needs one file there will need the next. It never returns the whole project. */
function patternOf(name: string): string {
  const folder = name.includes("/") ? name.slice(0, name.lastIndexOf("/")) || "/" : ".";
  return /(^|\/)\.\.?$/.test(folder) ? name : folder;
}

const EXPLAINERS: Record<Kind, (names: readonly string[], summary: Summary) => Reason> = {
  file(names) {
    const [fixed, movable] = [true, false].map((is) => names.filter((name) => /^[/~]/.test(name) === is));
    const hints = [
      ...(movable!.length > 0 ? [`add ${flags("--include", movable!.map(patternOf))}`] : []),
      ...(fixed!.length > 0 ? [`name ${listed(fixed!)} by a relative path, and send it with --include`] : []),
    ];
    const brief = `the agents lack ${listed(names)}`;
    return {
      brief,
      text: `the test looked for ${listed(names)}, which this machine has but the agents lack; ${hints.join("; ")}`,
    };
  },
  variable(names) {
    const brief = `the agents lack the variable ${listed(names)}`;
    return {
      brief,
      text: `the test read the variable ${listed(names)}, which your shell has but the agents lack; add ${flags("--include-env", names)}`,
    };
  },
  import(names) {
    const brief = `the agents cannot import ${listed(names)}`;
    const hint = `install it in a virtual environment and import it in the locustfile, and it is sent to them; if it is compiled and has no wheel, build an image with it: ${pythonImageCommand()}`;
    return { brief, text: `the agents cannot import ${printable(names.join(", "))}, which your Python has; ${hint}` };
  },
  "shared file": (names) => ({
    brief: `each agent has its own ${listed(names)}`,
    text:
      `one agent wrote ${listed(names)} and another read it, but agents do not share files; write it before the ` +
      "load starts, or run the test on one agent; to accept a copy for each agent, add --per-process-locks",
  }),
  target: (names) => ({
    brief: `the agents could not reach ${listed(names)}`,
    text: `the agents could not reach ${listed(names)}, which may be reachable from here; check their DNS and network`,
  }),
  load(_names, summary) {
    const brief = "the agents were overloaded, so their VUs sent less than they should";
    return { brief, text: isHeldUpByTarget(summary) ? brief : `${brief}; add agents or cores` };
  },
};

/** An agent that stops the test at a variable gives its own reason, because the test may not have reported anything yet. */
export function differencesOf(summary: Summary): Reason[] {
  const { abort, teardown, differences = [] } = summary;
  const byKind = Map.groupBy(differences, ({ kind }) => kind);
  const ofTeardown = teardown?.outcome === "incomplete" ? teardown.error : undefined;
  const reason = abort?.cause === "unsent" ? abort.reason : ofTeardown;
  if (reason === undefined) return explained(byKind, summary);
  byKind.delete("variable");
  return [...explained(byKind, summary), ...plain(printable(reason))];
}

function explained(byKind: ReadonlyMap<Kind, readonly { name: string }[]>, summary: Summary): Reason[] {
  return Array.from(byKind, ([kind, all]) =>
    EXPLAINERS[kind](
      all.map(({ name }) => name),
      summary,
    ),
  );
}
