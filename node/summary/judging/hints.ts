// Suggests what to do about the common causes of a failure.

import { REASON } from "../../common/reasons.ts";
import type { Failure, Summary } from "../../core/summary-type.ts";
import { QUEUE_ADVICE, takerText } from "../other-runs.ts";
import { sentence } from "../words.ts";
import { commonHintFor, WRONG_ANSWERS } from "./common-hints.ts";
import { isHeldUpByTarget } from "./happened.ts";
import { type TestKind, testKindOf } from "./test-kind.ts";

type Cause = Pick<Failure, "kind" | "status" | "reason" | "common"> & { readonly name?: string };

/** A text for every kind of test, or one for each kind that it applies to. */
type Hint = string | Readonly<Partial<Record<TestKind, string>>>;

/** Puts the same diagnosis before the remedies of each kind of test. A kind without a remedy gets only the diagnosis. */
function byKind(diagnosis: string, remedies: Exclude<Hint, string>): Hint {
  const textOf = (kind: TestKind): string => `${diagnosis} ${remedies[kind] ?? ""}`.trimEnd();
  return { plan: textOf("plan"), script: textOf("script"), program: textOf("program") };
}

const textFor = (hint: Hint | undefined, test: TestKind): string | null =>
  (typeof hint === "string" ? hint : hint?.[test]) ?? null;

const HELD_UP = "Requests that wait for the target hold connections and memory. A shorter timeout frees them sooner.";
const RAISE_TIMEOUT = "Check its logs, lower the load, or raise `timeout`.";
const CLOSES_SILENTLY = "If it closes connections after a response without announcing that, set";
const DEBUG_ONCE = "Run one iteration with `loadswarm debug` to see what led to it.";
const BROKER_REFUSED = "The broker was reached, and refused this. Its log may say more.";
const BROKER_CREDENTIALS = "The broker rejects the credentials. Check the user name and the password.";

