// The extension k6/x/sql/driver/mysql, which names a driver for `sql.open` and takes its settings for TLS.

export { addTLS, loadTLS, TLS_1_0, TLS_1_1, TLS_1_2, TLS_1_3 } from "./sql/mysql-tls.ts";
export default Symbol("mysql");
