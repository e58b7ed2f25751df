// Generates the commands, options and routes in docs/cli and docs/api.md.

import { COMMON } from "../../node/cli/args/common-options.ts";
import { VISIBLE_SPECS } from "../../node/cli/args/destination.ts";
import { GROUPS, grouped } from "../../node/cli/args/groups.ts";
import { defaultText, usageText } from "../../node/cli/args/help.ts";
import type { CommandSpec } from "../../node/cli/args/options.ts";
import type { OptionSpec } from "../../node/loader/options/spec.ts";
import { code, sentence } from "./markdown.ts";
import { pageWith } from "./pages.ts";
import { routeTable } from "./routes.ts";

const COMMANDS: Readonly<Record<string, CommandSpec>> = VISIBLE_SPECS;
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

export const PAGES = [
  ...Object.entries({ "tests.md": FOR_TESTS, "swarms.md": FOR_SWARMS, "kubernetes.md": FOR_KUBERNETES }).map(
    ([file, names]) =>
      pageWith(`docs/cli/${file}`, { commands: names.map((name) => commandSection(name)).join("\n\n") }),
  ),
  pageWith("docs/cli/options.md", { groups: SHARED.map(groupSection).join("\n\n") }),
  pageWith("docs/api.md", { routes: await routeTable() }),
];

function groupSection([title, options]: (typeof SHARED)[number]): string {
  return `## ${title}\n\n${flagList(options)}`;
}

function commandSection(name: string): string {
  const command = COMMANDS[name]!;
  const { own, groups } = grouped(command);
  const links = groups.map(([title]) => `[${shortTitle(title)}](options.md#${anchorOf(title)})`);
  const usage = usageText(name, command).replace(" [OPTIONS]", "");
  return [
    `## loadswarm ${name}`,
    `${command.positionals.length === 0 ? "" : `${code(usage)}: `}${sentence(command.summary)}`,
    ...(own.length === 0 ? [] : [flagList(own)]),
    ...(links.length === 0 ? [] : [`Shared options: ${links.join(", ")}.`]),
  ].join("\n\n");
}

function markOf(option: OptionSpec): string {
  return option.flagOnly || option.name === "help" ? "†" : "";
}

function flagList(options: readonly OptionSpec[]): string {
  const flags = options.map((option) => {
    const fixed = defaultText(option);
    return code(fixed === null ? `--${option.name}` : `--${option.name}=${fixed}`) + markOf(option);
  });
  return flags.join(", ");
}