/** Hints that are chosen by the failure's kind and the text of its reason. The first match wins. */
const BY_REASON: readonly (readonly [kinds: RegExp, reason: RegExp | string, hint: Hint])[] = [
  [
    /^status$/,
    REASON.withCookies,
    {
      plan: "A plan sends back the cookies that it gets. The target may then want a CSRF token. To send none, give the scenario `http: { cookies: false }`.",
    },
  ],
  [
    /^tls$/,
    /ALTNAME|altnames|HOSTNAME_MISMATCH/i,
    byKind("The certificate is for another host. Use a name that it lists in the URL.", {
      plan: "Or give one as `tls.serverName`.",
    }),
  ],
  [
    /^tls$/,
    /CERT_HAS_EXPIRED|CERT_NOT_YET_VALID|has expired|not yet valid/i,
    "The certificate is not valid at this time. Renew it, or correct the agents' clocks.",
  ],
  [
    /^tls$/,
    /SELF.SIGNED|UNABLE.TO.(VERIFY|GET)|CERT_UNTRUSTED|INVALID_CA/i,
    byKind("The certificate is not trusted.", {
      plan: "Give its issuer's certificate as `tls: { ca: FILE }` in the plan, or to every agent as NODE_EXTRA_CA_CERTS=FILE. To skip the verification, use `tls: { insecure: true }` or -k.",
      script:
        "Give its issuer's certificate to every agent as NODE_EXTRA_CA_CERTS=FILE. To skip the verification, use -k.",
      program: "Add its issuer's certificate to those that the test's own HTTP client trusts.",
    }),
  ],
  [
    /^tls$/,
    /WRONG.VERSION.NUMBER|PACKET.LENGTH.TOO.LONG|EPROTO\b/i,
    "The port does not seem to speak TLS. Use http:// instead of https://, or the target's TLS port.",
  ],
  [
    /^tls$/,
    /CERTIFICATE.REQUIRED|BAD.CERTIFICATE/i,
    byKind("The target requires a client certificate that it trusts.", {
      plan: "Set `tls.cert` and `tls.key` in the plan.",
      script: "Set `tlsAuth` in the script's options.",
    }),
  ],
  [
    /^refused$/,
    new RegExp(`^${REASON.proxy}.*\\b407\\b`),
    "The proxy wants credentials. Put them into its URL, as in http://user:password@proxy:3128.",
  ],
  [
    /^refused$/,
    new RegExp(`^${REASON.proxy}`),
    "The proxy did not open a tunnel. Check its address, and that it may connect to the target.",
  ],
  [
    /^generator$/,
    /\bE[MN]FILE\b/,
    "The agent has run out of file descriptors. Raise its limit (ulimit -n), or add agents.",
  ],
  [
    /^generator$/,
    REASON.noSourceAddress,
    "Every agent must have each source address. Add it to an interface (ip address add), or take it off the list.",
  ],
  [
    /^generator$/,
    REASON.bodyTooLarge,
    byKind("The body is too large to keep.", {
      plan: "Do not check or capture it.",
      script: 'Give the request responseType "none".',
    }),
  ],
  [
    /^generator$/,
    REASON.bodiesInFlight,
    byKind("The responses in flight take too much memory. Add load threads or agents.", {
      plan: "Or check and capture fewer bodies.",
      script: "Or set discardResponseBodies.",
    }),
  ],
  [
    /^generator$/,
    /\bEADDR(NOTAVAIL|INUSE)\b/,
    "The agent has run out of local ports. Reuse connections, widen net.ipv4.ip_local_port_range, or add agents.",
  ],
  [
    /^refused$/,
    /\bE(HOST|NET)UNREACH\b/,
    "The agent has no route to the target. Check the address and the agents' network.",
  ],
  [
    /^other$/,
    new RegExp(`${REASON.forbiddenCharacter}|invalid \\S+ header`),
    "A header may not contain line breaks, control characters or characters beyond Latin-1. Check the data or the " +
      "capture that fills it in.",
  ],
  [/./, REASON.plainToTls, "The port speaks TLS. Use https:// instead of http://."],
  [/^refused$/, /^CONNACK (?:[45]|13[45])\b/, BROKER_CREDENTIALS],
  [/^refused$/, /^CONNACK/, "The broker rejects the connection. Its log should say why."],
  [
    /^refused$/,
    new RegExp(`${REASON.noStream}|HTTP/2`),
    byKind("The target takes no more streams. Raise its limit.", { plan: "Or lower `http.streams`." }),
  ],
  [
    /^blocked$/,
    REASON.notAllowed,
    "The agents may not send load to this address. Allow the address on every agent with --allow-target. In Kubernetes, give that flag to `loadswarm up`, or set " +
      "the chart's allowTargets.",
  ],
  [
    /^timeout$/,
    new RegExp(`${REASON.connecting}|^ETIMEDOUT`),
    "The target does not accept connections in time. A firewall may drop them, or its listen queue is full. Check both, or lower the load.",
  ],
  [
    /^timeout$/,
    REASON.unanswered,
    "The target left requests waiting far longer than those that it answered. It may hang or be overloaded. Check its logs, or lower the load.",
  ],
  [
    /^refused$/,
    /^DISCONNECT 142\b/,
    "Another client has connected with the same client id. Give each VU an id of its own.",
  ],
  [
    /^refused$/,
    /^(?:PUB(?:ACK|REC|COMP)|SUBACK|DISCONNECT) /,
    "The broker refuses this. Check its access rules and limits, and its log.",
  ],
  [
    /^refused$/,
    /Authorization Violation|\b(?:ACCESS_REFUSED: Login|SASL_AUTHENTICATION_FAILED|WRONGPASS|NOAUTH)\b/,
    BROKER_CREDENTIALS,
  ],
  [
    /^refused$/,
    REASON.notAllowed,
    byKind("The broker advertises this address. Allow it with --allow-target.", { plan: "Or map it with `hosts`." }),
  ],
  [
    /^refused$/,
    /\bNO_ROUTE\b/,
    byKind("No queue has this name or is bound to this key. Create it.", { plan: "Or set `declare: true`." }),
  ],
  [
    /^refused$/,
    /^(?!E[A-Z]+\b(?<!\bERR|\bEXECABORT))(?:-ERR|[A-Z_]{3,}|503|JetStream \d+|basic\.nack)\b/,
    BROKER_REFUSED,
  ],
  [/^refused$/, REASON.previousFailed, BROKER_REFUSED],
];

