// Validates the flows of an Artillery file that runs as a script, and lists the files, functions and URLs they use.

import { METHODS } from "../../../../plan/protocols/http.ts";
import { isMap } from "../../../../plan/syntax/is-map.ts";
import { didYouMean } from "../../../../plan/syntax/suggest.ts";
import { durationMsOf } from "../../plan/names.ts";
import { type Values, listOf, mapOf } from "../../plan/values.ts";
import type { Loose } from "../../runtime/bundle.ts";
import { compileExpression } from "../../runtime/expression.ts";
import { EXPECTATIONS } from "../../runtime/plugins.ts";
import { fill } from "../../runtime/templates.ts";
import { checkRequestOptions, checkSocketOptions } from "../client-options.ts";
import { LOOP_KEYS, NEVER_ENDS } from "../flow.ts";
import type { Place } from "../notes.ts";
import { HOOKS, REQUEST_KEYS } from "../request.ts";
import { engineOf } from "../scenarios.ts";
import { hasTemplate } from "../templates.ts";

const OF_TARGET = /^(?:\/|\{\{\s*target\s*\}\})/;

export class Survey {
  /** The paths of the files that requests upload. A path may contain templates. */
  readonly uploads: { readonly path: string; readonly at: Place }[] = [];
  hasEndlessLoop = false;
  /** True if a step is certain to connect to `config.target`. */
  usesTarget = false;
  readonly #calls: { readonly name: string; readonly at: Place }[] = [];
  readonly #conditions: { readonly text: string; readonly at: Place }[] = [];
  /** The `whileTrue` functions of loops that have no other way to end. */
  readonly #soleEnds: string[] = [];
  readonly #hasExpect: boolean;
  readonly #urls: unknown[];
  readonly #sends: { readonly text: string; readonly at: Place }[] = [];

  constructor(config: Values) {
    this.#urls = [config["target"]];
    this.#hasExpect = "expect" in mapOf(config["plugins"]);
  }

  /** Checks a scenario, `before` or `after`, and returns it in the form that `Bundle` stores. */
  scenario(written: Values, defaultEngine: unknown, at: Place): Loose {
    const engine = engineOf(written, defaultEngine, at);
    for (const hook of HOOKS.filter((each) => each in written)) {
      if (engine === "ws") at.below(hook).note("has no effect with the ws engine, as under Artillery");
      else this.#call(written[hook], at.below(hook));
    }
    if (!Array.isArray(written["flow"])) at.below("flow").refuse("must be a list of steps");
    else if (engine !== null) this.#steps(written["flow"], engine, at.below("flow"));
    if (engine === "ws") {
      const { connect } = mapOf(listOf(written["flow"]).flat()[0]);
      const own = isMap(connect) ? connect : { target: connect };
      this.usesTarget ||= !own["function"] && OF_TARGET.test(String(own["target"] ?? "/"));
    }
    return { ...written, engine, flow: listOf(written["flow"]).flat() };
  }

  /** Warns about functions that steps call but the processor does not export. `file` is null if there is no processor. */
  checkFunctions(functions: readonly string[], file: string | null): void {
    for (const { name, at } of this.#calls.filter((call) => !functions.includes(call.name))) {
      if (file === null) at.refuseCall();
      else at.note(`${file} exports no function ${name}${didYouMean(name, functions)}, so the call is skipped`);
    }
    this.hasEndlessLoop ||= this.#soleEnds.some((name) => !functions.includes(name));
    for (const { text, at } of this.#conditions.filter((each) => !functions.includes(each.text))) {
      try {
        compileExpression(text);
      } catch (error) {
        at.note(`always holds, as under Artillery, because ${(error as Error).message}`);
      }
    }
  }

