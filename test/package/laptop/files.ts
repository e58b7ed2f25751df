// Holds the tests that a laptop runs, and the requests that each must send on every system.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const FILES = {
  "data/users.csv": "ann\r\nbob\r\nzoë\r\n",
  "data/note.txt": "a note",
  "data/more/word.txt": "a word",
  "lib/users.js": `
    import { SharedArray } from "k6/data";
    export const users = new SharedArray("users", () => open("../data/users.csv").trim().split("\\r\\n"));
    export const word = open(import.meta.resolve("../data/more/word.txt"));`,
  "script.js": `
    import exec from "k6/execution";
    import http from "k6/http";
    import { users, word } from "./lib/users.js";
    const note = open("./data/note.txt");
    export const options = { vus: 3, iterations: 3 };
    export default function () {
      http.post("TARGET/k6", [users[exec.scenario.iterationInTest], note, word].join());
    }`,
  "lib/processor.mjs": `
    import fs from "node:fs";
    import path from "node:path";
    import { fileURLToPath, pathToFileURL } from "node:url";
    const here = path.dirname(fileURLToPath(import.meta.url));
    const atStart = fs.readFileSync(path.join(here, "../data/note.txt"), "utf8");
    export async function read({ vars }) {
      const file = "data/more/word.txt";
      const names = [file, path.resolve(file), pathToFileURL(file), new URL("../" + file, import.meta.url)];
      const texts = names.map((name) => fs.readFileSync(name, "utf8"));
      vars.text = [atStart, path.basename(here), fs.readdirSync(here + "/../data/more"), ...new Set(texts)].join();
    }`,
  "test.yml": `
    config:
      target: TARGET
      phases: [{ duration: 3, arrivalCount: 3 }]
      processor: ./lib/processor.mjs
      payload: { path: data/users.csv, fields: [user], order: sequence }
    scenarios:
      - flow:
          - function: read
          - post: { url: /artillery, body: "{{ user }},{{ text }}" }
          - post: { url: /upload, formData: { file: { fromFile: ./data/note.txt } } }`,
};

const USERS = ["ann", "bob", "zoë"];
const UPLOAD = 'Content-Disposition: form-data; name="file"; filename="note.txt" Content-Type: text/plain a note';

export const K6_REQUESTS = USERS.map((user) => `POST /k6 ${user},a note,a word`);
export const ARTILLERY_REQUESTS = [
  ...USERS.map((user) => `POST /artillery ${user},a note,lib,word.txt,a word`),
  ...USERS.map(() => `POST /upload ${UPLOAD}`),
];

export function writeFiles(folder: string, target: string): void {
  for (const [name, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text.replace("TARGET", target).replace(/\r?\n/g, "\r\n"));
  }
}
