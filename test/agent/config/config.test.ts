// Tests that an unsafe or invalid agent configuration is rejected with a hint on how to fix it.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { Agent } from "../../../node/agent/agent.ts";
import { type AgentConfig, checkConfig } from "../../../node/agent/config/config.ts";
import { isLoopback } from "../../../node/agent/config/loopback.ts";
import { createLog } from "../../../node/agent/log.ts";
import { LoadswarmError } from "../../../node/common/errors.ts";
import "../../../node/tools/table.ts";
import { configOf } from "../support.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-config-"));
after(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, content: string): string {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
}

const HEX = "0123456789abcdef".repeat(4);
const KEY = file("swarm.key", `/key/swarm/psk/1.0.0/\n/base16/\n${HEX}\n`);
const GARBAGE: Readonly<Record<string, string>> = {
  empty: "",
  "with arbitrary text": "secret",
  "without its header": HEX,
  "with half the digits": `/key/swarm/psk/1.0.0/\n/base16/\n${HEX.slice(32)}\n`,
  "with a non-hex digit": `/key/swarm/psk/1.0.0/\n/base16/\n${HEX.slice(1)}g\n`,
  "on one line": `/key/swarm/psk/1.0.0/ /base16/ ${HEX}`,
  "of another version": `/key/swarm/psk/2.0.0/\n/base16/\n${HEX}\n`,
};

describe("the configuration check rejects", () => {
  const open = { listen: "0.0.0.0:7700" };
  const cases: readonly [string, Partial<AgentConfig>, string, RegExp, RegExp][] = [
    [
      "listening beyond loopback without a key",
      open,
      "KEY_MISSING",
      /loopback only, not on 0\.0\.0\.0/,
      /keygen --out swarm\.key.*--swarm-key/,
    ],
    ["listening beyond loopback on IPv6 without a key", { listen: "[::]:7700" }, "KEY_MISSING", /not on ::/, /keygen/],
    ["listening on a name without a key", { listen: "127.0.0.1.evil.example:1" }, "KEY_MISSING", /evil/, /keygen/],
    [
      "a key file that does not exist",
      { swarmKeyFile: join(folder, "none") },
      "KEY_MISSING",
      /no swarm key at .*none/,
      /keygen/,
    ],
    ["a key file that is a folder", { swarmKeyFile: folder }, "CONFIG_INVALID", /cannot be read/, /read/],
    [
      "an API beyond loopback",
      { api: "0.0.0.0:7600" },
      "CONFIG_INVALID",
      /loopback only, not on 0\.0\.0\.0/,
      /port-forward/,
    ],
    [
      "an API beyond loopback, even with a key",
      { api: "10.0.0.1:7600", swarmKeyFile: KEY },
      "CONFIG_INVALID",
      /10\.0\.0\.1/,
      /127\.0\.0\.1/,
    ],
    [
      "a listen address without a port",
      { listen: "127.0.0.1" },
      "CONFIG_INVALID",
      /^--listen: "127\.0\.0\.1"/,
      /--listen/,
    ],
    ["an API address without a host", { api: ":7600" }, "CONFIG_INVALID", /^--api:/, /--api/],
    ["a health address without a port", { health: "0.0.0.0" }, "CONFIG_INVALID", /^--health: "0\.0\.0\.0"/, /--health/],
    [
      "a join address with an invalid port",
      { join: ["a:1", "b:70000"] },
      "CONFIG_INVALID",
      /^--join: "b:70000"/,
      /--join/,
    ],
    [
      "a DNS name to join without a port",
      { joinDns: ["swarm"] },
      "CONFIG_INVALID",
      /^--join-dns: "swarm"/,
      /--join-dns/,
    ],
    ["a name that is too long for peers", { name: "n".repeat(101) }, "CONFIG_INVALID", /^--name has 101/, /to 100/],
    ["a zone that is too long for peers", { zone: "z".repeat(101) }, "CONFIG_INVALID", /^--zone has 101/, /to 100/],
    [
      "a target for /tests without http://",
      { targetUrl: "localhost:8080" },
      "CONFIG_INVALID",
      /"localhost:8080" is not an HTTP URL/,
      /http:\/\/host/,
    ],
    [
      "a target for /tests that is not a URL",
      { targetUrl: "shop" },
      "CONFIG_INVALID",
      /"shop" is not an HTTP URL/,
      /http:\/\/host/,
    ],
    ["zero workers", { workers: 0 }, "CONFIG_INVALID", /--workers 0 /, /1 to 1024/],
    ["a fractional number of workers", { workers: 1.5 }, "CONFIG_INVALID", /--workers 1\.5 /, /1 to 1024/],
    ["too many workers", { workers: 1025 }, "CONFIG_INVALID", /--workers 1025 /, /1 to 1024/],
    ["a worker count that is not a number", { workers: NaN }, "CONFIG_INVALID", /--workers NaN /, /1 to 1024/],
    [
      "listening beyond loopback without a list of allowed targets",
      { ...open, swarmKeyFile: KEY },
      "CONFIG_INVALID",
      /which targets/,
      /--allow-target/,
    ],
    ...Object.entries(GARBAGE)
      .map(
        ([what, content]) =>
          [
            `a key file ${what}`,
            { swarmKeyFile: file(what, content) },
            "CONFIG_INVALID",
            /is not a swarm key/,
            /keygen/,
          ] as const,
      )
      .map((row) => [...row] as [string, Partial<AgentConfig>, string, RegExp, RegExp]),
  ];
  for (const [name, more, code, message, hint] of cases) {
    it(name, () => {
      assert.throws(
        () => checkConfig(configOf(more)),
        (error) => {
          assert.ok(error instanceof LoadswarmError);
          assert.equal(error.code, code);
          assert.match(error.message, message);
          assert.match(error.hint, hint);
          return true;
        },
      );
    });
  }

  it("an unknown log level, before anything is started", async () => {
    const error = { code: "CONFIG_INVALID", message: /unknown log level "loud"/, hint: /trace, debug, info/ };
    assert.throws(() => createLog("loud", "a"), error);
    await assert.rejects(Agent.start(checkConfig(configOf({ logLevel: "loud" })), ""), error);
  });
});

