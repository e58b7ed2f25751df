// Generates the help texts from the command specs.

import type { OptionSpec } from "../../loader/options/spec.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import { wrapped } from "../../summary/columns.ts";
import { type Group, grouped } from "./groups.ts";
import type { CommandSpec } from "./options.ts";

const EXAMPLES = [
  ["loadswarm run http://localhost:8080/ --rate 50 -d 30s", "Load one URL with 50 requests per second."],
  ["loadswarm k6 run script.js", "Put loadswarm in front of your own tool's command (see the first group)."],
  ["loadswarm up k8s://load --image IMAGE --allow-target shop.example.com", "Start a swarm of agents in Kubernetes."],
  ["loadswarm k6 run script.js --to k8s://load", "Add --to, and the same test runs on that swarm."],
] as const;

/** Groups of commands for the help, with those for newcomers first. Any other command is listed under "More". */
const commandGroups = (ofTools: readonly string[]): (readonly [title: string, names: readonly string[]])[] => [
  ["Run the test that you have, here or with --to on a swarm", ofTools],
  ["Write and run a test", ["run", "init", "convert", "debug", "validate", "demo"]],
  ["Run a swarm in Kubernetes", ["up", "job", "down"]],
  ["Run a swarm on your own machines", ["agent", "keygen", "plan-capacity"]],
  ["Use a swarm, which --to names", ["publish", "console", "status", "watch", "scale", "stop"]],
  ["Look at results", ["report", "compare", "accept", "breakpoint"]],
];

/** Maps an option to the main `option` that it is a variant of. The help shows both on one line, joined by `words`. */
const VARIANTS = new Map<string, readonly [option: string, words: string]>([
  ["insecure-skip-tls-verify", ["insecure", "a script also takes"]],
  ["no-connection-reuse", ["disable-keepalive", "for a URL or a script, also"]],
  ["iterations", ["requests", "for a script, use"]],
  ["target-url", ["target", "to fill in only a missing target, use"]],
]);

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
    "LOADSWARM_<OPTION> variables or in --config FILE.",
    "",
  ].join("\n");
}

/** Returns the text that `loadswarm COMMAND --help` prints. */
export function commandHelp(name: string, commandSpec: CommandSpec, common: readonly OptionSpec[]): string {
  const { own, groups } = grouped(commandSpec);
  const sections: Group[] =
    own.length === 0 ? [...groups, ["Common options", common]] : [["Options", [...own, ...common]], ...groups];
  const { summary, options, examples = [], mostUsed = [] } = commandSpec;
  const find = (wanted: string | undefined) => options.find((spec) => spec.name === wanted);
  const isVariant = (spec: OptionSpec): boolean => find(VARIANTS.get(spec.name)?.[0]) !== undefined;
  const whole = (spec: OptionSpec): string => {
    const value = defaultText(spec);
    const variants = options.filter((other) => VARIANTS.get(other.name)?.[0] === spec.name);
    const others = variants.map((other) => `; ${VARIANTS.get(other.name)![1]} ${flagText(other)}`);
    return `${spec.help}${value === null ? "" : ` (default: ${value})`}${others.join("")}`;
  };
  const firstClause = ({ help }: OptionSpec): string => help.split(/;| \(/)[0]!;
  const section = (title: string, lines: readonly string[]) => (lines.length === 0 ? [] : [`${title}:`, ...lines, ""]);
  const first = mostUsed.map((each) => find(each)!);
  return [
    ...wrapped(`loadswarm ${name}: ${summary}`, 80),
    "",
    `Usage: ${usageText(name, commandSpec)}`,
    "",
    ...section("Most used options (the full list follows the examples)", optionLines(first, firstClause)),
    ...section("Examples", examples.flatMap(exampleLines)),
    ...sections.flatMap(([title, specs]) => {
      const listed = specs.filter((spec) => !isVariant(spec));
      return section(title, optionLines(listed, whole));
    }),
  ].join("\n");
}

const exampleLines = ([line, purpose]: readonly [string, string]): string[] => [`  # ${purpose}`, `  ${line}`];

function optionLines(specs: readonly OptionSpec[], textOf: (spec: OptionSpec) => string): string[] {
  const width = Math.max(...specs.map((spec) => flagText(spec).length));
  return specs.map((spec) => `  ${flagText(spec).padEnd(width)}  ${textOf(spec)}`);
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
