// Decides which variables of the system a script gets. k6 gives it all of them, but here they travel to every agent.

export type Variables = Readonly<Record<string, string>>;

export interface VisibleUses {
  /** The script can be seen to read these variables. */
  readonly names: ReadonlySet<string>;
  /** True if the script also uses `__ENV` in a way that its text does not show, such as `__ENV[name]`. */
  readonly isComputed: boolean;
  /** Each matches the names that an expression such as `"TOKEN_" + n` in `__ENV[…]` can give. */
  readonly patterns: readonly RegExp[];
}

/** Matches `__ENV.A`, `__ENV["A"]`, `"A" in __ENV`, `{ A, B } = __ENV`, `typeof __ENV`, and any other `__ENV`. */
const USE =
  /__ENV\??\.(?!hasOwnProperty\b)(\w+)|__ENV(?:\?\.)?\[\s*["'`](\w+)["'`]\s*\]|["'](\w+)["']\s+in\s+[\w$.]{0,40}__ENV|\{([^{}]{0,2000})\}\s*=\s*[\w$.]{0,40}__ENV\b(?![.[])|(typeof\s+[\w$.]{0,40})?__ENV\b/g;

/** The compiler puts this test for an undefined global in front of each use. */
const GUARD = /\("__ENV" in [^()]*\("__ENV"\)\)\./g;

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
  // A helper such as `setting("BASE_URL")` gets its names as strings.
  if (isComputed) for (const [, name] of code.matchAll(/["'`]([A-Z][A-Z\d_]+)["'`]/g)) names.add(name!);
  return { names, isComputed, patterns: isComputed ? patternsIn(code) : [] };
}

/** A fixed part that is shorter, such as `_`, would send along variables that the script has nothing to do with. */
const MIN_FIXED_LENGTH = 3;

/** Reads the fixed parts of templates and concatenations. Whatever else they have may be any part of a name. */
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
    // `${user}_secret` in capitals would match the secrets of other programs, so the rest must be a text of the script.
    const words = new Set(Array.from(code.matchAll(/["'`](\w{1,64})["'`]/g), ([, word]) => word));
    return [new RegExp(`^${source.replace(/\*+/g, `(?:${[...words].join("|")})`).toUpperCase()}$`)];
  });
}

/** Returns the system's variables without loadswarm's own, which can hold the token of an agent's API. */
export function systemVariables(env: Readonly<Record<string, string | undefined>>): Variables {
  const entries = Object.entries(env).filter(([name, value]) => value !== undefined && !name.startsWith("LOADSWARM_"));
  return Object.fromEntries(entries) as Variables;
}

/** Returns a `__ENV` that lists only `listed`, and adds to `read` each other variable of the system that is read. */
export function watchedEnv(listed: Variables, system: Variables, read: Set<string>): Variables {
  const reveal = (target: Record<string, string>, name: string | symbol): Record<string, string> => {
    if (typeof name === "string" && !Object.hasOwn(target, name) && Object.hasOwn(system, name) && !read.has(name)) {
      read.add(name);
      target[name] = system[name]!;
    }
    return target;
  };
  return new Proxy<Record<string, string>>(
    { ...listed },
    {
      get: (target, name) => Reflect.get(reveal(target, name), name),
      has: (target, name) => Reflect.has(reveal(target, name), name),
      getOwnPropertyDescriptor: (target, name) => Reflect.getOwnPropertyDescriptor(reveal(target, name), name),
    },
  );
}

export function picked(variables: Variables, names: Iterable<string>): Variables {
  const known = [...names].filter((name) => Object.hasOwn(variables, name)).sort();
  return Object.fromEntries(known.map((name) => [name, variables[name]!]));
}

/** Matches the usual names of the variables that identify a machine or a pod. */
export const OF_ONE_MACHINE =
  /^(?:HOSTNAME|COMPUTERNAME|JOB_COMPLETION_INDEX|(?:MY_|K8S_|KUBERNETES_)?(?:POD_(?:NAME|IP|UID|INDEX)|NODE_NAME))$/;
