// Writes small JMeter plans. Each function returns an element with the tree of its children.

const escaped = (text: unknown) => String(text).replace(/[<&"]/g, (character) => `&#${character.charCodeAt(0)};`);

function properties(values: Record<string, unknown>): string {
  const written = Object.entries(values).map(([name, value]) => {
    const tag = typeof value === "boolean" ? "boolProp" : "stringProp";
    return `<${tag} name="${name}">${escaped(value)}</${tag}>`;
  });
  return written.join("");
}

export function element(kind: string, name: string, values = {}, children = "", more = ""): string {
  const head = `<${kind} guiclass="TestBeanGUI" testclass="${kind}" testname="${escaped(name)}">`;
  return `${head}${properties(values)}${more}</${kind}>\n<hashTree>${children}</hashTree>\n`;
}

export function jmx(...children: string[]): string {
  const plan = element("TestPlan", "Plan", {}, children.join(""));
  return `<?xml version="1.0" encoding="UTF-8"?>\n<jmeterTestPlan version="1.2" properties="5.0"><hashTree>\n${plan}</hashTree></jmeterTestPlan>\n`;
}

export function group(
  { threads = 1, loops = -1, seconds = 0, kind = "ThreadGroup", name = "", onError = "continue", own = {}, more = "" },
  ...children: string[]
): string {
  const values = {
    "ThreadGroup.on_sample_error": onError,
    "ThreadGroup.num_threads": threads,
    "ThreadGroup.ramp_time": 0,
    "ThreadGroup.scheduler": seconds > 0,
    "ThreadGroup.duration": seconds,
    ...own,
  };
  const loop = properties({ "LoopController.continue_forever": false, "LoopController.loops": loops });
  const controller = `<elementProp name="ThreadGroup.main_controller" elementType="LoopController">${loop}</elementProp>`;
  return element(kind, name || kind, values, children.join(""), controller + more);
}

export function http(origin: string, path: string, { timeoutMs = 0, ...more } = {}): string {
  const { hostname, port } = new URL(origin);
  const values = { domain: hostname, port, path, method: "GET", use_keepalive: true, response_timeout: timeoutMs };
  const named = Object.entries({ ...values, ...more }).map(([name, value]) => [`HTTPSampler.${name}`, value]);
  const none = `<elementProp name="HTTPsampler.Arguments" elementType="Arguments"><collectionProp name="Arguments.arguments"/></elementProp>`;
  return element("HTTPSamplerProxy", "get", Object.fromEntries(named), "", none);
}

export const timer = (delayMs: number) => element("ConstantTimer", "pause", { "ConstantTimer.delay": delayMs });

/** BeanShell starts in a fraction of the time that Groovy takes. */
export const script = (text: string) => element("JSR223Sampler", "code", { scriptLanguage: "beanshell", script: text });

export function csv(filename: string, variableNames: string, more = {}): string {
  const values = { filename, variableNames, delimiter: ",", recycle: true, shareMode: "shareMode.all", ...more };
  return element("CSVDataSet", "rows", values);
}