const BY_KIND: Readonly<Record<string, Hint>> = {
  refused: "Nothing listens at this address. Check the port, and that the target runs and the agents can reach it.",
  dns: "The host name does not resolve. Check its spelling, and that the agents' name server knows it.",
  timeout: byKind(
    "No complete response arrived in time. The target is overloaded or unreachable, or the timeout is too short.",
    {
      plan: RAISE_TIMEOUT,
      script: RAISE_TIMEOUT,
      program: "Check its logs, lower the load, or raise the test's timeout.",
    },
  ),
  capture: "The request was not sent, because an earlier step did not capture a variable. Fix that step first.",
  unknown:
    "The cause is not known, because agents of an earlier release ran these requests or forwarded their results.",
  exception: byKind("An exception ends its iteration only.", { plan: DEBUG_ONCE, script: DEBUG_ONCE }),
  data_exhausted: {
    plan: "A table with `order: unique` gives each row once. Add rows, shorten the run or use another order.",
  },
  repeated: "As k6 does, the script sent the request again. Check the target's keep-alive timeout, and for restarts.",
  missing_capture: "The response gave no value to capture. Look at the whole response with `loadswarm failures`.",
};

/** These replace the usual hint if other requests of the step have passed, which shows that its address is right. */
const BY_KIND_AFTER_PASSES: Readonly<Record<string, Hint>> = {
  refused: "The target accepted connections at other times, so it may have crashed or restarted. Check its logs.",
  dns: "The host name resolved at other times. Check whether the agents' name server is overloaded.",
};

/** What the run shows about the step that failed. */
interface Evidence {
  /** This is undefined if the summary lacks the step. */
  readonly hasPassed: boolean | undefined;
  readonly isHttp: boolean;
  readonly mayNeedTls: boolean;
}

function evidenceOf({ name = "" }: Cause, summary: Summary | undefined): Evidence {
  const step = summary && Object.hasOwn(summary.steps, name) ? summary.steps[name] : undefined;
  const hasPassed = step && step.requests > step.failed;
  const isHttp = (step?.protocol ?? "http") === "http";
  const hasPlainTarget = !summary?.targets?.length || summary.targets.some((url) => url.startsWith("http:"));
  return { hasPassed, isHttp, mayNeedTls: isHttp && hasPlainTarget && !hasPassed };
}

function resetHint(reason: string, { isHttp, mayNeedTls }: Evidence): Hint {
  const ofTls = mayNeedTls ? " If the port speaks TLS, use https:// instead of http://." : "";
  if (reason.includes(REASON.closedNew))
    return `The target closes new connections at once. It may have reached its limit of connections.${ofTls}`;
  const diagnosis = `The target closed the connection. It may be overloaded or restarting.${ofTls}`;
  if (!isHttp) return diagnosis;
  return byKind(diagnosis, {
    plan: `${CLOSES_SILENTLY} \`http: { close: close }\`.`,
    script: `${CLOSES_SILENTLY} \`noConnectionReuse\`.`,
  });
}

const NOT_ALLOWED = "not sent, because the agents may not load this address; if they should, give them --allow-target";
const CLOSED_IDLE =
  "the target closed idle connections just as requests were sent; it did not receive them, and they are not its failures";

/** Explanations for the error kinds that point to a problem in the plan rather than to overload. */
const ADVICE: Readonly<Record<string, Hint>> = {
  blocked: {
    plan: "not sent, because a URL or a redirect leads outside the plan's targets; if it may be loaded, add it to `target`",
    script: NOT_ALLOWED,
    program: NOT_ALLOWED,
  },
  idle_close: {
    plan: `${CLOSED_IDLE}; set \`http.idleTimeout\` below its keep-alive timeout`,
    script: `${CLOSED_IDLE}; raise its keep-alive timeout`,
    program: `${CLOSED_IDLE}; raise its keep-alive timeout`,
  },
  capture:
    "not sent, because it needs a variable that could not be captured from an earlier response; correct that capture",
  version: {
    plan: "the target offers only HTTP/1.1; set `http: { version: auto }` to let it choose, or use version 1.1",
  },
};

