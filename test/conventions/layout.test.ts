// Checks the layout of the tree: imports go downwards, and there is no import cycle.

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { describe, it } from "node:test";
import { TOOLS } from "../../node/tools/table.ts";
import { CODE_FILES, type Import, IMPORTS, read } from "./repository.ts";

/** Each of these files of `node/` starts a process or a thread that needs the tools. No other file imports their table. */
const TABLE_IMPORTERS = [
  "main.ts",
  "agent/plan-thread.ts",
  "cli/debug/sandbox-job.ts",
  "engine/threads/thread.mjs",
  "loader/upload/main.ts",
];

/**
 * The layers of each folder that has subfolders, from top to bottom. A file may import from its own entry and from
 * lower layers only. Entries in one string share a layer and may not import each other. "." stands for the files that
 * lie directly in the folder and are not named. The longest entry that matches a file counts, and `*` is any tool.
 */
const LAYERS: Record<string, string[]> = {
  node: [
    TABLE_IMPORTERS.join(" "),
    "tools/table.ts",
    "tools/*/row.ts",
    "tools/tool.ts",
    "tools/*/command",
    "cli package",
    "client",
    "api",
    "tools/*/loader tools/*/extensions",
    "agent loader",
    "console mesh",
    "summary wire",
    "tools/*/summary.ts",
    "tools/*/runtime",
    "core engine",
    "protocols",
    "bodies net",
    "timing",
    "budget outputs",
    "tools/flags.ts",
    "tools/*/flags.ts",
    "tools/*/plan loader/options/spec.ts",
    "plan metrics",
    "common",
  ],
  "node/agent": [".", "runs", "files history metrics observe runtime", "config", "known-swarm.ts run-view.ts log.ts"],
  "node/api": ["start.ts", "server.ts", "pages.ts", "console", ".", "access"],
  "node/cli": [
    "cli.ts",
    "tool-command",
    "commands",
    "breakpoint cluster",
    "capacity debug local source",
    "tools.ts",
    "hooks.ts capacity/cost.ts",
    "invocation.ts",
    "follow",
    "publish",
    "args output source/allowed-targets.ts",
    ".",
  ],
  "node/summary": ["rendering", "comparing", "read.ts", "upgrade.ts", "judging", "."],
  "node/client": ["kubernetes", "."],
  "node/loader": [
    "upload",
    "load.ts",
    "foreign.ts",
    "overridden.ts tools.ts",
    "convert source.ts",
    "mix.ts",
    "files overrides.ts packages threshold-flags.ts",
    "cache",
    "options",
    ".",
  ],
  "node/core": [
    "machine.ts",
    "control",
    "phases",
    "gossip handover restart results",
    "aggregation",
    "membership runs",
    "agreement",
    "view",
    ".",
  ],
  "node/core/agreement": ["agreement.ts", "lease", "consensus", "failure-detector"],
  "node/engine": [
    "engine.ts",
    "contention.ts memory-watch.ts sandbox",
    "browser",
    "child",
    "threads",
    "executors",
    "javascript",
    "session",
    "recording",
    "data",
    "mailbox programs",
    ".",
  ],
  "node/engine/browser": ["run-browser.ts", "host", "."],
  "node/tools/flow/runtime": [".", "checks", "values"],
  "node/protocols": [
    ".",
    "amqp kafka nats redis",
    "broker mqtt ws",
    "grpc socket sse",
    "row.ts",
    "http-options.ts",
    "http",
    "contract",
  ],
  "node/protocols/http": ["driver.ts", "h1 h2", "."],
  "node/tools/k6/runtime": [
    ".",
    "browser grpc modules ws",
    "http",
    "vu",
    "encoding.ts experimental html program",
    "crypto",
    "checkable.ts contract.ts",
  ],
  "node/engine/threads": [
    ".",
    "precompile",
    "run.ts standalone-context.ts tools.ts",
    "process-engine.ts",
    "listener.ts",
    "event-loop.ts resumption.ts runners.ts stop-order.ts thread-resources.ts",
    "log.ts",
    "messages.ts",
  ],
  "node/metrics": [
    "catalogue errors histograms samples",
    ".",
    "series",
    "packed-sketch.ts",
    "packed-buckets.ts sketch.ts",
  ],
  "node/plan": [
    "zones.ts",
    "audiences.ts sub-metrics.ts",
    "parse.ts runnable.ts secret-names.ts",
    "document normalise warnings",
    "credentials",
    "protocols",
    "number-batches.ts requests.ts",
    "schedule",
    "tools.ts",
    "files.ts format.ts schema steps.ts",
    "protobuf",
    "syntax",
    ".",
  ],
  "node/outputs": ["samples", "otlp remote-write"],
  "node/tools/artillery/loader": ["sources.ts", "read.ts", "processor", "."],
  "node/tools/flow/loader": [".", "url"],
  "node/tools/k6/loader": [".", "compile", "jslib options"],
  "node/tools/k6/extensions": [
    "sql.ts redis.ts sql-driver-mysql.ts sql-driver-postgres.ts tcp.ts mqtt.ts",
    "sql redis mqtt",
    "sockets",
    ".",
  ],
  "node/tools/k6/loader/jslib": [".", "shared"],
  "node/console": [".", "views", "run start", "base"],
  sim: [".", "histories model phases", "checks", "scenarios", "world", "network", "agent", "base"],
};

