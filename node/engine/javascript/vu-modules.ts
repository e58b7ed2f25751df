// Gives a VU its own versions of those modules of Node in which packages keep state, or which they patch. So each VU has its
// own default agent and connections, as a process has, and a patch ends with its VU.

import type { Agent, ClientRequest, RequestOptions } from "node:http";
import type { NodeModules } from "./node-modules.ts";

type Exports = Record<string, unknown>;

interface HttpModule {
  readonly Agent: new (options: object) => Agent;
  readonly globalAgent: Agent & { readonly options: object };
  request(...args: unknown[]): ClientRequest;
}

const PATCHED = /^(?:dns|http2|net|tls)$/;

export class VuModules {
  /** The globals that the VU's packages get instead of the real ones. */
  readonly globals: Exports;
  readonly #ofThread: NodeModules;
  readonly #made = new Map<string, unknown>();

  constructor(ofThread: NodeModules) {
    this.#ofThread = ofThread;
    const { process, console } = ofThread.globals;
    this.globals = {
      ...ofThread.globals,
      process: { ...(process as object), getBuiltinModule: this.require },
      console: { ...(console as object) },
    };
  }

  readonly require = (specifier: string): unknown => {
    const common = this.#ofThread.require(specifier) as Exports;
    const name = specifier.replace(/^node:/, "");
    if (name === "process" || name === "console") return this.globals[name];
    if (name === "module") return { ...common, createRequire: () => this.require };
    if (PATCHED.test(name)) return this.#made.getOrInsertComputed(name, () => copyOf(common));
    if (name !== "http" && name !== "https") return common;
    return this.#made.getOrInsertComputed(name, () => withOwnAgent(common as unknown as HttpModule));
  };
}

/** The getters are copied as such, because some of them load further modules. */
function copyOf(module: object): Exports {
  return Object.defineProperties({}, Object.getOwnPropertyDescriptors(module));
}

function withOwnAgent(common: HttpModule): Exports {
  const own = copyOf(common);
  let agent: Agent | undefined;
  const request = (...args: unknown[]): ClientRequest => {
    const at = typeof args[0] === "string" || args[0] instanceof URL ? 1 : 0;
    const hasOptions = typeof args[at] !== "function";
    const options: RequestOptions = (hasOptions && args[at]) || {};
    if ((options.agent ?? options.createConnection ?? null) !== null) return common.request(...args);
    return common.request(...args.toSpliced(at, hasOptions ? 1 : 0, { ...options, agent: own["globalAgent"] }));
  };
  Object.defineProperty(own, "globalAgent", {
    get: () => (agent ??= new common.Agent(common.globalAgent.options)),
    set(value: Agent) {
      agent = value;
    },
  });
  return Object.assign(own, { request, get: (...args: unknown[]) => request(...args).end() });
}
