// Tests what the loader finds in a plan without JMeter: its elements, its files and what its threads share.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { after, describe, it } from "node:test";
import { LoadswarmError } from "../../../../node/common/errors.ts";
import { codeOf } from "../../../../node/tools/jmeter/loader/code.ts";
import {
  classPathIn,
  filesInTexts,
  filesOfElements,
  resourcesIn,
} from "../../../../node/tools/jmeter/loader/data-files.ts";
import { readElements } from "../../../../node/tools/jmeter/loader/elements.ts";
import { readsOfListeners, remoteWritesOf, sharedStateOf } from "../../../../node/tools/jmeter/loader/shared-state.ts";
import { temporaryFolder } from "../../../support/cli.ts";
import { csv, element, group, http, jmx, script } from "../../../support/jmx.ts";

const cwd = temporaryFolder();
after(() => rmSync(cwd, { recursive: true }));

function write(name, content = "") {
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), content);
  return join(cwd, name);
}

const read = (text) => readElements(write("plans/plan.jmx", text), cwd, "");
const include = (path) => element("IncludeController", "part", { "IncludeController.includepath": path });
const codeIn = (each) => codeOf(each, "");
const disabled = (xml) => xml.replace(" testname", ' enabled="false" testname');

describe("the XML of a plan", () => {
  it("is refused with its line if it is broken, has entities or includes what it cannot", () => {
    const plan = jmx(group({}));
    assert.throws(() => read(plan.replace("</ThreadGroup>", "")), /plan\.jmx:\d+:1: this is not valid XML/);
    assert.throws(() => read(plan.replace("\n", '\n<!DOCTYPE a [<!ENTITY b "c">]>')), /:2:1: .*entities/);
    assert.throws(() => read("<html/>"), /not a JMeter plan/);
    assert.throws(() => read(Buffer.from(plan, "utf16le")), /not text in UTF-8/);
    assert.throws(() => read(jmx(include("none.jmx"))), /"part" includes none\.jmx, which is missing/);
    assert.throws(() => read(jmx(include("plan.jmx"))), /includes itself/);
  });

  it("may have a DOCTYPE in the body of a request", () => {
    const plan = jmx(script("BODY")).replace("BODY", "<![CDATA[<!DOCTYPE html>]]>");
    assert.equal(read(plan).elements.length, 2);
  });

  it("gives elements or a LoadswarmError wherever it is cut or a character is missing", () => {
    const plan = jmx(group({}, http("http://127.0.0.1:1", "/")));
    for (let at = 0; at < plan.length; at += 13)
      for (const text of [plan.slice(0, at), plan.slice(0, at) + plan.slice(at + 1)]) {
        try {
          assert.ok(read(text).files.size === 1);
        } catch (error) {
          assert.ok(error instanceof LoadswarmError, `${error} for ${text}`);
        }
      }
  });
});

it("what threads share is found in fragments and script files, but not in setUp or in disabled elements", () => {
  write("plans/part.jmx", jmx(disabled(element("TestFragmentController", "f", {}, element("SyncTimer", "wait")))));
  const { elements } = read(
    jmx(
      group({ kind: "SetupThreadGroup" }, script('props.put("token", "a")')),
      group({}, include("part.jmx"), script('if (props.get("a") == 1) {}'), element("JSR223Timer", "file")),
      disabled(group({}, element("CriticalSectionController", "lock"))),
    ),
  );
  const found = sharedStateOf(elements, { serial: false, groups: [] }, (each) =>
    codeOf(each, each.name === "file" ? 'props["n"] += 1' : ""),
  );
  assert.deepEqual(
    found.refused.map((sentence) => sentence.replace(/ \(.*\)/, "")),
    ['"wait" is a barrier', '"file" counts in a property'],
  );
});

