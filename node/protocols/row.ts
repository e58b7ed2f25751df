// Defines `Row`, one protocol's entry in table.ts. It has all that the load engine needs to know about the protocol.

import type { OpenCount } from "../budget/open-count.ts";
import type { TargetGuard } from "../net/guard.ts";
import type { Protos } from "../plan/schema/protos.ts";
import type { Protocol, RequestStep, Scenario } from "../plan/types.ts";
import type { Driver, HttpOptions, PreparedRequest } from "./contract/driver.ts";
import type { UserPools } from "./contract/user-pools.ts";
import type { HttpDriver } from "./http/driver.ts";

/** These are the parts of a request that depend on its protocol. */
export type ProtocolSettings = Pick<PreparedRequest, "http" | "rpc" | "expectedCodes" | "message">;

/** A step's compiled settings. `settingsOf` receives `templates` with their variables filled in, under the same keys. */
export interface CompiledSettings {
  readonly templates?: Readonly<Record<string, string>>;
  settingsOf(rendered: Readonly<Record<string, string>>): ProtocolSettings;
  /** Does slow preparation early, so that the step's first request is not delayed. Only load threads call this. */
  readonly preload?: (() => void) | undefined;
}

export interface CompileContext {
  readonly scenario: Scenario;
  /** These are the scenario's HTTP options, or null if it sets none. */
  readonly http: HttpOptions | null;
  readonly protos: Protos | null;
}

/** What a load thread provides to its drivers. */
export interface DriverHost {
  readonly guard: TargetGuard;
  readonly counts: OpenCount;
  readonly users: UserPools;
  /** Returns the thread's driver of another protocol. gRPC, for example, builds on the HTTP driver. */
  driverOf<P extends Protocol>(protocol: P): Drivers[P];
}

/** A driver with per-VU connections implements `end`, which closes the connections of a finished run. */
type RunDriver = Driver & { end?(run: string): void };

export type Drivers = { readonly [P in Protocol]: RunDriver } & { readonly http: HttpDriver };

export type StepOf<P extends Protocol> = Extract<RequestStep, { protocol: P }>;

/** The local stub server that a thread precompiles against. Its `origin` replaces each of the plan's `targets`. */
export interface Stub {
  readonly origin: string;
  readonly targets: readonly string[];
}

export interface Row<P extends Protocol> {
  /** If false, a step's URL is exactly one of the plan's targets, and cannot contain templates. */
  readonly hasHttpUrl: boolean;
  readonly usesCookies: boolean;
  compile(step: StepOf<P>, context: CompileContext): CompiledSettings;
  loadDriver(host: DriverHost): Drivers[P];
  /** Loads what a scenario needs besides the driver, so that no request has to wait for a module. */
  preload?(driver: Drivers[P], scenario: Scenario): void;
  /** Copies a step so that it goes to the local precompilation server. Null if that server does not speak the protocol. */
  readonly toStub: ((step: StepOf<P>, stub: Stub) => RequestStep) | null;
}