/** What the code outside `node/` may import from other parts of the repository. Tests may import anything. */
const MAY_IMPORT: Record<string, string[]> = {
  bench: [
    "test/core/results/query-network.ts",
    "test/core/support.ts",
    "node/wire/",
    "node/engine/",
    "node/protocols/",
    "node/net/",
    "node/timing/",
    "node/budget/",
    "node/tools/",
    "node/client/",
    "node/outputs/",
    "node/metrics/",
    "node/core/",
    "node/plan/",
    "node/common/",
    "node/main.ts",
    "node/package/launcher.mjs",
    "node/cli/",
    "node/loader/",
    "test/support/",
    "test/chaos/",
  ],
  dashboards: ["node/metrics/catalogue/", "node/metrics/series/vitals.ts", "node/plan/syntax/"],
  examples: [],
  k8s: [],
  sim: ["node/core/", "node/engine/", "node/timing/", "node/budget/", "node/plan/", "node/metrics/", "node/common/"],
};

/** The `target` and `sim` commands load code from outside `node/`. */
const LOADED_BY_COMMANDS = ["examples/target/", "sim/"];

/** These files of the simulator are programs of their own, so they need arguments, threads and files. */
const SIMULATOR_PROGRAMS = ["sim/soak.ts", "sim/resume-file.ts", "sim/histories/main.ts"];

/** Users start or import these files. The bundlers find the stubs, k6's jslib and its extensions by their paths. */
const ENTRY_POINTS = [
  ...TABLE_IMPORTERS.map((file) => `node/${file}`),
  "node/engine/sandbox/start-spares.ts",
  "node/package/stub.mjs",
  "node/package/recording-stub.mjs",
  ...["launcher.mjs", "library.mjs", "library.d.mts", "script.d.mts", "bundle.mjs", "in-bundle.mjs"].map(
    (file) => `node/package/${file}`,
  ),
];

const LOCAL_IMPORTS = IMPORTS.filter((each) => !each.isPackage && !each.from.startsWith("test/"));
const describeImport = ({ from, to }: Import) => `${from} -> ${to}`;