it("values that are set are shared, and code that builds on the previous value is refused", () => {
  const judged = (code) => {
    const { elements } = read(jmx(group({}, script(code))));
    const { refused, usesValues } = sharedStateOf(elements, { serial: false, groups: [] }, codeIn);
    return refused[0]?.replace(/.*\) /, "") ?? (usesValues ? "shared" : "local");
  };
  const cases = {
    'vars.put("n", "" + (n + 1))': "local",
    'def url = props.get("base")\nurl += "/a"': "shared",
    "${__setProperty(token,${token})}": "shared",
    'if (props.get("token") == null) props.put("token", vars.get("token"))': "shared",
    "Map map = bsh.shared.map;\nmap.put(a, b);\nbsh.shared.map = map;": "shared",
    'def ids = [];\nids.add(1)\nprops.put("ids", ids)': "shared",
    'props.put("n", (props.get("n") as int) + 1)': "counts in a property",
    'int n = props.get("n");\nn++;\nprops.put("n", n);': "counts in a property",
    "${__setProperty(n,${__intSum(${__P(n)},1)})}": "counts in a property",
    'props.put("n", amount + props.get("n"))': "counts in a property",
    'n = props["n"]\nif (n == null) n = 0\nm = n * 2\nprops.n = m': "counts in a property",
    'props.put("n",\n  Integer.sum(props.get("n"), 2))': "counts in a property",
    'props.put("next", props.get("first") + 1)': "shared",
    't = props.get("t")\nif (!t) { t = logIn(); props.put("t", t) }': "shared",
    'def ids = props.get("ids")\nids << id': "changes a shared list",
    "bsh.shared.ids.add(id);": "changes a shared list",
    'synchronized (props) { props.put("a", "b") }': "takes a lock",
  };
  assert.deepEqual(Object.fromEntries(Object.keys(cases).map((code) => [code, judged(code)])), cases);
});

it("the body of a request is no script, and no file is judged by its name", () => {
  const body = element("HTTPSamplerProxy", "post", { body: '{"props":{"state":"synchronized (x)"}}' });
  const { elements } = read(jmx(group({}, body, script('new File("ids.csv") << id'), csv("ids.csv", "id"))));
  const { refused, usesValues } = sharedStateOf(elements, { serial: false, groups: [] }, codeIn);
  assert.deepEqual([refused, usesValues], [[], false]);
});

it("savers and scripts are found if their files would stay on the agents", () => {
  const saver = (name, prefix) => element("ResultSaver", name, { "FileSaver.filename": prefix });
  const savers = [saver("fixed", `${cwd}/a`), saver("outside", "${__P(b)}"), saver("inside", "${__P(c)}")];
  const code = script('new FileReader("../in.txt"); new FileWriter("own.txt"); new FileWriter("../out.txt")');
  const files = [
    { kind: "ResultSaver", element: "outside", value: "/elsewhere/b" },
    { kind: "ResultSaver", element: "inside", value: `${cwd}/c` },
  ];
  const found = remoteWritesOf(read(jmx(group({}, ...savers, code))).elements, codeIn, files, { plan: cwd, cwd });
  assert.deepEqual(
    found.map((sentence) => /writes to (.*),/.exec(sentence)[1]),
    [`${cwd}/a`, "/elsewhere/b", "../out.txt"],
  );
});

it("a script of the load is found if it writes to an absolute path, or adds a header to a new file", () => {
  const isRefused = (code, kind) =>
    remoteWritesOf(read(jmx(group({ kind }, script(code)))).elements, codeIn, [], { plan: cwd, cwd }).length > 0;
  const appended = (start) => `f = new File(name); ${start}; new FileWriter(f, true).write(row)`;
  const header = appended("if (!f.exists()) { f.createNewFile(); f << head }");
  const refused = [header, appended("isNew = f.length() == 0"), 'new FileWriter("/var/a")'];
  const harmless = ["if (!f.exists()) { f.createNewFile(); }", "if (!dir.exists()) dir.mkdirs()"].map(appended);
  assert.deepEqual(
    [...refused, ...harmless].filter((code) => isRefused(code)),
    refused,
  );
  assert.ok(!isRefused(header, "SetupThreadGroup"));
});

