// Says who has sent a sample: which thread, in which loop, and with which rows of data.

package loadswarm;

import java.util.*;
import org.apache.jmeter.samplers.SampleResult;
import org.apache.jmeter.threads.JMeterContextService;

final class Actor {
  /** The thread has spread its loops over at most `maxRows` rows of the table. */
  private record Used(Table table, long line, long maxRows) {}

  /** This is the value of `__threadNum`. */
  final int vu;
  /** This is the value of `vars.getIteration()`, which counts from 1. */
  volatile int iteration;
  /** The latest row of each file. The array is replaced and never changed, so that it can be shared. */
  private Used[] rows = {};
  private Used[] rowsOfSample = {};
  /** A transaction reports its samples at its end, and a loop within it may have taken other rows by then. */
  private final Map<SampleResult, Used[]> rowsOfParts = new WeakHashMap<>();

  Actor(int vu) {
    this.vu = vu;
  }

  synchronized void use(Table table, Table.Row row, long maxRows) {
    int at = 0;
    while (at < rows.length && rows[at].table != table) at++;
    rows = Arrays.copyOf(rows, Math.max(rows.length, at + 1));
    rows[at] = new Used(table, row.line(), maxRows);
  }

  synchronized void onSampleStarting() {
    if (rows.length == 0) return;
    SampleResult previous = JMeterContextService.getContext().getPreviousResult();
    if (previous != null && previous.getParent() != null) rowsOfParts.putIfAbsent(previous, rowsOfSample);
    rowsOfSample = rows;
  }

  /** Returns the rows of a sample, or the latest ones for null, as `SightedRow` of engine/child/sightings.ts. */
  synchronized List<Object> rowsOf(SampleResult result) {
    if (rows.length == 0) return List.of();
    List<Object> all = new ArrayList<>();
    for (Used used : result == null ? rows : rowsOfParts.getOrDefault(result, rowsOfSample))
      if (used.line > 0) all.add(List.of(used.table.name, used.line, Math.min(used.maxRows, used.table.count())));
    return all;
  }
}
