// Manages one run of a locustfile on this agent. It configures the Python processes and handles what they report.

import { setTimeout as sleep } from "node:timers/promises";
import { printableLines } from "../../../common/printable.ts";
import type { Summary } from "../../../core/summary-type.ts";
import type { ChildTest, RunControl } from "../../../engine/child/contract.ts";
import type { Command, OnOutput } from "../../../engine/child/process.ts";
import { sightingSettingsOf } from "../../../engine/child/sightings.ts";
import type { Letter } from "../../../engine/mailbox/mail-schema.ts";
import type { ProgramSettings } from "../../../engine/programs/program.ts";
import type { Arena } from "../../../engine/recording/arena.ts";
import { Credentials } from "../../../engine/recording/credentials.ts";
import { type RunInputs, agentVariables } from "../../../engine/resources.ts";
import type { ToolEngineOptions } from "../../../engine/threads/process-engine.ts";
import { networksOf } from "../../../net/guard.ts";
import type { Factor } from "../../../plan/schedule/scaling.ts";
import type { Plan, Scenario } from "../../../plan/types.ts";
import { settingsOf } from "../plan/types.ts";
import { FILE_CHANNEL } from "../plan/variables.ts";
import { BatchRecorder } from "./batches.ts";
import { placeOfCrash } from "./crash.ts";
import type { OwnMessage, SwarmUsers } from "./messages.ts";
import { pythonCommand } from "./python.ts";
import { UserSchedule } from "./user-schedule.ts";
import { createWorkspace, type Workspace } from "./workspace.ts";

/**
 * A LoadTestShape may read the swarm's statistics. All agents together fetch them at most this often, and each agent
 * fetches them at most once a second.
 */
const MAX_GATHERS_PER_SECOND = 10;

type LocustRunOptions = ToolEngineOptions & { readonly python: ProgramSettings };

export class LocustRun implements ChildTest {
  readonly subject = "the locustfile";
  readonly processes: number;
  readonly command: Command;
  readonly metered: readonly Scenario[];
  readonly onOutput: OnOutput | undefined;
  readonly shown = (text: string): string => this.credentials.mask(this.#workspace.shown(text));
  readonly remove = (): void => this.folder?.remove();
  readonly folder: Workspace["folder"];
  readonly needsNoCommand: boolean;
  readonly #run: string;
  readonly #plan: Plan;
  readonly #options: LocustRunOptions;
  readonly #workspace: Workspace;
  readonly credentials: Credentials;
  /** This agent's zone, or empty if the plan does not divide its load by zones. */
  readonly #zone: string;
  readonly #schedule: UserSchedule;
  /** The state that each process has received from the master, by process index. A replacement process inherits it. */
  readonly #kept = new Map<number, unknown>();
  #isSharing = false;

  constructor(run: string, plan: Plan, inputs: RunInputs, options: LocustRunOptions) {
    const { python, workers } = options;
    const box = settingsOf(plan).returnsFiles ? options.mailboxOf?.(run) : null;
    this.#workspace = createWorkspace(plan, inputs, python, {
      mailbox: box ? { box, channel: FILE_CHANNEL } : null,
      warn: (text) => options.onLog?.(run, [{ level: "warn", text }]),
    });
    const { cwd, env, settings, folder } = this.#workspace;
    this.folder = folder;
    this.credentials = new Credentials(inputs, plan).add("variables", env);
    this.needsNoCommand = settings.master === undefined;
    this.#run = run;
    this.#plan = plan;
    this.#options = options;
    this.#zone = (plan.zones && inputs.zone) ?? "";
    this.#schedule = new UserSchedule(plan);
    this.metered = [this.#schedule.metered];
    this.command = {
      ...pythonCommand({ python: python.path, module: "worker", cwd, env: { ...env, ...agentVariables(inputs) } }),
      placeOfCrash: (lines) => placeOfCrash(lines, folder?.packages ?? null),
    };
    const wanted = settings.processes ?? (python.isLocal ? 1 : -1);
    this.processes = wanted === -1 ? workers : python.isLocal ? wanted : Math.min(wanted, workers);
    // In a local run with one process, pass output through, as users may pipe what a locustfile prints.
    if (python.isLocal && settings.quitting && !settings.logsOutput)
      this.onOutput = (line, stream, end) => {
        const text = this.credentials.mask(line);
        process[stream].write((stream === "stdout" && !process.stdout.isTTY ? text : printableLines(text)) + end);
      };
  }

  setup(index: number): object {
    return {
      settings: this.#workspace.settings,
      withheld: index === 0 ? this.#workspace.withheld : [],
      root: this.folder?.root ?? null,
      packages: this.folder?.packages ?? null,
      index,
      zone: this.#zone,
      backendHeader: this.#plan.backendHeader ?? null,
      sightings: sightingSettingsOf(this.#plan),
      guard: networksOf(this.#options.guard),
      kept: this.#kept.get(index) ?? null,
    };
  }

  usersAt(elapsedMs: number, factors: readonly Factor[]): SwarmUsers {
    return this.#schedule.at(elapsedMs, factors);
  }

  recorderOf(arena: Arena): BatchRecorder {
    return new BatchRecorder(arena, this.#plan, this.shown);
  }

  async settle(moment: "loaded" | "ended"): Promise<void> {
    const files = this.folder?.files;
    await (moment === "loaded" ? files?.beginLoad() : files?.exchange("flush"));
  }

  onLetter({ process, data }: Letter): boolean {
    if (process === FILE_CHANNEL) this.folder?.files.take(data);
    return process === FILE_CHANNEL;
  }

  onMessage(message: OwnMessage, index: number, run: RunControl): void {
    if (message.kind === "keep") this.#kept.set(index, message.kept);
    else if (message.kind !== "target") void this.#shareStatistics(run);
    else if (index === 0) run.retarget((elapsedMs, isLate) => this.#schedule.retarget(message, elapsedMs, isLate));
  }

  /** Keeps sending the swarm's statistics to the LoadTestShape. If a fetch fails, the shape keeps the previous values. */
  async #shareStatistics(run: RunControl): Promise<void> {
    if (this.#isSharing) return;
    this.#isSharing = true;
    while (!run.isEnding) {
      const summary = (await this.#options.gather?.(this.#run).catch(() => null)) as Summary | null | undefined;
      if (summary) run.broadcast({ kind: "statistics", entries: summary.locust?.entries ?? [] });
      const agents = summary?.agents.reported ?? 0;
      await sleep(Math.max(1000, (1000 * agents) / MAX_GATHERS_PER_SECOND), null, { ref: false });
    }
  }
}
