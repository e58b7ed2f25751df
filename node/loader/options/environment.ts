// Picks the environment variables that a script gets. k6 passes all of them, but we must send them to every agent.

import { usageError } from "../../common/errors.ts";
import { VARIABLE_NAME } from "../../engine/recording/misses.ts";
import { hashOfName, OF_ADDRESS, OF_USERS_ADDRESS, UNSENT } from "../../engine/recording/unsent.ts";
import { credentialsIn } from "../../plan/credentials/values.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { isCredentialName } from "../../plan/syntax/secrets.ts";
import { holdsAddress, isUsersAddress } from "./addresses.ts";
import type { Place } from "./spec.ts";

export type Variables = Readonly<Record<string, string>>;

/** In a Kubernetes Job, this variable names the file that describes the user's folder (cli/follow/left-behind.ts). */
export const LEFT_BEHIND = "JOB_LEFT_BEHIND";

export interface VisibleUses {
  /** The variables that the script's source names explicitly. */
  readonly names: ReadonlySet<string>;
  /** True if the script also uses `__ENV` with names that are known only at run time, as in `__ENV[name]`. */
  readonly isComputed: boolean;
  /** One pattern for each computed key, such as `__ENV["TOKEN_" + n]`. It matches the names that the key can have. */
  readonly patterns: readonly RegExp[];
}

