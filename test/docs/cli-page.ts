// Generates the command and option tables of docs/cli.md from the command specs.

import { COMMAND_SPECS } from "../../node/cli/args/command-specs.ts";
import { COMMON } from "../../node/cli/args/common-options.ts";
import { GROUPS, accepts, grouped } from "../../node/cli/args/groups.ts";
import { defaultText, flagText, usageText } from "../../node/cli/args/help.ts";
import { type CommandSpec, variableOf } from "../../node/cli/args/options.ts";
import { TOOL_COMMANDS } from "../../node/cli/args/tool-commands.ts";
import type { OptionSpec } from "../../node/loader/options/spec.ts";
import { fillSections } from "./pages.ts";

export const FILE = "docs/cli.md";

const COMMANDS: readonly (readonly [string, CommandSpec])[] = Object.entries(COMMAND_SPECS);

/** A default that is not a fixed value is described at the end of the option's help text. */
const DESCRIBED_DEFAULT = / \(default(?<condition> for [^:]+)?: (?<value>.*)\)$/;

export function render(): string {
  const index = COMMANDS.map(([name, { summary }]) => `| [\`${name}\`](#loadswarm-${name}) | ${sentence(summary)} |`);
  for (const [name, { summary }] of Object.entries(TOOL_COMMANDS))
    index.push(`| [\`${name}\`](from-${name}.md) | ${sentence(summary)} |`);
  const groups = GROUPS.map((group) => {
    const [title, options] = group;
    const users = COMMANDS.filter(([, command]) => accepts(command, group)).map(([name]) => `\`${name}\``);
    return `### ${title}\n\nThese apply to ${listOf(users)}.\n\n${optionTable(options)}`;
  });
  return fillSections(FILE, {
    index: ["| Command | Purpose |", "|---|---|", ...index].join("\n"),
    commands: COMMANDS.map(([name, command]) => commandSection(name, command)).join("\n\n"),
    groups: [`### Common options\n\nThese apply to every command.\n\n${optionTable(COMMON)}`, ...groups].join("\n\n"),
  });
}

function commandSection(name: string, command: CommandSpec): string {
  const { own, groups } = grouped(command);
  const links = groups.map(([title]) => `[${title.toLowerCase()}](#${title.toLowerCase().replaceAll(" ", "-")})`);
  return [
    `### loadswarm ${name}`,
    sentence(command.summary),
    `\`\`\`text\n${usageText(name, command)}\n\`\`\``,
    ...(own.length === 0 ? [] : [optionTable(own)]),
    ...(links.length === 0 ? [] : [`More options: ${links.join(", ")}.`]),
  ].join("\n\n");
}

function optionTable(options: readonly OptionSpec[]): string {
  const rows = options.map((option) => {
    const variable = option.flagOnly || option.name === "help" ? "" : `\`${variableOf(option.name)}\``;
    const fixed = defaultText(option);
    const { value = "", condition = "" } = DESCRIBED_DEFAULT.exec(option.help)?.groups ?? {};
    const fallback = fixed === null ? value + condition : `\`${fixed}\``;
    const description = option.help.replace(DESCRIBED_DEFAULT, "");
    return `| \`${flagText(option)}\` | ${variable} | ${formatted(fallback)} | ${formatted(description)} |`;
  });
  return ["| Flag | Environment variable | Default | Description |", "|---|---|---|---|", ...rows].join("\n");
}

/** Formats the flags and URLs in a help text as code. A text that is code already is left alone. */
function formatted(text: string): string {
  return text.startsWith("`") ? text : text.replace(/(?:keygen )?--[a-z-]+|http:\/\/[^\s;]+/g, "`$&`");
}

function sentence(text: string): string {
  return `${text[0]!.toUpperCase()}${formatted(text.slice(1))}.`;
}

function listOf(items: readonly string[]): string {
  return new Intl.ListFormat("en-GB").format(items);
}
