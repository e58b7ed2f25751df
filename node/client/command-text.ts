// Formats the commands that error hints suggest. Each command repeats the swarm's address and Kubernetes context,
// because it would otherwise act on a different swarm.

import { shellWord } from "../common/shell-word.ts";
import { PROGRAMS } from "../tools/flags.ts";

/** The command-line options that select a swarm. */
export interface SwarmAddress {
  /** This is the value of --to. */
  readonly to: string;
  /** This is the value of --kube-context. */
  readonly context: string | null;
  readonly tokenFile?: string | null;
  /** If the swarm ends with this command, this `up --rm` starts another with the same history. */
  readonly upText?: string | undefined;
}

/** Returns the command line `loadswarm <command> <swarm address> <flags>`. */
export function commandText(command: string, { to, context, tokenFile }: SwarmAddress, flags = ""): string {
  const address = command === "up" || command === "down" ? shellWord(to) : `--to ${shellWord(to)}`;
  const token = tokenFile ? `--token-file ${shellWord(tokenFile)}` : "";
  const words = [
    "loadswarm",
    command,
    address,
    context === null ? "" : `--kube-context ${shellWord(context)}`,
    token,
    flags,
  ];
  return words.filter((word) => word !== "").join(" ");
}

/** Returns a command line for after this command has ended, when the swarm of one test is gone. */
export function laterCommandText(command: string, address: SwarmAddress): string {
  return address.upText === undefined ? commandText(command, address) : `${address.upText} -- ${command}`;
}

/** Returns advice on configuring Kubernetes agents that refused a test because of its target, script or secret. */
export function remedyText(
  need: "target" | "script" | "secret",
  { to, context, upText }: SwarmAddress,
  program?: string,
): string {
  const swarm = { to: /^k8s:\/\/[^/]+/.exec(to)?.[0] ?? "k8s://NAMESPACE", context };
  const tool = PROGRAMS.find(({ option }) => option.name === program)?.imageFlag.name;
  if (upText !== undefined) {
    const flag = {
      target: "--allow-target with all targets",
      script: "an --image that runs this test",
      secret: "--secret NAME",
    };
    return `Before the --, give ${flag[need]}.`;
  }
  const remedy = {
    target: `list all targets in \`${commandText("up", swarm, "--allow-target HOST,…")}\` or in the chart's allowTargets`,
    script:
      tool === undefined
        ? "the agents of `up` run scripts, and those of the chart need its values allowScripts and operators"
        : `use \`${commandText("up", swarm, `--${tool}`)}\`, or the chart's values ${tool}.enabled and operators`,
    secret: "secrets come from the Secret that `up --secret` or the chart's value runSecrets names",
  }[need];
  return `In Kubernetes, ${remedy}.`;
}
