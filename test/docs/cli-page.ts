// Generates the commands and options in docs/cli.md, and the routes in docs/api.md.

import { COMMON } from "../../node/cli/args/common-options.ts";
import { VISIBLE_SPECS } from "../../node/cli/args/destination.ts";
import { GROUPS, grouped } from "../../node/cli/args/groups.ts";
import { defaultText, flagText, usageText } from "../../node/cli/args/help.ts";
import type { CommandSpec } from "../../node/cli/args/options.ts";
import type { OptionSpec } from "../../node/loader/options/spec.ts";
import { code, sentence } from "./markdown.ts";
import { pageWith } from "./pages.ts";
import { routeTable } from "./routes.ts";

const { run, ...others } = VISIBLE_SPECS;
const COMMANDS: readonly [string, CommandSpec][] = Object.entries({ run, ...others });
const SHARED = [["Common options", COMMON] as const, ...GROUPS];

const linkTo = (text: string, heading: string): string => `[${text}](#${heading.toLowerCase().replaceAll(" ", "-")})`;
const shortTitle = (title: string): string =>
  title
    .replace(/(.*) options for a URL/, "URL $1")
    .replace(" options", "")
    .toLowerCase()
    .replace("url", "URL");

/** Each place lists its options. One that an earlier place has described in the same words is only named. */
const PLACES = [
  ...SHARED.map(([title, options]) => ({ link: linkTo(title.toLowerCase().replace("url", "URL"), title), options })),
  ...COMMANDS.map(([name, command]) => ({
    link: linkTo(code(name), `loadswarm ${name}`),
    options: grouped(command).own,
  })),
];

export const PAGES = [
  pageWith("docs/cli.md", {
    commands: COMMANDS.map(commandSection).join("\n\n"),
    groups: SHARED.map(([title, options]) => `### ${title}\n\n${options.map(optionLine).join("\n")}`).join("\n\n"),
  }),
  pageWith("docs/api.md", { routes: await routeTable() }),
];

function commandSection([name, command]: (typeof COMMANDS)[number], index: number): string {
  const { own, groups } = grouped(command);
  const firstPlaceOf = (option: OptionSpec) =>
    PLACES.find(({ options }) => options.some((other) => optionLine(other) === optionLine(option)))!;
  const here = PLACES[SHARED.length + index]!;
  const byPlace = Map.groupBy(own, firstPlaceOf);
  const lines = [
    ...(byPlace.get(here) ?? []).map(optionLine),
    ...[...byPlace]
      .filter(([place]) => place !== here)
      .map(([{ link }, options]) => `- ${options.map(({ name }) => code(`--${name}`)).join(", ")}: See ${link}.`),
  ];
  const usage = usageText(name, command).replace(" [OPTIONS]", "");
  return [
    `### loadswarm ${name}`,
    `${command.positionals.length === 0 ? "" : `${code(usage)}: `}${sentence(command.summary)}`,
    lines.join("\n"),
    groups.length === 0
      ? ""
      : `Shared options: ${groups.map(([title]) => linkTo(shortTitle(title), title)).join(", ")}.`,
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

function optionLine(option: OptionSpec): string {
  const mark = option.flagOnly || option.name === "help" ? "†" : "";
  const usual = defaultText(option);
  // A help text may begin with a value, such as `native`, which a capital would make wrong.
  const help = sentence(`: ${option.help}${usual === null ? "" : ` (default: ${code(usual)})`}`);
  return `- ${code(flagText(option))}${mark}${help}`;
}
