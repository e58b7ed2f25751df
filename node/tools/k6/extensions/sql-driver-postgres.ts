// The extension k6/x/sql/driver/postgres, which only names a driver for `sql.open`.

export default Symbol("postgres");
