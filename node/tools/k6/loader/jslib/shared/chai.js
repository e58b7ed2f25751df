// Loads Chai once for all VUs of a thread, and reports each assertion to the VU that made it.

import * as chai from "chai";

const { Assertion, AssertionError, config, util } = chai;

Object.assign(config, {
  truncateVariableThreshold: 100,
  truncateMsgThreshold: 300,
  aggregateChecks: true,
  logFailures: false,
  exitOnError: false,
});

/** Reports to the VU that used an assertion last. Assertions that Chai creates internally use it too. */
let reporter;

let depth = 0;

/** Restores `reporter` on each call, because another VU can run between `expect(a)` and `.equal(b)` if `b` blocks. */
function switching(method) {
  return function (...args) {
    reporter = util.flag(this, "reporter") ?? reporter;
    depth++;
    try {
      return method.apply(this, args);
    } finally {
      depth--;
    }
  };
}

for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(Assertion.prototype))) {
  if (typeof value === "function" && name !== "constructor") Assertion.prototype[name] = switching(value);
}
for (const chainable of Object.values(Assertion.prototype.__methods)) chainable.method = switching(chainable.method);
Assertion.addMethod = (name, method) => util.addMethod(Assertion.prototype, name, switching(method));

function shorten(text) {
  const limit = config.truncateVariableThreshold;
  return text.length > limit ? `${text.slice(0, limit)}...` : text;
}

const show = (value) => shorten(String(util.objDisplay(value)));

Assertion.prototype.assert = function (...args) {
  const [, positive, negative, expected] = args;
  const { negate, anonymize, message, object } = this.__flags;
  const wording = negate ? negative : positive;
  // Drop "but" so the check's name also fits a pass, and use the wording of Chai 4, as jslib does.
  const neutral = String((typeof wording === "function" ? wording() : wording) ?? "")
    .replace("but ", "")
    .replace("an iterable", "an array");
  const template = (anonymize ? anonymize(neutral) : neutral).replaceAll("#{exp}", () => show(expected));
  const fill = (subject, actual) => template.replaceAll("#{this}", subject).replaceAll("#{act}", actual);
  const actual = util.getActual(this, args);
  const inFull = () =>
    (message && !config.aggregateChecks ? `${message}: ` : "") +
    fill(
      () => show(object),
      () => show(actual),
    );
  const hasPassed = Boolean(util.test(this, args));
  const name = config.aggregateChecks ? shorten(fill(() => message || "${this}", "${actual}")) : inFull();
  reporter = util.flag(this, "reporter") ?? reporter;
  reporter.count(name, hasPassed);
  if (hasPassed) return;
  const text = shorten(inFull());
  if (config.logFailures) reporter.warn(text);
  if (config.exitOnError) reporter.abort(text);
  throw new AssertionError(text, { actual, expected, operator: util.getOperator(this, args) });
};

// Make one type assertion, as Chai 4 does. Later versions make three, which would count as extra checks.
for (const name of ["closeTo", "approximately"]) {
  Assertion.addMethod(name, function (expected, delta, message) {
    if (message) util.flag(this, "message", message);
    const actual = util.flag(this, "object");
    new Assertion(actual, util.flag(this, "message")).is.a("number");
    const claim = `to be close to ${expected} +/- ${delta}`;
    this.assert(Math.abs(actual - expected) <= delta, `expected #{this} ${claim}`, `expected #{this} not ${claim}`);
  });
}

Assertion.addMethod("anonymize", function (hide = (text) => text.replaceAll("#{this}", "<anonymized>")) {
  util.flag(this, "anonymize", hide);
});

Assertion.addMethod("validJsonBody", function () {
  let isValid = true;
  try {
    util.flag(this, "object").json();
  } catch {
    isValid = false;
  }
  chai.assert(isValid, "has valid json body");
});

/** Returns Chai for one VU. */
export function chaiFor(own) {
  // Claim `reporter` only in an outermost call. A plugin's shared method may call another VU's `expect`.
  const claim =
    (fn) =>
    (...args) => {
      if (depth === 0) reporter = own;
      return fn(...args);
    };
  const expect = claim((value, message) => {
    const assertion = chai.expect(value, message);
    util.flag(assertion, "reporter", reporter);
    return assertion;
  });
  expect.fail = chai.expect.fail;
  const assert = new Proxy(claim(chai.assert), {
    get: (_, name) => (typeof chai.assert[name] === "function" ? claim(chai.assert[name]) : undefined),
  });
  return { ...chai, expect, assert };
}
