// Implements a small shop with a page, a login, a search and an upload. It keeps no sessions, so it serves any number of users.

import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { JsonResponse } from "./movies.ts";

const COLOURS = ["red", "green", "blue"];
const THINGS = ["kettle", "lamp", "chair", "mug"];
const PRODUCTS = THINGS.flatMap((thing) => COLOURS.map((colour) => `${colour} ${thing}`)).map((name, i) => ({
  id: i + 1,
  name,
  price: 5 + 3 * i,
}));

const PAGE = `<!doctype html><html lang="en"><title>Shop</title><link rel="icon" href="data:,">
<h1>Shop</h1><form><label>Search <input name="q"></label> <button>Find</button></form><ul></ul>
<script>
  document.forms[0].onsubmit = async (event) => {
    event.preventDefault();
    const login = await fetch("login", { method: "POST", body: "user=guest&password=guest-password" });
    const headers = { authorization: "Bearer " + (await login.json()).token };
    const found = await fetch("products?" + new URLSearchParams(new FormData(event.target)), { headers });
    const itemOf = ({ name }) => Object.assign(document.createElement("li"), { textContent: name });
    document.querySelector("ul").replaceChildren(...(await found.json()).items.map(itemOf));
  };
</script>`;

const refused = (status: number, error: string): JsonResponse => ({ status, body: { error } });

/** The token only shows that a client has passed on what the login gave it. It protects nothing. */
function tokenOf(user: string): string {
  return `${Buffer.from(user).toString("base64url")}.${createHash("sha256").update(user).digest("hex").slice(0, 16)}`;
}

export class Shop {
  #counts = { logins: 0, searches: 0, views: 0, uploads: 0, uploadedBytes: 0 };

  stats(): Readonly<Record<string, number>> {
    return this.#counts;
  }

  reset(): void {
    this.#counts = { logins: 0, searches: 0, views: 0, uploads: 0, uploadedBytes: 0 };
  }

  /** Returns the response to a request under `/shop/`, or null if there is no such route. */
  async respond({ method, headers }: IncomingMessage, url: URL, body: Buffer): Promise<JsonResponse | null> {
    const route = `${method} ${url.pathname}`;
    if (route === "GET /shop/") return { status: 200, body: PAGE, isHtml: true };
    if (route === "POST /shop/login") return this.#login(new URLSearchParams(body.toString()));
    const token = /^Bearer (.+)$/.exec(headers.authorization ?? "")?.[1] ?? "";
    if (token !== tokenOf(Buffer.from(token.split(".")[0]!, "base64url").toString()))
      return refused(401, "send the token of POST /shop/login as a bearer token");
    if (route === "GET /shop/products") {
      this.#counts.searches++;
      const items = PRODUCTS.filter(({ name }) => name.includes(url.searchParams.get("q") ?? ""));
      return { status: 200, body: { items } };
    }
    const [, id, photos] = /^\/shop\/products\/(\d+)(\/photos)?$/.exec(url.pathname) ?? [];
    const product = PRODUCTS[Number(id) - 1];
    if (product === undefined || method !== (photos === undefined ? "GET" : "POST")) return null;
    if (photos !== undefined) return this.#upload(body, headers["content-type"] ?? "");
    this.#counts.views++;
    return { status: 200, body: product };
  }

  #login(form: URLSearchParams): JsonResponse {
    const user = form.get("user");
    if (!user || form.get("password") !== `${user}-password`)
      return refused(401, "the password of NAME is NAME-password");
    this.#counts.logins++;
    return { status: 200, body: { token: tokenOf(user) } };
  }

  async #upload(body: Buffer, type: string): Promise<JsonResponse> {
    const form = await new Response(body, { headers: { "content-type": type } }).formData().catch(() => null);
    const photo = form?.get("photo");
    if (!(photo instanceof File)) return refused(400, "the body must be multipart/form-data with a file called photo");
    this.#counts.uploads++;
    this.#counts.uploadedBytes += photo.size;
    return { status: 201, body: { name: photo.name, bytes: photo.size } };
  }
}