describe("allowed targets", () => {
  for (const entry of ["", "10.0.0.0/33", "http://x", "*.example.com", "shop.example.com:443", "10.0.0.256", "a\nb"]) {
    it(`an agent rejects the allow-list entry ${JSON.stringify(entry)} and shows valid examples`, () => {
      assert.throws(
        () => checkConfig(configOf({ allowTargets: ["10.0.0.1", entry] })),
        (error) =>
          error instanceof LoadswarmError &&
          error.code === "CONFIG_INVALID" &&
          error.message.startsWith(`--allow-target ${JSON.stringify(entry)} `) &&
          /10\.20\.0\.0\/16,shop\.example\.com/.test(error.hint),
      );
    });
  }

  it("addresses, CIDR blocks and host names become the guard's policy", () => {
    const allow = ["192.0.2.7", "10.20.0.0/16", "2001:db8::/32", "shop.example.com"];
    assert.deepEqual(checkConfig(configOf({ allowTargets: allow })).guard, { allow });
  });
});

describe("the configuration check accepts", () => {
  it("a solo agent with all defaults", () => {
    const checked = checkConfig(configOf({ api: null, workers: null, name: "" }));
    assert.ok(checked.workers >= 1);
    assert.equal(checked.name, `${hostname()}-${process.pid}`);
    assert.deepEqual([checked.listen, checked.api, checked.swarmKey], [null, null, null]);
  });

  it("a health address on all interfaces, because it is read-only", () => {
    assert.deepEqual(checkConfig(configOf({ health: "0.0.0.0:7481" })).health, { host: "0.0.0.0", port: 7481 });
  });

  it("an agent on loopback, and limits it to loopback targets", () => {
    for (const listen of [null, "127.0.0.1:0", "[::1]:0", "localhost:7700"]) {
      assert.deepEqual(checkConfig(configOf({ listen })).guard, { loopbackOnly: true });
    }
  });

  it("listening beyond loopback with a key and a list of targets", () => {
    const checked = checkConfig(configOf({ listen: "0.0.0.0:7700", swarmKeyFile: KEY, allowTargets: ["10.0.0.0/8"] }));
    assert.deepEqual(checked.guard, { allow: ["10.0.0.0/8"] });
    assert.deepEqual(checked.listen, { host: "0.0.0.0", port: 7700 });
    assert.equal(new TextDecoder().decode(checked.swarmKey!), `/key/swarm/psk/1.0.0/\n/base16/\n${HEX}`);
  });

  it("a key file with Windows line endings", () => {
    const swarmKeyFile = file("windows", `/key/swarm/psk/1.0.0/\r\n/base16/\r\n${HEX}\r\n`);
    assert.ok(checkConfig(configOf({ swarmKeyFile })).swarmKey !== null);
  });

  it("join addresses, and keeps their order", () => {
    const { join: places, joinNames } = checkConfig(configOf({ join: ["a:1", "[::1]:2"], joinDns: ["swarm:3"] }));
    assert.deepEqual(places, [
      { host: "a", port: 1 },
      { host: "::1", port: 2 },
    ]);
    assert.deepEqual(joinNames, [{ host: "swarm", port: 3 }]);
  });
});

describe("isLoopback", () => {
  const cases: readonly [string, boolean][] = [
    ["127.0.0.1", true],
    ["127.8.9.10", true],
    ["localhost", true],
    ["::1", true],
    ["0.0.0.0", false],
    ["::", false],
    ["128.0.0.1", false],
    ["127.0.0.1.nip.io", false],
    ["localhost.example", false],
    ["", false],
  ];
  for (const [host, is] of cases)
    it(`"${host}" is ${is ? "" : "not "}a loopback host`, () => assert.equal(isLoopback(host), is));
});
