// The contract between the bundler of packages (loader/packages) and the threads that run them.

/** The packages of a test that need Node. They are not compiled like a script. */
export interface PackageBundle {
  /** A CommonJS module. It exports a function for each package, by its key, which loads it. */
  readonly code: string;
  /** Maps the key of each package and each of Node's modules to the name under which the test imports it. */
  readonly names: Readonly<Record<string, string>>;
  /** Set if the test or one of the packages can send HTTP. */
  readonly sendsHttp?: true;
  /**
   * The keys of the packages of which each VU has a copy. A thread loads the others once, and `code` may require those by
   * their keys. An Artillery processor lacks this list.
   */
  readonly copied?: readonly string[];
  /** The globals that the script assigns. Copies look these up at each use, also if they are standard objects. */
  readonly assignedGlobals?: readonly string[];
}

/** Returns what a plan says about its packages, in the options of its script (plan/script-settings.ts). */
export function optionsOfPackages(bundle: PackageBundle | undefined): Record<string, true> {
  if (bundle === undefined) return {};
  // Nothing reads `packagesSendHttp`. But the id of a run of `agent --publish` covers it, and histories store that id.
  return { usesPackages: true, ...(bundle.sendsHttp && { packagesSendHttp: true }) };
}

/** The module with `blockOn`, `handler` and `measure`. */
export const SCRIPT_MODULE = "loadswarm/script";

/** The bundle calls this function, with the name of a package, in place of loading that package's native addon. */
export const REFUSE_ADDON = "__refuseAddon";

/** These modules start processes or threads, which a sandbox may not. */
export const REFUSED_MODULES: readonly string[] = [
  "child_process",
  "cluster",
  "inspector",
  "inspector/promises",
  "wasi",
];

/** `who` is a phrase such as "the package bcrypt". */
export function addonText(who: string): string {
  return (
    `Agents cannot load a native addon, but ${who} needs one. Use a package that is written in JavaScript or ` +
    "WebAssembly, such as bcryptjs instead of bcrypt."
  );
}

/** Returns true for the key of a package, such as `npm:node_modules/pg/lib/index.js`, or of one of Node's modules. */
export function isPackageKey(specifier: string): boolean {
  return specifier.startsWith("npm:");
}

/** Returns true for the key of one of Node's modules. */
export function isModuleKey(key: string): boolean {
  return key.startsWith("npm:node:");
}

/** Returns the name of the package in an import such as `firebase/auth`. */
export function packageNamed(specifier: string): string {
  return specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
}

/** Returns the first line for an error that a package has made. A missing global would not say who has asked for it. */
export function headlineOf(error: Error, packageName: () => string | null | undefined): string {
  const name = error instanceof ReferenceError ? packageName() : null;
  return name ? `${String(error)}, but the package ${name} uses it` : String(error);
}

/** Returns the name of the package that a file belongs to, or null. */
export function packageOf(path: string): string | null {
  return /.*node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)/.exec(path)?.[1]?.replace("\\", "/") ?? null;
}
