// Generates the commands, options and routes of docs/cli.md.

import { COMMAND_SPECS } from "../../node/cli/args/command-specs.ts";
import { COMMON } from "../../node/cli/args/common-options.ts";
import { GROUPS, grouped } from "../../node/cli/args/groups.ts";
import { defaultText, flagText, usageText } from "../../node/cli/args/help.ts";
import type { CommandSpec } from "../../node/cli/args/options.ts";
import { toolCommands } from "../../node/cli/tools.ts";
import type { OptionSpec } from "../../node/loader/options/spec.ts";
import { code, formatted, listOf, sentence, table } from "./markdown.ts";
import { fillSections } from "./pages.ts";
import { routeTable } from "./routes.ts";

export const FILE = "docs/cli.md";

const COMMANDS: readonly (readonly [string, CommandSpec])[] = Object.entries(COMMAND_SPECS);
const ROUTES = await routeTable();

export function render(): string {
  const index = [
    ...COMMANDS.map(([name]) => `[${code(name)}](#loadswarm-${name})`),
    ...Object.keys(toolCommands()).map((name) => `[${code(name)}](from-${name}.md)`),
  ];
  const groups = [["Common options", COMMON] as const, ...GROUPS].map(([title, options]) =>
    title === "Script options"
      ? `### ${title}\n\nThese are [k6's flags](k6-command-line.md): ${listOf(options.map(flagOf))}.`
      : `### ${title}\n\n${optionTable(options)}`,
  );
  return fillSections(FILE, {
    index: `The commands are ${listOf(index)}.`,
    commands: COMMANDS.map(([name, command]) => commandSection(name, command)).join("\n\n"),
    groups: groups.join("\n\n"),
    routes: ROUTES,
  });
}

function commandSection(name: string, command: CommandSpec): string {
  const { own, groups } = grouped(command);
  const links = groups.map(
    ([title]) => `[${title.replace(" options", "")}](#${title.toLowerCase().replaceAll(" ", "-")})`,
  );
  return [
    `### loadswarm ${name}`,
    `${code(usageText(name, command).replace(" [OPTIONS]", ""))}: ${sentence(command.summary)}`,
    ...(own.length === 0 ? [] : [optionTable(own)]),
    ...(links.length === 0 ? [] : [`Shared options: ${links.join(", ")}.`]),
  ].join("\n\n");
}

function flagOf(option: OptionSpec): string {
  return code(flagText(option)) + (option.flagOnly || option.name === "help" ? "†" : "");
}

function optionTable(options: readonly OptionSpec[]): string {
  const rows = options.map((option) => {
    const fixed = defaultText(option);
    return [flagOf(option), formatted(option.help) + (fixed === null ? "" : ` (default: ${code(fixed)})`)];
  });
  return table(["Flag", "Description"], rows);
}
