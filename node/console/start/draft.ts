// Keeps the plan or script that is being edited, and the files that go with it.

import { useState } from "preact/hooks";
import { readStored, useStored, writeStored } from "../base/browser.ts";

/** Larger files are not opened in the editor: they are data or libraries, and would make the editor slow. */
const MAX_EDITED_BYTES = 2 ** 20;

/** The agent needs only this many bytes from the start of a file to recognise a test for an unsupported tool. */
const HEAD_BYTES = 64 * 1024;

const TEST =
  /\bscenarios["']?\s*:|export\s+(default\s+(async\s+)?(function\s*\w*\s*)?\(|(const|let|var)\s+options)|^locust:|^(from|import) locust\b/m;

/**
 * Recognises a file that loadswarm cannot run, such as a Gatling test, by its name, a line break and its first bytes.
 * The console still sends such a file to the agent, whose error tells the user what to do with it.
 */
const OF_OTHER_TOOL =
  /^.*\.(har|scala|postman_collection\.json)\n|<\w+TestPlan\b|io\.gatling|@gatling\.io|"_postman_id"|\napiVersion:/i;

export const EXAMPLES = {
  "plan.yaml": `name: my-test
target: http://127.0.0.1:8080
scenarios:
  visitors:
    executor: constant-vus
    vus: 10
    duration: 1m
    flow:
      - post: /hit
        expect: { status: 200 }
      - think: 1s
thresholds:
  http_req_failed: ["rate<0.01"]
  http_req_duration: ["p(95)<500"]
`,
  "script.js": `import { check, sleep } from "k6";
import http from "k6/http";

export const options = { vus: 10, duration: "1m" };

export default function () {
  const response = http.post("http://127.0.0.1:8080/hit");
  check(response, { "status is 200": (r) => r.status === 200 });
  sleep(1);
}
`,
};

export interface Main {
  readonly name: string;
  readonly text: string;
}

export interface Draft {
  readonly main: Main;
  /** The other files, by their paths. */
  readonly files: ReadonlyMap<string, Blob>;
  setMain(main: Main): void;
  /** Replaces the text in the editor by a whole file. */
  open(main: Main): void;
  /** Adds files. If one of them looks like a test, it replaces the text in the editor. */
  add(files: readonly File[]): Promise<void>;
  /** Opens this file in the editor, and moves the file that was being edited to `files`. */
  edit(path: string): Promise<void>;
  remove(path: string): void;
}

/** This much of the files survives a reload. They may hold credentials, so they go only into the tab's small storage. */
const MAX_STORED_BYTES = 2 * 2 ** 20;

/** Keeps all added files in memory while another view is shown. */
let kept: ReadonlyMap<string, Blob> = new Map(
  readStored<[string, string][]>("files", []).map(([path, base64]) => [
    path,
    new Blob([Uint8Array.from(atob(base64), (character) => character.charCodeAt(0))]),
  ]),
);

async function store(files: ReadonlyMap<string, Blob>): Promise<void> {
  let sizeBytes = 0;
  const fitting = [...files]
    .sort(([, a], [, b]) => a.size - b.size)
    .filter(([, { size }]) => (sizeBytes += size) <= MAX_STORED_BYTES);
  const encoded = fitting.map(async ([path, file]) => {
    const bytes = new Uint8Array(await file.arrayBuffer());
    return [path, btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""))];
  });
  // A file cannot be read if it has changed on the disk since it was chosen.
  const entries = await Promise.all(encoded).catch(() => []);
  if (files === kept) writeStored("files", entries);
}

export const isEditable = (path: string, { size }: Blob): boolean =>
  /\.(ya?ml|json|[cm]?[jt]s|py)$/i.test(path) && size <= MAX_EDITED_BYTES;

/** Calls `onOtherTest` when a file of another name is opened. */
export function useDraft(onOtherTest: () => void): Draft {
  const [main, setMain] = useStored<Main>("draft", { name: "plan.yaml", text: EXAMPLES["plan.yaml"] });
  const [files, show] = useState(kept);
  const change = (added: Iterable<readonly [string, Blob]>, removed?: string): void => {
    show((kept = new Map([...kept, ...added].filter(([path]) => path !== removed))));
    void store(kept);
  };
  const open = (next: Main): void => {
    if (next.name !== main.name) onOtherTest();
    setMain(next);
  };
  return {
    main,
    files,
    setMain,
    open,
    remove: (path) => change([], path),
    async edit(name) {
      const text = await textOf(files.get(name)!);
      change([[main.name, new Blob([main.text])]], name);
      open({ name, text });
    },
    async add(chosen) {
      // If the user chose a folder, each file is named by its path within that folder.
      const all = chosen.map((file) => [file.webkitRelativePath.replace(/^[^/]*\//, "") || file.name, file] as const);
      const added = all.filter(([path]) => !/(^|\/)\.[^/]*\//.test(path));
      const test = await testAmong(added, main.name);
      change(added, test?.name);
      if (test !== null) open(test);
    },
  };
}

async function testAmong(files: readonly (readonly [string, Blob])[], current: string): Promise<Main | null> {
  const depth = (path: string) => (path === current ? 0 : path.split("/").length);
  const candidates = files.filter(([path, file]) => isEditable(path, file)).sort(([a], [b]) => depth(a) - depth(b));
  for (const [name, file] of candidates) {
    const text = await textOf(file);
    if (name === current || TEST.test(text)) return { name, text };
  }
  // Also open a test for an unsupported tool in the editor. Otherwise the editor would keep its example, and the agent
  // would validate that example instead of the user's file.
  for (const [name, file] of files) {
    const head = await textOf(file.slice(0, HEAD_BYTES));
    if (OF_OTHER_TOOL.test(`${name}\n${head}`))
      return { name, text: file.size > MAX_EDITED_BYTES ? head : await textOf(file) };
  }
  return null;
}

/** Decodes a file as UTF-8, UTF-16 or Windows-1252, as the command line does. */
async function textOf(file: Blob): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding =
    bytes[0] === 0xff || bytes[1] === 0 ? "utf-16le" : bytes[0] === 0xfe || bytes[0] === 0 ? "utf-16be" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder("windows-1252").decode(bytes);
  }
}
