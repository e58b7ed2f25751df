// Reads the params that `ws.connect()` and `new WebSocket()` have in common.

import type { Cookies } from "../../../../protocols/contract/driver.ts";
import { USER_AGENT } from "../../../../protocols/http/user-agent.ts";
import { cookiesOf } from "../http/cookies.ts";
import { canonicalName, setHeader } from "../http/headers.ts";
import { bytesAsText } from "../http/url.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";

export interface SocketParams {
  readonly headers: readonly string[];
  readonly tags: TagSet;
  readonly cookies: Cookies;
  readonly compresses: boolean;
}

export function paramsOf(vu: Vu, params: unknown): SocketParams {
  const current = vu.tagsFor("using websockets");
  const { headers: own, tags, jar, compression } = (params ?? {}) as Record<string, unknown>;
  const headers = ["User-Agent", vu.script.options.userAgent ?? USER_AGENT];
  for (const [name, value] of Object.entries(own ?? {}))
    setHeader(headers, canonicalName(name), bytesAsText(String(value)));
  const algorithm = String(compression ?? "").trim();
  if (algorithm !== "" && algorithm !== "deflate")
    throw new Error(`unsupported compression algorithm '${algorithm}', supported algorithm is 'deflate'`);
  return { headers, tags: current.withAll(tags), cookies: cookiesOf(vu, jar), compresses: algorithm !== "" };
}
