// Finds Chromium, and derives its flags from k6's variables. Those are the agent's own, because a flag can start a program.

import { invalidConfig } from "../../common/errors.ts";
import { readDuration } from "../../plan/syntax/units.ts";
import { findProgram, type Variables } from "../programs/program.ts";

const NAMES = [
  ..."chromium-headless-shell chromium chromium-browser google-chrome google-chrome-stable".split(" "),
  "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
  "/Applications/Chromium.app/Contents/MacOS/Chromium",
  "C:/Program Files/Google/Chrome/Application/chrome.exe",
];

/** A browser that nobody watches must neither slow down its pages nor work on its own. */
const DEFAULT_FLAGS = `disable-background-networking disable-background-timer-throttling disable-breakpad disable-sync
  disable-backgrounding-occluded-windows disable-component-extensions-with-background-pages disable-component-update
  disable-default-apps disable-dev-shm-usage disable-extensions disable-hang-monitor disable-ipc-flooding-protection
  disable-popup-blocking disable-prompt-on-repost disable-renderer-backgrounding disable-field-trial-config
  disable-back-forward-cache enable-automation force-color-profile=srgb metrics-recording-only no-default-browser-check
  no-first-run no-service-autorun no-startup-window password-store=basic use-mock-keychain`.split(/\s+/);

const HEADLESS_FLAGS = [
  ..."headless hide-scrollbars mute-audio".split(" "),
  // Pages then see a mouse that can hover.
  "blink-settings=primaryHoverType=2,availableHoverTypes=2,primaryPointerType=4,availablePointerTypes=4",
];

/** These send requests of their own, or start processes for each context that no page needs. */
const DISABLED_FEATURES =
  `AutofillServerCommunication OptimizationHints MediaRouter Translate HttpsUpgrades PaintHolding
  GlobalMediaControls DestroyProfileOnBrowserClose SpareRendererForSitePerProcess PreloadTopChromeWebUI InitialWebUI
  WebUIOmniboxPopup WebUIOmniboxAimPopup WebUIOmniboxFullPopup WebUIReloadButton`.split(/\s+/);

/** With these, all traffic goes to the proxy of a visit. What Chromium sends for itself finds no proxy. */
const CONFINING_FLAGS = [
  "remote-debugging-pipe",
  "proxy-server=socks5://none.invalid:1",
  "proxy-bypass-list=<-loopback>",
  "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  "disable-quic",
  "webrtc-ip-handling-policy=disable_non_proxied_udp",
  "force-webrtc-ip-handling-policy=disable_non_proxied_udp",
];
const UNCONFINING = /^(?:(?:no-)?proxy-|host-r|remote-debugging-|user-data-dir|allow-file-access)|quic|webrtc-ip/;

/** `named` is a path, a name on the PATH, or "auto". @throws LoadswarmError CONFIG_INVALID, also for a bad variable */
export function findChromium(named: string | null, env: Variables): string {
  launchSettingsOf(env);
  const given = (named === "auto" ? null : named) ?? env["K6_BROWSER_EXECUTABLE_PATH"];
  const path = (given ? [given] : NAMES).map((name) => findProgram(name, env)).find(Boolean);
  if (path !== undefined) return path;
  throw invalidConfig(
    given ? `the browser ${given} is not a program` : "k6/browser needs Chromium or Chrome, and neither was found",
    "Install one, as with `apt install chromium`, or give its path in --browser or K6_BROWSER_EXECUTABLE_PATH.",
  );
}

/** @throws LoadswarmError CONFIG_INVALID */
export function launchSettingsOf(env: Variables): { flags: string[]; timeoutMs: number } {
  // A comma inside a value, as in `window-size=800,600`, is followed by no name.
  const listOf = (name: string): string[] =>
    (env[name] ?? "")
      .split(/,(?=\s*-*[a-z][a-z\d-]*\s*(?:[=,]|$))/)
      .flatMap((one) => one.trim().replace(/^-+/, "") || []);
  const nameOf = (flag: string): string => flag.split("=", 1)[0]!;
  const [given, ignored] = [listOf("K6_BROWSER_ARGS"), listOf("K6_BROWSER_IGNORE_DEFAULT_ARGS")];
  const refused = given.map(nameOf).find((name) => UNCONFINING.test(name) && name !== "disable-quic");
  if (refused !== undefined || env["K6_BROWSER_WS_URL"])
    throw invalidConfig(
      `${refused ? `${refused} in K6_BROWSER_ARGS` : "K6_BROWSER_WS_URL"} would free the browser from the allow-list and the stop`,
      "Remove it. The browser follows the script's option hosts, and HTTP_PROXY and HTTPS_PROXY.",
    );
  const timeout = readDuration(env["K6_BROWSER_TIMEOUT"] || "30s");
  if (!timeout.ok) throw invalidConfig("K6_BROWSER_TIMEOUT is not a duration", "Write it as 30s or 2m.");
  const isHeadless = !/^(?:false|f|0)$/i.test(env["K6_BROWSER_HEADLESS"] ?? "");
  const usual = [
    ...DEFAULT_FLAGS,
    ...(isHeadless ? HEADLESS_FLAGS : []),
    `disable-features=${DISABLED_FEATURES.join()}`,
    // Chromium refuses to start its sandbox as root.
    ...(process.getuid?.() === 0 ? ["no-sandbox"] : []),
  ].filter((flag) => !ignored.includes(nameOf(flag)));
  // Chromium takes the last of two flags with one name.
  const own = given.map((flag) => (nameOf(flag) === "disable-features" ? `${flag},${DISABLED_FEATURES.join()}` : flag));
  return { flags: [...usual, ...own, ...CONFINING_FLAGS].map((flag) => `--${flag}`), timeoutMs: timeout.value };
}
