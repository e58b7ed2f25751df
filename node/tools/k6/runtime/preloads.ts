// Lists the code that a k6 script can reach without importing it. Its imports are loaded by its init code.

import { createRequire } from "node:module";
import type { Preloads } from "../../../engine/javascript/preloads.ts";

const require = createRequire(import.meta.url);

const PAGE = `<!doctype html><title>a</title><form id="a"><input name="b" value="c"><a class="d" href="/e">&amp;</a></form>`;

export const PRELOADS: Preloads = [
  // This leaves out "text/html" and "index.html", which many scripts have that parse no page.
  [/\.html\s*[(?]|["'`{,]\s*html\s*["'`,}:]|k6\/html|submitForm|clickLink/, usePage],
  [/ntlm/, () => require("./http/ntlm.ts")],
  [/md4|ntlm/, () => (require("./crypto/md4.ts") as typeof import("./crypto/md4.ts")).md4(Buffer.alloc(0))],
  [/\.stream\s*\(/, () => require("./experimental/streams.ts")],
  [/k6\/(?:ws|(?:experimental\/)?websockets)\b/, loadWebSockets],
  [/\bsubtle\b/, useWebCrypto],
];

/** V8 compiles a function at its first call, which takes as long as loading the parser. */
function usePage(): void {
  const { parseHTML } = require("./html/selection.ts") as typeof import("./html/selection.ts");
  parseHTML(PAGE).find("input[name=b]").attr("value");
  const form = parseHTML(PAGE).find("#a");
  form.find("a.d").text();
  form.serializeObject();
}

function loadWebSockets(): void {
  require("../../../protocols/ws/row.ts");
  require("../../../protocols/ws/driver.ts");
}

/** Node loads most of Web Crypto at its first call. */
function useWebCrypto(): void {
  const { subtle } = process.getBuiltinModule("node:crypto");
  void subtle.importKey("raw", new Uint8Array(32), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
}
