// Writes random bodies of iterations that reach blocking calls in many nested ways. Every expression gives a number.

import type { Random } from "../../../../support/random.ts";

/** In each form, `E` is replaced by an expression, `F` by a function of one number, and `N` by a new number. */
const EXPRESSIONS = `
F(E)
F(E)
(E + E)
(E % 2 ? E : E)
(E % 2 && E)
(log(E), E)
F.call(null, E)
F.apply(null, [E])
Reflect.apply(F, null, [E])
F?.(E)
({ m: F }).m(E)
({ m: F })?.m?.(E)
(({ m: F }).none?.(E) ?? E)
({ get: F, map: F })[E % 2 ? "get" : "map"](E)
[F, F][E % 2](E)
new Map([[1, F]]).get(1)(E)
[E, E].map(F)[1]
[E, E].filter(F).length
[E, E].flatMap(F).length
[E, E].findIndex(F) * 0
+[E, E].some(F)
+[E, E].every(F)
[E, E].reduce((a, b) => a + F(b), E)
Array.from([E, E], F)[0]
Array.prototype.map.call([E], F)[0]
+"1".replace(/1/g, (d) => F(+d))
([E, E].forEach(F), N)
(new Set([E, E]).forEach(F), N)
(new Map([[1, E]]).forEach(F), N)
group("gN", () => E)
group("gN", F.bind(null, E))
+check(E, { aN: F, bN: (v) => E > v })
new (class { constructor(v) { this.v = F(v); } })(E).v
new (class extends (class { constructor(v) { this.v = F(v); } }) { constructor() { super(E); this.v += E; } })().v
new (function () { this.v = E; })().v
(() => { S return E; })()
(function () { try { S return E; } finally { S } })()
(() => { try { if (E % 2) throw new Error("x"); return E; } catch { return E; } })()
((parts, v) => F(v))\`a\${E}\`
+\`\${E}\``;

const FUNCTIONS = `
((v) => v + E)
((v) => { S return v; })
(function (v) { var v; return F(v); })
(function () { return F(arguments[0]); })
(function again(v, i, list, n = 1) { return n ? again(F(v), 0, 0, 0) : v; })
F.bind(null)
((g) => (v) => g(v))(F)
((...gs) => (v) => gs.reduce((a, g) => g(a), v))(F, F)
(E % 2 ? F : F)
(null ?? F)
({ m(v) { return F(v); } }).m
(({ a: [g] }) => g)({ a: [F] })
Object.values({ m: F })[0]
Object.assign({}, { m: F }).m
(class { static m(v) { return F(v); } }).m
new (class { m = (v) => this.#p(v); #p(v) { return F(v); } })().m
({ get m() { return (v) => F(v); } }).m`;

const STATEMENTS = `
log(E);
log(E);
{ const g = F; const h = g; log(h(E)); }
{ let g; g = F; log(g(E)); }
{ const { m = F } = {}; log(m(E)); }
{ function g(v) { S return F(v); } log(g(E)); }
{ const o = {}; o.m = F; log(o.m(E)); }
{ class A { m(v) { return F(v); } } class B extends A { m(v) { return super.m(v) + E; } } log(new B().m(E)); }
for (let i = 0; i < 2; i++) { S }
for (const g of [F, F]) log(g(E));
for (const [k, g] of new Map([[1, F]])) log(g(k));
if (E % 2) { S } else { S }
switch (E % 2) { case 0: S break; default: S }
try { S throw new Error("x"); } catch (e) { S } finally { S }`;

/** A script has at most one chain of promises, because the order of two is not kept to the single microtask. */
const CHAINS = `
(async () => { S log(await E); S await null; S })();
Promise.resolve(E).then(F).then(log).finally(() => { S });
new Promise((resolve) => resolve(E)).then(async (v) => { S return F(await v); }).then(log);
Promise.all([E, E].map(async (v) => { S await null; return F(v); })).then(log);
(async () => { S throw new Error("x"); })().catch(() => { S });`;

/** These forms run code in a place that cannot wait, so they may be refused or reported. */
const OBSTACLES = `
({ get v() { return E; } }).v
+{ valueOf: () => E }
[...(function* () { yield E; })()][0]
((v = E) => v)()
new (class { v = E; })().v
JSON.parse("1", (k, v) => F(v))`;

const LEAVES = {
  E: ["N", "N", "+http.get(N).body", "(sleep(0), N)"],
  F: ["visit", "log", "((v) => v)"],
  S: ["log(N);"],
};

const formsOf = (text) => text.trim().split("\n");
const FORMS = { E: formsOf(EXPRESSIONS), F: formsOf(FUNCTIONS), S: formsOf(STATEMENTS) };

export function generateBody(random: Random, mayHaveObstacles: boolean): string {
  let numbers = 0;
  const fill = (form, depth) =>
    form.replace(/\b[EFS]\b|(?<![A-Z])N\b/g, (kind) => {
      if (kind === "N") return ++numbers;
      if (depth === 0 || random.next() < 0.25) return fill(random.pick(LEAVES[kind]), 0);
      const isObstacle = mayHaveObstacles && kind === "E" && random.next() < 0.15;
      return fill(random.pick(isObstacle ? formsOf(OBSTACLES) : FORMS[kind]), depth - 1);
    });
  // Small bodies matter most, since in a large one some function always escapes and then every call is awaited.
  const depth = random.integer(2, 4);
  const statements = Array.from({ length: random.integer(1, 2) }, () => fill("S", depth));
  if (random.next() < 0.3) statements.unshift(fill(random.pick(formsOf(CHAINS)), depth - 1));
  return `${statements.join("\n")}\nfunction visit(v) { return +http.get(v).body; }`;
}
