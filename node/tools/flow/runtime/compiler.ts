// Compiles nested steps into a flat list of instructions with jumps.

import { randomInt } from "node:crypto";
import { Dealer } from "../../../engine/data/dealer.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { fixedRounds, stepsIn } from "../../../plan/steps.ts";
import { verbatim } from "../../../plan/syntax/escape.ts";
import { readDuration } from "../../../plan/syntax/units.ts";
import type {
  ChooseStep,
  GroupStep,
  IfStep,
  LoopStep,
  ParallelStep,
  SetStep,
  Step,
  ThinkStep,
} from "../../../plan/types.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import type { Controlled, Instruction, Program } from "./instructions.ts";
import { CompiledRequest, type RequestContext } from "./request.ts";
import { compileText } from "./values/expression.ts";
import { compileTemplate, compileValue } from "./values/template.ts";
import { boundedText, isTruthy, numberOf } from "./values/values.ts";
import type { Scope, Variables } from "./values/variables.ts";

type Numbering = (variables: Variables) => number;

/** Numbers each execution of a step (`visit`) and each VU that reaches it (`vu`), consecutively across agents. */
interface Place {
  /** Null if the visits cannot be numbered in advance. Each thread then counts its own visits. */
  readonly visit: Numbering | null;
  readonly vu: Numbering;
}

/** Executions of a step in a longer loop are not numbered across agents, as the numbers could become unsafe integers. */
const MAX_NUMBERED_ROUNDS = 100;

export function compileProgram(context: RequestContext): Program<CompiledRequest> {
  const { vuSetup, flow, executor } = context.scenario;
  const compiler = new Compiler(context);
  const vuOf: Numbering = ({ vu }) => vu;
  if (vuSetup !== undefined) {
    compiler.add(vuSetup, { visit: vuOf, vu: vuOf });
    compiler.addAction((iteration) => iteration.markReady());
  }
  const start = compiler.end;
  // These executors skip some iteration numbers, so `k` cannot serve as a count of how often a step was reached.
  const hasGaps = executor.kind === "constant-vus" || executor.kind === "ramping-vus";
  compiler.add(flow, { visit: hasGaps ? null : ({ k }) => k, vu: vuOf });
  return { instructions: compiler.instructions, start };
}

class Compiler {
  readonly instructions: Instruction<CompiledRequest>[] = [];
  readonly #context: RequestContext;
  readonly #scope: Scope;
  #chooseCount = 0;

  constructor(context: RequestContext) {
    this.#context = context;
    this.#scope = context.scope;
  }

  /** The index that the next instruction will have. */
  get end(): number {
    return this.instructions.length;
  }

  add(flow: readonly Step[], start: Place): void {
    let place = start;
    for (const step of flow) {
      this.#step(step, place);
      if (place.visit !== null && mayFail(step)) place = { ...place, visit: null };
    }
  }

