// Writes the commands that hints advise. Each names the swarm again, because without the address or the context it
// would act on another swarm.

import { PROGRAMS } from "../tools/flags.ts";

/** This is how a command line names a swarm. */
export interface SwarmAddress {
  /** This is the value of --to. */
  readonly to: string;
  /** This is the value of --kube-context. */
  readonly context: string | null;
}

/** Quotes a word for a POSIX shell if it needs that, as the name of a context may. */
export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** `command` is what follows `loadswarm`, and `flags` follow the swarm's address. */
export function commandText(command: string, { to, context }: SwarmAddress, flags = ""): string {
  const address = command === "up" || command === "down" ? shellWord(to) : `--to ${shellWord(to)}`;
  const words = ["loadswarm", command, address, context === null ? "" : `--kube-context ${shellWord(context)}`, flags];
  return words.filter((word) => word !== "").join(" ");
}

/** Says how the agents in Kubernetes get what a refused test needs. A command cannot give it to them with the test. */
export function remedyText(
  need: "target" | "script" | "secret",
  { to, context }: SwarmAddress,
  program?: string,
): string {
  const swarm = { to: /^k8s:\/\/[^/]+/.exec(to)?.[0] ?? "k8s://NAMESPACE", context };
  const tool = PROGRAMS.find(({ option }) => option.name === program)?.imageFlag.name;
  const remedy = {
    target: `list all targets in \`${commandText("up", swarm, "--allow-target HOST,…")}\` or in the chart's allowTargets`,
    script:
      tool === undefined
        ? "the agents of `up` run scripts, and those of the chart need its values allowScripts and operators"
        : `use \`${commandText("up", swarm, `--${tool}`)}\`, or the chart's values ${tool}.enabled and operators`,
    secret: "secrets come from the Secret that the chart's value runSecrets names",
  }[need];
  return `In Kubernetes, ${remedy}.`;
}
