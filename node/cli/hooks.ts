// Defines the hooks with which a tool, such as k6 or Locust, can change what a command does. Every hook is optional.

import type { MemberView } from "../agent/member-view.ts";
import type { Io } from "../common/io.ts";
import type { LoadedPlan } from "../loader/files/plan-file.ts";
import type { SourceValues } from "../loader/options/source-options.ts";
import type { Document } from "../loader/overrides.ts";
import type { GuardPolicy } from "../net/guard.ts";
import type { Plan } from "../plan/types.ts";
import type { Follower, FollowOptions } from "./follow/follow.ts";
import type { Invocation } from "./invocation.ts";

export interface OutChoice {
  readonly out: readonly string[];
  /** Selects what local agents push for `--out experimental-prometheus-rw`: k6's series if true, otherwise ours. */
  readonly pushesK6Series: boolean;
  /** `run` passes the numbers of local agents and load threads. `publish` passes a function that lists the members. */
  readonly swarm: { readonly agents: number; readonly workers: number } | { members(): Promise<readonly MemberView[]> };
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
  /** Returns the plan for one step of `breakpoint`. With this hook, the search raises the user count, not the rate. */
  withUsers?(document: Document, users: number, durationMs: number): object;
  /** Converts `text` to a plan. `convert` calls this hook for input that is neither a HAR file nor a curl command. */
  convert?(file: string, text: string, invocation: Invocation<"convert">, hint: string): Promise<object>;
}

export interface OwnCommand {
  /** Takes the arguments after the name of the tool, and resolves to the exit code. */
  command(argv: readonly string[], io: Io): Promise<number>;
}
