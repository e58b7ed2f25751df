// A processor that reports the type of each property that a hook can see. Without `names` it lists them itself.

const types = {};

function namesOf(object) {
  if (object === null || object === Object.prototype) return [];
  return [...Object.getOwnPropertyNames(object), ...namesOf(Object.getPrototypeOf(object))];
}

function note(subjects, { vars }) {
  for (const [subject, object] of Object.entries(subjects)) {
    // Only the context has names with an underscore that are meant for processors.
    const isPublic = (name) => name !== "constructor" && (subject === "context" || !name.startsWith("_"));
    const byType = (types[subject] = {});
    for (const name of vars.names?.[subject].split(" ") ?? new Set(namesOf(object).filter(isPublic))) {
      let value;
      try {
        value = object[name];
      } catch {
        // got has getters that only say that an option has been renamed.
      }
      const type = value instanceof URL ? "URL" : Array.isArray(value) ? "array" : typeof value;
      if (value !== undefined && value !== null) byType[type] = [byType[type] ?? [], name].flat().join(" ");
    }
  }
}

exports.before = async (request, context) => note({ "requestParams before": request }, context);

exports.after = async (requestParams, response, context, events) => {
  const { req, request, timings } = response;
  const ofResponse = {
    response,
    "response.req": req,
    "response.request": request,
    "response.request.options": request.options,
    "response.timings": timings,
    "response.timings.phases": timings.phases,
  };
  const ofContext = { context, "context.vars": context.vars, "context.funcs": context.funcs, events };
  const globals = { globalThis, artillery: globalThis.artillery, process, console };
  note({ requestParams, "requestParams.cookieJar": requestParams.cookieJar, ...ofResponse, ...ofContext }, context);
  note(globals, context);
};

exports.failed = (error, _request, context, _events, next) => {
  note({ error }, context);
  fetch(`${context.vars.target}/report`, { method: "POST", body: JSON.stringify(types) }).then(() => next());
};