/** Returns the entry of `LAYERS[folder]` that a file belongs to, and the number of its layer (-1 if it has none). */
function placeOf(folder: string, file: string) {
  const path = file.slice(folder.length + 1).replace(/^tools\/\w+\//, "tools/*/");
  const layers = LAYERS[folder]!.map((layer) => layer.split(" "));
  const named = layers.flat().filter((entry) => `${path}/`.startsWith(`${entry}/`));
  const entry = named.sort((a, b) => b.length - a.length)[0] ?? (path.includes("/") ? path : ".");
  return { entry, layer: layers.findIndex((layer) => layer.includes(entry)) };
}

describe("imports", () => {
  for (const folder of Object.keys(LAYERS)) {
    it(`go downwards in ${folder}/`, () => {
      const isInside = (file: string) => file.startsWith(`${folder}/`);
      const unplaced = CODE_FILES.filter((file) => isInside(file) && placeOf(folder, file).layer < 0);
      assert.deepEqual(unplaced, [], "these files have no layer");
      const upwards = LOCAL_IMPORTS.filter(({ from, to, isSpawn }) => {
        // Any layer may start an entry point as a new process or thread.
        if (!isInside(from) || !isInside(to) || (isSpawn && ENTRY_POINTS.includes(to))) return false;
        const [importer, imported] = [placeOf(folder, from), placeOf(folder, to)];
        return importer.entry !== imported.entry && imported.layer <= importer.layer;
      });
      assert.deepEqual(upwards.map(describeImport), []);
    });
  }

  it("have an order in every folder of node/ and sim/ that has subfolders", () => {
    const parents = CODE_FILES.filter((file) => /^(node|sim)\/.*\//.test(file)).map((file) => dirname(dirname(file)));
    // The parts of the tools have their places among the layers of node/.
    const ordered = parents.filter((folder) => !/^node\/tools(\/\w+)?$/.test(folder));
    assert.deepEqual([...new Set(ordered)].sort(), Object.keys(LAYERS).sort());
  });

  it("cross top-level folders only where that is allowed", () => {
    const forbidden = LOCAL_IMPORTS.filter(({ from, to }) => {
      const top = from.split("/")[0]!;
      const allowed = from.startsWith("node/cli/commands/") ? LOADED_BY_COMMANDS : (MAY_IMPORT[top] ?? []);
      return ![`${top}/`, ...allowed].some((prefix) => to.startsWith(prefix));
    });
    assert.deepEqual(forbidden.map(describeImport), []);
  });

  it("bring no package and no built-in module into the core or the simulator", () => {
    const impure = IMPORTS.filter(
      ({ from, isPackage }) => isPackage && /^(node\/core|sim)\//.test(from) && !SIMULATOR_PROGRAMS.includes(from),
    );
    assert.deepEqual(impure.map(describeImport), []);
  });

  it("form no cycle, not even of types", () => {
    const edges = Map.groupBy(
      LOCAL_IMPORTS.filter((each) => !each.isSpawn),
      (each) => each.from,
    );
    const visited = new Set<string>();
    const cycles: string[] = [];
    const visit = (file: string, path: string[]) => {
      if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(" -> "));
      if (visited.has(file)) return;
      visited.add(file);
      for (const { to } of edges.get(file) ?? []) visit(to, [...path, file]);
    };
    for (const file of edges.keys()) visit(file, []);
    assert.deepEqual(cycles, []);
  });

  it("reach every module of node/", () => {
    const used = new Set([...ENTRY_POINTS, ...LOCAL_IMPORTS.map((each) => each.to)]);
    assert.deepEqual(
      CODE_FILES.filter((file) => /^node\/(?!tools\/k6\/(?:loader\/jslib|extensions)\/)/.test(file) && !used.has(file)),
      [],
    );
  });
});

describe("a tool", () => {
  const toolOf = (file: string) => /^node\/tools\/(\w+)\//.exec(file)?.[1];

  it("is imported only by the table and by its own folder", () => {
    const outside = LOCAL_IMPORTS.filter(({ from, to }) => {
      if (!from.startsWith("node/") || /^node\/tools\/(table|flags)\.ts$/.test(from)) return false;
      return toolOf(to) !== undefined && toolOf(to) !== toolOf(from);
    });
    assert.deepEqual(outside.map(describeImport), []);
  });

  it("has a row whose parts are type-checked", () => {
    const unchecked = CODE_FILES.filter((file) => /^node\/tools\/\w+\/row\.ts$/.test(file)).flatMap(
      (file) => read(file).match(/\brequire\(("[^"]+")\)(?!\s+as typeof import\(\1\))/g) ?? [],
    );
    assert.deepEqual(unchecked, []);
  });

  const names = TOOLS.map(({ kind }) => kind).join("|");
  const IN_STRINGS = new RegExp(`(kind [!=]==|case) "(${names})"|["'](locust|artillery)["']( in |\\])`, "g");
  /** Matches the reading of a field, by a dot or by destructuring. A command's `values` are its flags. */
  const readingOf = (fields: string) =>
    new RegExp(`\\.(${fields})\\b|[{,]\\s*(${fields})\\b(?!\\?)[^{}();]*\\}\\s*(=(?! values)|:|\\) =>)`, "g");
  /** These files answer questions from the field `script` of a plan, its document or a summary. */
  const READ_SCRIPT = [
    "node/plan/script-settings.ts",
    "node/plan/phase-limits.ts",
    "node/plan/normalise/settings.ts",
    "node/summary/k6-conventions.ts",
  ];

  function questionsIn(text: string, file = "") {
    const lines = text.replace(/^\s*(\/\/|\/?\*).*/gm, "");
    const code = lines.replace(/"(\\.|[^"\\\n])*"/g, '""');
    const fields = READ_SCRIPT.includes(file) ? "locust|artillery" : "locust|artillery|script";
    return [...(lines.match(IN_STRINGS) ?? []), ...(code.match(readingOf(fields)) ?? [])];
  }

  it("is not named in a condition outside node/tools", () => {
    const found = CODE_FILES.filter((file) => /^node\/(?!tools\/)/.test(file)).flatMap((file) =>
      questionsIn(read(file), file).map((question) => `${file}: ${question}`),
    );
    assert.deepEqual(found, []);
  });

  it("is found in a condition of any form", () => {
    const conditions = [
      'if (plan.kind === "k6") return;',
      'if ("locust" in plan) return;',
      "return plan.locust?.master;",
      "isUsedBy: ({ locust }) => locust?.master !== undefined,",
      "const { name, artillery: totals } = summary;",
      "function metricsOf({ thresholds, script }: Plan) {",
      "const {\n  script,\n  observe,\n} = plan;",
      "const text = `${plan.script ? 1 : 2}`;",
    ];
    assert.deepEqual(
      conditions.filter((line) => questionsIn(line).length === 0),
      [],
    );
  });
});

describe("the tree", () => {
  it("begins every source file with a comment that says what it is for", () => {
    const bare = CODE_FILES.filter((file) => !file.startsWith("test/") && !/^(#!.*\n)?\/\//.test(read(file)));
    assert.deepEqual(bare, []);
  });
});
