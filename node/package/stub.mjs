// The bundler copies this file to the name of each bundle. It runs the bundle's code, from the code cache if there is
// one that fits (see code-cache.mjs). It imports nothing, because each import would delay every process and thread.
// @ts-check

const { readFileSync } = process.getBuiltinModule("node:fs");
const { Script } = process.getBuiltinModule("node:vm");
const { crc32 } = process.getBuiltinModule("node:zlib");

/** The bundler writes the checksum of the bundle's code here, so that the cache of other code is refused. */
const CODE_CHECKSUM = 0;

const codeUrl = import.meta.url.replace(/mjs$/, "code.mjs");

/** Returns undefined if the cache is missing or damaged, or if this V8 or its present flags did not make it. */
function cachedCode() {
  try {
    const file = readFileSync(new URL(import.meta.url.replace(/mjs$/, "cache")));
    // V8 does not check a cache for damage, and could crash on it.
    if (file.readUInt32BE() !== crc32(file.subarray(4), CODE_CHECKSUM)) return undefined;
    // Try the cache of an empty script first, because V8 compiles the whole bundle when it rejects a cache.
    const end = 8 + file.readUInt32BE(4);
    return new Script("", { cachedData: file.subarray(8, end) }).cachedDataRejected ? undefined : file.subarray(end);
  } catch {
    return undefined;
  }
}

async function load() {
  const cachedData = cachedCode();
  // Node's compile cache then holds at least the bundle's top level.
  if (cachedData === undefined) return (await import(codeUrl)).default;
  const code = readFileSync(new URL(codeUrl)).toString("latin1", "export default ".length);
  return new Script(code, { filename: codeUrl, cachedData }).runInThisContext();
}

export const { job } = await (await load())(codeUrl, import.meta.filename, (/** @type {string} */ url) => import(url));
