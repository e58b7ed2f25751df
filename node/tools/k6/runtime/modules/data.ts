// The module `k6/data`. A SharedArray's function runs when the script is published, and its rows are sent to the agents
// as a file. If the plan lacks that file, each thread runs the function with the same `Math.random` seed.

import { createCipheriv, hash } from "node:crypto";
import { andThen, isAsyncFunction } from "../contract.ts";
import type { Script } from "../vu/script.ts";
import type { Vu } from "../vu/vu.ts";
import { ROWS_KEY, readRows, writeRows } from "./data-rows.ts";
import { watchedRows } from "./watched-rows.ts";

/** `withSeed` encrypts these zeros to get random bytes. Each random number uses 6 bytes, so the size is a multiple of 6. */
const BLOCK = Buffer.alloc(6 * 1024);

export function dataModule(vu: Vu): object {
  function SharedArray(name: unknown, build: unknown): unknown {
    if (!vu.isInit) throw new Error("new SharedArray must be called in the init context");
    const key = String(name);
    if (key === "") throw new Error("empty name provided to SharedArray's constructor");
    if (isAsyncFunction(build))
      throw new Error("SharedArray constructor does not support async functions as second argument");
    if (typeof build !== "function")
      throw new Error("a function is expected as the second argument of SharedArray's constructor");
    return sharedArray(vu, key, () => {
      // Do not warn for VU 0, because its SharedArrays already got their warnings when the script was published.
      if (vu.id !== 0 && !vu.script.source.isInspected)
        vu.script.logOnce("warn", builtByThreadsText(key, "the publisher has not seen it"));
      return build();
    });
  }
  return { SharedArray };
}

export function builtByThreadsText(name: string, why: string): string {
  return (
    `each thread builds the SharedArray "${name}" itself, because ${why}; its rows will differ if they depend on the ` +
    "time, on the VU, on random bytes, or on a Math.random that is called outside its function"
  );
}

/** Returns the SharedArray with this name, building it if necessary. This call blocks if `build` blocks. */
export function sharedArray(vu: Vu, name: string, build: () => unknown): unknown {
  return andThen(rowsOf(vu.script, name, build), (rows) => watchedRows(vu, name, rows as readonly unknown[]));
}

function rowsOf(script: Script, name: string, build: () => unknown): unknown {
  const { sharedArrays, source } = script;
  const keep = (file: Uint8Array): unknown => sharedArrays.getOrInsertComputed(name, () => readRows(file));
  if (sharedArrays.has(name)) return sharedArrays.get(name);
  const sent = source.resources.files[ROWS_KEY + name];
  if (sent !== undefined) return keep(new Uint8Array(sent));
  return andThen(source.isInspected ? build() : withSeed(script, name, build), (rows) => {
    if (!Array.isArray(rows)) throw new Error("only arrays can be made into SharedArray");
    const file = writeRows(name, rows);
    source.onRows?.(name, file);
    return keep(file);
  });
}

/** Runs `build` with a seeded `Math.random`. The script's code is in the seed, so outsiders cannot guess the values. */
function withSeed({ source }: Script, name: string, build: () => unknown): unknown {
  const seed = hash("sha256", JSON.stringify([source.resources.publishedAtMs, name, source.bundle.code]), "buffer");
  const stream = createCipheriv("aes-256-ctr", seed, Buffer.alloc(16));
  const { random } = Math;
  let bytes = Buffer.alloc(0);
  let offset = 0;
  Math.random = () => {
    if (offset === bytes.length) {
      bytes = stream.update(BLOCK);
      offset = 0;
    }
    offset += 6;
    return bytes.readUIntBE(offset - 6, 6) / 2 ** 48;
  };
  try {
    return build();
  } finally {
    Math.random = random;
  }
}
