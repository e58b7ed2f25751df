// Keeps a spreadsheet from running text in a CSV file as a formula. The runtimes of Locust and JMeter have the same rule
// in csv_formula.py and CsvFormula.java.

/** Text after a semicolon or a line break counts too, because some locales split cells there and ignore the quotes. */
const BEFORE_FORMULA = /(?<=^|[;\r\n])(?=[ \t"]*[=+\-@＝＋－＠])/g;
const NEGATIVE_NUMBER = /^-\d+(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/** Puts an apostrophe before each formula in the text of a cell. A spreadsheet runs one even if the cell is quoted. */
export function withoutFormula(text: string): string {
  return NEGATIVE_NUMBER.test(text) ? text : text.replace(BEFORE_FORMULA, "'");
}

/** Takes those apostrophes out of a line of CSV again, for a reader that is no spreadsheet. */
export function withFormulas(line: string): string {
  return line.replace(/(?<=(?:^|[,;|\t])"?)'(?=[ \t"]*[=+\-@＝＋－＠])/g, "");
}
