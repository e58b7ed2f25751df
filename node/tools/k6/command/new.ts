// `loadswarm k6 new` writes a script to start from.

import { readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import type { PeerArguments } from "../../../cli/tool-command/flag-table.ts";
import { fileReason } from "../../../common/file-errors.ts";
import { printable } from "../../../common/printable.ts";
import { CommandLineError } from "./errors.ts";

/** The templates target localhost, because other hosts get no load until the user allows them. */
const HEAD = `import { check, sleep } from "k6";
import http from "k6/http";

const BASE_URL = __ENV.BASE_URL || "http://localhost:8080";
`;

const TEMPLATES: Readonly<Record<string, string>> = {
  minimal: `${HEAD}
export const options = { vus: 10, duration: "30s" };

export default function () {
  const response = http.get(BASE_URL);
  check(response, { "status is 200": (r) => r.status === 200 });
  sleep(1);
}
`,
  protocol: `${HEAD}
export const options = {
  stages: [
    { duration: "10s", target: 5 },
    { duration: "20s", target: 10 },
    { duration: "5s", target: 0 },
  ],
  thresholds: {
    http_req_failed: ["rate<0.01"],
    http_req_duration: ["p(95)<500"],
  },
};

export function setup() {
  const { status } = http.get(BASE_URL);
  if (status !== 200) throw new Error(\`\${BASE_URL} responded with status \${status}\`);
}

export default function () {
  const body = JSON.stringify({ item: 7, count: 1 });
  const response = http.post(\`\${BASE_URL}/orders\`, body, { headers: { "Content-Type": "application/json" } });
  check(response, { "order is accepted": (r) => r.status >= 200 && r.status < 300 });
  sleep(1);
}
`,
};

/** Returns the line to print. @throws CommandLineError */
export function newScript(file: string, given: PeerArguments["given"]): string {
  const template = given.get("template")?.at(-1) ?? "minimal";
  const text = Object.hasOwn(TEMPLATES, template) ? TEMPLATES[template]! : ownTemplate(template, file);
  try {
    writeFileSync(file, text, { flag: given.get("force")?.at(-1) === "true" ? "w" : "wx" });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST")
      throw new CommandLineError(`${file} already exists`, "Add --force to overwrite it.");
    throw new CommandLineError(`cannot write ${file}: ${fileReason(error, "write")}`, "", error);
  }
  return `${printable(`New script created: ${file} (${template} template).`)}\n`;
}

function ownTemplate(path: string, file: string): string {
  const hint = "Give minimal, protocol, or the path of a file such as ./template.js.";
  if (path === "browser") throw new CommandLineError("the template browser is not built in", hint);
  let text: string;
  try {
    text = readFileSync(path, "utf8").replace(/\{\{\s*\.ScriptName\s*\}\}/g, () => basename(file));
  } catch (error) {
    throw new CommandLineError(`the template ${path} cannot be read: ${fileReason(error, "read")}`, hint, error);
  }
  if (!text.includes("{{")) return text;
  throw new CommandLineError(
    `the template ${path} has an action of Go's templates`,
    "Only {{ .ScriptName }} is replaced.",
  );
}
