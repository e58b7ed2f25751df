// Tests what every HTTP client says about the site and about itself: the `host` header and the `user-agent`.
// Process: its own, because it replaces the trusted authorities.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { ownVersion } from "../../../node/common/version.ts";
import { CookieJar } from "../../../node/protocols/http/cookies.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { CLIENTS } from "./clients.ts";
import { clientOf, listen, requestTo } from "./h1/servers.ts";

const credentials = { key: KEY, cert: CERTIFICATE };
const hostOf = ({ headers }) => headers[":authority"] ?? headers.host;
const toLoopback = (_, done) => done(null, [{ address: "127.0.0.1", family: 4 }]);
const trusted = getCACertificates("default");
before(() => setDefaultCACertificates([...trusted, CERTIFICATE]));
after(() => setDefaultCACertificates(trusted));

for (const { name, http, plain, secure } of CLIENTS) {
  describe(`with ${name}`, () => {
    it("the host header selects SNI and the certificate's name, and names do not share connections", async () => {
      const seen = [];
      const server = secure(credentials, (request, response) => {
        seen.push([request.socket.servername, hostOf(request)]);
        response.end();
      });
      await using target = await listen(server, "https");
      using client = clientOf({ loopbackOnly: true }, toLoopback);
      const get = async (origin, ...headers) => (await client.settle(requestTo(origin, { http, headers }))).error;
      assert.equal(await get(target.origin, "Host", "localhost:8443"), null);
      assert.equal(await get(target.origin), null);
      assert.equal(await get(target.origin, "host", "localhost"), null);
      assert.equal(target.connections(), 2);
      assert.equal(await get(target.origin, "host", "shop.test"), "tls");
      assert.equal(await get(`https://balancer.test:${target.port}`, "host", "localhost"), null);
      assert.deepEqual(seen, [
        ["localhost", "localhost:8443"],
        [false, `127.0.0.1:${target.port}`],
        ["localhost", "localhost"],
        ["localhost", "localhost"],
      ]);
    });

    it("the allow-list judges the address that is dialled, not the host header", async () => {
      await using target = await listen(secure(credentials, assert.fail), "https");
      using client = clientOf({ allow: ["localhost"] }, toLoopback);
      for (const origin of [target.origin, `https://balancer.test:${target.port}`]) {
        const { error } = await client.settle(requestTo(origin, { http, headers: ["host", "localhost"] }));
        assert.equal(error, "blocked");
      }
      assert.equal(target.connections(), 0);
    });

    it("cookies belong to the host header's name, and a redirect to that name stays at the address", async () => {
      const seen = [];
      const listener = (request, response) => {
        seen.push(`${hostOf(request)}${request.url} ${request.headers.cookie} ${request.headers.authorization}`);
        const [path, location] = request.url.split("?");
        if (path === "/login") response.setHeader("set-cookie", "id=1; Domain=shop.test");
        response.writeHead(location === undefined ? 200 : 302, location === undefined ? {} : { location }).end();
      };
      await using target = await listen(plain(listener));
      await using other = await listen(plain(listener));
      using client = clientOf();
      const redirects = { max: 3, origins: new Set([target.origin, other.origin]) };
      const shared = { http: { ...http, redirects }, cookies: new CookieJar() };
      const get = async (host, path) => {
        const headers = ["host", host, "authorization", "a"];
        return (await client.settle(requestTo(target.origin, { ...shared, path, headers }))).error;
      };
      assert.equal(await get("shop.test", "/login?http://shop.test/home"), null);
      assert.equal(await get("blog.test", "/"), null);
      assert.equal(await get("shop.test", `/?http://shop.test:${other.port}/`), null);
      assert.equal(await get("shop.test", "/?http://blog.test/"), "blocked");
      assert.deepEqual(seen, [
        "shop.test/login?http://shop.test/home undefined a",
        "shop.test/home id=1 a",
        "blog.test/ undefined a",
        `shop.test/?http://shop.test:${other.port}/ id=1 a`,
        `shop.test:${other.port}/ id=1 undefined`,
        "shop.test/?http://blog.test/ id=1 a",
      ]);
    });

    it("a redirect loop and a redirect without a location fail", async () => {
      const seen = [];
      await using target = await listen(
        plain(({ url }, response) => {
          seen.push(url);
          response.writeHead(302, url === "/loop" ? { location: url } : {}).end();
        }),
      );
      using client = clientOf();
      const following = { ...http, redirects: { max: 2, origins: new Set([target.origin]) } };
      for (const path of ["/loop", "/nowhere"]) {
        const { error, status } = await client.settle(requestTo(target.origin, { path, http: following }));
        assert.deepEqual([error, status], ["protocol", 302]);
      }
      assert.deepEqual(seen, ["/loop", "/loop", "/loop", "/nowhere"]);
    });

    it("a request carries one user-agent, which is the step's own if it has one", async () => {
      const seen = [];
      await using target = await listen(
        plain(({ rawHeaders }, response) => {
          seen.push(rawHeaders.filter((_, i) => i % 2 === 1 && /^user-agent$/i.test(rawHeaders[i - 1])));
          response.end();
        }),
      );
      using client = clientOf();
      for (const headers of [[], ["User-Agent", "mine"]])
        await client.settle(requestTo(target.origin, { http, headers }));
      assert.deepEqual(seen, [[`loadswarm/${ownVersion()}`], ["mine"]]);
    });
  });
}
