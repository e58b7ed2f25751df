// Passes the results of setUp groups to the other agents: properties, variables and the count of used CSV rows.

package loadswarm;

import bsh.*;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.commons.lang3.function.Failable;
import org.apache.jmeter.threads.JMeterContextService;
import org.apache.jmeter.util.JMeterUtils;

final class SetupData {
  /** A placeholder for the folder of the run's files, whose path differs on each agent. */
  private static final String ROOT = "\0root";

  /** Only the first two `stores` are synchronised during the load. The third has machine-specific system properties. */
  static final int SHARED_STORES = 2;

  final String author = UUID.randomUUID().toString();
  final List<Map<Object, Object>> stores =
      List.of(JMeterUtils.getJMeterProperties(), new BeanShellShared(), System.getProperties());
  final Script script;
  /** True if the test was stopped during setup, so that no load runs. */
  boolean isStopped;
  boolean hasLoadBegun;
  private final String root;
  private final boolean acceptsLocal;
  private final List<Map<Object, Object>> before = stores.stream().<Map<Object, Object>>map(HashMap::new).toList();
  private boolean isApplied;

  SetupData(Script script, JsonNode settings) {
    this.script = script;
    root = settings.get("root").asText(ROOT);
    acceptsLocal = settings.get("acceptsLocal").asBoolean();
  }

  String write() throws IOException {
    List<Object> properties = new ArrayList<>();
    for (int i = 0; i < stores.size(); i++)
      for (var entry : stores.get(i).entrySet())
        if (!Objects.equals(entry.getValue(), before.get(i).get(entry.getKey())))
          properties.add(Link.object("store", i, "name", entry.getKey().toString(), "value", packed(entry.getValue())));
    Map<String, String> variables = Script.variables();
    variables.replaceAll((name, value) -> value.replace(root, ROOT));
    List<Long> used = script.sequences.values().stream().map(Sequence::used).toList();
    return Link.JSON.writeValueAsString(Link.object("author", author, "properties", properties, "variables", variables,
        "used", used, "isStopped", isStopped, "hasLoadBegun", hasLoadBegun));
  }

  /** Applies the result of setup to this JVM, once. `text` is null if the plan has no setup. */
  void apply(String text) throws IOException {
    if (isApplied) return;
    isApplied = true;
    JsonNode data = Link.JSON.readTree(text == null ? "{}" : text);
    isStopped = data.path("isStopped").asBoolean();
    hasLoadBegun = data.path("hasLoadBegun").asBoolean();
    int i = 0;
    for (Sequence sequence : script.sequences.values()) sequence.continueAt(data.path("used").path(i++).asLong());
    if (data.path("author").asText().equals(author)) return;
    for (JsonNode property : data.path("properties")) {
      String name = property.get("name").asText();
      stores.get(property.get("store").asInt()).put(name, unpacked(name, property.get("value")));
    }
    var variables = JMeterContextService.getContext().getVariables();
    for (var entry : data.path("variables").properties())
      variables.put(entry.getKey(), entry.getValue().asText().replace(ROOT, root));
  }

  /** Serialises a value. A failure is returned as a `flaw`, and causes an error only when another agent unpacks it. */
  Object packed(Object value) {
    if (value instanceof CharSequence text) return text.toString().replace(root, ROOT);
    boolean isShared = value instanceof BlockingQueue || value instanceof ConcurrentLinkedQueue
        || value instanceof AtomicInteger || value instanceof AtomicLong;
    if (isShared && !acceptsLocal)
      return Link.object("flaw", "each agent would have its own copy of the " + value.getClass().getSimpleName());
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
      out.writeObject(value);
    } catch (IOException error) {
      return Link.object("flaw", error.toString());
    }
    return Link.object("bytes", bytes.toByteArray());
  }

  Object unpacked(String name, JsonNode value) {
    if (value.isTextual()) return value.asText().replace(ROOT, root);
    String flaw = value.path("flaw").asText();
    if (value.has("bytes"))
      try (ObjectInputStream in = new ObjectInputStream(new ByteArrayInputStream(value.get("bytes").binaryValue()))) {
        return in.readObject();
      } catch (IOException | ClassNotFoundException error) {
        flaw = error.toString();
      }
    throw new Main.Refusal("the property " + name + " cannot be passed to other agents: " + flaw);
  }

  /** Shows the variables of `bsh.shared` as a map. */
  private static final class BeanShellShared extends AbstractMap<Object, Object> {
    private final Interpreter shell = new Interpreter();

    private NameSpace space() throws EvalError {
      return ((This) shell.get("bsh.shared")).getNameSpace();
    }

    @Override
    public Set<Entry<Object, Object>> entrySet() {
      return Failable.get(() -> {
        Map<Object, Object> all = new HashMap<>();
        for (String name : space().getVariableNames()) all.put(name, Primitive.unwrap(space().getVariable(name)));
        return all.entrySet();
      });
    }

    @Override
    public Object put(Object name, Object value) {
      Failable.run(() -> space().setVariable((String) name, value == null ? Primitive.NULL : value, false));
      return null;
    }

    @Override
    public Object remove(Object name) {
      Failable.run(() -> space().unsetVariable((String) name));
      return null;
    }
  }
}
