// Generates the help texts from the command specs.

import type { OptionSpec } from "../../loader/options/spec.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import { wrapped } from "../../summary/columns.ts";
import { type Group, grouped } from "./groups.ts";
import type { CommandSpec } from "./options.ts";
import { TOPICS } from "./topics.ts";

const EXAMPLES = [
  ["loadswarm run http://localhost:8080/ --rate 50 -d 30s", "Load one URL with 50 requests per second."],
  ["loadswarm k6 run script.js", "Put loadswarm in front of your own tool's command (see the first group)."],
  ["loadswarm up k8s://load --image IMAGE --allow-target shop.example.com", "Start a swarm of agents in Kubernetes."],
  ["loadswarm k6 run script.js --to k8s://load", "Add --to, and the same test runs on that swarm."],
] as const;

/** Groups of commands for the help, with those for newcomers first. Any other command is listed under "More". */
const commandGroups = (ofTools: readonly string[]): (readonly [title: string, names: readonly string[]])[] => [
  ["Run the test that you have, here or with --to on a swarm", ofTools],
  ["Send load", ["run", "breakpoint", "demo"]],
  ["Write a test", ["init", "convert", "debug"]],
  ["Run a swarm in Kubernetes", ["up", "job", "down"]],
  ["Run a swarm on your own machines", ["agent", "keygen", "plan-capacity"]],
  ["Use a swarm, which --to names", ["console", "status", "watch", "scale", "stop"]],
  ["Look at results", ["report", "failures", "compare", "accept"]],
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
    ...EXAMPLES.flatMap(exampleLines),
    "",
    ...groups,
    "Load goes only to this machine until you name a host with --allow-target.",
    "loadswarm help COMMAND lists the options of a command. Most can also be set in",
    "LOADSWARM_<OPTION> variables or in --config FILE. The manual begins at",
    "$(npm root -g)/loadswarm/docs/start.md.",
    "",
  ].join("\n");
}

/** Returns the text that `loadswarm COMMAND --help` prints. */
export function commandHelp(name: string, commandSpec: CommandSpec, common: readonly OptionSpec[]): string {
  const { own, groups } = grouped(commandSpec);
  const sections: Group[] =
    own.length === 0 ? [...groups, ["Common options", common]] : [["Options", [...own, ...common]], ...groups];
  const { summary, options, examples = [] } = commandSpec;
  const names = options.map((spec) => spec.name);
  const topics = Object.entries(TOPICS).filter(([, { flags }]) => flags.every((flag) => names.includes(flag)));
  const isListed = (spec: OptionSpec): boolean => !topics.some(([, { flags }]) => flags.includes(spec.name));
  const topicLines = topics.map(([word, topic]) => `  loadswarm help ${word.padEnd(8)} ${topic.summary}`);
  return [
    ...wrapped(`loadswarm ${name}: ${summary}`, 80),
    "",
    `Usage: ${usageText(name, commandSpec)}`,
    "",
    ...section("Examples", examples.flatMap(exampleLines)),
    ...sections.flatMap(([title, specs]) => section(title, optionLines(specs.filter(isListed)))),
    ...section("More options", topicLines),
  ].join("\n");
}

/** Returns the text that `loadswarm help TOPIC` prints. `options` are those of `run`, which has every topic. */
export function topicHelp(topic: string, options: readonly OptionSpec[]): string {
  const { summary, flags } = TOPICS[topic]!;
  const specs = flags.map((flag) => options.find(({ name }) => name === flag)!);
  return [`loadswarm help ${topic}: ${summary}`, "", ...optionLines(specs), ""].join("\n");
}

const section = (title: string, lines: readonly string[]) => (lines.length === 0 ? [] : [`${title}:`, ...lines, ""]);
const exampleLines = ([line, purpose]: readonly [string, string]): string[] => [`  # ${purpose}`, `  ${line}`];

function optionLines(specs: readonly OptionSpec[]): string[] {
  const width = Math.max(...specs.map((spec) => flagText(spec).length));
  return specs.flatMap((spec) => {
    const value = defaultText(spec);
    const text = value === null ? spec.help : `${spec.help} (default: ${value})`;
    return wrapped(`  ${flagText(spec).padEnd(width)}  ${text}`, 80, width + 4);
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
