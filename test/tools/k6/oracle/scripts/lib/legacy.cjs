const http = require("k6/http");

module.exports = { visit: (url) => http.get(url).status };
