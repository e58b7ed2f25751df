// Turns a bundled module into the code of a `Bundle`.

import type { AnyNode } from "acorn";
import { type Place, PlacedError } from "../../../../common/diagnostic.ts";
import { type ErrorCode, LoadswarmError } from "../../../../common/errors.ts";
import { absenceOf } from "../../runtime/modules.ts";
import { aroundSpread, withListedSpreads } from "../../runtime/program/spreads.ts";
import { Analysis, type Refuse } from "./analysis.ts";
import { Edits } from "./edits.ts";
import type { AbsentExtension } from "./extensions.ts";
import { rewriteFirstIterationTest } from "./first-iteration.ts";
import { JsonReadRewriter } from "./json-reads.ts";
import { LinkingRewriter } from "./linking.ts";
import { iterationHelpers, mappingHelper } from "./lowering.ts";
import {
  extensionUses,
  type GlobalUse,
  ownCodeUsesPromises,
  ownUseOf,
  packagesMayBlock,
  vusMayMakeCode,
} from "./requirements.ts";
import { isFunction, parseScript, type Syntax } from "./syntax.ts";
import { WaitingRewriter } from "./waiting.ts";

export interface BundledModule {
  readonly code: string;
  readonly map: string;
  /** The file URL of the entry script's folder, with a slash at its end. */
  readonly root: string;
  readonly modules: readonly string[];
  /** Maps the specifier of each library that VUs share to its code, a function body that returns the exports. */
  readonly libraries: ReadonlyMap<string, string>;
}

export interface Transformed {
  readonly code: string;
  readonly map: string;
  readonly absentExtensions: readonly AbsentExtension[];
  readonly uses: Readonly<Record<"fetch" | "process", GlobalUse>>;
  readonly usesPromises: boolean;
  readonly packagesMayBlock: boolean;
  readonly assignedGlobals: readonly string[];
}

interface Analysed {
  readonly edits: Edits;
  readonly syntax: Syntax;
  readonly analysis: Analysis;
  readonly refuse: Refuse;
}

/** Returns null if the module must first be bundled again with its class fields lowered. */
export function transform(bundled: BundledModule, hasLoweredFields: boolean): Transformed | null {
  // Only the analysis can tell whether the helpers are needed, and they must be part of it if they are.
  const prefix = unusedPrefix(bundled.code);
  const helpers = iterationHelpers(prefix) + mappingHelper(prefix);
  const analysed = analyse(new Edits(bundled.code + helpers, bundled.map));
  const { hasBlockingFields, iterations } = analysed.analysis;
  if (hasBlockingFields && !hasLoweredFields) return null;
  return rewrite(bundled, analysed, prefix, helpers.length, iterations.size > 0);
}

function analyse(edits: Edits): Analysed {
  const refuse: Refuse = (node, message, hint) => {
    throw errorAt(edits.originOf(node.start), "PLAN_INVALID", `${message}.`, hint);
  };
  const syntax = parse(edits);
  return { edits, syntax, analysis: new Analysis(syntax, refuse), refuse };
}

function unusedPrefix(code: string): string {
  let prefix = "$k";
  while (code.includes(prefix)) prefix += "6";
  return prefix;
}