/** Matches `__ENV.A`, `__ENV["A"]`, `"A" in __ENV`, `{ A, B } = __ENV`, `typeof __ENV`, and any other `__ENV`. */
const USE =
  /__ENV\??\.(?!hasOwnProperty\b)(\w+)|__ENV(?:\?\.)?\[\s*["'`](\w+)["'`]\s*\]|["'](\w+)["']\s+in\s+[\w$.]{0,40}__ENV|\{([^{}]{0,2000})\}\s*=\s*[\w$.]{0,40}__ENV\b(?![.[])|(typeof\s+[\w$.]{0,40})?__ENV\b/g;

/** Matches the check for an undefined global that the compiler inserts before each use of `__ENV`. */
const GUARD = /\("__ENV" in [^()]*\("__ENV"\)\)\./g;

/** Rewrites Node's and Artillery's ways to reach the variables as `__ENV`, for `usesOf`. */
export function inTermsOfK6(code: string): string {
  const text = code.replace(/\bprocess(?:\??\.env\b|\[["'`]env["'`]\])|\$env\b|\$processEnvironment\b/g, "__ENV");
  // Code that passes `process` on, or imports it, can reach its `env` under any name.
  const isIndirect = /\bprocess\b(?!\??\.\w| \w)/.test(text) && /\benv\b/.test(text);
  return isIndirect ? `${text};__ENV;` : text;
}

export function usesOf(compiled: string): VisibleUses {
  const code = compiled.replace(GUARD, "");
  const names = new Set<string>();
  let isComputed = false;
  if (!code.includes("__ENV")) return { names, isComputed, patterns: [] };
  for (const [, member, quoted, tested, pattern, typeOf] of code.matchAll(USE)) {
    const name = member ?? quoted ?? tested;
    if (name !== undefined) names.add(name);
    else if (pattern === undefined) isComputed ||= typeOf === undefined;
    else {
      for (const [, key] of pattern.matchAll(/(?:^|,)\s*["']?(\w+)/g)) names.add(key!);
      isComputed ||= /\.\.\.|\[/.test(pattern);
    }
  }
  // Treat upper-case string literals as variable names, for helpers such as `setting("BASE_URL")`.
  if (isComputed) for (const [, name] of code.matchAll(/["'`]([A-Z][A-Z\d_]+)["'`]/g)) names.add(name!);
  // A name such as "my-var" can only be written as a string.
  if (isComputed) for (const [, name] of code.matchAll(/["'`]([A-Za-z_]\w*[.-][\w.-]+)["'`]/g)) names.add(name!);
  return { names, isComputed, patterns: isComputed ? patternsIn(code) : [] };
}

/** A pattern needs this many literal characters. A pattern such as `*_*` would leak unrelated variables. */
const MIN_FIXED_LENGTH = 3;

/** Builds a pattern for each computed `__ENV[…]` key. Literal parts must match, and other parts are wildcards. */
function patternsIn(code: string): RegExp[] {
  return [...code.matchAll(/__ENV\)*(?:\?\.)?\[((?:[^[\]]|\[[^[\]]{0,200}\]){1,300})\]/g)].flatMap(([, key]) => {
    const [, inner] = /^\(?(.*?)\)?\.toUpperCase\(\)$/s.exec(key!) ?? [];
    const source = (inner ?? key!)
      .replace(/\$\{[^}]*\}/g, "` + x + `")
      .split("+")
      .map((part) => /^\s*(["'`])(\w*)\1\s*$/.exec(part)?.[2] ?? "*")
      .join("");
    if (source.replaceAll("*", "").length < MIN_FIXED_LENGTH) return [];
    if (inner === undefined) return [new RegExp(`^${source.replace(/\*+/g, "\\w*")}$`)];
    // A wildcard may match only a string literal of the script. Otherwise the key `${user}_secret` would also match the
    // secrets of other programs.
    const words = new Set(Array.from(code.matchAll(/["'`](\w{1,64})["'`]/g), ([, word]) => word));
    return [new RegExp(`^${source.replace(/\*+/g, `(?:${[...words].join("|")})`).toUpperCase()}$`)];
  });
}

/** Returns the system's variables without loadswarm's own, which can hold the token of an agent's API. */
export function systemVariables(env: Readonly<Record<string, string | undefined>>): Variables {
  const entries = Object.entries(env).filter(([name, value]) => value !== undefined && !name.startsWith("LOADSWARM_"));
  return Object.fromEntries(entries) as Variables;
}

export function picked(variables: Variables, names: Iterable<string>): Variables {
  const known = [...names].filter((name) => Object.hasOwn(variables, name)).sort();
  return Object.fromEntries(known.map((name) => [name, variables[name]!]));
}

/** Matches the usual names of the variables that identify a machine or a pod. */
export const OF_ONE_MACHINE =
  /^(?:HOSTNAME|COMPUTERNAME|JOB_COMPLETION_INDEX|(?:MY_|K8S_|KUBERNETES_)?(?:POD_(?:NAME|IP|UID|INDEX)|NODE_NAME))$/;

/** These variables set up a shell, a runtime or the network. An agent has its own, or needs none. */
const OF_THE_MACHINE = new RegExp(
  `^(${`_ HOME USER(NAME|PROFILE)? LOGNAME SHELL SHLVL (OLD)?PWD PATH TMP(DIR)? TEMP TERM(_.*)? COLORTERM (NO|FORCE)_COLOR
  COLUMNS LINES LANG(UAGE)? LC_.* TZ DISPLAY XDG_.* SSH_.* LOADSWARM_.* (DY)?LD_.* JAVA_.* JMETER_HOME PYTHON.* VIRTUAL_ENV
  NODE_(OPTIONS|PATH|EXTRA_CA_CERTS) (https?|all|no)_proxy (HTTPS?|ALL|NO)_PROXY SSL_CERT_(FILE|DIR)
  (REQUESTS|CURL)_CA_BUNDLE`.replace(/\s+/g, "|")})$`,
);

export const describesMachine = (name: string): boolean => OF_THE_MACHINE.test(name) || OF_ONE_MACHINE.test(name);

/** Returns true if a variable may be sent because common words of the code spell its name, which they can do by chance. */
export function mayBeGuessed(name: string, value = ""): boolean {
  return !describesMachine(name) && !isCredentialName(name) && credentialsIn(name, value).length === 0;
}

/** The variables of a shell may fill this much of a plan. The rest is left for the test. */
const MAX_SHELL_BYTES = LIMITS.textBytes / 2;

/**
 * Returns the names of all variables if the test stays on this machine, where it gets them as under its own tool. Returns none
 * if the console would show them, or if a plan cannot hold them beside `others` further ones.
 */
export function allIfLocal(system: Variables, { agents, to, ui }: Place, others = 0): string[] {
  if (agents === undefined || to || ui) return [];
  const names = Object.keys(system).filter((name) => name !== "" && name.length <= LIMITS.keyLength);
  const fits =
    names.length + others <= LIMITS.variables && Buffer.byteLength(JSON.stringify(system)) <= MAX_SHELL_BYTES;
  return fits ? names : [];
}

/** Adds to the variables that a plan sends the list by which agents know those that stay behind. */
export function withUnsent<Sent extends object>(sent: Sent, system: Variables, { agents, to }: Place): Sent {
  if (agents === undefined && !to) return sent;
  const names = Object.keys(system).filter(
    (name) => !Object.hasOwn(sent, name) && VARIABLE_NAME.test(name) && !describesMachine(name),
  );
  const list = [
    ...names.map((name) => (holdsAddress(name, system[name]!) ? OF_ADDRESS : "") + hashOfName(name)),
    ...names.filter((name) => isUsersAddress(name, system)).map((name) => OF_USERS_ADDRESS + name),
  ];
  return list.length === 0 ? sent : { ...sent, [UNSENT]: list.sort().join(" ") };
}

/** Returns the names of --include-env. @throws LoadswarmError USAGE if the shell lacks one, or it may not be sent */
export function includedVariables(
  { "include-env": names = [] }: { readonly "include-env"?: readonly string[] },
  shell: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  const unset = names.find((name) => !Object.hasOwn(systemVariables(shell), name));
  if (unset === undefined) return names;
  const hint = "Export it first, and give only its name. loadswarm's own variables are never sent.";
  throw usageError(`--include-env ${unset.split("=")[0]} names no variable of your shell`, hint);
}
