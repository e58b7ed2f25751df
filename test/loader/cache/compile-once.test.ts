// Checks that a test is compiled once, and again after any change to what it was made from.
// Process: its own, because it sets the variable that names the cache.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { compileOnce } from "../../../node/loader/cache/compile-once.ts";
import { MAX_CACHE_BYTES, MAX_ENTRIES } from "../../../node/loader/cache/entries.ts";
import { compileProcessor } from "../../../node/tools/artillery/loader/processor/compile.ts";
import { compileScript } from "../../../node/tools/k6/loader/compile/compile.ts";
import { temporaryFolder } from "../../support/cli.ts";

const link = (target) => ({ target });

/** In `files`, null deletes a file, and `link` makes a symbolic link. */
function project(t, files = {}) {
  const home = fs.realpathSync(temporaryFolder());
  t.after(() => fs.rmSync(home, { recursive: true }));
  const cache = (process.env.LOADSWARM_COMPILED_TESTS = join(home, "cache"));
  const at = (path) => join(home, "project", path);
  const write = (changes) => {
    for (const [path, content] of Object.entries(changes)) {
      fs.mkdirSync(dirname(at(path)), { recursive: true });
      if (typeof content === "string") fs.writeFileSync(at(path), content);
      else fs.rmSync(at(path), { force: true });
      if (content?.target) fs.symlinkSync(at(content.target), at(path));
    }
  };
  write(files);
  const entries = () => fs.globSync(join(cache, "*"));
  const contents = () => entries().map((file) => fs.readFileSync(file, "latin1"));
  /** Each compilation writes its entry with a new nonce. */
  const counted = async (compile) => {
    const before = contents();
    const result = await compile();
    return { result, compilations: contents().filter((each) => !before.includes(each)).length };
  };
  return { cache, at, write, entries, contents, counted };
}

const TOOLS = {
  k6: async (at) => JSON.stringify((await compileScript(at("app/main.js"))).bundle),
  Artillery: async (at) => {
    const { code, map, packages } = await compileProcessor(at("app/main.js"), at("app"), false);
    return JSON.stringify({ code, map, packages });
  },
};

const [OLD, NEW] = ["old", "new"].map((age) => `module.exports = "${age} one";`);
const uses = (name) => ({ "app/main.js": `import value from "${name}"; export default () => value;` });
const tries = (name) => ({ "app/main.js": `try { exports.default = require(${name}); } catch {}` });
const manifest = (json) => ({ "node_modules/p/package.json": JSON.stringify(json) });
const TWO = { "node_modules/p/a.js": OLD, "node_modules/p/b.js": NEW };
const NEEDS_NODE = { ...uses("p"), "node_modules/p/index.js": 'require("node:net"); module.exports = require("q");' };
const paths = (...folders) => `{ // aliases\n"compilerOptions": { "paths": { "@/*": ${JSON.stringify(folders)}, } } }`;
const mapOf = (source) => JSON.stringify({ version: 3, sources: [source], names: [], mappings: "AAAA" });

