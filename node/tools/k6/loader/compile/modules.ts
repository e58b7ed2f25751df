// Generates the code through which a bundle gets k6's modules, and the files that it requires at run time.

import type { AnyNode } from "acorn";
import { isModuleKey, isPackageKey } from "../../../../engine/javascript/package-bundle.ts";
import { REMOVED_BROWSER } from "../../runtime/contract.ts";
import { absenceOf } from "../../runtime/modules.ts";
import type { Analysis } from "./analysis.ts";
import type { Edits } from "./edits.ts";
import { isCallee, type Of } from "./syntax.ts";

export interface ModuleOptions {
  readonly prefix: string;
  readonly modules: readonly string[];
  /** Maps the specifier of each shared library to the name of the variable that holds it. */
  readonly libraries: ReadonlyMap<string, string>;
  readonly analysis: Analysis;
}

const quote = JSON.stringify;

export class ModuleRewriter {
  readonly #edits: Edits;
  readonly #options: ModuleOptions;
  readonly #declarations: Set<string>;
  /** Maps each name from a package, or from a module that the script patches, to code that reads its current value. */
  readonly #liveImports = new Map<string, string>();

  /** Statements that must run before the script are added to `declarations`. */
  constructor(edits: Edits, statements: readonly AnyNode[], options: ModuleOptions, declarations: Set<string>) {
    this.#edits = edits;
    this.#options = options;
    this.#declarations = declarations;
    for (const node of statements) {
      if (node.type !== "ImportDeclaration") continue;
      const specifier = String(node.source.value);
      for (const each of node.specifiers) {
        const name = importedName(each);
        if (isInstalled(specifier)) this.#liveImports.set(each.local.name, `(0, ${this.#exportOf(specifier, name)})`);
        else if (options.analysis.patchedModules.has(specifier) && name !== undefined && name !== "default")
          this.#liveImports.set(each.local.name, `(0, ${options.prefix}m${each.local.name}[${quote(name)}])`);
      }
    }
  }

  import(node: Of<"ImportDeclaration">): void {
    const { prefix: $, libraries, analysis } = this.#options;
    const specifier = String(node.source.value);
    if (isInstalled(specifier)) return this.#importInPlace(node, specifier);
    const builtIn = specifier.startsWith("k6/x/")
      ? `(${$}.extension?.(${quote(specifier)}) ?? ${this.#standIn(specifier, "extension")})`
      : `${$}.import(${quote(specifier)})`;
    const module = this.#standIn(specifier) ?? libraries.get(specifier) ?? builtIn;
    const isPatched = analysis.patchedModules.has(specifier);
    for (const each of node.specifiers) {
      const [name, local] = [importedName(each), each.local.name];
      const whole = isPatched ? `${this.#patchable()}(${module})` : module;
      this.#declarations.add(`const ${local} = ${name === undefined ? whole : `${module}[${quote(name)}]`};`);
      if (this.#liveImports.has(local)) this.#declarations.add(`const ${$}m${local} = ${module}.default;`);
    }
    this.#edits.replace(node.start, node.end, "");
  }

  /** A package is loaded in the order of the imports, because it may need a polyfill that an earlier one has installed. */
  #importInPlace(node: Of<"ImportDeclaration">, key: string): void {
    // Only an `export` reads these variables.
    const variables = node.specifiers.map(
      (each) => `var ${each.local.name} = ${this.#exportOf(key, importedName(each))};`,
    );
    this.#edits.replace(node.start, node.end, variables.join("") || `${this.#exportOf(key)};`);
  }

  #exportOf(key: string, name?: string): string {
    return `${this.#options.prefix}.import(${quote(key)})${name === undefined ? "" : `[${quote(name)}]`}`;
  }

  /** Returns the value of the global `require`. */
  require(): string {
    const { prefix: $, modules, analysis } = this.#options;
    const plain = `${$}.requireOf(${quote(modules)})`;
    if (analysis.patchedModules.size === 0) return plain;
    return `((load) => (name) => ${this.#patchable()}(load(name)))(${plain})`;
  }

  /** Returns replacement code for a variable read, or undefined. `folder` is that of the local file that reads it. */
  valueOf(node: Of<"Identifier">, folder: string | undefined): string | undefined {
    const { name, parent, binding } = node;
    const declaration = binding?.declarations[0];
    if (declaration === undefined || declaration === node) return undefined;
    if (declaration.parent.type.startsWith("Import"))
      return /^(?:Import|Export)\w*Specifier$/.test(parent.type) ? undefined : this.#liveImports.get(name);
    // esbuild renames `require` to `__require`, and has already bundled the calls with a literal argument.
    if (!/^__require\d*$/.test(name) || parent.type === "UnaryExpression") return undefined;
    const [specifier] = isCallee(node) && "arguments" in parent ? parent.arguments : [];
    if (specifier?.type === "Literal") {
      const isBrowser = absenceOf(String(specifier.value)) === "browser";
      return isBrowser ? `(() => ${this.#standIn(String(specifier.value))})` : undefined;
    }
    return folder && `(${this.#options.prefix}.requireIn(${quote(folder)}, ${name}))`;
  }

  /** Declares a helper that returns a module's single exports object, so that all importers see each patch. */
  #patchable(): string {
    const name = `${this.#options.prefix}patchable`;
    this.#declarations.add(
      `const ${name} = ({ default: exports }) => ` +
        `({}).constructor.defineProperty(exports, "default", { value: exports, configurable: true });`,
    );
    return name;
  }

  /**
   * Returns a stub for a module that agents lack. Calling the stub of an earlier browser module throws.
   * Calling an extension's stub does nothing, since no running scenario needs its result.
   */
  #standIn(specifier: string, absence = absenceOf(specifier)): string | undefined {
    if (absence === undefined) return undefined;
    const name = `${this.#options.prefix}${absence}`;
    const message = quote(`${specifier} ${REMOVED_BROWSER}`);
    const use = absence === "browser" ? `() => { throw new Error(${message}); }` : `() => ${name}`;
    const get = `(_, key) => key === Symbol.toPrimitive ? () => "" : typeof key === "symbol" || key === "then" ? void 0 : ${name}`;
    this.#declarations.add(
      `const ${name} = new Proxy(function () {}, { get: ${get}, apply: ${use}, construct: ${use} });`,
    );
    return name;
  }
}

function isInstalled(specifier: string): boolean {
  return isPackageKey(specifier) && !isModuleKey(specifier);
}

/** Returns undefined for the import of a whole module. */
function importedName(node: Of<"ImportDeclaration">["specifiers"][number]): string | undefined {
  if (node.type !== "ImportSpecifier") return node.type === "ImportDefaultSpecifier" ? "default" : undefined;
  return node.imported.type === "Identifier" ? node.imported.name : String(node.imported.value);
}
