// Generates the help texts from the command specs.

import type { OptionSpec } from "../../loader/options/spec.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import { wrapped } from "../../summary/columns.ts";
import { type Group, grouped } from "./groups.ts";
import type { CommandSpec } from "./options.ts";

const EXAMPLES = [
  ["loadswarm run http://localhost:8080/ --rate 50 -d 30s", "Load one URL with 50 requests per second."],
  ["loadswarm init plan.yaml && loadswarm run plan.yaml", "Write a plan with thresholds, and run it."],
  ["loadswarm run script.js --html report.html", "Run a k6 script, and write a report with charts."],
] as const;

/** What a newcomer needs comes first. A command that no group names is listed in the last one. */
const commandGroups = (ofTools: readonly string[]): (readonly [title: string, names: readonly string[]])[] => [
  ["Get started", ["run", "init", "debug", "validate", "demo"]],
  ["Run a test of another tool, with that tool's command line", ofTools],
  ["Look at results", ["report", "compare", "breakpoint"]],
  ["Use a swarm of machines", ["agent", "publish", "watch", "status", "scale", "stop", "keygen", "plan-capacity"]],
];

type Commands = Readonly<Record<string, Pick<CommandSpec, "summary">>>;

/** Returns the text that `loadswarm --help` prints. */
export function overallHelp(own: Commands, ofTools: Commands): string {
  const commands = { ...own, ...ofTools };
  const named = commandGroups(Object.keys(ofTools));
  const all = Object.keys(commands);
  const width = Math.max(...all.map((name) => name.length));
  const others = all.filter((name) => !named.some(([, names]) => names.includes(name)));
  const groups = [...named, ["More", others] as const].flatMap(([title, names]) => {
    const lines = names
      .filter((name) => all.includes(name))
      .flatMap((name) => wrapped(`  ${name.padEnd(width)}  ${commands[name]!.summary}`, 80, width + 4));
    return lines.length === 0 ? [] : [`${title}:`, ...lines, ""];
  });
  return [
    "loadswarm: a distributed load tester with no central coordinator",
    "",
    "Usage: loadswarm COMMAND [ARGUMENTS] [OPTIONS]",
    "",
    "Examples:",
    ...EXAMPLES.flatMap(([line, purpose]) => [`  # ${purpose}`, `  ${line}`]),
    "",
    ...groups,
    "Load goes only to this machine until you name a host with --allow-target.",
    "Run loadswarm COMMAND --help for the options of a command. Most can also be set",
    "in LOADSWARM_<OPTION> variables or in --config FILE. Flags override variables,",
    "which override the file.",
    "",
  ].join("\n");
}

/** Returns the text that `loadswarm COMMAND --help` prints. */
export function commandHelp(name: string, commandSpec: CommandSpec, common: readonly OptionSpec[]): string {
  const { own, groups } = grouped(commandSpec);
  const sections: Group[] =
    own.length === 0 ? [...groups, ["Common options", common]] : [["Options", [...own, ...common]], ...groups];
  const examples = (commandSpec.examples ?? []).flatMap(([line, purpose]) => [`  # ${purpose}`, `  ${line}`]);
  return [
    `loadswarm ${name}: ${commandSpec.summary}`,
    "",
    ...(examples.length === 0 ? [] : ["Examples:", ...examples, ""]),
    `Usage: ${usageText(name, commandSpec)}`,
    "",
    ...sections.flatMap(([title, specs]) => [`${title}:`, ...optionLines(specs), ""]),
  ].join("\n");
}

function optionLines(specs: readonly OptionSpec[]): string[] {
  const width = Math.max(...specs.map((spec) => flagText(spec).length));
  return specs.map((spec) => {
    const value = defaultText(spec);
    return `  ${flagText(spec).padEnd(width)}  ${spec.help}${value === null ? "" : ` (default: ${value})`}`;
  });
}

/** Returns a command's usage line, such as `loadswarm watch [RUN] [OPTIONS]`. */
export function usageText(name: string, { positionals }: CommandSpec): string {
  const words = positionals.map(
    (each) => (each.required ? each.name : `[${each.name}]`) + (each.isRepeated ? "…" : ""),
  );
  return ["loadswarm", name, ...words, "[OPTIONS]"].join(" ");
}

/** Returns an option's flag with the placeholder for its value, such as `--to URL`. */
export function flagText({ name, short, value }: OptionSpec): string {
  return `${short === undefined ? "" : `-${short}, `}--${name}${value === undefined ? "" : ` ${value}`}`;
}

/** Returns an option's default as a user would type it, or null if the option is unset or off by default. */
export function defaultText({ type, default: value }: OptionSpec): string | null {
  if (value === null || value === false || value === "" || Array.isArray(value)) return null;
  return type === "duration" ? formatDuration(Number(value)) : String(value);
}