/** The last `helpersLength` characters of the analysed code are left out unless they are needed. */
function rewrite(
  bundled: BundledModule,
  analysed: Analysed,
  prefix: string,
  helpersLength: number,
  needsHelpers: boolean,
): Transformed {
  const unusedLength = needsHelpers ? 0 : helpersLength;
  const { edits, syntax, analysis, refuse } = analysed;
  const libraries = new Map([...bundled.libraries.keys()].map((specifier, i) => [specifier, `${prefix}l${i}`]));
  const waiting = new WaitingRewriter(edits, analysis, prefix);
  const files = filesOf(syntax, edits.code);
  const fileOf = (statement: AnyNode): string | undefined => files.get(statement);
  const vusMakeCode = vusMayMakeCode(syntax, fileOf);
  const options = { ...bundled, prefix, libraries, refuse, analysis, files, vusMakeCode };
  const linking = new LinkingRewriter(edits, syntax, options);
  const jsonReads = new JsonReadRewriter(edits, syntax, analysis, prefix);
  const marksSources = bundled.modules.includes("k6/browser");
  for (const node of syntax.nodes) {
    if (node.start >= edits.code.length - unusedLength) break;
    const { type } = node;
    const isCompound = type !== "Identifier" && type !== "Literal";
    if (isCompound) waiting.enter(node);
    if (marksSources && isFunction(node)) edits.insert(node.body.start, `/*source ${node.start} ${node.end}*/`);
    linking.rewrite(node);
    if (!isCompound) continue;
    const around = aroundSpread(node, node.parent);
    if (around !== null) edits.wrap(around, around.before, around.after);
    waiting.rewrite(node);
    jsonReads.rewrite(node);
    rewriteFirstIterationTest(edits, node, `${prefix}g`);
  }

  const [outerHead, outerTail] = linking.aroundProgram();
  const [innerHead, innerTail] = waiting.aroundProgram(syntax.program);
  const loads = [...libraries.values()].map((name) => `const ${name} = ${name}load();`).join("");
  // The libraries come last, so that the lines of the source map stay as they are.
  const loaders = [...libraries]
    .map(([key, name]) => `\nfunction ${name}load() {${bundled.libraries.get(key)}}`)
    .map(withListedSpreads);
  const { code, map } = edits.apply(loads + outerHead + innerHead);
  const absentExtensions = extensionUses(syntax, (specifier) => absenceOf(specifier) === "extension").map(
    ({ node: { source }, exports }) => ({ name: String(source.value), place: edits.originOf(source.start), exports }),
  );
  return {
    code: code.slice(0, code.length - unusedLength) + innerTail + outerTail + loaders.join(""),
    map,
    absentExtensions,
    uses: { fetch: ownUseOf("fetch", syntax, fileOf), process: ownUseOf("process", syntax, fileOf) },
    usesPromises: ownCodeUsesPromises(syntax, fileOf, edits.code.length - helpersLength),
    packagesMayBlock: packagesMayBlock(analysis, fileOf),
    assignedGlobals: linking.assignedGlobals,
  };
}

/** Finds each statement's file from esbuild's comments, as the source map may name a library's original sources. */
function filesOf({ program }: Syntax, code: string): Map<AnyNode, string> {
  const files = new Map<AnyNode, string>();
  let [file, end] = ["", 0];
  for (const statement of program.body) {
    file = /^\/\/ (?:url:)?(.+)\n$/m.exec(`${code.slice(end, statement.start)}\n`)?.[1] ?? file;
    end = statement.end;
    files.set(statement, file);
  }
  return files;
}

function errorAt(place: Place | undefined, code: ErrorCode, reason: string, hint: string, cause?: unknown): Error {
  if (place !== undefined) return new PlacedError(code, place, reason, hint, cause);
  return new LoadswarmError(code, `The script: ${reason}`, hint, cause);
}

/** Parses the bundle. esbuild misses some syntax errors, such as strict mode violations in a CommonJS module. */
function parse(edits: Edits): Syntax {
  try {
    return parseScript(edits.code);
  } catch (error) {
    const isSyntax = error instanceof SyntaxError && "pos" in error;
    if (!isSyntax && !(error instanceof RangeError)) throw error;
    const reason = isSyntax ? error.message.replace(/ \(\d+:\d+\)$/, "") : "it is nested too deeply";
    const place = edits.originOf(isSyntax ? Number(error.pos) : -1);
    throw errorAt(place, "SCRIPT_FAILED", `${reason}.`, "Correct the script. It runs in strict mode, as in k6.", error);
  }
}
