// Hooks that read and change the user's cookie jar.

exports.show = async (request, { vars }) => {
  const cookies = request.cookieJar?.getCookiesSync(vars.target);
  request.headers = { "x-jar": cookies?.map(({ key, value, path }) => `${key}:${value}:${path}`).join() ?? "none" };
};
exports.add = async (request) => void (await request.cookieJar.setCookie("own=1; Path=/", request.url));
exports.withoutJar = async (request) => void delete request.cookieJar;
exports.foreignJar = async (request) => {
  request.cookieJar = { getCookieString: async () => "foreign=1", setCookie: async (_cookie, _url) => {} };
};
exports.note = async (request, { req, redirectUrls, requestUrl, ip, httpVersion, ok }, { vars, _successCount }) => {
  const paths = [requestUrl, ...redirectUrls].map(({ pathname }) => pathname);
  const worker = process.env.LOCAL_WORKER_ID;
  const isOfRun = globalThis.artillery.testRunId === vars.$testId;
  vars.noted = { paths, ip, httpVersion, ok, _successCount, worker, isOfRun, name: request.defaultName };
  Object.assign(vars.noted, { cookie: req.getHeader("Cookie"), line: req._header.split("\r\n")[0] });
};
exports.remove = async (request) => void (await request.cookieJar.store.removeCookie("127.0.0.1", "/", "sid"));
exports.clear = async (request) => void request.cookieJar.removeAllCookiesSync();
exports.disable = async (context) => void (context._enableCookieJar = false);
exports.enable = async (context) => void (context._enableCookieJar = true);
