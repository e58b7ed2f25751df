// Tests that agents with a stock JMeter run a plan with the plug-ins, the libraries, the class path and the time zone of the user.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { findJava } from "../../../node/tools/jmeter/runtime/find-jmeter.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { JMETER } from "../../support/jmeter.ts";
import { group, http, jmx } from "../../support/jmx.ts";
import { Runs } from "./generated/runs.ts";

const SOURCES = {
  "lib/signer-1.0.jar": [
    "shop/Signer",
    `package shop; public class Signer {
      public static String sign() {
        System.getenv("CI_OF_TEST");
        return Signer.class.getResource("/keys/shop") == null ? "unsigned" : "signed"; } }`,
  ],
  "lib/ext/badge.jar": [
    "shop/functions/Badge",
    `package shop.functions; import java.util.*; import org.apache.jmeter.samplers.*;
    public class Badge extends org.apache.jmeter.functions.AbstractFunction {
      public String execute(SampleResult result, Sampler sampler) { return "gold-" + shop.Signer.sign(); }
      public void setParameters(Collection<org.apache.jmeter.engine.util.CompoundVariable> given) {}
      public String getReferenceKey() { return "__badge"; }
      public List<String> getArgumentDesc() { return List.of(); } }`,
  ],
  // The Parallel Controller replaces the cookie managers in this way.
  "lib/ext/mover.jar": [
    "shop/Mover",
    `package shop; import org.apache.jmeter.testelement.*; import org.apache.jorphan.collections.*;
    import static org.apache.commons.lang3.reflect.FieldUtils.*;
    public class Mover extends org.apache.jmeter.config.ConfigTestElement implements TestStateListener {
      static HashTree moved(HashTree tree) {
        HashTree copy = new ListedHashTree();
        for (Object node : tree.list()) {
          TestElement element = (TestElement) node;
          String path = element.getPropertyAsString("HTTPSampler.path");
          if (path.equals("/old")) (element = (TestElement) element.clone()).setProperty("HTTPSampler.path", "/new");
          copy.add(element, moved(tree.getTree(node)));
        }
        return copy; }
      public void testStarted() {
        try {
          Object engine = readStaticField(org.apache.jmeter.engine.StandardJMeterEngine.class, "engine", true);
          writeField(engine, "test", moved((HashTree) readField(engine, "test", true)), true);
        } catch (Exception ignored) {} }
      public void testStarted(String host) {}
      public void testEnded() {}
      public void testEnded(String host) {} }`,
  ],
};
const MOVER = '<shop.Mover guiclass="SimpleConfigGui" testclass="shop.Mover" testname="mover"/><hashTree/>';

const get = (path) => http("http://127.0.0.1:1", path, { port: "${__P(port)}" });
const planOf = (path, ...more) => ({
  "plan.jmx": jmx(group({ threads: 6, loops: 1 }, get(path), ...more)),
});

describe("a JMeter with a plug-in and a library", { skip: JMETER.skip }, () => {
  const folder = temporaryFolder();
  const home = join(folder, "jmeter");
  const runs = new Runs();
  before(() => {
    cpSync(JMETER.home, home, { recursive: true });
    const java = (...args) =>
      execFileSync(findJava(process.env), ["-XX:TieredStopAtLevel=1", ...args], { cwd: folder });
    for (const [name, text] of Object.values(SOURCES)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, `${name}.java`), text);
    }
    const classPath = globSync("jmeter/lib/**/*.jar", { cwd: folder }).join(":");
    const files = Object.values(SOURCES).map(([name]) => `${name}.java`);
    java("com.sun.tools.javac.Main", "-proc:none", "-cp", classPath, ...files);
    for (const [jar, [name]] of Object.entries(SOURCES))
      java("sun.tools.jar.Main", "cf", join(home, jar), `${name}.class`);
  });
  after(async () => {
    await runs.close();
    rmSync(folder, { recursive: true });
  });

  it("sends the same from stock agents, in the user's time zone, and a library's variable is only a warning", async () => {
    const plan = planOf("/${__badge()}/${__dateTimeConvert(0,,HH-mm,)}", get("/old"), MOVER);
    const resources = { "classes/keys/shop": "", "classes/old/broken.jar": "" };
    const args = ["-Jsearch_paths=nowhere", "-Juser.classpath=nowhere:@/classes"];
    const env = { home, TZ: "Asia/Kolkata", CI_OF_TEST: "true" };
    const { code, output, requests } = await runs.run("swarm", { ...plan, ...resources }, args, env);
    assert.deepEqual(
      [code, requests.toSorted()],
      [0, ["/gold-signed/05-30", "/new"].flatMap((path) => Array(6).fill(path))],
      output,
    );
    assert.match(output, /CI_OF_TEST/);
    assert.match(output.replace(/\s+/g, " "), /stay behind: \S*classes\/old\/broken\.jar/);
  });

  it("a function that the user's JMeter does not know either is sent as text, with a warning", async () => {
    const { code, output, requests } = await runs.run("swarm", planOf("/${__urlencode(${__nobody(1)})}"));
    assert.deepEqual([code, requests], [0, Array(6).fill("/%24%7B__nobody%281%29%7D")], output);
    assert.match(output, /calls __nobody/);
  });
});
