// Keeps a spreadsheet from running a label or a message in a results file, by the rule of common/csv-formula.ts.

package loadswarm;

import java.io.*;
import java.util.regex.Pattern;

/** JMeter writes a sample in CSV with one call of `println`. It writes XML with other methods, so that stays as it is. */
final class CsvFormula extends PrintWriter {
  private static final Pattern BEFORE_FORMULA =
      Pattern.compile("(?<=^|[;\\r\\n])(?=[ \\t\"]*[=+\\-@\\uff1d\\uff0b\\uff0d\\uff20])");
  private static final Pattern NEGATIVE_NUMBER = Pattern.compile("-\\d+(?:\\.\\d+)?(?:[eE][+-]?\\d+)?");

  private final PrintWriter to;
  private final String delimiter;

  CsvFormula(PrintWriter to, String delimiter) {
    super(to);
    this.to = to;
    this.delimiter = delimiter;
  }

  @Override
  public void println(String row) {
    StringBuilder safe = new StringBuilder();
    boolean isInQuotes = false;
    int start = 0;
    for (int at = 0; at < row.length(); at++) {
      if (row.charAt(at) == '"') isInQuotes = !isInQuotes;
      else if (!isInQuotes && at >= start && row.startsWith(delimiter, at)) {
        safe.append(cellOf(row.substring(start, at))).append(delimiter);
        start = at + delimiter.length();
      }
    }
    to.println(safe.append(cellOf(row.substring(start))).toString());
  }

  private static String cellOf(String cell) {
    boolean isQuoted = cell.length() > 1 && cell.startsWith("\"") && cell.endsWith("\"");
    return isQuoted ? '"' + withoutFormula(cell.substring(1, cell.length() - 1)) + '"' : withoutFormula(cell);
  }

  private static String withoutFormula(String text) {
    return NEGATIVE_NUMBER.matcher(text).matches() ? text : BEFORE_FORMULA.matcher(text).replaceAll("'");
  }
}
