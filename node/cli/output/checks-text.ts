// Puts the members' checks of themselves into words for `status`.

import type { Checked } from "../../agent/checks.ts";
import { printable } from "../../common/printable.ts";
import { flagText } from "../../plan/schedule/ceilings.ts";
import { firstNames } from "../../summary/format.ts";

/** A line names at most this many agents, and a kind of problem has at most this many lines. */
const MAX_LISTED = 5;

const ADVICE: Readonly<Record<Checked["problems"][number]["kind"], string>> = {
  clock: "Set the wrong clocks. Between runs, the swarm takes the time on which most of its clocks agree.",
  receiver: "The load is not affected, but the receiver has no current metrics of these agents.",
  stateFolder: "These agents store no runs, and cannot rejoin a run after a restart. Choose another --state-dir.",
};

/** Returns a paragraph for the ceilings and for each kind of problem. A healthy swarm without ceilings has none. */
export function checksText({ problems, ceilings, withOtherCeilings, unchecked }: Checked): string {
  const paragraphs = [...Map.groupBy(problems, ({ kind }) => kind)].map(([kind, ofKind]) => {
    const lines = [...Map.groupBy(ofKind, ({ text }) => text)].map(
      ([text, same]) => `warning: on ${namesOf(same.map(({ agent }) => agent))}, ${text}`,
    );
    const more = lines.length > MAX_LISTED ? ["… and more; --json lists them"] : [];
    return [...lines.slice(0, MAX_LISTED), ...more, ADVICE[kind]];
  });
  const others = `The lowest hold, although ${namesOf(withOtherCeilings)} would allow more.`;
  if (ceilings.length > 0)
    paragraphs.unshift([
      `ceilings: ${ceilings.map(flagText).join(" ")}`,
      ...(withOtherCeilings.length > 0 ? [others] : []),
    ]);
  if (unchecked.length > 0)
    paragraphs.push([`not checked for clocks, receivers and state folders: ${namesOf(unchecked)}`]);
  return paragraphs.map((lines) => `\n${lines.map(printable).join("\n")}\n`).join("");
}

const namesOf = (names: readonly string[]): string => firstNames(names.toSorted(), MAX_LISTED);
