// Gives the rows of a data file by their number. The file is read only as far as it is needed, by JMeter's own reader.
// The rows that have been read are kept in a temporary file, so that a large data file needs hardly any heap.

package loadswarm;

import java.io.*;
import java.util.*;
import org.apache.jmeter.config.CSVDataSet;
import org.apache.jmeter.services.FileServer;
import org.apache.jorphan.util.JOrphanUtils;

final class Table {
  /** Rows are stored and read in pages. Larger pages would need less heap, and make a jump in the file slower. */
  private static final int PAGE_ROWS = 32;
  private static RandomAccessFile store;

  private record Page(long offset, int sizeBytes) {}

  /** `line` is that of the file at which the row begins, from 1. It is 0 for a row beyond the end. */
  record Row(long line, String[] values) {}

  final String name;
  final String header;
  private final String alias = UUID.randomUUID().toString();
  private final String delimiter;
  private final boolean isQuoted;
  private final List<Page> pages = new ArrayList<>();
  /** The rows after the last full page. */
  private final List<Row> rest = new ArrayList<>();
  private boolean isComplete;
  private volatile long count;
  private long nextLine;
  private int cachedIndex = -1;
  private Row[] cached;

  Table(CSVDataSet csv, String delimiter, boolean hasHeader) {
    this.delimiter = delimiter;
    name = new File(csv.getFilename().trim()).getName();
    nextLine = hasHeader ? 2 : 1;
    isQuoted = csv.getQuotedData();
    header = FileServer.getFileServer().reserveFile(csv.getFilename().trim(), csv.getFileEncoding(), alias, hasHeader);
  }

  /** Returns the number of rows that have been read so far. */
  long count() {
    return count;
  }

  /** Returns no values for a row beyond the end. */
  synchronized Row row(long number, boolean recycles) throws IOException {
    while (!isComplete && count <= number) readRow();
    long row = recycles && count > 0 ? number % count : number;
    if (row >= count) return new Row(0, new String[0]);
    int index = (int) (row / PAGE_ROWS);
    if (index == pages.size()) return rest.get((int) (row % PAGE_ROWS));
    if (index != cachedIndex) cached = Link.JSON.readValue(load(pages.get(index)), Row[].class);
    cachedIndex = index;
    return cached[(int) (row % PAGE_ROWS)];
  }

  private void readRow() throws IOException {
    FileServer server = FileServer.getFileServer();
    String line = isQuoted ? null : server.readLine(alias, false);
    String[] values = isQuoted ? server.getParsedLine(alias, false, false, delimiter.charAt(0))
        : line == null         ? null
                               : JOrphanUtils.split(line, delimiter, false);
    isComplete = isQuoted ? values.length == 0 : line == null;
    if (isComplete) {
      server.closeFile(alias);
      return;
    }
    if (rest.size() == PAGE_ROWS) {
      pages.add(save(Link.JSON.writeValueAsBytes(rest)));
      rest.clear();
    }
    rest.add(new Row(nextLine++, values));
    if (isQuoted) for (String value : values) nextLine += (value + " ").lines().count() - 1;
    count++;
  }

  private static synchronized Page save(byte[] bytes) throws IOException {
    if (store == null) {
      File file = java.nio.file.Files.createTempFile("loadswarm-rows", null).toFile();
      store = new RandomAccessFile(file, "rw");
      file.delete();
    }
    Page page = new Page(store.length(), bytes.length);
    store.seek(page.offset);
    store.write(bytes);
    return page;
  }

  private static synchronized byte[] load(Page page) throws IOException {
    byte[] bytes = new byte[page.sizeBytes];
    store.seek(page.offset);
    store.readFully(bytes);
    return bytes;
  }
}