  /** Adds an instruction that does something and continues with the next. */
  addAction(act: (iteration: Controlled) => void): void {
    const next = this.end + 1;
    this.#jump((iteration) => {
      act(iteration);
      return next;
    });
  }

  #jump(run: (iteration: Controlled) => number): void {
    this.instructions.push({ kind: "control", run });
  }

  #step(step: Step, place: Place): unknown {
    switch (step.kind) {
      case "request":
        return this.instructions.push(new CompiledRequest(step, this.#context));
      case "think":
        return this.#think(step);
      case "choose":
        return this.#choose(step, place);
      case "loop":
        return this.#loop(step, place);
      case "if":
        return this.#if(step, place);
      case "group":
        return this.#group(step, place);
      case "parallel":
        return this.#parallel(step, place);
      case "set":
        return this.#set(step);
      case "fail":
        return this.addAction((iteration) => iteration.fail("fail", step.reason));
    }
  }

  #think(step: ThinkStep): void {
    if (step.template === undefined) return void this.instructions.push(step);
    const template = compileTemplate(step.template, this.#scope, verbatim);
    const slot = this.#scope.newSlot();
    this.addAction((iteration) => {
      const text = template.render(iteration) ?? "";
      // Require a unit, because a bare number could mean seconds or milliseconds.
      const read = /[a-z]$/.test(text) ? readDuration(text) : null;
      if (read?.ok === true) iteration.slots[slot] = read.value;
      else iteration.fail("think", `${step.template} does not give a duration with a unit, such as 2s`);
    });
    this.instructions.push({ ...step, slot });
  }

  #choose({ per, branches }: ChooseStep, place: Place): void {
    const shared = per === "vu" ? place.vu : place.visit;
    // Without a count shared by all agents, each thread starts at a random count, so that rounding errors do not add
    // up.
    const seed = shared === null ? randomInt(2 ** 30) : 0;
    const dealer = new Dealer(
      branches.map(({ weight }) => weight),
      this.#chooseCount++,
      seed,
    );
    const starts: number[] = [];
    let visits = 0;
    let end = 0;
    this.#jump((iteration) => starts[dealer.branchOf(shared === null ? visits++ : shared(iteration))]!);
    for (const [i, { flow }] of branches.entries()) {
      if (i > 0) this.#jump(() => end);
      starts.push(this.end);
      const rank = shared === null ? null : (variables: Variables) => dealer.rankOf(shared(variables), i);
      this.add(flow, per === "vu" ? { visit: null, vu: rank! } : { visit: rank, vu: place.vu });
    }
    end = this.end;
  }

  #if({ condition, flow, otherwise }: IfStep, { vu }: Place): void {
    const read = compileText(condition, this.#scope);
    const next = this.end + 1;
    let other = 0;
    let end = 0;
    this.#jump((iteration) => (isTruthy(read(iteration)) ? next : other));
    this.add(flow, { visit: null, vu });
    if (otherwise.length > 0) this.#jump(() => end);
    other = this.end;
    this.add(otherwise, { visit: null, vu });
    end = this.end;
  }

  #loop(step: LoopStep, place: Place): void {
    const scope = this.#scope;
    const round = scope.newSlot();
    const rounds = scope.newSlot();
    const elements = scope.newSlot();
    const element = scope.newSlot();
    const index = scope.newSlot();
    const measure = compileRounds(step, scope, elements);
    this.addAction((iteration) => {
      iteration.slots[round] = -1;
      iteration.slots[rounds] = measure(iteration);
    });
    const own = [
      [step.as, element],
      [step.index, index],
    ].filter(([name]) => name !== undefined) as [string, number][];
    let end = 0;
    scope.within(own, () => {
      const [proceeds, isDone] = [step.while, step.until].map((text) =>
        text === undefined ? null : compileText(text, scope),
      );
      const head = this.end;
      this.#jump((iteration) => {
        const { slots } = iteration;
        const next = (slots[round] as number) + 1;
        if (next >= (slots[rounds] as number) || (next > 0 && isDone && isTruthy(isDone(iteration)))) return end;
        slots[round] = slots[index] = next;
        if (step.as !== undefined) slots[element] = (slots[elements] as unknown[])[next];
        return !proceeds || isTruthy(proceeds(iteration)) ? head + 1 : end;
      });
      const { visit, vu } = place;
      const fixed = fixedRounds(step) ?? Number.POSITIVE_INFINITY;
      const isNumbered = visit !== null && fixed <= MAX_NUMBERED_ROUNDS && !mayFail(step);
      this.add(step.flow, {
        visit: isNumbered ? (each) => visit(each) * fixed + (each.slots[round] as number) : null,
        vu,
      });
      this.instructions.push({ kind: "repeat", to: head });
    });
    end = this.end;
  }

  #group({ name, flow }: GroupStep, place: Place): void {
    const start = this.#scope.newSlot();
    this.addAction(({ slots }) => void (slots[start] = monotonicMs()));
    this.add(flow, place);
    this.addAction((iteration) => iteration.recordGroup(name, monotonicMs() - (iteration.slots[start] as number)));
  }

  #parallel({ steps }: ParallelStep, place: Place): void {
    const bounds = [this.end + 1];
    this.instructions.push({ kind: "fork", bounds });
    for (const step of steps) {
      this.#step(step, place);
      bounds.push(this.end);
    }
  }

  #set({ values }: SetStep): void {
    for (const [name, value] of values) {
      const slot = this.#scope.named.get(name)!;
      const read = compileValue(value, this.#scope);
      this.addAction((iteration) => {
        const result = read(iteration) ?? null;
        if (result === null || boundedText(result) !== null) iteration.slots[slot] = result;
        else iteration.fail("set", `the value of ${name} has more than ${LIMITS.valueLength} characters`);
      });
    }
  }
}

/** Returns true if the step can end the iteration early, so that later steps may not be reached. */
function mayFail(step: Step): boolean {
  return stepsIn([step]).some((each) => {
    if (each.kind !== "request") return each.kind === "fail";
    return each.failOn !== undefined || [...each.checks, ...each.captures].some(({ isStrict }) => isStrict === true);
  });
}

/** Compiles a function that returns how often a loop may repeat. It stores the `over` list in `slots[elements]`. */
function compileRounds(
  { count, over, max }: LoopStep,
  scope: Scope,
  elements: number,
): (iteration: Controlled) => number {
  if (over !== undefined) {
    const read = typeof over === "string" ? compileText(over, scope) : compileValue(over, scope);
    return (iteration) => {
      const list = (iteration.slots[elements] = read(iteration));
      if (Array.isArray(list)) return Math.min(list.length, max);
      iteration.fail("loop", `${String(over)} ${list === undefined ? "has no value" : "is not a list"}`);
      return 0;
    };
  }
  if (typeof count !== "string") return () => Math.min(count ?? max, max);
  const read = compileText(count, scope);
  return (iteration) => {
    const rounds = numberOf(read(iteration));
    if (Number.isInteger(rounds) && rounds >= 0) return Math.min(rounds, max);
    iteration.fail("loop", `${count} is not a number of rounds`);
    return 0;
  };
}
