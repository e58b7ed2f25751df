// Reads objects and forwards ports with the user's kubectl, which knows every way to log in to a cluster.

import { invalidConfig, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import {
  kubectlText,
  lastingFailure,
  NOT_LOGGED_IN,
  notLoggedIn,
  type Place,
  placeText,
  reasonIn,
} from "./failures.ts";
import { KubectlProcess } from "./kubectl-process.ts";

/** kubectl waits for minutes for an API server that is silent. Listing thousands of pods takes far less than this. */
const READ_TIMEOUT_MS = 30_000;
/** A plug-in that has written something may be waiting for the user to log in. */
const LOGIN_TIMEOUT_MS = 300_000;
/** What a plug-in writes is shown once kubectl has run for this long. Before that it may only be part of an error. */
const PROMPT_AFTER_MS = 2000;
const PROMPT_EVERY_MS = 250;
/** A forward to a silent node never opens, so this delays the move to the next pod. It must allow for a slow plug-in. */
const FORWARD_TIMEOUT_MS = 10_000;
/** A list of 10,000 pods is shorter. */
const MAX_OUTPUT_LENGTH = 256 * 2 ** 20;

export interface Forward {
  readonly port: number;
  readonly process: KubectlProcess;
}

interface Kubeconfig {
  readonly "current-context"?: string;
  readonly contexts?: readonly { name: string; context?: { cluster?: string } }[] | null;
  readonly clusters?: readonly { name: string; cluster?: { server?: string } }[] | null;
}

/** kubectl failed for a reason that may pass. */
export class KubectlError extends LoadswarmError {
  readonly reason: string;

  constructor(reason: string, place: Place) {
    const hint = `Check the network and the kubeconfig, until this works: ${kubectlText(place, "get pods")}`;
    super("UNREACHABLE", `kubectl cannot reach ${placeText(place)}: ${reason}`, hint);
    this.reason = reason;
  }
}

export class Kubectl {
  readonly place: Place;
  readonly #io: Io;
  #hasLoggedIn = false;

  private constructor(place: Place, io: Io) {
    this.place = place;
    this.#io = io;
  }

  /**
   * Chooses the context once, because the user may switch to another cluster while a run is followed.
   * @throws LoadswarmError CONFIG_INVALID
   */
  static async open(namespace: string, wanted: string | null, io: Io): Promise<Kubectl> {
    const config = await new Kubectl({ namespace, context: null }, io)
      .#json<Kubeconfig>(["config", "view"])
      .catch((error: unknown) => {
        if (!(error instanceof KubectlError)) throw error;
        const hint = "Correct the file, or name another one in KUBECONFIG.";
        throw new LoadswarmError("CONFIG_INVALID", `kubectl cannot read its kubeconfig: ${error.reason}`, hint);
      });
    return new Kubectl({ namespace, context: contextIn(config, wanted, io.env) }, io);
  }

  /** Resolves to what `kubectl get` finds. @throws KubectlError; LoadswarmError UNAUTHORIZED */
  async get<T>(...args: readonly string[]): Promise<T> {
    const found = await this.#json<T>([...this.#placeFlags(), "get", ...args]);
    this.#hasLoggedIn = true;
    return found;
  }

  /** Forwards a free port of 127.0.0.1 to a pod. Throws the same errors as `get`. */
  async forward(pod: string, podPort: number): Promise<Forward> {
    const { promise, resolve } = Promise.withResolvers<number | "ended" | "late">();
    const args = [...this.#placeFlags(), "port-forward", "--address=127.0.0.1", `pod/${pod}`, `:${podPort}`];
    let start: string | null = "";
    const kubectl = new KubectlProcess(args, this.#io.env, false, (text) => {
      if (start === null) return;
      const [, port] = /^Forwarding from 127\.0\.0\.1:(\d+) /m.exec((start = start.slice(-1000) + text)) ?? [];
      if (port !== undefined) resolve(Number(port));
    });
    void kubectl.ended.then(() => resolve("ended"));
    const timer = setTimeout(resolve, FORWARD_TIMEOUT_MS, "late");
    const port = await promise;
    start = null;
    clearTimeout(timer);
    if (port === "ended") throw this.#failure(kubectl.stderr);
    if (port === "late") {
      kubectl.kill();
      throw new KubectlError(`no port was forwarded within ${FORWARD_TIMEOUT_MS / 1000} s`, this.place);
    }
    kubectl.unref();
    return { port, process: kubectl };
  }

  #placeFlags(): string[] {
    const { namespace, context } = this.place;
    return [...(context === null ? [] : [`--context=${context}`]), `--namespace=${namespace}`];
  }

  #failure(stderr: string): LoadswarmError {
    const reason = reasonIn(stderr);
    // A plug-in that has worked before may only have lost the network for a moment.
    if (!this.#hasLoggedIn && NOT_LOGGED_IN.test(stderr)) return notLoggedIn(reason, this.place);
    return lastingFailure(stderr, this.place) ?? new KubectlError(reason, this.place);
  }

  async #json<T>(args: readonly string[]): Promise<T> {
    let stdout = "";
    let failure: LoadswarmError | undefined;
    const giveUp = (error: LoadswarmError): void => {
      failure ??= error;
      kubectl.kill();
    };
    // Later, Ctrl-C stops a run, and must not end the search for an agent that can do that.
    const hasTerminal = this.#io.ask !== undefined && !this.#hasLoggedIn;
    const kubectl = new KubectlProcess([...args, "--output=json"], this.#io.env, hasTerminal, (text) => {
      if (stdout === "" && text.startsWith("Please enter"))
        giveUp(notLoggedIn("the context has no credentials", this.place));
      if (stdout.length <= MAX_OUTPUT_LENGTH) stdout += text;
      else giveUp(new KubectlError("its output is longer than 256 MiB", this.place));
    });
    const sinceMs = performance.now();
    let shown = "";
    const timer = setInterval(() => {
      const waitedMs = performance.now() - sinceMs;
      const prompt = kubectl.stderr.replace(/^[EWI]\d{4} .*\n?/gm, "");
      if (waitedMs > PROMPT_AFTER_MS && prompt.length > shown.length) {
        this.#io.stderr.write(printableLines(prompt.slice(shown.length)));
        shown = prompt;
      }
      const limitMs = shown === "" ? READ_TIMEOUT_MS : LOGIN_TIMEOUT_MS;
      if (waitedMs > limitMs) giveUp(new KubectlError(`no response within ${limitMs / 1000} s`, this.place));
    }, PROMPT_EVERY_MS);
    const code = await kubectl.ended;
    clearInterval(timer);
    if (failure !== undefined || code !== 0) throw failure ?? this.#failure(kubectl.stderr);
    try {
      return JSON.parse(stdout) as T;
    } catch {
      // The parser's message quotes the text, which may be a Secret.
      throw new KubectlError("its output is not JSON", this.place);
    }
  }
}

