// Tests which reads of a variable that stayed with the user stop a test.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Misses } from "../../../node/engine/recording/misses.ts";
import { listingWatcher, missWatcher, UNSENT } from "../../../node/engine/recording/unsent.ts";
import { holdsAddress, isUsersAddress } from "../../../node/loader/options/addresses.ts";
import { allIfLocal, withUnsent } from "../../../node/loader/options/environment.ts";

const SHELL = {
  SENT: "http://sent",
  TENANT: "blue",
  "my-var": "1",
  SHOP_HOST: "shop",
  BACKEND: "postgres://db",
  HOME: "/home/ann",
  https_proxy: "http://proxy",
  KUBERNETES_SERVICE_HOST: "10.0.0.1",
};
const list = withUnsent({ SENT: SHELL.SENT }, SHELL, { to: ["http://agent"] })[UNSENT];

for (const [name, stoppedReaders] of Object.entries({
  TENANT: ["test"],
  "my-var": ["test"],
  KUBERNETES_SERVICE_HOST: ["test"],
  SHOP_HOST: ["library", "test"],
  BACKEND: ["library", "test"],
  HOME: [],
  https_proxy: [],
  SENT: [],
  NOBODY_HAS_IT: [],
}))
  it(`a read of ${name} stops ${stoppedReaders.join(" and ") || "nobody"}`, () => {
    const reasons = [];
    const onMiss = missWatcher(list, new Misses(), { abort: (reason) => reasons.push(reason) });
    for (const reader of ["library", "test"])
      if (stoppedReaders.includes(reader)) assert.throws(() => onMiss(name, reader), RegExp(`--include-env ${name}$`));
      else onMiss(name, reader);
    assert.equal(reasons.length, stoppedReaders.length);
  });

it("the list shows no value and only the names of addresses, and does not depend on the order of the variables", () => {
  assert.match(list, /^\*BACKEND \*SHOP_HOST (@?[\da-f]{10} ?){5}$/);
  const reversed = Object.fromEntries(Object.entries(SHELL).toReversed());
  assert.equal(withUnsent({ SENT: "" }, reversed, { to: ["http://agent"] })[UNSENT], list);
});

it("only a run on this machine without a console gets all variables", () => {
  const places = [{ agents: 1 }, { agents: 1, ui: true }, { agents: 1, to: ["http://agent"] }, {}];
  const counts = places.map((place) => allIfLocal(SHELL, place).length);
  assert.deepEqual(counts, [Object.keys(SHELL).length, 0, 0, 0]);
});

it("a run on this machine does not get more variables than its plan can hold", () => {
  const large = Object.fromEntries(Array.from({ length: 11 }, (_, i) => [`LARGE_${i}`, "x".repeat(100_000)]));
  assert.deepEqual(allIfLocal(large, { agents: 1 }), []);
});

const listingIn = (shell, abort) =>
  listingWatcher(withUnsent({}, shell, { to: ["http://agent"] })[UNSENT] ?? "", new Misses(), { abort });

for (const [name, value] of Object.entries({
  STAGING: "https://staging.example",
  MY_TARGET: "10.0.0.7:8080",
  SHOP: "shop.example.com",
  GOODS_HOST: "goods",
  RELEASE: "https://release.example",
  ORDER_SERVICE_HOST: "orders",
}))
  it(`a listing stops a test if ${name}=${value} stays behind`, () => {
    const reasons = [];
    assert.throws(listingIn({ [name]: value, TENANT: "blue" }, (reason) => reasons.push(reason)));
    assert.match(reasons.join(), RegExp(`add --include-env ${name}, or unset`));
  });

it("a listing does no harm in an ordinary shell or CI job", () => {
  const names = `CI_SERVER_URL GITHUB_API_URL RUNNER_URL ACTIONS_CACHE_URL BUILD_URL JOB_URL RUN_DISPLAY_URL GIT_URL
    SYSTEM_COLLECTIONURI npm_config_registry COREPACK_NPM_REGISTRY PIP_FIND_LINKS GOPROXY DOCKER_HOST ftp_proxy ELECTRON_MIRROR
    DBUS_SESSION_BUS_ADDRESS DEBUGINFOD_URLS LOCUST_HOST K6_PROMETHEUS_RW_SERVER_URL KUBERNETES_SERVICE_HOST DB_SERVICE_HOST
    DB_PORT DB_PORT_5432_TCP_ADDR`.split(/\s+/);
  const addresses = Object.fromEntries(names.map((name) => [name, "https://other.example"]));
  const others = {
    EDITOR: "notepad.exe",
    IMAGE: "node:26",
    APP_VERSION: "1.2.3.4",
    SHOP_URL: "",
    HOSTNAME: "box",
    HOST: "box",
  };
  assert.equal(listingIn({ ...addresses, ...others }, assert.fail), null);
});

for (const [name, value, isAddress, isUsers = isAddress] of [
  ["db.url", "shop", true],
  ["KAFKA_BROKERS", "shop", true],
  ["GHOST", "shop", false],
  ["HOST_COUNT", "3", false],
  ["SHOP", "localhost", true],
  ["SHOP", "shop.eu:8080", true],
  ["SHOP", "shop.internal/a", true],
  ["SHOP", "10.0.0.7", true],
  ["SHOP", "shop.company", false],
  ["SHOP_VERSION", "10.0.0.7", false],
  ["SHOP_VERSION", "10.0.0.7:80", true],
  ["SHOP_PORT", "tcp://10.0.0.7:80", true],
  ["SHOP_URL", "/run/shop.sock", true, false],
  ["SHOP_URL", "unix:/run/shop.sock", true, false],
  ["AWS_ENDPOINT_URL", "http://shop", true, false],
])
  it(`${name}=${value} is ${isUsers ? "a user's" : isAddress ? "another" : "no"} address`, () => {
    assert.deepEqual([holdsAddress(name, value), isUsersAddress(name, { [name]: value })], [isAddress, isUsers]);
  });
