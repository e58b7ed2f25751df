// Converts the expectations of Artillery's expect plugin to the checks of one request.

import { jsonPathText } from "../../../plan/syntax/json-path.ts";
import { type Values, keysOf, listOf, mapOf, numberOf } from "../plan/values.ts";
import { headerNameOf } from "./captures.ts";
import { jmespathOf } from "./conditions.ts";
import type { Place } from "./notes.ts";
import type { Scope } from "./scope.ts";
import { expressionOf, hasTemplate } from "./templates.ts";

const CACHE_HEADERS = ["cf-cache-status", "x-cache", "x-vercel-cache"];

/**
 * Builds the `expect` of a plan's step, which allows only one test for each part of the response. A second test of the
 * same part, or a comparison with a variable, becomes an extra capture plus a condition on the captured value.
 */
export class Expectations {
  readonly expect: Values = {};
  readonly capture: Values = {};
  readonly #scope: Scope;

  /** `scope` must already contain the step's captures, because expectations can use them. */
  constructor(written: unknown, scope: Scope, at: Place) {
    this.#scope = scope;
    for (const [i, item] of listOf(written).entries()) {
      const entries = Object.entries(mapOf(item)).filter(([key]) => key !== "description");
      for (const [n, [key, value]] of entries.entries()) {
        const place = at.itemOf(written, i).below(key);
        if (Array.isArray(written) && n > 0)
          place.note("was left out, because Artillery reads only an item's first key");
        else this.#add(key, value, place);
      }
    }
  }

  #add(key: string, value: unknown, at: Place): void {
    const text = (written: unknown): string => `(${expressionOf(written, this.#scope, at)} | string)`;
    if (key === "statusCode" || key === "notStatusCode") return this.#addStatus(value, key !== "statusCode", at);
    if (key === "cdnHit") return this.#addCacheStatus(value ? ["hit", "stale"] : ["miss"]);
    if (key === "equals") {
      const [first, ...others] = listOf(value).map(text);
      return this.#require(others.map((other) => `${first} == ${other}`).join(" and ") || "true");
    }
    const [subject, expected] = key === "headerEquals" ? listOf(value) : [value];
    const name = String(subject);
    if (hasTemplate(name)) return at.refuseForPlan("has a template in what it looks for, which a plan does not allow");
    switch (key) {
      case "headerEquals": {
        const header = headerNameOf(name, at);
        if (!hasTemplate(expected) && this.#put("headers", header, String(expected ?? ""))) return;
        return this.#require(`${this.#helper({ header })} == ${text(expected)}`);
      }
      case "hasHeader": {
        const header = headerNameOf(name, at);
        if (!this.#put("headers", header, { exists: true })) this.#require(`${this.#helper({ header })} != ''`);
        return;
      }
      case "contentType":
        if (name === "json") this.expect["contentType"] = name;
        else this.#require(`(${this.#helper({ header: "content-type" })} | lower) == ${text(name.toLowerCase())}`);
        return;
      case "hasProperty":
      case "notHasProperty":
        if (!this.#put("json", jsonPathText(keysOf(name)), { exists: key === "hasProperty" }))
          at.noteForPlan("was left out, because the request has another expectation for this property");
        return;
      case "matchesRegexp":
        if (this.expect["body"] === undefined) this.expect["body"] = { regex: name };
        else this.#require(`${this.#helper({ regex: name, group: 0 })} != ''`);
        return;
      case "jmespath":
      case "jpath": {
        const condition = jmespathOf(name, (json) => this.#helper({ json }, { strict: false }));
        if (condition !== null) return this.#require(condition);
        return at.refuseForPlan(
          "has no equivalent; only paths, literals, comparisons, &&, ||, ! and length() are converted",
        );
      }
      default:
        at.note("was left out, because the expect plugin has no such expectation");
    }
  }

  #addStatus(value: unknown, isNegated: boolean, at: Place): void {
    const codes = listOf(value).map(numberOf);
    if (this.expect["status"] === undefined && !codes.includes(null)) {
      const [only] = codes;
      const wanted = isNegated ? { not: codes.length === 1 ? only : { in: codes } } : codes.length === 1 ? only : codes;
      if (!isNegated || codes.length === 1) return void (this.expect["status"] = wanted);
    }
    const list = listOf(value).map((code) => expressionOf(code, this.#scope, at));
    this.#require(`${isNegated ? "not " : ""}${this.#helper({ from: "status" })} in [${list.join(", ")}]`);
  }

  #addCacheStatus(prefixes: readonly string[]): void {
    const tests = CACHE_HEADERS.flatMap((header) => {
      const name = this.#helper({ header });
      return prefixes.map((prefix) => `startsWith(${name} | lower, '${prefix}')`);
    });
    this.#require(tests.join(" or "));
  }

  /** Adds a test under `key`. Returns false if that key already has a test. */
  #put(section: "headers" | "json", key: string, test: unknown): boolean {
    const tests = mapOf(this.expect[section]);
    if (Object.hasOwn(tests, key)) return false;
    this.expect[section] = { ...tests, [key]: test };
    return true;
  }

  #require(condition: string): void {
    this.expect["that"] = [...new Set([...listOf(this.expect["that"]), condition])];
  }

  #helper(source: Values, ifAbsent: Values = { default: "" }): string {
    const name = this.#scope.fresh(String(source["header"] ?? source["from"] ?? source["json"] ?? "found"));
    this.capture[name] = { ...source, ...ifAbsent };
    return name;
  }
}
