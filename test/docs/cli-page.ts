// Generates the commands, options and routes in docs/cli and docs/api.md.

import { COMMAND_SPECS } from "../../node/cli/args/command-specs.ts";
import { COMMON } from "../../node/cli/args/common-options.ts";
import { GROUPS, grouped } from "../../node/cli/args/groups.ts";
import { defaultText, flagText, usageText } from "../../node/cli/args/help.ts";
import type { CommandSpec } from "../../node/cli/args/options.ts";
import type { OptionSpec } from "../../node/loader/options/spec.ts";
import { code, formatted, listOf, sentence, table } from "./markdown.ts";
import { pageWith } from "./pages.ts";
import { routeTable } from "./routes.ts";

const COMMANDS: Readonly<Record<string, CommandSpec>> = COMMAND_SPECS;
const FOR_SWARMS = "agent publish status console watch scale stop keygen plan-capacity sim".split(" ");
const FOR_KUBERNETES = ["up", "job", "down"];
const FOR_TESTS = Object.keys(COMMANDS).filter((name) => ![...FOR_SWARMS, ...FOR_KUBERNETES].includes(name));
const SHARED = [["Common options", COMMON] as const, ...GROUPS];

const anchorOf = (title: string): string => title.toLowerCase().replaceAll(" ", "-");
const shortTitle = (title: string): string =>
  title
    .replace(/(.*) options for a URL/, "URL $1")
    .replace(" options", "")
    .replace(/(?<= )./, (first) => first.toLowerCase());
const keyOf = (option: OptionSpec): string => [flagOf(option), option.help, option.default].join();

/** An option is described once. This maps it to the place of that description, to which later commands link. */
const described = new Map(
  SHARED.flatMap(([title, options]) => options.map((option) => [keyOf(option), `options.md#${anchorOf(title)}`])),
);

export const PAGES = [
  ...Object.entries({ "tests.md": FOR_TESTS, "swarms.md": FOR_SWARMS, "kubernetes.md": FOR_KUBERNETES }).map(
    ([file, names]) =>
      pageWith(`docs/cli/${file}`, { commands: names.map((name) => commandSection(name, file)).join("\n\n") }),
  ),
  pageWith("docs/cli/options.md", { groups: SHARED.map(groupSection).join("\n\n") }),
  pageWith("docs/api.md", { routes: await routeTable() }),
];

function groupSection([title, options]: (typeof SHARED)[number]): string {
  const ofScripts = `These are [k6's flags](../k6-command-line.md): ${listOf(options.map(flagOf))}.`;
  return `## ${title}\n\n${title === "Script options" ? ofScripts : optionTable(options)}`;
}

function commandSection(name: string, file: string): string {
  const command = COMMANDS[name]!;
  const { own, groups } = grouped(command);
  const { fresh = [], known = [] } = Object.groupBy(own, (option) =>
    described.has(keyOf(option)) ? "known" : "fresh",
  );
  for (const option of fresh) described.set(keyOf(option), `${file}#loadswarm-${name}`);
  const links = [
    ...known.map((option) => `[${code(`--${option.name}`)}](${described.get(keyOf(option))})`),
    ...groups.map(([title]) => `[${shortTitle(title)}](options.md#${anchorOf(title)})`),
  ];
  const usage = usageText(name, command).replace(" [OPTIONS]", "");
  return [
    `## loadswarm ${name}`,
    `${command.positionals.length === 0 ? "" : `${code(usage)}: `}${sentence(command.summary)}`,
    ...(fresh.length === 0 ? [] : [optionTable(fresh)]),
    ...(links.length === 0 ? [] : [`Shared options: ${links.join(", ")}.`]),
  ].join("\n\n");
}

function flagOf(option: OptionSpec): string {
  return code(flagText(option)) + (option.flagOnly || option.name === "help" ? "†" : "");
}

function optionTable(options: readonly OptionSpec[]): string {
  const rows = options.map((option) => {
    const fixed = defaultText(option);
    return [
      flagOf(option),
      formatted(option.help.replace("; - means stdout", "")) + (fixed === null ? "" : ` (default: ${code(fixed)})`),
    ];
  });
  return table(["Flag", "Description"], rows);
}
