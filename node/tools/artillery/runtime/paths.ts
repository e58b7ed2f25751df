// Gives a test the rules for paths of the machine that published it. Its files are known by their paths there, so an
// agent on Linux must understand those of Windows, and the reverse.

import { posix, win32 } from "node:path";
import url from "node:url";

export interface PathModules {
  readonly path: typeof posix;
  readonly url: typeof url;
}

export function pathRulesOf(cwd: string): typeof posix {
  return cwd.startsWith("/") ? posix : win32;
}

/** Returns Node's `path` and `url` as they behave in the publisher's working directory. */
export function pathModules(cwd: string): PathModules {
  const rules = pathRulesOf(cwd);
  const windows = rules === win32;
  const resolve = (...parts: string[]): string => rules.resolve(cwd, ...parts);
  const absolute = (path: string): string => (rules.isAbsolute(path) ? path : rules.join(cwd, path));
  return {
    path: { ...rules, resolve, relative: (from, to) => rules.relative(resolve(from), resolve(to)) },
    url: {
      ...url,
      fileURLToPath: (given, options) => url.fileURLToPath(given, { windows, ...options }),
      pathToFileURL: (path, options) => url.pathToFileURL(absolute(path), { windows, ...options }),
    },
  };
}
