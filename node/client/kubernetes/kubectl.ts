// Reads and changes objects and forwards ports with the user's kubectl, which knows every way to log in to a cluster.

import { invalidConfig, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import {
  adviceIn,
  kubectlText,
  lastingFailure,
  NOT_LOGGED_IN,
  notLoggedIn,
  type Place,
  placeText,
  reasonIn,
  withoutLog,
} from "./failures.ts";
import { KubectlProcess } from "./kubectl-process.ts";
import { KubectlWatch, LOGIN_TIMEOUT_MS } from "./kubectl-watch.ts";

/** Without this limit, kubectl would wait minutes for a silent API server. Listing thousands of pods takes far less. */
const READ_TIMEOUT_MS = 30_000;
/** A port forward to an unresponsive node never opens, so the client waits this long before it tries the next pod. */
const FORWARD_TIMEOUT_MS = 10_000;
/** The limit on kubectl's output, which is enough for a list of 10,000 pods. */
const MAX_OUTPUT_LENGTH = 256 * 2 ** 20;

export interface Forward {
  readonly port: number;
  readonly process: KubectlProcess;
}

interface Kubeconfig {
  readonly "current-context"?: string;
  readonly contexts?: readonly { name: string; context?: { cluster?: string; user?: string } }[] | null;
  readonly users?: readonly { name: string; user?: { exec?: { command?: string } } }[] | null;
  readonly clusters?: readonly { name: string; cluster?: { server?: string } }[] | null;
}

/** kubectl failed for a reason that may be temporary. */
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
  /** This is the command of the context's credential plug-in, if it has one. */
  readonly #plugIn: string | undefined;
  /**
   * The duration of the last kubectl call that did not prompt the user. It is added to timeouts, because every call
   * runs the credential plug-in again.
   */
  #plugInMs = 0;
  #hasLoggedIn = false;
  #lastWarning = "";

  private constructor(place: Place, io: Io, plugIn?: string) {
    this.#plugIn = plugIn;
    this.place = place;
    this.#io = io;
  }

  /**
   * Pins the kubeconfig context now, because the user may switch to another cluster during a run.
   * @throws LoadswarmError CONFIG_INVALID
   */
  static async open(namespace: string, wanted: string | null, io: Io, flag = "--kube-context"): Promise<Kubectl> {
    const config = await new Kubectl({ namespace, context: null }, io)
      .#json<Kubeconfig>(["config", "view"])
      .catch((error: unknown) => {
        if (!(error instanceof KubectlError)) throw error;
        const hint = "Correct the file, or name another one in KUBECONFIG.";
        throw invalidConfig(`kubectl cannot read its kubeconfig: ${error.reason}`, hint);
      });
    const context = contextIn(config, wanted, io.env, flag);
    const user = config.contexts?.find(({ name }) => name === context)?.context?.user;
    return new Kubectl(
      { namespace, context },
      io,
      config.users?.find(({ name }) => name === user)?.user?.exec?.command,
    );
  }

  /** Resolves to what `kubectl get` finds. @throws KubectlError; LoadswarmError UNAUTHORIZED */
  async get<T>(...args: readonly string[]): Promise<T> {
    const found = await this.#json<T>([...this.#placeFlags(), "get", ...args]);
    this.#hasLoggedIn = true;
    return found;
  }

  /** Resolves to one object, or to null if the object does not exist. Throws the same errors as `get`. */
  async find<T>(kind: string, name: string): Promise<T | null> {
    try {
      return await this.get<T>(kind, name);
    } catch (error) {
      if (error instanceof KubectlError && error.reason.includes("(NotFound)")) return null;
      throw error;
    }
  }

  /** Runs a kubectl command with `input` as its `--filename`, and returns its stdout. Throws the same errors as `get`. */
  async run(args: readonly string[], input?: string): Promise<string> {
    const output = await this.#output([...this.#placeFlags(), ...args], input);
    this.#hasLoggedIn = true;
    return output;
  }

  /** Forwards a free port of 127.0.0.1 to a pod. Throws the same errors as `get`. */
  async forward(pod: string, podPort: number): Promise<Forward> {
    const { promise, resolve } = Promise.withResolvers<number | "ended" | KubectlError>();
    const args = [...this.#placeFlags(), "port-forward", "--address=127.0.0.1", `pod/${pod}`, `:${podPort}`];
    let start: string | null = "";
    const kubectl = new KubectlProcess(args, this.#io.env, false, (text) => {
      if (start === null) return;
      const [, port] = /^Forwarding from 127\.0\.0\.1:(\d+) /m.exec((start = start.slice(-1000) + text)) ?? [];
      if (port !== undefined) resolve(Number(port));
    });
    void kubectl.ended.then(() => resolve("ended"));
    using watch = new KubectlWatch(kubectl, this.#io, FORWARD_TIMEOUT_MS + this.#plugInMs, "", (limitMs) =>
      resolve(new KubectlError(`no port was forwarded within ${Math.round(limitMs / 1000)} s`, this.place)),
    );
    const port = await promise;
    start = null;
    if (port === "ended") throw this.#failure(kubectl.stderr, watch.shown);
    if (port instanceof KubectlError) {
      kubectl.kill();
      throw port;
    }
    kubectl.unref();
    return { port, process: kubectl };
  }

  #placeFlags(): string[] {
    const { namespace, context } = this.place;
    return [...(context === null ? [] : [`--context=${context}`]), `--namespace=${namespace}`];
  }

  #failure(stderr: string, shown: string): LoadswarmError {
    const reason = reasonIn(stderr);
    // A login error is final only if kubectl has never logged in. Later errors may be brief network failures.
    if (!this.#hasLoggedIn && NOT_LOGGED_IN.test(stderr)) return notLoggedIn(reason, this.place, adviceIn(stderr));
    if (NOT_LOGGED_IN.test(stderr)) this.#warn(adviceIn(stderr).join("\n"), shown);
    return lastingFailure(stderr, this.place) ?? new KubectlError(reason, this.place);
  }

  /** Prints a credential plug-in's output, unless the user has just seen the same text. */
  #warn(text: string, shown: string): void {
    const rest = text.trim() === this.#lastWarning ? "" : text.replace(shown.trim(), "").trim();
    this.#lastWarning = text.trim();
    if (rest !== "") this.#io.stderr.write(printableLines(`${rest}\n`));
  }

  async #json<T>(args: readonly string[]): Promise<T> {
    const stdout = await this.#output([...args, "--output=json"]);
    try {
      return JSON.parse(stdout) as T;
    } catch {
      // Discard the parser's error, because it quotes the output, which may contain a Secret.
      throw new KubectlError("its output is not JSON", this.place);
    }
  }

  async #output(args: readonly string[], input?: string): Promise<string> {
    let stdout = "";
    let failure: LoadswarmError | undefined;
    const giveUp = (error: LoadswarmError): void => {
      failure ??= error;
      kubectl.kill();
    };
    const onStdout = (text: string): void => {
      if (stdout === "" && text.startsWith("Please enter"))
        giveUp(notLoggedIn("the context has no credentials", this.place));
      if (stdout.length <= MAX_OUTPUT_LENGTH) stdout += text;
      else giveUp(new KubectlError("its output is longer than 256 MiB", this.place));
    };
    const file = input === undefined ? undefined : { text: input, mayPrompt: this.#plugIn !== undefined };
    // Once logged in, detach kubectl so that it survives Ctrl-C. After Ctrl-C, it is still needed to stop the run.
    const kubectl = new KubectlProcess(args, this.#io.env, !this.#hasLoggedIn, onStdout, file);
    // A credential plug-in may wait without any output, for a browser login or a touch of a hardware key.
    const mayBeLoggingIn = this.#plugIn !== undefined && !this.#hasLoggedIn;
    using watch = new KubectlWatch(
      kubectl,
      this.#io,
      mayBeLoggingIn ? LOGIN_TIMEOUT_MS : READ_TIMEOUT_MS + this.#plugInMs,
      mayBeLoggingIn ? `waiting for the credential plug-in ${this.#plugIn} or the cluster's API server` : "",
      (limitMs) => giveUp(new KubectlError(`no response within ${Math.round(limitMs / 1000)} s`, this.place)),
    );
    const code = await kubectl.ended;
    if (failure !== undefined || code !== 0) throw failure ?? this.#failure(kubectl.stderr, watch.shown);
    if (this.#plugIn !== undefined) {
      if (watch.shown === "") this.#plugInMs = watch.waitedMs;
      this.#warn(withoutLog(kubectl.stderr), watch.shown);
    }
    return stdout;
  }
}

