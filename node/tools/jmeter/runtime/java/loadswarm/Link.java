// Exchanges lines of JSON with loadswarm, on the file descriptors that engine/child/process.ts opens.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.util.*;

final class Link {
  static final ObjectMapper JSON = new ObjectMapper();
  private static final BufferedReader INPUT =
      new BufferedReader(new InputStreamReader(new FileInputStream(descriptor(3)), StandardCharsets.UTF_8));
  private static final OutputStream OUTPUT = new BufferedOutputStream(new FileOutputStream(descriptor(4)));

  private Link() {}

  /** Reads one message. Halts the JVM if the agent has gone, so that no load outlives the agent. */
  static JsonNode read() {
    try {
      return JSON.readTree(Objects.requireNonNull(INPUT.readLine()));
    } catch (IOException | NullPointerException closed) {
      Runtime.getRuntime().halt(1);
      return null;
    }
  }

  static synchronized void send(Map<String, Object> message) {
    try {
      OUTPUT.write(JSON.writeValueAsBytes(message));
      OUTPUT.write('\n');
      OUTPUT.flush();
    } catch (IOException closed) {
      Runtime.getRuntime().halt(1);
    }
  }

  /** Builds a JSON object from alternating names and values. */
  static Map<String, Object> object(Object... entries) {
    Map<String, Object> object = new LinkedHashMap<>();
    for (int i = 0; i < entries.length; i += 2) object.put((String) entries[i], entries[i + 1]);
    return object;
  }

  /** Compares a value with JSON. Number types such as int and long are ignored, because JSON does not keep them. */
  static boolean isSame(Object own, JsonNode other) {
    return other.equals((a, b) -> a.asText().equals(b.asText()) ? 0 : 1, JSON.valueToTree(own));
  }

  static double nowMs() {
    return System.nanoTime() / 1e6;
  }

  /** Wraps a descriptor by reflection. The descriptors are sockets, so they cannot be opened through /dev/fd. */
  private static FileDescriptor descriptor(int number) {
    try {
      FileDescriptor descriptor = new FileDescriptor();
      Field field = FileDescriptor.class.getDeclaredField("fd");
      field.setAccessible(true);
      field.setInt(descriptor, number);
      return descriptor;
    } catch (ReflectiveOperationException error) {
      throw new IllegalStateException(error);
    }
  }
}
