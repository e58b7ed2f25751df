// The module `k6/net/grpc`: Client, Stream and the constants.

import { memoized } from "../../../../engine/javascript/memoized.ts";
import { suspend } from "../contract.ts";
import { startInStage } from "../vu/stages.ts";
import type { Vu } from "../vu/vu.ts";
import { Channel } from "./channel.ts";
import { connect } from "./connect.ts";
import { builtInDefinitions, type Method, type Definitions, libraryOf } from "./definitions.ts";
import { destinationOf } from "./destination.ts";
import { Invocation } from "./invocation.ts";
import { callParamsOf, connectParamsOf } from "./params.ts";
import type { Response } from "./response.ts";
import { HEALTH_STATUSES, STATUSES } from "./statuses.ts";
import { ScriptStream } from "./stream.ts";

const HEALTH_CHECK = "/grpc.health.v1.Health/Check";

/** k6 keeps the misspelt "Unkown" from an earlier version. */
const CONSTANTS = {
  ...Object.fromEntries(STATUSES.map((status) => [`Status${status}`, status])),
  HealthCheckUnknown: HEALTH_STATUSES[0],
  HealthCheckServing: HEALTH_STATUSES[1],
  HealthCheckNotServing: HEALTH_STATUSES[2],
  HealthCheckServiceUnknown: HEALTH_STATUSES[3],
  HealthCheckServiceUnkown: HEALTH_STATUSES[3],
};

/** Holds what a script's client has loaded and what it is connected to. */
class ClientState {
  readonly #vu: Vu;
  /** The loaded method definitions, newest first. */
  #definitions: readonly Definitions[] = [];
  #channel: Channel | null = null;

  constructor(vu: Vu) {
    this.#vu = vu;
  }

  load(importPaths: unknown, names: readonly unknown[]): readonly object[] {
    if (!this.#vu.isInit) throw new Error("load must be called in the init context");
    if (!Array.isArray(importPaths ?? []))
      throw new TypeError('load takes a list of import paths and then the files, as in load([], "shop.proto")');
    const folders = ((importPaths ?? []) as unknown[]).map(String);
    return this.#add(libraryOf(this.#vu.script).load(folders, names.map(String))).infos;
  }

  loadProtoset(path: unknown): readonly object[] {
    if (!this.#vu.isInit) throw new Error("load must be called in the init context");
    return this.#add(libraryOf(this.#vu.script).loadProtoset(String(path))).infos;
  }

  connect(address: unknown, given: unknown): unknown {
    const vu = this.#vu;
    vu.tagsFor("connecting to a gRPC server");
    const params = connectParamsOf(given);
    const channel = new Channel(vu, destinationOf(vu.scope!, String(address), params), params);
    if (this.#channel?.isBusy === false) this.close();
    // Create the error before waiting, so that its stack trace includes the calling line of the script.
    const error = new Error();
    const connected = connect(channel).then((outcome) => {
      if (typeof outcome === "string") {
        channel.close();
        throw Object.assign(error, { message: `connecting to ${String(address)} failed: ${outcome}` });
      }
      if (outcome !== null) this.#add(outcome);
      this.#channel = channel;
      return true;
    });
    return suspend(connected);
  }

  invocationOf(method: unknown, message: unknown, params: unknown, known?: Method): Invocation {
    const tags = this.#vu.tagsFor("invoking RPC methods");
    const [channel, path] = [this.#connected(), pathOf(method)];
    return new Invocation(channel, path, known ?? this.#find(path), message, callParamsOf(params), tags);
  }

  invokeAsync(method: unknown, message: unknown, params: unknown): Promise<Response> {
    const { loop } = this.#vu;
    return loop.track(
      Promise.try(() => {
        const invocation = this.invocationOf(method, message, params);
        invocation.start();
        return invocation.response;
      }),
    );
  }

  checkHealth(service: unknown): unknown {
    const rpc = builtInDefinitions().find(HEALTH_CHECK);
    const invocation = this.invocationOf(HEALTH_CHECK, { service: service ?? "" }, undefined, rpc);
    const error = new Error();
    invocation.start();
    const checked = invocation.response.then(({ error: failure, message }) => {
      const { status } = message as { status: number };
      if (failure === null) return { status: HEALTH_STATUSES[status] ?? status };
      throw Object.assign(error, { message: `the health check failed with code ${failure.code}: ${failure.message}` });
    });
    return suspend(checked);
  }

  streamOf(method: unknown, params: unknown): ScriptStream {
    const tags = this.#vu.tagsFor("creating a gRPC stream");
    const [channel, path] = [this.#connected(), pathOf(method)];
    return new ScriptStream(channel, path, this.#find(path), callParamsOf(params), tags);
  }

  close(): void {
    this.#channel?.close();
    this.#channel = null;
  }

  #add(added: Definitions): Definitions {
    this.#definitions = [added, ...this.#definitions.filter((each) => each !== added)];
    return added;
  }

  #connected(): Channel {
    if (this.#channel === null) throw new Error("no gRPC connection, you must call connect first");
    return this.#channel;
  }

  #find(path: string): Method {
    for (const definitions of this.#definitions) {
      const rpc = definitions.find(path);
      if (rpc !== undefined) return rpc;
    }
    throw new Error(`method "${path}" not found in file descriptors`);
  }
}

/** The cache of paths is cleared at this size. Only a script that generates method names can reach it. */
const MAX_PATHS = 1000;

/** Returns the method name with a leading slash. It is cached because V8 rehashes every new string in a lookup. */
const withSlash = memoized(MAX_PATHS, (method: string): string => (method.startsWith("/") ? method : `/${method}`));

function pathOf(method: unknown): string {
  if (typeof method !== "string" || method === "") throw new TypeError("method to invoke cannot be empty");
  return withSlash(method);
}

export function grpcModule(vu: Vu): object {
  const states = new WeakMap<object, ClientState>();
  function Client(): object {
    const state = new ClientState(vu);
    const client = {
      load: (importPaths: unknown, ...names: unknown[]) => state.load(importPaths, names),
      loadProtoset: (path: unknown) => state.loadProtoset(path),
      connect: (address: unknown, params: unknown) => state.connect(address, params),
      invoke(method: unknown, message: unknown, params: unknown): unknown {
        const invocation = state.invocationOf(method, message, params);
        startInStage(invocation);
        return suspend(invocation.response);
      },
      asyncInvoke: (method: unknown, message: unknown, params: unknown) => state.invokeAsync(method, message, params),
      healthCheck: (service: unknown) => state.checkHealth(service),
      close: () => state.close(),
    };
    states.set(client, state);
    return client;
  }
  function Stream(client: object, method: unknown, params: unknown): object {
    const stream = states.get(client)?.streamOf(method, params);
    if (stream === undefined) throw new TypeError("invalid GRPC Stream's client: pass a grpc.Client");
    return {
      on: (event: unknown, listener: unknown) => stream.on(event, listener),
      write: (message: unknown) => stream.write(message),
      end: () => stream.end(),
    };
  }
  return { ...CONSTANTS, Client, Stream };
}