/** Checks the context here, because without a cluster kubectl would try localhost:8080 and complain about that. */
function contextIn(config: Kubeconfig, wanted: string | null, env: Io["env"]): string | null {
  const contexts = config.contexts ?? [];
  if (contexts.length === 0) {
    if (wanted === null && env["KUBERNETES_SERVICE_HOST"]) return null;
    throw invalidConfig(
      `there is no kubeconfig with a context in ${env["KUBECONFIG"] || "~/.kube/config"}`,
      "Get one from your cluster's provider or administrator, or name its file in KUBECONFIG.",
    );
  }
  const name = wanted ?? config["current-context"] ?? "";
  const choose = `Choose one with --kube-context: ${contexts.map((each) => each.name).join(", ")}`;
  if (name === "") throw invalidConfig("the kubeconfig has no current context", choose);
  const chosen = contexts.find((each) => each.name === name);
  if (chosen === undefined) throw invalidConfig(`the kubeconfig has no context ${name}`, choose);
  if (config.clusters?.some((each) => each.name === chosen.context?.cluster && each.cluster?.server)) return name;
  throw invalidConfig(
    `the context ${name} names no cluster that the kubeconfig has`,
    "Get the kubeconfig again from your cluster's provider, or choose another context with --kube-context.",
  );
}
