// Bundles the console's script and style sheet when a browser first asks for them, and serves them from memory.

import { hash } from "node:crypto";
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import type { FastifyInstance } from "fastify";

const ENTRY = new URL("../../console/main.tsx", import.meta.url);
const TYPES = { ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8" };

interface Asset {
  readonly plain: Buffer;
  readonly compressed: Buffer;
  readonly etag: string;
}

let bundled: Promise<Map<string, Asset>> | null = null;

/** Returns the bundled files, keyed by extension. Bundling and compression run outside the main thread. */
export function assets(): Promise<Map<string, Asset>> {
  bundled ??= bundle().catch((error: unknown) => {
    bundled = null;
    throw error;
  });
  return bundled;
}

async function bundle(): Promise<Map<string, Asset>> {
  const { build } = await import("../../common/esbuild.ts");
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(ENTRY)],
    outdir: "console",
    bundle: true,
    write: false,
    minify: true,
    format: "esm",
    target: "es2023",
    logLevel: "silent",
    jsx: "automatic",
    jsxImportSource: "preact",
    // Ignore the console's tsconfig.json, because the file that it extends is not in an installed package.
    tsconfigRaw: {},
  });
  const entries = outputFiles.map(async ({ path, contents }) => {
    const plain = Buffer.from(contents);
    const asset = {
      plain,
      compressed: await promisify(gzip)(plain),
      etag: `W/"${hash("sha256", plain, "base64url")}"`,
    };
    return [extname(path), asset] as const;
  });
  return new Map(await Promise.all(entries));
}

/**
 * Registers the routes for the console's script and style sheet. Their paths contain no content hash, because behind a
 * load balancer the page and its script may come from agents of different releases.
 */
export function assetRoutes(server: FastifyInstance): void {
  for (const [extension, type] of Object.entries(TYPES))
    server.get(`/console/main${extension}`, { schema: { hide: true } }, async ({ headers }, reply) => {
      const { plain, compressed, etag } = (await assets()).get(extension)!;
      reply.type(type).headers({
        etag,
        "cache-control": "no-cache",
        vary: "accept-encoding",
        "x-content-type-options": "nosniff",
      });
      if (headers["if-none-match"] === etag) return reply.code(304).send();
      if (!/\bgzip\b/.test(String(headers["accept-encoding"]))) return reply.send(plain);
      return reply.header("content-encoding", "gzip").send(compressed);
    });
}
