// The protocol table: everything that the load engine needs to know about each protocol. The main thread reads it too,
// so it loads a driver only when asked.

import { createRequire } from "node:module";
import type { Protos } from "../../plan/schema/protos.ts";
import { valid } from "../../plan/syntax/read-result.ts";
import type { HttpStep, MqttStep, Protocol, RequestStep, Scenario } from "../../plan/types.ts";
import type { Driver, HttpOptions, PreparedRequest } from "../base/driver.ts";
import type { TargetGuard } from "../base/guard.ts";
import type { OpenCount } from "../base/open-count.ts";
import type { UserPools } from "../base/user-pools.ts";
import { callOptionsOf } from "./http-options.ts";
import type { HttpDriver } from "./http/driver.ts";
import type { MessageDriver } from "./socket/driver.ts";

const require = createRequire(import.meta.url);

/** These are the parts of a request that depend on its protocol. */
export type ProtocolSettings = Pick<PreparedRequest, "http" | "rpc" | "expectedCodes" | "message">;

/** A step's settings may contain templates. `settingsOf` receives them by the same names once they are rendered. */
export interface CompiledSettings {
  readonly templates?: Readonly<Record<string, string>>;
  settingsOf(rendered: Readonly<Record<string, string>>): ProtocolSettings;
  /** Does in advance what would otherwise delay the step's first request. Only load threads call it. */
  readonly preload?: (() => void) | undefined;
}

export interface CompileContext {
  readonly scenario: Scenario;
  /** These are the scenario's HTTP options, or null if it sets none. */
  readonly http: HttpOptions | null;
  readonly protos: Protos | null;
}

/** A load thread provides this to the drivers that it loads. */
export interface DriverHost {
  readonly guard: TargetGuard;
  readonly counts: OpenCount;
  readonly users: UserPools;
  /** Returns the thread's driver of another protocol, on which this one builds. */
  driverOf<P extends Protocol>(protocol: P): Drivers[P];
}

/** A driver that keeps connections for each VU has `end`, which closes those of a run that has ended. */
type RunDriver = Driver & { end?(run: string): void };

export type Drivers = { readonly [P in Protocol]: RunDriver } & { readonly http: HttpDriver };

type StepOf<P extends Protocol> = Extract<RequestStep, { protocol: P }>;

/** The stub server of the warm-up has this origin, and it stands in for these targets. */
export interface Stub {
  readonly origin: string;
  readonly targets: readonly string[];
}

interface Row<P extends Protocol> {
  /** If false, the URL of a step is a whole target of the plan, and no template. */
  readonly hasHttpUrl: boolean;
  readonly usesCookies: boolean;
  compile(step: StepOf<P>, context: CompileContext): CompiledSettings;
  loadDriver(host: DriverHost): Drivers[P];
  /** Loads what a scenario needs besides the driver, so that no request has to wait for a module. */
  preload?(driver: Drivers[P], scenario: Scenario): void;
  /** Returns the step redirected to the stub server. It is null if the stub server cannot serve the protocol. */
  readonly warmUp: ((step: StepOf<P>, stub: Stub) => RequestStep) | null;
}

const ROWS: { readonly [P in Protocol]: Row<P> } = {
  http: {
    hasHttpUrl: true,
    usesCookies: true,
    compile: (_, { http }) => ({ settingsOf: () => (http === null ? {} : { http }) }),
    loadDriver({ guard, counts, users }) {
      const drivers = require("./http/driver.ts") as typeof import("./http/driver.ts");
      return new drivers.HttpDriver(guard, counts, users);
    },
    preload: (driver, { http }) => void driver.clientOf(http),
    warmUp: (step, stub) => ({ ...step, url: stubUrlOf(step, stub) }),
  },
  grpc: {
    hasHttpUrl: true,
    usesCookies: false,
    compile(step, { scenario, protos }) {
      const expectedCodes = step.checks.find((check) => check.kind === "status")?.grpc;
      const rpc = valid(protos!.find(step.grpc));
      return {
        settingsOf: () => ({ rpc, http: callOptionsOf(scenario.http), expectedCodes }),
        preload() {
          rpc.request.prepare();
          rpc.response.prepare();
        },
      };
    },
    loadDriver(host) {
      const { GrpcDriver } = require("./grpc/driver.ts") as typeof import("./grpc/driver.ts");
      return new GrpcDriver(host.driverOf("http").clientOf({ version: 2 }));
    },
    warmUp: null,
  },
  socket: {
    hasHttpUrl: false,
    usesCookies: false,
    compile: ({ message }) => ({ settingsOf: () => ({ message }) }),
    loadDriver: loadMessageDriver,
    // The stub server reads messages, but it does not reply to them.
    warmUp: (step, { origin }) => ({ ...step, url: origin.replace("http:", "tcp:"), message: { awaitsReply: false } }),
  },
  mqtt: {
    hasHttpUrl: false,
    usesCookies: false,
    compile: compilePublish,
    loadDriver(host) {
      const driver = loadMessageDriver(host);
      driver.loadMqtt();
      return driver;
    },
    warmUp: null,
  },
};

export function rowOf<P extends Protocol>(protocol: P): Row<P> {
  return ROWS[protocol];
}

function loadMessageDriver({ guard, counts }: DriverHost): MessageDriver {
  const drivers = require("./socket/driver.ts") as typeof import("./socket/driver.ts");
  return new drivers.MessageDriver(guard, counts);
}

function compilePublish({ message: { awaitsReply, mqtt } }: MqttStep): CompiledSettings {
  const { qos: _qos, retain: _retain, ...templates } = mqtt;
  return { templates, settingsOf: (rendered) => ({ message: { awaitsReply, mqtt: { ...mqtt, ...rendered } } }) };
}

/**
 * Replaces the target in a URL with the stub server's origin. A URL that spells its target differently is left alone
 * and then fails as "blocked", like any URL outside the plan's targets.
 */
function stubUrlOf({ url }: HttpStep, { origin, targets }: Stub): string {
  const target = targets.find((each) => url.startsWith(each) && /^(?:[/?#]|$)/.test(url.slice(each.length)));
  return target === undefined ? url : origin + url.slice(target.length);
}
