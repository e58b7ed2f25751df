// Defines a row of the protocol table, which is all that the load engine needs to know about a protocol.

import type { Driver, HttpOptions, PreparedRequest } from "../engine/base/driver.ts";
import type { TargetGuard } from "../engine/base/guard.ts";
import type { OpenCount } from "../engine/base/open-count.ts";
import type { UserPools } from "../engine/base/user-pools.ts";
import type { Protos } from "../plan/schema/protos.ts";
import type { MessageSettings, Protocol, RequestStep, Scenario } from "../plan/types.ts";
import type { HttpDriver } from "./http/driver.ts";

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

export type StepOf<P extends Protocol> = Extract<RequestStep, { protocol: P }>;

/** The stub server of the warm-up has this origin, and it stands in for these targets. */
export interface Stub {
  readonly origin: string;
  readonly targets: readonly string[];
}

export interface Row<P extends Protocol> {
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

/** Gives each request the step's `message`, with its `values` rendered. */
export function compileMessage(
  step: { readonly message: MessageSettings },
  { scenario }: CompileContext,
): CompiledSettings {
  const message = "curve" in scenario.executor ? step.message : { ...step.message, waitsForBackoff: true };
  if (message.values === undefined) return { settingsOf: () => ({ message }) };
  return { templates: message.values, settingsOf: (values) => ({ message: { ...message, values } }) };
}

/** Returns the row of a protocol whose steps go to a whole target and have all their settings in `message`. */
export function messageRow<D extends RunDriver>(loadDriver: (host: DriverHost) => D) {
  return { hasHttpUrl: false, usesCookies: false, compile: compileMessage, loadDriver, warmUp: null };
}
