// Starts JMeter to find out what a plan contains. This evaluates the plan's variables, and so runs the user's code.

import { LoadswarmError } from "../../../common/errors.ts";
import type { FromChild } from "../../../engine/child/contract.ts";
import { MessageProcess } from "../../../engine/child/process.ts";
import type { Feature, Layout } from "../plan/types.ts";
import { javaCommand, type JavaOptions } from "./java.ts";

/** The time limit is generous, because JMeter needs seconds of CPU time and the plan's variables may run scripts. */
const TIMEOUT_MS = 300_000;

export interface Inspection {
  readonly layout: Layout;
  /** The threads of each group of the layout without --factor. An Open Model group has 0. */
  readonly writtenThreads: readonly number[];
  /** The domains of the HTTP samplers, as far as they are known before the run. */
  readonly hosts: readonly string[];
  /**
   * The evaluated properties that name a file. `kind` is the class of the element, without its package, and `written`
   * the text before its evaluation.
   */
  readonly files: readonly Readonly<Record<"element" | "kind" | "property" | "value" | "written", string>>[];
  readonly variables: Readonly<Record<string, string>>;
  /** Descriptions of the plan's features that work only if a single process runs the whole plan. */
  readonly local: readonly string[];
  /** The results file begins and ends with these texts. */
  readonly results: { readonly header: string; readonly footer: string };
  readonly outputs: readonly (Inspection["results"] & { readonly path: string })[];
  /** The functions that the plan calls and that this JMeter does not know. */
  readonly unknownFunctions: readonly string[];
  /** Those of the offered features that the plan's elements need. */
  readonly features: readonly Feature[];
}

export interface LocalPlan extends JavaOptions {
  readonly file: string;
  readonly args: readonly string[];
  readonly features: readonly Feature[];
}

type Response = (Inspection & { readonly kind: "inspected" }) | Extract<FromChild, { kind: "failed" }>;

/** @throws LoadswarmError SCRIPT_FAILED or CONFIG_INVALID */
export async function inspect(options: LocalPlan): Promise<Inspection> {
  const { file, args, jars, features } = options;
  const responses: Response[] = [];
  // Disable the optimising JIT compiler, which costs more than it saves in such a short process.
  const command = javaCommand({ ...options, jvm: ["-XX:TieredStopAtLevel=1"] });
  const job = new MessageProcess<Response>(command, undefined, (message) => void responses.push(message));
  job.send({ kind: "inspect", file, args, jars, features });
  const timer = setTimeout(() => void job.kill(`it took more than ${TIMEOUT_MS / 1000} s`), TIMEOUT_MS);
  const why = await job.ended.finally(() => clearTimeout(timer));
  const [response] = responses;
  if (response?.kind === "inspected") return response;
  const hint = "Check that the plan runs under JMeter 5.6 with Java 17, and see the manual's page on JMeter.";
  throw new LoadswarmError("SCRIPT_FAILED", response?.message ?? `JMeter could not load the plan: ${why}`, hint);
}
