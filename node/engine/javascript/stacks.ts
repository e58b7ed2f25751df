// Lets `Error.stack` name the user's files and lines, as assertion libraries expect, and not those of the bundle.

/** A test that throws in every iteration has few different stacks. Beyond this number, the known ones are forgotten. */
const MAX_KNOWN = 1000;
const FRAME = "\n    at ";

/** Returns the frames of a stack that lie in the user's files, each as `name (file:line:column)`. */
type Locator = (stack: string) => readonly string[];

let locate: Locator | null = null;
const known = new Map<string, readonly string[]>();
const bundleStacks = new WeakMap<object, string>();
const awaiters = new WeakMap<object, Error>();

/** A thread has one test, so the latest locator applies. */
export function locateFramesWith(locator: Locator): void {
  locate = locator;
  known.clear();
}

/** V8 calls this, through hardening.ts, when a stack is first read. One without a frame of the user stays as it is. */
export function shownStackOf(error: object, stack: string): string {
  const start = stack.indexOf(FRAME);
  if (locate === null || start < 0) return stack;
  bundleStacks.set(error, stack);
  if (known.size > MAX_KNOWN) known.clear();
  const frames = known.getOrInsertComputed(stack.slice(start), locate);
  return frames.length === 0 ? stack : [stack.slice(0, start), ...frames].join(FRAME);
}

/**
 * Handles the rejection of a promise that the test awaits. An error that a package has made in a callback has no frame of
 * the test. But the stack of one that is made here has the async functions that are waiting.
 */
export function rethrowAwaited(error: unknown): never {
  if (typeof error === "object" && error !== null && !awaiters.has(error)) awaiters.set(error, new Error());
  throw error;
}

/** Returns the stack of the place at which the test has first awaited what was thrown, or "". */
export function awaitingStackOf(error: unknown): string {
  const awaiter = awaiters.get(error as object);
  return awaiter === undefined ? "" : bundleStackOf(awaiter);
}

/** Returns the stack as V8 has made it, with positions in the bundle and with the frames of packages. */
export function bundleStackOf(error: unknown): string {
  const shown = String(Object(error).stack);
  return bundleStacks.get(error as object) ?? shown;
}