it("a tearDown group is found if it reads the file of a listener", () => {
  const countIn = (code) => {
    const listener = element("ResultCollector", "all", { filename: "out/all.jtl" });
    const { elements } = read(jmx(group({ kind: "PostThreadGroup" }, listener, script(code))));
    return readsOfListeners(elements, codeIn, [{ path: "out/all.jtl" }], [["log", "out/all.jtl"]]).length;
  };
  const codes = ['new File("out/all.jtl")', 'new File(props.get("log"))', 'log.info("small.jtl")'];
  assert.deepEqual(codes.map(countIn), [1, 1, 0]);
});

describe("the files of a plan", () => {
  const folders = { plan: join(cwd, "plans"), cwd };
  for (const name of ["plans/u1.csv", "plans/u2.csv", "a.groovy", "data/body.json", "key.pem", "other.txt"])
    write(name);
  const named = (kind, value, written = value) => ({ element: "it", kind, property: "filename", value, written });
  const names = (paths) => paths.map((path) => relative(cwd, path)).sort();

  it("are looked for where JMeter looks", () => {
    const files = [
      named("CSVDataSet", "u${__threadNum}.csv"),
      named("JSR223Sampler", "a.groovy"),
      named("CSVDataSet", "${all}"),
      named("HTTPSamplerProxy", "never-uploaded.txt"),
      named("CSVDataSet", "../data/none", "../data/${setLater}"),
    ];
    assert.deepEqual(names(filesOfElements(files, folders)), [
      "a.groovy",
      "data/body.json",
      "plans/u1.csv",
      "plans/u2.csv",
    ]);
    assert.throws(() => filesOfElements([named("CSVDataSet", "none.txt")], folders), {
      message: /"it" reads none\.txt, which is missing/,
      hint: `JMeter looks for it at ${cwd}/none.txt, and then at ${cwd}/plans/none.txt.`,
    });
  });

  it("are taken from the working folder first, if a data set reads them", () => {
    for (const name of ["both.csv", "plans/both.csv"]) write(name);
    const files = ["./other.txt", "both.csv", "u1.csv"].map((name) => named("CSVDataSet", name));
    assert.deepEqual(names(filesOfElements(files, folders)), ["both.csv", "other.txt", "plans/u1.csv"]);
  });

  it("include those that functions and scripts name, and no others", () => {
    const texts = ["${__FileToString(${folder}/body.json,,)}", 'new File("key.pem"); new File("${name}.txt")'];
    assert.deepEqual(names(filesInTexts(texts, { folder: "data" }, folders)), ["data/body.json", "key.pem"]);
  });
});

it("a folder of the class path has its own jars, and the classes and resources below it", () => {
  const names = ["cp/a.jar", "cp/old/b.jar", "cp/shop/A.class", "cp/shop.properties", "cp/.git/x", "only/c.jar"];
  const [a, b, ofClass, resource, , c] = names.map((name) => write(name));
  const found = (name, value) => classPathIn([], new Map([[name, value]]), cwd);
  const entries = ["cp", "only"].map((name) => join(cwd, name));
  assert.deepEqual(found("user.classpath", "cp:none:only"), { entries, jars: [a, c], unresolved: [], skipped: [b] });
  assert.deepEqual(found("search_paths", "only;cp/a.jar"), { entries: [], jars: [c, a], unresolved: [], skipped: [] });
  const ofPlan = {
    properties: [["TestPlan.user_define_classpath", "${__P(lib,none)}/a.jar,${__P(b,only)},${own}/d.jar"]],
  };
  assert.deepEqual(classPathIn([ofPlan], new Map([["lib", "cp"]]), cwd), {
    entries: [],
    jars: [a, c],
    unresolved: ["${own}/d.jar"],
    skipped: [],
  });
  assert.deepEqual([...resourcesIn(entries[0])].sort(), [resource, ofClass]);
  const [hidden, deep] = ["only/.env", "only/old/e.jar", "only/.gitignore"].map((name) => write(name));
  assert.deepEqual(found("user.classpath", "only").skipped, [hidden, deep]);
});