/** Each row has the files at first, the change, and the tool if only one is affected. */
const CHANGES = {
  "a changed module": [{ ...uses("./a.js"), "app/a.js": OLD }, { "app/a.js": NEW }],
  "a file with an earlier extension": [{ ...uses("./a"), "app/a.json": '"old one"' }, { "app/a.js": NEW }],
  "a file in place of a folder": [{ ...uses("./a"), "app/a/index.js": OLD }, { "app/a.js": NEW }],
  "JavaScript in place of TypeScript": [{ ...uses("./a.js"), "app/a.ts": OLD }, { "app/a.js": NEW }],
  "a removed file": [{ ...uses("./a"), "app/a.js": OLD, "app/a/index.js": NEW }, { "app/a.js": null }],
  "a nearer package": [{ ...uses("p"), "node_modules/p/index.js": OLD }, { "app/node_modules/p/index.js": NEW }],
  "another main file": [{ ...uses("p"), ...TWO, ...manifest({ main: "a" }) }, manifest({ main: "b" })],
  "a main file that was missing": [
    { ...uses("p"), "node_modules/p/index.js": OLD, ...manifest({ main: "lib/a" }) },
    { "node_modules/p/lib/a.js": NEW },
  ],
  "an export that was missing": [
    { ...tries('"p/a"'), ...manifest({ exports: { "./*": { default: "./lib/*.js" } } }) },
    { "node_modules/p/lib/a.js": NEW },
  ],
  "a package that was missing": [tries('"p"'), { "node_modules/p/index.js": NEW }],
  "other imports in package.json": [
    { ...uses("#a"), "a.js": OLD, "b.js": NEW, "package.json": '{"imports":{"#a":"./a.js"}}' },
    { "package.json": '{"imports":{"#a":"./b.js"}}' },
  ],
  "a link to another package": [
    { ...uses("p"), "1/index.js": OLD, "2/index.js": NEW, "node_modules/p": link("1") },
    { "node_modules/p": link("2") },
  ],
  "a link to another folder on the way": [
    { ...uses("./x/y/a.js"), "1/y/a.js": OLD, "2/y/a.js": NEW, "app/x": link("1") },
    { "app/x": link("2") },
  ],
  "a further file that a pattern matches": [
    { ...tries('"./parts/" + name + ".js"'), "app/parts/a.js": OLD },
    { "app/parts/deep/b.js": NEW },
  ],
  "a dependency of a package that needs Node": [
    { ...NEEDS_NODE, "node_modules/q/index.js": OLD },
    { "node_modules/q/index.js": NEW },
  ],
  "an optional dependency of such a package": [NEEDS_NODE, { "node_modules/q/index.js": NEW }],
  "another source map": [
    { ...uses("./a.js"), "app/a.js": `${OLD}\n//# sourceMappingURL=a.map`, "app/a.map": mapOf("old.ts") },
    { "app/a.map": mapOf("new one.ts") },
  ],
  "a repaired module": [{ ...tries('"./a.js"'), "app/a.js": "not valid" }, { "app/a.js": NEW }, "k6"],
  "a new extension": [
    { ...uses("k6/x/a"), "a.js": NEW },
    { "package.json": '{"loadswarm":{"extensions":{"k6/x/a":"./a.js"}}}' },
    "k6",
  ],
  "a new tsconfig.json": [{ ...tries('"@/a"'), "2/a.js": NEW }, { "tsconfig.json": paths("./2/*") }, "Artillery"],
  "a changed base of a tsconfig.json": [
    { ...uses("@/a"), "1/a.js": OLD, "2/a.js": NEW, "tsconfig.json": '{"extends":"./b"}', "b.json": paths("./1/*") },
    { "b.json": paths("./2/*") },
    "Artillery",
  ],
  "a file at an earlier path of a tsconfig.json": [
    { ...uses("@/a"), "1/a.js": OLD, "tsconfig.json": paths("./2/*", "./1/*") },
    { "2/a.js": NEW },
    "Artillery",
  ],
};

for (const [tool, compile] of Object.entries(TOOLS))
  describe(`a compiled test of ${tool}`, () => {
    for (const [name, [files, change]] of Object.entries(CHANGES).filter(([, row]) => (row[2] ?? tool) === tool))
      it(`is kept until there is ${name}`, async (t) => {
        const { at, write, counted } = project(t, files);
        const first = await counted(() => compile(at));
        write({ "app/summary.json": "{}", "app/main.html": "" });
        assert.deepEqual(await counted(() => compile(at)), { result: first.result, compilations: 0 });
        write(change);
        const changed = await counted(() => compile(at));
        assert.deepEqual([first.compilations, changed.compilations], [1, 1]);
        assert.deepEqual([first.result.includes("new one"), changed.result.includes("new one")], [false, true]);
      });
  });

