// Defines the places at which a tool can change what a command does. Every hook is optional.

import type { Member } from "../client/client.ts";
import type { Io } from "../common/io.ts";
import type { GuardPolicy } from "../engine/base/guard.ts";
import type { LoadedPlan } from "../loader/files/plan-file.ts";
import type { SourceValues } from "../loader/options/source-options.ts";
import type { Document } from "../loader/overrides.ts";
import type { Plan } from "../plan/types.ts";
import type { Follower, FollowOptions } from "./follow/follow.ts";
import type { Invocation } from "./invocation.ts";

export interface OutChoice {
  readonly out: readonly string[];
  /** If false, the local agents handle `--out experimental-prometheus-rw` by pushing loadswarm's series instead of k6's. */
  readonly pushesK6Series: boolean;
  /** For `run`, the number of local agents and their load threads. For `publish`, access to the swarm's members. */
  readonly swarm: { readonly agents: number; readonly workers: number } | { members(): Promise<readonly Member[]> };
  /** The value of `--python`. */
  readonly python: string | null;
}

export interface CommandHooks {
  /** Wraps `run` or `publish` if one of the arguments is a file of this tool. `command` runs the wrapped command. */
  around?(argv: readonly string[], io: Io, command: () => Promise<number>): Promise<number>;
  /** Returns more options for the agents that `run` starts. */
  agentOptions?(values: Invocation<"run">["values"], io: Io): Partial<Invocation<"run">["values"]>;
  /** Returns a callback that receives the final summary before it is printed. */
  afterRun?(
    loaded: LoadedPlan,
    values: SourceValues & { readonly "allow-target"?: readonly string[] },
  ): FollowOptions["afterRun"];
  /**
   * Creates the `Follower` that tracks the run and writes the `--out` outputs or does other work for the tool. The
   * caller must publish the returned plan in place of `loaded`.
   */
  follow?<L extends LoadedPlan>(
    loaded: L,
    choice: OutChoice,
    options: FollowOptions,
    io: Io,
  ): Promise<Follower & { loaded: L }>;
  /** Returns a warning if the test needs the hook `follow`, which `publish --detach` and `breakpoint` do not call. */
  unfollowedWarning?(loaded: LoadedPlan): string | null;
  /** Replaces `debug` for a tool that does not run in load threads. Resolves to the exit code. */
  debug?(plan: Plan, guard: GuardPolicy, values: Invocation<"debug">["values"], io: Io): Promise<number>;
  /** Returns the plan for one step of `breakpoint`. If this hook is set, `breakpoint` increases users, not a rate. */
  withUsers?(document: Document, users: number, durationMs: number): object;
  /** Returns the plan for a text that `convert` recognises as neither HAR nor curl. */
  convert?(file: string, text: string, invocation: Invocation<"convert">, hint: string): Promise<object>;
}

export interface OwnCommand {
  /** Takes the arguments after the name of the tool, and resolves to the exit code. */
  command(argv: readonly string[], io: Io): Promise<number>;
}