/** Returns the context to use. It is validated here, as kubectl would try localhost:8080 and give a misleading error. */
function contextIn(config: Kubeconfig, wanted: string | null, env: Io["env"], flag: string): string | null {
  const contexts = config.contexts ?? [];
  if (contexts.length === 0) {
    if (wanted === null && env["KUBERNETES_SERVICE_HOST"]) return null;
    throw invalidConfig(
      `there is no kubeconfig with a context in ${env["KUBECONFIG"] || "~/.kube/config"}`,
      "Get one from your cluster's provider or administrator, or name its file in KUBECONFIG.",
    );
  }
  const name = wanted ?? config["current-context"] ?? "";
  const choose = `Choose one with ${flag}: ${contexts.map((each) => each.name).join(", ")}`;
  if (name === "") throw invalidConfig("the kubeconfig has no current context", choose);
  const chosen = contexts.find((each) => each.name === name);
  if (chosen === undefined) throw invalidConfig(`the kubeconfig has no context ${name}`, choose);
  if (config.clusters?.some((each) => each.name === chosen.context?.cluster && each.cluster?.server)) return name;
  throw invalidConfig(
    `the context ${name} names no cluster that the kubeconfig has`,
    `Get the kubeconfig again from your cluster's provider, or choose another context with ${flag}.`,
  );
}