describe("a kept script", () => {
  it("is compiled again after a download has changed, and its entry shows neither code nor URL", async (t) => {
    const { at, counted, contents } = project(t, uses("https://me:password@example.com/a.js?key=token"));
    const asked = [];
    const compileWith = (text) => {
      const fetchUrl = async (url) => asked.push(url) && { text, url };
      return counted(() => compileScript(at("app/main.js"), { fetchUrl }));
    };
    const [first, again, changed] = [await compileWith(OLD), await compileWith(OLD), await compileWith(NEW)];
    assert.deepEqual([first.compilations, again.compilations, changed.compilations, asked.length], [1, 0, 1, 3]);
    assert.equal(await again.result.hashSources(), await first.result.hashSources());
    assert.match(changed.result.bundle.code, /new one/);
    assert.doesNotMatch(contents().join(), /password|token|new one|main\.js/);
  });

  it("depends on the text from stdin, and on the modules that the init code has required", async (t) => {
    const { at } = project(t, { "a.js": NEW });
    const codeOf = async (text, required) =>
      (await compileScript(at("-"), { text: Buffer.from(text), required })).bundle.code;
    assert.match(await codeOf(OLD, []), /old one/);
    assert.match(await codeOf(NEW, []), /new one/);
    assert.match(await codeOf(OLD, ["./a.js"]), /new one/);
  });

  it("gets the first file that a pattern matches", async (t) => {
    const { at, write } = project(t, tries('"./parts/" + name + ".js"'));
    await TOOLS.k6(at);
    write({ "app/parts/a.js": NEW });
    assert.match(await TOOLS.k6(at), /new one/);
  });

  it("still refuses an extension that it uses", async (t) => {
    const { at, counted } = project(t, uses("k6/x/ledger"));
    await compileScript(at("app/main.js"));
    const { result, compilations } = await counted(() => compileScript(at("app/main.js")));
    assert.equal(compilations, 0);
    assert.throws(() => result.checkExtensions(["default"]), { message: /^main\.js:1:\d+: "k6\/x\/ledger" is an ext/ });
  });
});

describe("the cache", () => {
  /** Returns a function that gives the number of the compilation whose result it got. */
  function numbered(work = () => {}) {
    let count = 0;
    const compile = async (builder) => {
      work(builder);
      return ++count;
    };
    return (settings = "a") => compileOnce({ settings, compile });
  }

  it("makes a damaged entry again", async (t) => {
    const { entries } = project(t);
    const compile = numbered();
    const flipped = (at) => (bytes) => bytes.with(at, bytes.at(at) ^ 1);
    const damages = [flipped(3), flipped(20), flipped(-18), (bytes) => bytes.subarray(0, -1), () => ""];
    await compile();
    for (const [i, damage] of damages.entries()) {
      fs.writeFileSync(entries()[0], damage(fs.readFileSync(entries()[0])));
      assert.deepEqual([await compile(), await compile()], [i + 2, i + 2]);
    }
  });

  it("keeps nothing if a file changes during the compilation", async (t) => {
    const { at, write, entries } = project(t, { "a.js": OLD });
    await numbered((builder) => {
      builder.willRead(at("a.js"));
      write({ "a.js": NEW });
    })();
    assert.deepEqual(entries(), []);
  });

  it("is private to the user", { skip: process.platform === "win32" }, async (t) => {
    const { cache, entries } = project(t);
    const compile = numbered();
    await compile();
    assert.deepEqual(
      [cache, ...entries()].map((path) => fs.statSync(path).mode & 0o777),
      [0o700, 0o600],
    );
    const uid = process.getuid();
    t.mock.method(process, "getuid", () => uid + 1);
    assert.equal(await compile(), 2);
  });

  it("is not needed", async (t) => {
    const { at, entries } = project(t, { file: "" });
    for (const folder of ["off", at("file/cache")]) {
      process.env.LOADSWARM_COMPILED_TESTS = folder;
      const compile = numbered();
      assert.deepEqual([await compile(), await compile(), entries()], [1, 2, []]);
    }
  });

  it("deletes the entries that were used longest ago, and no other file", async (t) => {
    const { cache, entries } = project(t);
    const compile = numbered();
    const add = (name, sizeBytes, second) => {
      fs.writeFileSync(join(cache, name), "");
      fs.truncateSync(join(cache, name), sizeBytes);
      fs.utimesSync(join(cache, name), second, second);
      return join(cache, name);
    };
    const nameOf = (i) => `${String(i).padStart(64, "0")}.compiled`;
    await compile();
    fs.utimesSync(entries()[0], 1, 1);
    const files = [add("notes.txt", 1, 1), ...[2, 3].map((i) => add(nameOf(i), MAX_CACHE_BYTES / 2, i))];
    assert.deepEqual([await compile(), await compile("b"), await compile()], [1, 2, 1]);
    assert.deepEqual(files.map(fs.existsSync), [true, false, true]);
    for (let i = 10; i < 10 + MAX_ENTRIES; i++) add(nameOf(i), 1, i);
    await compile("c");
    assert.equal(entries().length, MAX_ENTRIES + 1);
  });
});
