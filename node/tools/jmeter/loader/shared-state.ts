// Finds state that a JMeter plan's threads share within one JVM, such as locks, which does not work across agents.

import { basename, isAbsolute, resolve } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { isInside } from "../../../common/folders.ts";
import type { Layout } from "../plan/types.ts";
import type { Inspection } from "../runtime/inspect.ts";
import { buildsOnProperty, propertiesReadBy, propertiesWrittenBy, writesFiles } from "./code.ts";
import type { Folders } from "./data-files.ts";
import { type Element, propertyOf } from "./elements.ts";

const MAX_LISTED = 5;

/** Patterns for `Element.kind`, each with the reason why such an element cannot be divided among agents. */
const KINDS: readonly (readonly [RegExp, string])[] = [
  [/^SyncTimer$/, "is a barrier"],
  [/^CriticalSectionController$/, "is a lock"],
  [/\.Fifo\w+Processor$/, "uses a queue"],
  [/\.VariableThroughputTimer$/, "would give each agent the whole rate"],
  [/\.\w*(CSV|Csv)\w*(DataSet|Data)\w*$|\.DirectoryListingConfig$/, "would give each agent all rows"],
];

/** Patterns for a property's or script's text, each with the reason why such code cannot be divided among agents. */
const CODE: readonly (readonly [RegExp, string])[] = [
  [/\$\{__fifo\w+\(/, "uses a queue"],
  [/\$\{__(CSVRead|StringFromFile|XPath)\(/, "would give each agent all rows"],
];

/** Matches code that may use JVM-wide values, such as properties. SharedValues.java syncs them between agents. */
const VALUES =
  /\bprops\b|\$\{__setProperty\(|\bJMeterUtils\b|\bbsh\.(shared|system)\b|\b(getN|n)umberOf(Active)?Threads\b|\bgetThreadCounts\b/;
const READ = String.raw`\b(?:props|bsh\.shared|JMeterUtils)\b[^;\n]{0,200}?`;
/** Matches a read of a JVM-wide value up to the point of its use, even if it is first stored in a variable. */
const READ_THEN = String.raw`(?:${READ}|\b(\w+)\s*=[^;\n=]{0,100}${READ}[;\n][^]{0,5000}?\b\1\s*)`;

/** Patterns for read-modify-write code, which would lose updates because values take a moment to reach other agents. */
const UPDATES: readonly (readonly [RegExp, string])[] = [
  [/\bsynchronized\s*(\(|\w+\s+\w+\s*\()/, "takes a lock"],
  [/\bprops\.(compute\w*|merge|putIfAbsent)\b/, "updates a property in one step"],
  [new RegExp(String.raw`${READ_THEN}(\.(add|addAll|poll|pop|push|offer)\(|<<)`), "changes a shared list"],
];

/** Matches Java's concurrency classes. Even if a setUp group creates the object, each agent gets a separate copy. */
const CONCURRENT =
  /\b(Atomic(Integer|Long)|\w*Blocking(Queue|Deque)|ConcurrentLinked\w+|CountDownLatch|CyclicBarrier|Semaphore|ReentrantLock)\b/;

const ABSOLUTE_WRITE =
  /(?:(?:File\w*|Writer|Paths?\.\w+)\(\s*["']?|=\s*["'](?=[^"'\n]*\.(?:csv|txt|log)["']))(\/(?!dev\/)[^"',\n]+)/;
const WRITE_ABOVE = /(?:Writer|OutputStream|__StringToFile)\(\s*["']?(\.\.\/[^"',\n]+)/g;
const APPENDS = /,\s*true\s*\)|<<|[aA]ppend|APPEND/;
const CREATE = String.raw`[\w.()]+\.(mkdirs?|createNewFile)\(\)`;
/** Matches a test of whether a file is new, unless that only leads to an empty file or folder. */
const IS_NEW = new RegExp(String.raw`\.(exists\(\)|length\(\)\s*==\s*0)(?!\s*\)\s*(${CREATE}|\{\s*${CREATE};?\s*\}))`);

const isOutsideLoad = (group: Element | null): boolean => /^(Setup|Post)ThreadGroup$/.test(group?.kind ?? "");

/** Finds the elements that cannot be divided among agents, and describes each in a sentence in `refused`. */
export function sharedStateOf(
  elements: readonly Element[],
  { serial, groups }: Layout,
  codeIn: (element: Element) => string,
): { refused: string[]; usesValues: boolean } {
  let usesValues = false;
  const runsOnce = (group: Element | null): boolean =>
    isOutsideLoad(group) ||
    (group !== null && serial && !group.name.includes("${") && !groups.some(({ name }) => name === group.name));
  const reasonOf = (element: Element): string | undefined => {
    const { kind, group } = element;
    const code = codeIn(element);
    const concurrent = /JSR223|BeanShell/.test(kind) ? CONCURRENT.exec(code)?.[0] : undefined;
    if (concurrent !== undefined) return `uses ${concurrent}`;
    // Skip groups that run once, and user-defined variables, which every process evaluates with the same result.
    if (runsOnce(group) || kind === "TestPlan" || kind === "Arguments") return undefined;
    if (propertyOf(element, "InterleaveControl.accrossThreads").toLowerCase() === "true")
      return "takes turns among threads";
    const hasValues = VALUES.test(code);
    usesValues ||= hasValues;
    if (hasValues && buildsOnProperty(code)) return "counts in a property";
    const patterns = hasValues ? [...CODE, ...UPDATES] : CODE;
    return (KINDS.find(([pattern]) => pattern.test(kind)) ?? patterns.find(([pattern]) => pattern.test(code)))?.[1];
  };
  const sentences = elements.flatMap((element) => {
    const reason = reasonOf(element);
    return reason === undefined ? [] : [sentenceOf(element, reason)];
  });
  return { refused: [...new Set(sentences)], usesValues };
}

/** Returns true if a thread group writes a file, which a group beside it would find only on the same agent. */
export function mayShareFiles(
  elements: readonly Element[],
  { serial, groups }: Layout,
  codeIn: (element: Element) => string,
): boolean {
  return (
    !serial && groups.length > 1 && elements.some((each) => !isOutsideLoad(each.group) && writesFiles(codeIn(each)))
  );
}

const sentenceOf = ({ name, place }: Element, reason: string): string =>
  `"${name}" (${place.file}:${place.line}) ${reason}`;

/** Describes the load's thread groups that take a number from a property which an earlier group sets. */
export function lateGroupsOf(
  elements: readonly Element[],
  codeIn: (element: Element) => string,
  isGiven: (name: string) => boolean,
): string[] {
  const isSerial = elements.some((element) => propertyOf(element, "TestPlan.serialize_threadgroups") === "true");
  return elements.flatMap((group, i) => {
    if (!/(?<!Setup|Post)ThreadGroup$/.test(group.kind)) return [];
    const earlier = elements.filter(
      (each, k) => each.group?.kind === "SetupThreadGroup" || (isSerial && k < i && each.group !== null),
    );
    const written = earlier.flatMap((each) => propertiesWrittenBy(codeIn(each)));
    const name = propertiesReadBy(codeIn(group)).find((each) => written.includes(each) && !isGiven(each));
    return name === undefined
      ? []
      : [sentenceOf(group, `depends on the property ${name}, which is set during the run`)];
  });
}

/** Describes the savers and scripts whose files would be wrong or missing if each agent has a folder of its own. */
export function remoteWritesOf(
  elements: readonly Element[],
  codeIn: (element: Element) => string,
  files: Inspection["files"],
  { plan, cwd }: Folders,
): string[] {
  const isOutside = (path: string): boolean => ![plan, cwd].some((root) => isInside(root, resolve(cwd, path)));
  return elements.flatMap((element) => {
    const code = writesFiles(codeIn(element)) ? codeIn(element) : "";
    const prefix = propertyOf(element, "FileSaver.filename");
    const saved = files.filter((file) => file.kind === "ResultSaver" && file.element === element.name);
    const above = Array.from(codeIn(element).matchAll(WRITE_ABOVE), (match) => match[1]!);
    const paths = [...saved.map(({ value }) => value), ...above];
    const path = isAbsolute(prefix) ? prefix : (ABSOLUTE_WRITE.exec(code)?.[1] ?? paths.find(isOutside));
    if (path !== undefined) return sentenceOf(element, `writes to ${path}, which would stay on each agent`);
    if (isOutsideLoad(element.group) || !APPENDS.test(code) || !IS_NEW.test(code)) return [];
    return sentenceOf(element, "asks whether its file is new, so each agent would write its own header");
  });
}

/**
 * Describes the elements of tearDown that name the file of a listener, directly or by one of `values`. Local agents work
 * in the command's folder, where that file is written only after the run.
 */
export function readsOfListeners(
  elements: readonly Element[],
  codeIn: (element: Element) => string,
  outputs: Inspection["outputs"],
  values: readonly (readonly [name: string, value: string])[],
): string[] {
  const readers = elements.filter(({ group, kind }) => group?.kind === "PostThreadGroup" && kind !== "ResultCollector");
  return outputs.flatMap(({ path }) => {
    const file = basename(path);
    const keys = values.filter(([, value]) => basename(value) === file).map(([name]) => RegExp.escape(name));
    const names = [
      String.raw`(?<![\w.-])${RegExp.escape(file)}(?![\w.-])`,
      ...keys.map((key) => `["'({]${key}["',)}]`),
    ];
    const named = new RegExp(names.join("|"));
    return readers
      .filter((each) => named.test([codeIn(each), ...each.properties.map(([, value]) => value)].join("\n")))
      .map((each) => sentenceOf(each, `reads the listener's file ${file}, which tearDown gets only with --to`));
  });
}

/** @throws LoadswarmError PLAN_INVALID if `sentences`, the descriptions of shared state, is not empty */
export function refuseSharedState(sentences: readonly string[]): void {
  if (sentences.length === 0) return;
  const more = sentences.length > MAX_LISTED ? `; and ${sentences.length - MAX_LISTED} more` : "";
  throw new LoadswarmError(
    "PLAN_INVALID",
    `the plan would behave differently on more than one agent: ${sentences.slice(0, MAX_LISTED).join("; ")}${more}`,
    "Run it on one agent, or add --per-process-locks if each agent may have its own locks, queues, properties and files.",
  );
}
