// A script may use require() and module.exports.

const { check } = require("k6");
const { visit } = require("../lib/legacy.cjs");

module.exports.options = { iterations: 2 };

module.exports.default = function () {
  check(visit(`http://127.0.0.1:${__ENV.PORT}/legacy/${__ITER}`), { ok: (status) => status === 200 });
};