  /** Warns about variables that `test` uses in templates but never defines. Call this only if there is no processor. */
  checkVariables(test: unknown): void {
    const words = new Set([
      "target",
      ...JSON.stringify(test)
        .replace(/\{\{[^{}]*\}\}/g, "")
        .split(/\W+/),
    ]);
    for (const { text, at } of this.#sends)
      for (const [whole, name] of text.matchAll(/\{\{\s*(\w+)[^{}]*\}\}/g))
        if (!words.has(name!)) at.note(`nothing defines ${whole}, so it is undefined, as it is under Artillery`);
  }

  /** Returns the origins of the target and of absolute URLs, skipping those that `vars` cannot resolve. */
  originsWith(vars: Loose): string[] {
    const starts = this.#urls.map((url) => /^(?:\w+:\/\/)?[^/?#]*/.exec(String(url))![0]);
    const known = starts.filter((start) => !/\{\{(?!\s*\$(?:env|processEnvironment)\.)/.test(start));
    const origins = known.map((start) => URL.parse(fill(start, { vars, funcs: {} }))?.origin ?? "null");
    return [...new Set(origins)].filter((origin) => origin !== "null");
  }

  #call(names: unknown, at: Place): void {
    for (const name of listOf(names)) if (!hasTemplate(name)) this.#calls.push({ name: String(name), at });
  }

  #steps(steps: unknown, engine: string, list: Place): void {
    for (const [i, step] of listOf(steps).entries()) {
      const at = list.itemOf(steps, i);
      if (Array.isArray(step)) this.#steps(step, engine, at);
      else if (isMap(step)) this.#step(step, engine, at);
      else at.refuse("is not a step");
    }
  }

  #step(step: Values, engine: string, at: Place): void {
    const key =
      ["loop", "parallel", "think", "log", "function"].find((each) => each in step) ?? Object.keys(step)[0] ?? "";
    const [value, place] = [step[key], at.below(key)];
    if (key === "loop") {
      at.noteOthers(step, LOOP_KEYS);
      this.#call(step["whileTrue"], at.below("whileTrue"));
      const isEndless = (step["whileTrue"] || step["over"] || step["count"] || -1) === -1;
      if (isEndless) at.note(NEVER_ENDS);
      this.hasEndlessLoop ||= isEndless;
      if (!isEndless && (step["over"] || step["count"] || -1) === -1) this.#soleEnds.push(String(step["whileTrue"]));
    } else at.noteOthers(step, [key, ...(key === "think" ? ["jitter"] : key === "parallel" ? ["limit"] : [])]);
    if (key !== "loop" && key !== "parallel") this.#sends.push({ text: JSON.stringify(step), at: place });
    if (key === "loop" || key === "parallel") this.#steps(value, engine, place);
    else if (key === "function") {
      if (typeof value === "string") this.#calls.push({ name: value, at: place });
      else place.refuse("must be the name of a function");
    } else if (key === "think") {
      if (durationMsOf(value) === null && !hasTemplate(value))
        place.refuse("must be a number of seconds or a duration such as 500ms");
    } else if (engine === "ws" && key === "connect") {
      checkSocketOptions(mapOf(value), ["target", "function"], place);
      this.#urls.push(isMap(value) ? value["target"] : value);
      this.#call(mapOf(value)["function"], place.below("function"));
    } else if (engine === "http" && (METHODS as readonly string[]).includes(key)) this.#request(value, place);
    else if (key !== "log" && !(engine === "ws" && (key === "send" || key === "wait")))
      place.refuse("is not a step of this scenario's engine");
  }

  /** Checks a request. Unknown keys cause a warning only if the request has no hook, as a hook may read any key. */
  #request(written: unknown, at: Place): void {
    const options = isMap(written) ? written : { url: written };
    if (!(options["url"] || options["uri"])) at.refuse("needs a url");
    this.#urls.push(options["url"] || options["uri"]);
    this.usesTarget ||= OF_TARGET.test(String(options["url"] || options["uri"]));
    checkRequestOptions(options, at);
    if (options["beforeRequest"] === undefined && options["afterResponse"] === undefined)
      at.noteOthers(options, REQUEST_KEYS);
    for (const hook of HOOKS.filter((each) => each in options)) {
      if (hook === "beforeRequest" || hook === "afterResponse") this.#call(options[hook], at.below(hook));
      else at.below(hook).note("has no effect on a request, as under Artillery; it belongs to the scenario");
    }
    if ("ifTrue" in options) this.#conditions.push({ text: String(options["ifTrue"]), at: at.below("ifTrue") });
    for (const [name, part] of Object.entries(mapOf(options["formData"]))) {
      const { fromFile } = mapOf(part);
      if (typeof fromFile === "string")
        this.uploads.push({ path: fromFile, at: at.below("formData", name, "fromFile") });
    }
    const expectations = listOf(options["expect"]).map((each) => Object.keys(mapOf(each))[0] ?? "");
    if (expectations.length > 0 && !this.#hasExpect)
      at.below("expect").note("is not checked, as under Artillery, because config.plugins.expect is missing");
    for (const key of expectations.filter((each) => this.#hasExpect && !Object.hasOwn(EXPECTATIONS, each)))
      at.below("expect").note(`${key} was left out, because the expect plugin has no such expectation`);
  }
}
