// Generates the command and option tables of docs/cli.md from the command specs.

import { COMMAND_SPECS } from "../../node/cli/args/command-specs.ts";
import { COMMON, ENGINE, OUTPUTS } from "../../node/cli/args/common-options.ts";
import { defaultText, flagText, usageText } from "../../node/cli/args/help.ts";
import { type CommandSpec, type OptionSpec, variableOf } from "../../node/cli/args/options.ts";
import { PUSH } from "../../node/cli/args/push-options.ts";
import { fillSections } from "./pages.ts";

export const FILE = "docs/cli.md";

const COMMANDS: readonly (readonly [string, CommandSpec])[] = Object.entries(COMMAND_SPECS);

/** Each group of options is listed once, and the commands that accept it link to it. */
const GROUPS: readonly (readonly [title: string, options: readonly OptionSpec[]])[] = [
  ["Output options", OUTPUTS],
  ["Agent options", ENGINE],
  ["Metrics options", PUSH],
];

/** A default that is not a fixed value is described at the end of the option's help text. */
const DESCRIBED_DEFAULT = / \(default(?<condition> for [^:]+)?: (?<value>.*)\)$/;

export function render(): string {
  const index = COMMANDS.map(([name, { summary }]) => `| [\`${name}\`](#loadswarm-${name}) | ${sentence(summary)} |`);
  const groups = GROUPS.map(([title, options]) => {
    const users = COMMANDS.filter(([, command]) => accepts(command, options)).map(([name]) => `\`${name}\``);
    return `### ${title}\n\nThese apply to ${listOf(users)}.\n\n${optionTable(options)}`;
  });
  return fillSections(FILE, {
    index: ["| Command | Purpose |", "|---|---|", ...index].join("\n"),
    commands: COMMANDS.map(([name, command]) => commandSection(name, command)).join("\n\n"),
    groups: [`### Common options\n\nThese apply to every command.\n\n${optionTable(COMMON)}`, ...groups].join("\n\n"),
  });
}

function commandSection(name: string, command: CommandSpec): string {
  const groups = GROUPS.filter(([, options]) => accepts(command, options));
  const own = command.options.filter((option) => !groups.some(([, options]) => options.includes(option)));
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

function accepts(command: CommandSpec, options: readonly OptionSpec[]): boolean {
  return options.every((option) => command.options.includes(option));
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