/** Returns the explanation of an error kind, or null if it has none. */
export function adviceFor(kind: string, test: TestKind): string | null {
  return Object.hasOwn(ADVICE, kind) ? textFor(ADVICE[kind], test) : null;
}

/** Returns an error kind with its explanation in parentheses, if it has one. */
export function explained(kind: string, test: TestKind): string {
  const advice = adviceFor(kind, test);
  return advice === null ? kind : `${kind} (${advice})`;
}

const PROXY =
  "This status often comes from a proxy or load balancer whose backend is down, overloaded or too slow. Check the logs of both.";

const DESPITE_RENEWAL =
  "The target wants credentials. Check that the renewals pass, and that the token lives for twice --renew-every. A VU gets a new token in its next iteration, unless it keeps a copy.";

const CREDENTIALS = "The target wants credentials. Check the authorization header or cookie.";

const BY_STATUS: Readonly<Record<number, Hint>> = {
  401: CREDENTIALS,
  403: "The target denies access. Check the user's rights, and whether a firewall blocks the agents.",
  404: "The target does not know this path. Check the URL and the values filled into it.",
  415: byKind("The target rejects the type of the body. Set the content-type header.", {
    plan: "Or send the body with `json` or `form`.",
  }),
  429: "The target limits the rate. Raise its limit for the agents' addresses, or lower the load.",
  502: PROXY,
  503: PROXY,
  504: PROXY,
};

const redirectHint = (status: number): string =>
  "The target redirects, as it does to a login. To follow it, give the step `redirects: 5`. " +
  `If that is the right answer, give it \`expect: { status: ${status} }\`. For a URL, add --expect-status ${status}.`;

function statusHint(
  status: number,
  test: TestKind,
  summary: Summary | undefined,
  { hasPassed }: Evidence,
): string | null {
  if (status === 401 && summary?.renewals !== undefined) return DESPITE_RENEWAL;
  // A program has no setup that the agents could run again, and a token that was never accepted has not expired.
  if (status === 401 && summary?.setup !== undefined && test !== "program" && hasPassed !== false)
    return `${CREDENTIALS} If the token of the setup expires, renew it with --renew-every.`;
  if (status > 300 && status < 400 && status !== 304 && test === "plan") return redirectHint(status);
  return textFor(BY_STATUS[status], test);
}

/** Returns what to do about a failure, or null if its cause is not a common one. */
export function hintFor(
  failure: Cause,
  summary?: Summary,
  test: TestKind = summary === undefined ? "plan" : testKindOf(summary),
): string | null {
  const { kind, status, reason } = failure;
  const taker = kind === "generator" && summary !== undefined ? takerText(summary, "limit") : null;
  if (taker !== null) return sentence(`${taker}, so ${QUEUE_ADVICE}`);
  if (kind === "generator" && summary !== undefined && isHeldUpByTarget(summary)) return HELD_UP;
  const ofCommon = commonHintFor(failure);
  if (ofCommon !== null && WRONG_ANSWERS.has(kind)) return ofCommon;
  if (kind === "check" || kind === "iteration_failed" || kind === "test_fail") return null;
  // gRPC's NOT_FOUND has the status 404, but the hint about unknown paths does not fit it.
  if (kind === "status" && /^NOT_FOUND\b/.test(reason)) return null;
  const has = (part: RegExp | string): boolean =>
    typeof part === "string" ? reason.includes(part) : part.test(reason);
  const match = BY_REASON.find(([kinds, part]) => kind !== "missing_capture" && kinds.test(kind) && has(part));
  const ofReason = textFor(match?.[2], test);
  // A connection that timed out says less about the cause than the agent or the instance that it always happened to.
  const specific = kind === "timeout" ? (ofCommon ?? ofReason) : (ofReason ?? ofCommon);
  if (specific !== null) return specific;
  const evidence = evidenceOf(failure, summary);
  if (kind === "status") return statusHint(status, test, summary, evidence);
  if (kind === "reset") return textFor(resetHint(reason, evidence), test);
  const usual = evidence.hasPassed ? { ...BY_KIND, ...BY_KIND_AFTER_PASSES } : BY_KIND;
  if (Object.hasOwn(usual, kind)) return textFor(usual[kind], test);
  const advice = adviceFor(kind, test);
  return advice === null ? null : sentence(advice);
}
